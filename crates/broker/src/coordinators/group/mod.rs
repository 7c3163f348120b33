//! The group coordinator: [`GroupShard`] on the [`CoordinatorRuntime`], for `__consumer_offsets`.

mod actions;
pub(crate) mod end_offsets;
mod moving;
mod settings;
pub(crate) mod share_lag;
mod share_operations;

use std::sync::Arc;

use config::server::ServerConfig;
pub(crate) use coordinator::OFFSETS_TOPIC;
use coordinator::runtime::CoordinatorShard;
use coordinator::{GroupCaller, GroupRequest, GroupResponse, GroupShard, GroupSummary};
use metadata::{MetadataImage, PartitionRegistration, TopicImage};
use protocol::messages::list_groups::{ListGroupsRequest, ListedGroup};
use protocol::records::TxnMarkerEntry;
use security::acl::ResourceKind;
use tokio::sync::oneshot::error::TryRecvError;
use tokio::sync::{Semaphore, oneshot};
use types::{ErrorCode, LeaderEpoch, PartitionIndex};

use self::actions::GroupActionQueue;
pub(crate) use self::moving::MovedGroupsService;
use super::runtime::{CoordinatorHooks, CoordinatorRuntime, CoordinatorTopic};
use crate::broker_core::BrokerCore;
use crate::partition::{Partition, PartitionAppendInfo, VerificationGuard};

/// The key type of group ids in `FindCoordinator`.
pub(crate) const KEY_TYPE: i8 = 0;

pub(crate) const fn topic(config: &ServerConfig) -> CoordinatorTopic {
    CoordinatorTopic::of::<GroupShard>(config, KEY_TYPE, ResourceKind::Group)
}

/// The group's partition and its registration, or `None` while the topic does not exist.
pub(crate) fn partition_of<'a>(
    image: &'a MetadataImage,
    group_id: &str,
) -> Option<(PartitionIndex, &'a Arc<PartitionRegistration>)> {
    let index = GroupShard::partition_for(image, group_id)?;
    Some((index, image.topic(OFFSETS_TOPIC)?.partition(index)?))
}

/// A group's response, or the means to wait for it.
#[expect(
    clippy::large_enum_variant,
    reason = "a box would cost every heartbeat an allocation"
)]
#[derive(Debug)]
pub(crate) enum GroupReply {
    Now(GroupResponse),
    /// The response waits for other members or for the high watermark.
    Later {
        receiver: oneshot::Receiver<GroupResponse>,
        /// The response if the shard is unloaded first. It is built early so that the request can be freed.
        not_coordinator: Box<GroupResponse>,
    },
}

impl GroupReply {
    /// # Cancel safety
    /// Dropping the future loses the response, but does not undo the request.
    pub(crate) async fn response(self) -> GroupResponse {
        match self {
            Self::Now(response) => response,
            Self::Later {
                receiver,
                not_coordinator,
            } => receiver.await.unwrap_or(*not_coordinator),
        }
    }
}

/// The groups whose partitions this broker leads.
#[derive(Debug)]
pub(crate) struct GroupCoordinator {
    pub(crate) runtime: Arc<CoordinatorRuntime<GroupShard>>,
    /// Held while moved groups are read for another partition.
    handing_over: Arc<Semaphore>,
    actions: Arc<GroupActionQueue>,
}

impl GroupCoordinator {
    pub(crate) fn new(core: &Arc<BrokerCore>) -> Arc<Self> {
        let actions = Arc::<GroupActionQueue>::default();
        let queue = Arc::clone(&actions);
        let hooks = CoordinatorHooks::<GroupShard> {
            perform: Some(Box::new(move |shard, action| queue.push(shard, action))),
            reconfigure: |config, image, delta| {
                settings::are_concerned(delta).then(|| settings::of(config, image))
            },
            tasks: &[
                |state| Box::pin(state.groups.copy_moved()),
                |state| Box::pin(actions::run(state)),
            ],
            ..CoordinatorHooks::default()
        };
        let settings = settings::of_file(&core.config);
        Arc::new(Self {
            runtime: CoordinatorRuntime::new(core, topic(&core.config), settings, hooks),
            handing_over: Arc::new(Semaphore::new(1)),
            actions,
        })
    }

    /// Passes the request to its group. `guard` is needed for offsets in a transaction.
    pub(crate) fn handle(
        &self,
        caller: &GroupCaller,
        request: &GroupRequest,
        guard: VerificationGuard,
    ) -> GroupReply {
        let handle = |()| (self.runtime).handle(request.group_id(), (caller, request), guard);
        let mut receiver = match request.check_names().and_then(handle) {
            Ok(receiver) => receiver,
            Err(code) => return GroupReply::Now(request.rejected(code)),
        };
        let not_coordinator = || request.rejected(ErrorCode::NotCoordinator);
        match receiver.try_recv() {
            Ok(response) => GroupReply::Now(response),
            Err(TryRecvError::Empty) => GroupReply::Later {
                receiver,
                not_coordinator: Box::new(not_coordinator()),
            },
            Err(TryRecvError::Closed) => GroupReply::Now(not_coordinator()),
        }
    }

    /// Ends a transaction in a partition of `__consumer_offsets`. The marker is appended under the shard's lock, so that
    /// the shard sees its log in order. `elected_epoch` is as in [`Partition::append_marker`].
    ///
    /// # Errors
    /// The code for the transaction's coordinator, which retries.
    pub(crate) fn append_marker(
        &self,
        partition: &Partition,
        marker: TxnMarkerEntry,
        elected_epoch: LeaderEpoch,
    ) -> Result<PartitionAppendInfo, ErrorCode> {
        let not_leader = ErrorCode::NotLeaderOrFollower;
        let handle = self
            .runtime
            .shard(partition.topic_partition().partition)
            .filter(|shard| !elected_epoch.is_known() || shard.elected_epoch == elected_epoch)
            .ok_or(not_leader)?;
        let appended = handle.with_runtime(&self.runtime, |runtime, writer, cx| {
            runtime.loaded_shard().ok_or(not_leader)?;
            let appended = partition.append_marker(marker, handle.elected_epoch, cx.now.wall_ms)?;
            runtime.execute(writer, cx, |shard, step| {
                shard.on_marker(step, marker, appended.end_offset);
                Ok(())
            });
            Ok(appended)
        });
        appended.unwrap_or(Err(not_leader))
    }

    /// The groups on this broker that pass the filters and, if a topic is given, consume it.
    ///
    /// # Errors
    /// The list would be incomplete, and the client could not tell.
    pub(crate) fn list(
        &self,
        filters: &ListGroupsRequest,
        topic: Option<&TopicImage>,
    ) -> Result<Vec<ListedGroup>, ErrorCode> {
        if self.runtime.is_closed() {
            return Err(ErrorCode::CoordinatorNotAvailable);
        }
        let mut groups = Vec::new();
        for handle in self.runtime.shards() {
            let listed = handle.with_runtime(&self.runtime, |runtime, _, cx| {
                match runtime.active_shard() {
                    Ok(shard) if !shard.lacks_groups(cx.image) => Ok(match topic {
                        Some(topic) => shard.list_of_topic(filters, topic),
                        None => shard.list(filters),
                    }),
                    Err(ErrorCode::NotCoordinator) => Ok(Vec::new()),
                    _ => Err(ErrorCode::CoordinatorLoadInProgress),
                }
            });
            groups.extend(listed.ok_or(ErrorCode::CoordinatorNotAvailable)??);
        }
        Ok(groups)
    }

    /// Whether this broker leads a partition of `__consumer_offsets`.
    pub(crate) fn has_shards(&self) -> bool {
        !self.runtime.shards().is_empty()
    }

    /// Calls `show` with every group, under the lock of its shard. Returns how many shards are still loading.
    pub(crate) fn for_each(&self, mut show: impl FnMut(GroupSummary<'_>)) -> usize {
        let mut loading_count = 0;
        for handle in self.runtime.shards() {
            handle.inspect(&self.runtime, |runtime| match runtime.active_shard() {
                Ok(shard) => shard.summaries().for_each(&mut show),
                Err(_) => loading_count += 1,
            });
        }
        loading_count
    }
}
