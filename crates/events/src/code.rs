//! The kinds of events. Their names are kept like an API: scripts and the console rely on them.

use std::fmt;

use crate::Severity;

macro_rules! codes {
    ($($variant:ident $name:literal $severity:ident $is_change:literal $doc:literal;)*) => {
        /// What kind of thing happened.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
        pub enum Code {
            $(#[doc = $doc] $variant,)*
        }

        impl Code {
            /// All of them.
            pub const ALL: &[Self] = &[$(Self::$variant,)*];

            /// The name in events and in the log.
            #[must_use]
            pub const fn name(self) -> &'static str {
                match self {
                    $(Self::$variant => $name,)*
                }
            }

            /// What it means.
            #[must_use]
            pub const fn meaning(self) -> &'static str {
                match self {
                    $(Self::$variant => $doc,)*
                }
            }

            /// Whether it is a change of the kind that users make, and so a part of a resource's history.
            #[must_use]
            pub const fn is_change(self) -> bool {
                match self {
                    $(Self::$variant => $is_change,)*
                }
            }

            pub(crate) const fn severity(self) -> Severity {
                match self {
                    $(Self::$variant => Severity::$severity,)*
                }
            }
        }
    };
}

codes! {
    AclCreated "aclCreated" Info true "An ACL was added.";
    AclDeleted "aclDeleted" Info true "An ACL was removed.";
    BrokerFenced "brokerFenced" Error false "A broker is out of service without having stopped in order.";
    BrokerInSync "brokerInSync" Info false "All replicas of a broker are in sync again.";
    BrokerLost "brokerLost" Warning false "The controller lost touch with a broker, and fenced it later.";
    BrokerRegistered "brokerRegistered" Info true "A broker's process has started.";
    BrokerStopped "brokerStopped" Info false "A broker has stopped in order.";
    BrokerStopping "brokerStopping" Info false "A broker hands its partitions over to stop.";
    BrokerUnfenced "brokerUnfenced" Info false "A broker is in service.";
    BrokerUnregistered "brokerUnregistered" Info true "A broker was removed from the cluster.";
    ConfigChanged "configChanged" Info true "A config was set, changed or unset.";
    ControllerElected "controllerElected" Info false "A controller has become the active one.";
    DiskFailed "diskFailed" Error false "A log directory of a broker is offline.";
    DiskFull "diskFull" Error false "A broker has no room left for records.";
    DiskUsable "diskUsable" Info false "A broker has room for records again.";
    EventsMissed "eventsMissed" Warning false "A broker lacks some events; other brokers may have them.";
    EventsSummarised "eventsSummarised" Info false "One decision caused more events of a kind than are listed.";
    FeatureChanged "featureChanged" Info true "The finalized level of a feature has changed.";
    HistoryBegun "historyBegun" Info false "A broker's store begins here: it is new, or the former one did not open.";
    IsrExpanded "isrExpanded" Info false "Replicas of a partition are in sync again.";
    IsrShrunk "isrShrunk" Warning false "Replicas of a partition are out of sync.";
    LeaderElected "leaderElected" Info false "A partition has another leader.";
    LeaderLost "leaderLost" Error false "A partition has no leader.";
    LogOffline "logOffline" Error false "The log of a replica cannot be opened.";
    LogRepaired "logRepaired" Warning false "Unfinished records at the end of a replica were cut off at a start.";
    LogSetAside "logSetAside" Warning false "A broker has set a log with records aside, because it is not a replica of that partition.";
    LogTruncated "logTruncated" Warning false "A follower cut its log back to agree with its leader's.";
    LogsRecovered "logsRecovered" Warning false "A broker has checked its logs after an unclean stop.";
    PartitionsAdded "partitionsAdded" Info true "A topic has more partitions.";
    QuotaChanged "quotaChanged" Info true "A quota was set, changed or removed.";
    ReassignmentStarted "reassignmentStarted" Info true "A partition begins to move to other replicas.";
    RecordsMissing "recordsMissing" Error false "Files of a replica are gone.";
    ReplicasChanged "replicasChanged" Info true "A partition has other replicas or another order of them, or its move was cancelled.";
    TokenCreated "tokenCreated" Info true "A delegation token was made.";
    TokenDeleted "tokenDeleted" Info true "A delegation token was ended, or has expired.";
    TokenRenewed "tokenRenewed" Info true "A delegation token expires at another time.";
    TopicCreated "topicCreated" Info true "A topic was created.";
    TopicDeleted "topicDeleted" Info true "A topic was deleted.";
    UserChanged "userChanged" Info true "A user has another password for a SCRAM mechanism.";
    UserCreated "userCreated" Info true "A user can log in with a SCRAM mechanism.";
    UserDeleted "userDeleted" Info true "A user can no longer log in with a SCRAM mechanism.";
    VoterChanged "voterChanged" Info true "A controller has got or lost its vote, or has left the quorum.";
}

impl Code {
    /// The code of that name, if this version knows it.
    #[must_use]
    pub fn named(name: &str) -> Option<Self> {
        Self::ALL.iter().copied().find(|code| code.name() == name)
    }
}

impl fmt::Display for Code {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_manual_lists_every_code_and_no_code_has_left() {
        let page = include_str!("../../../docs/events.md");
        let table = page.split("\n## Codes").nth(1).expect("a section");
        let table = table.split("\n## ").next().expect("its text");
        let rows = table.lines().filter_map(|line| line.strip_prefix("| `"));
        let mut listed: Vec<_> = rows.filter_map(|row| row.split('`').next()).collect();
        listed.sort_unstable();
        let known: Vec<_> = Code::ALL.iter().map(|code| code.name()).collect();
        assert_eq!(listed, known);
    }
}
