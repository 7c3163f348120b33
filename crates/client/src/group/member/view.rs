//! What the application may read now, and under which identity it commits.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use types::{TopicPartition, Uuid};

use crate::Error;

/// Ids of topics by name.
pub type TopicIds = BTreeMap<Arc<str>, Uuid>;

/// The identity under which offsets are committed.
#[derive(Debug, Clone, PartialEq, Eq)]
#[doc(alias = "ConsumerGroupMetadata")]
pub struct Identity {
    /// The member's id; empty before it has one.
    pub member_id: String,
    /// The generation of a classic group, or the member epoch of a consumer group; -1 before the member has joined.
    pub generation: i32,
}

impl Identity {
    pub(super) fn none() -> Self {
        Self {
            member_id: String::new(),
            generation: -1,
        }
    }
}

/// What the application may read and commit now.
#[derive(Debug, Clone)]
pub struct View {
    /// Grows with each change of the partitions.
    pub revision: u64,
    /// The partitions that the application may read.
    pub partitions: Arc<BTreeSet<TopicPartition>>,
    /// The ids of their topics, if the group assigns topics by id. A topic that is created again has the same name
    /// and another id.
    pub topic_ids: Arc<TopicIds>,
    /// How often the member has lost all its partitions. Other members may have read on after a loss, and a late
    /// commit would take them back.
    pub loss_count: u64,
    /// The identity for the application's commits.
    pub identity: Identity,
    /// Whether the member is in the group and has an assignment.
    pub is_stable: bool,
    /// Why the member has failed for good.
    pub failure: Option<Error>,
}

impl View {
    pub(super) fn new() -> Self {
        Self {
            revision: 0,
            partitions: Arc::default(),
            topic_ids: Arc::default(),
            loss_count: 0,
            identity: Identity::none(),
            is_stable: false,
            failure: None,
        }
    }

    /// Changes the partitions. Returns whether the application has to give some of them up.
    pub(super) fn change(&mut self, partitions: BTreeSet<TopicPartition>) -> bool {
        self.change_with_ids(partitions, TopicIds::new())
    }

    /// As [`View::change`], with the ids of the topics.
    pub(super) fn change_with_ids(
        &mut self,
        partitions: BTreeSet<TopicPartition>,
        topic_ids: TopicIds,
    ) -> bool {
        let is_kept = |key: &TopicPartition| {
            partitions.contains(key) && topic_ids.get(&key.topic) == self.topic_id(key)
        };
        let last_revocation = !self.partitions.iter().all(is_kept);
        if last_revocation || *self.partitions != partitions {
            self.partitions = Arc::new(partitions);
            self.topic_ids = Arc::new(topic_ids);
            self.revision += 1;
        }
        last_revocation
    }

    /// The identity for a commit of an application that knows of `loss_count` losses. Refused after a further loss,
    /// because other members may have read on, and before the member has joined, because a group without members
    /// accepts commits without a member id.
    pub fn committer(&self, loss_count: u64) -> Result<&Identity, NoCommitter> {
        match self.identity.generation {
            _ if self.loss_count != loss_count => Err(NoCommitter::Lost),
            ..0 => Err(NoCommitter::NotYet),
            _ => Ok(&self.identity),
        }
    }

    /// The id of the partition's topic, if the group assigns topics by id.
    pub fn topic_id(&self, partition: &TopicPartition) -> Option<&Uuid> {
        self.topic_ids.get(&partition.topic)
    }

    /// Takes all partitions away at once, without waiting for the application.
    pub(super) fn lose_all(&mut self) {
        self.partitions = Arc::default();
        self.topic_ids = Arc::default();
        self.loss_count += 1;
        self.revision += 1;
        self.identity = Identity::none();
        self.is_stable = false;
    }
}

/// Why a commit is refused.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum NoCommitter {
    /// The partitions were lost, and the application does not know it yet.
    Lost,
    /// The member has not joined the group yet.
    NotYet,
}
