//! The enumerations of Kafka's ACLs, with their codes on the wire.

use std::fmt;

macro_rules! words {
    ($(#[$doc:meta])* $name:ident { $($(#[$each:meta])* $variant:ident = $code:literal, $word:literal;)* }) => {
        $(#[$doc])*
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
        pub enum $name {
            $($(#[$each])* $variant,)*
        }

        impl $name {
            /// All of them, in the order of their numbers.
            pub const ALL: &'static [Self] = &[$(Self::$variant,)*];

            /// Kafka's number.
            #[must_use]
            pub const fn to_wire(self) -> i8 {
                match self { $(Self::$variant => $code,)* }
            }

            /// The word of that number; `None` for those that only filters have, and for unknown ones.
            #[must_use]
            pub const fn from_wire(code: i8) -> Option<Self> {
                match code { $($code => Some(Self::$variant),)* _ => None }
            }

            /// Kafka's word, in capitals.
            #[must_use]
            pub const fn word(self) -> &'static str {
                match self { $(Self::$variant => $word,)* }
            }

            /// Reads the word as people write it: in any case, with or without underscores or hyphens.
            #[must_use]
            pub fn parse(text: &str) -> Option<Self> {
                let letters = |text: &str| -> String {
                    text.chars().filter(|c| !matches!(c, '_' | '-')).collect()
                };
                let text = letters(text.trim());
                let is_meant = |word: &&Self| letters(word.word()).eq_ignore_ascii_case(&text);
                Self::ALL.iter().find(is_meant).copied()
            }
        }

        impl fmt::Display for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str(self.word())
            }
        }
    };
}

words! {
    /// What a rule can be about.
    ResourceKind {
        /// A topic.
        Topic = 2, "TOPIC";
        /// A group of consumers.
        Group = 3, "GROUP";
        /// The cluster itself.
        Cluster = 4, "CLUSTER";
        /// The id of a producer's transactions.
        TransactionalId = 5, "TRANSACTIONAL_ID";
        /// A token that stands for its owner.
        DelegationToken = 6, "DELEGATION_TOKEN";
        /// A user, as the owner of tokens.
        User = 7, "USER";
    }
}

words! {
    /// How the name in a rule is meant.
    PatternKind {
        /// This name only; `*` is every name.
        Literal = 3, "LITERAL";
        /// All names that begin so.
        Prefixed = 4, "PREFIXED";
    }
}

words! {
    /// What can be allowed or denied.
    Operation {
        /// Everything.
        All = 2, "ALL";
        /// Reading records or offsets.
        Read = 3, "READ";
        /// Writing records.
        Write = 4, "WRITE";
        /// Creating it.
        Create = 5, "CREATE";
        /// Deleting it.
        Delete = 6, "DELETE";
        /// Changing it.
        Alter = 7, "ALTER";
        /// Seeing that it exists, and how it is.
        Describe = 8, "DESCRIBE";
        /// What brokers do for each other.
        ClusterAction = 9, "CLUSTER_ACTION";
        /// Seeing its configuration.
        DescribeConfigs = 10, "DESCRIBE_CONFIGS";
        /// Changing its configuration.
        AlterConfigs = 11, "ALTER_CONFIGS";
        /// Writing without duplicates. Those who may write to a topic may do this, too.
        IdempotentWrite = 12, "IDEMPOTENT_WRITE";
        /// Making tokens for a user.
        CreateTokens = 13, "CREATE_TOKENS";
        /// Seeing a user's tokens.
        DescribeTokens = 14, "DESCRIBE_TOKENS";
        /// Leaving transactions open for another system to end.
        TwoPhaseCommit = 15, "TWO_PHASE_COMMIT";
    }
}

words! {
    /// What a rule says.
    Permission {
        /// It is forbidden, whatever other rules say.
        Deny = 2, "DENY";
        /// It is allowed.
        Allow = 3, "ALLOW";
    }
}

impl Operation {
    /// Whether a rule that allows `self` allows `wanted`, too.
    pub(super) const fn allows(self, wanted: Self) -> bool {
        match (self, wanted) {
            (Self::All, _)
            | (Self::Read | Self::Write | Self::Delete | Self::Alter, Self::Describe)
            | (Self::AlterConfigs, Self::DescribeConfigs) => true,
            _ => self.to_wire() == wanted.to_wire(),
        }
    }

    /// Whether a rule that denies `self` denies `wanted`, too.
    pub(super) const fn denies(self, wanted: Self) -> bool {
        matches!(self, Self::All) || self.to_wire() == wanted.to_wire()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn words_are_read_as_people_write_them() {
        for text in [
            "CLUSTER_ACTION",
            "ClusterAction",
            "cluster-action",
            " clusteraction ",
        ] {
            assert_eq!(
                Operation::parse(text),
                Some(Operation::ClusterAction),
                "{text}"
            );
        }
        assert_eq!(Operation::parse("fly"), None);
        assert_eq!(ResourceKind::from_wire(1), None);
        assert_eq!(ResourceKind::from_wire(7), Some(ResourceKind::User));
    }
}
