//! The two kinds of coordinators.

use crate::Error;

/// What a coordinator is looked up for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum CoordinatorKeyType {
    Group,
    Transaction,
}

impl CoordinatorKeyType {
    pub(crate) fn to_wire(self) -> i8 {
        match self {
            Self::Group => 0,
            Self::Transaction => 1,
        }
    }

    pub(crate) fn noun(self) -> &'static str {
        match self {
            Self::Group => "group",
            Self::Transaction => "transactional id",
        }
    }

    /// The error for a response that leaves the key out.
    pub(crate) fn unnamed(self, key: &str) -> Error {
        Error::Malformed {
            what: format!("response for {} {key}", self.noun()),
            reason: format!("it does not include the {}", self.noun()),
        }
    }
}
