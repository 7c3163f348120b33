//! Settings of a share group's member.

/// How a leader applies the limit on the number of records of a fetch.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum ShareAcquireMode {
    /// Whole batches are acquired, so a fetch may exceed the limit. All leaders are fetched from at the same time.
    #[default]
    BatchOptimized,
    /// No more records than the limit are acquired, so leaders are fetched from in turn. Kafka supports this mode
    /// since 4.2; earlier versions acquire whole batches.
    RecordLimit,
}

impl ShareAcquireMode {
    pub(super) fn to_wire(self) -> i8 {
        match self {
            Self::BatchOptimized => 0,
            Self::RecordLimit => 1,
        }
    }
}

/// Settings of a share group's member. The start offset, the isolation level and the duration of locks are configs of
/// the group, not of its members.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct ShareConfig {
    /// `group.id`.
    pub group_id: String,
    /// The topics to subscribe to.
    pub topics: Vec<String>,
    /// `share.acquire.mode`.
    pub acquire_mode: ShareAcquireMode,
}

impl ShareConfig {
    /// Kafka's defaults, for this group and these topics.
    #[must_use]
    pub fn new(group_id: &str, topics: impl IntoIterator<Item = impl Into<String>>) -> Self {
        Self {
            group_id: group_id.to_owned(),
            topics: topics.into_iter().map(Into::into).collect(),
            acquire_mode: ShareAcquireMode::default(),
        }
    }

    /// The same settings with another acquire mode.
    #[must_use]
    pub fn acquiring(self, acquire_mode: ShareAcquireMode) -> Self {
        Self {
            acquire_mode,
            ..self
        }
    }
}
