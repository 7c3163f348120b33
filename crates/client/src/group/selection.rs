//! The topics that a consumer subscribes to.

use std::collections::BTreeSet;
use std::fmt;
use std::sync::Arc;

/// Topics by name, or by pattern.
#[derive(Clone)]
#[doc(alias = "Subscription")]
pub enum Selection {
    /// These topics. A topic that does not exist is read as soon as it is created.
    Topics(BTreeSet<Arc<str>>),
    /// All topics that match, also those that are created later. Internal topics are left out.
    Pattern {
        /// The pattern for the coordinator of a consumer group (RE2, matches the whole name).
        text: String,
        /// Whether a topic matches. Used by the members of a classic group.
        matches: Arc<dyn Fn(&str) -> bool + Send + Sync>,
    },
}

impl Selection {
    /// These topics.
    pub fn topics<'a>(names: impl IntoIterator<Item = &'a str>) -> Self {
        Self::Topics(names.into_iter().map(Arc::from).collect())
    }
}

impl fmt::Debug for Selection {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Topics(names) => f.debug_set().entries(names).finish(),
            Self::Pattern { text, .. } => write!(f, "/{text}/"),
        }
    }
}
