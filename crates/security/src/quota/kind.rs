//! What is limited, and to how much.

use std::fmt;

/// What is limited. The order is that of Kafka's names.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[doc(alias = "QuotaType")]
pub enum Kind {
    /// New connections of an address.
    Connections,
    /// Bytes that are read.
    Fetch,
    /// Partitions that are created or deleted.
    Mutations,
    /// Bytes that are written.
    Produce,
    /// Time that a broker spends on requests, as a percentage of one thread's time.
    Requests,
}

impl Kind {
    /// All of them.
    pub const ALL: [Self; 5] = [
        Self::Connections,
        Self::Fetch,
        Self::Mutations,
        Self::Produce,
        Self::Requests,
    ];

    /// Kafka's name.
    #[must_use]
    pub const fn key(self) -> &'static str {
        match self {
            Self::Connections => "connection_creation_rate",
            Self::Fetch => "consumer_byte_rate",
            Self::Mutations => "controller_mutation_rate",
            Self::Produce => "producer_byte_rate",
            Self::Requests => "request_percentage",
        }
    }

    /// The limit of that name.
    #[must_use]
    pub fn of_key(key: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|it| it.key() == key)
    }

    /// Whether it is for addresses, and not for users and client ids.
    #[must_use]
    pub const fn is_of_addresses(self) -> bool {
        matches!(self, Self::Connections)
    }

    /// Whether it is counted in whole numbers.
    #[must_use]
    pub const fn is_whole(self) -> bool {
        matches!(self, Self::Connections | Self::Fetch | Self::Produce)
    }
}

/// So much in a second. A finite number.
#[derive(Clone, Copy, PartialEq, PartialOrd)]
#[doc(alias = "Quota")]
pub struct Limit(f64);

/// No limit is NaN.
impl Eq for Limit {}

impl Limit {
    /// `None` unless the number is finite.
    #[must_use]
    pub fn new(value: f64) -> Option<Self> {
        // The other zero is a number of its own in records.
        value.is_finite().then_some(Self(value + 0.0))
    }

    /// The number.
    #[must_use]
    pub const fn get(self) -> f64 {
        self.0
    }
}

impl fmt::Debug for Limit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}
