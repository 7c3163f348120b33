//! What a classic group says of itself when it passes to the other protocol or comes back from it.

use std::sync::Arc;

use bytes::Bytes;

/// A classic group without what waits in it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct ClassicGroupSnapshot {
    /// Counts completed join phases; the epoch, seen as a consumer group.
    pub(crate) generation: i32,
    pub(crate) protocol_type: Option<Arc<str>>,
    /// What the members chose.
    pub(crate) protocol: Option<Arc<str>>,
    pub(crate) leader: Option<Arc<str>>,
    pub(crate) members: Vec<ClassicMemberSnapshot>,
}

/// A member of a [`ClassicGroupSnapshot`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct ClassicMemberSnapshot {
    pub(crate) id: Arc<str>,
    pub(crate) instance_id: Option<Arc<str>>,
    pub(crate) client_id: Arc<str>,
    pub(crate) client_host: Arc<str>,
    pub(crate) rebalance_timeout_ms: i32,
    pub(crate) session_timeout_ms: i32,
    /// Names with metadata, in the order the member prefers them.
    pub(crate) protocols: Vec<(Arc<str>, Bytes)>,
    /// As the consumer protocol embeds it.
    pub(crate) assignment: Bytes,
}
