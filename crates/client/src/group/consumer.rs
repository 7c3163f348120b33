//! The consumer of a group's member, as the application uses it.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use futures_util::StreamExt as _;
use futures_util::future::BoxFuture;
use futures_util::stream::FuturesUnordered;
use parking_lot::Mutex;
use rand::RngExt as _;
use tokio::sync::watch;
use tokio::task::JoinHandle;
use tokio::time::{Instant, sleep_until, timeout_at};
use types::{Offset, TopicPartition, Uuid};

use super::commit::{CommitFailure, ConsumedPosition, OffsetCommitter, OffsetsToCommit};
use super::config::{GroupConfig, GroupProtocol};
use super::driver::{HeartbeatTask, HeartbeatTaskInput, HeartbeatTaskState};
use super::initializing_partitions::InitializingPartitions;
use super::last_commits::LastCommits;
use super::member::{Classic, Member, Modern, Patience, TopicIds, Topics, View};
use super::selection::Selection;
use super::start::{InitialPositionLookup, InitialPositions};
use super::transactions::UnsentTxnOffsets;
use crate::admin::NewOffset;
use crate::backoff::JitteredBackoff;
use crate::consumer::{
    ConsumerRecord, FetchPosition, OffsetLookups, UnavailablePartitions, is_gone,
};
use crate::{Client, Consumer, ConsumerConfig, Error, Result};

/// How many changes are kept until the application takes them.
pub(super) const CHANGES_MAX: usize = 64;
/// `poll` checks its state at least this often.
const LOOK_EVERY: Duration = Duration::from_secs(1);
/// The longest time that `close` takes.
const CLOSE_WITHIN: Duration = Duration::from_secs(30);

/// A change of a member's partitions.
#[derive(Debug, Clone, PartialEq, Eq)]
#[doc(alias = "ConsumerRebalanceListener")]
pub enum Change {
    /// The member reads these partitions from now on.
    Assigned(Vec<TopicPartition>),
    /// The member has given these partitions up, after a last commit if commits are automatic.
    Revoked(Vec<TopicPartition>),
    /// The group has removed the member and given its partitions to others. Nothing could be committed.
    Lost(Vec<TopicPartition>),
}

/// A member of a group. One application task owns it. Another task talks to the coordinator until the member is
/// closed or dropped. A member that is dropped without [`GroupConsumer::close`] leaves the group only when its
/// session times out.
pub struct GroupConsumer {
    pub(super) client: Client,
    pub(super) config: GroupConfig,
    pub(super) consumer: Consumer,
    pub(super) starter: InitialPositionLookup,
    pub(super) committer: OffsetCommitter,
    pub(super) view: watch::Receiver<View>,
    pub(super) orders: watch::Sender<HeartbeatTaskInput>,
    pub(super) shared: Arc<HeartbeatTaskState>,
    pub(super) task: Option<JoinHandle<()>>,
    /// The partitions that the member reads, also those whose position is not known yet.
    pub(super) assigned: BTreeSet<TopicPartition>,
    /// The ids of their topics, if the group assigns topics by id.
    pub(super) topic_ids: Arc<TopicIds>,
    /// The partitions whose committed offset is being looked up.
    pub(super) starting: InitializingPartitions,
    /// The partitions without a committed offset, whose leaders are being asked for the position.
    pub(super) resets: OffsetLookups,
    /// The topic ids of the partitions in `resets`.
    pub(super) reset_topic_ids: BTreeMap<TopicPartition, Uuid>,
    pub(super) start_backoff: JitteredBackoff,
    /// The topics at the start, by name. If one is created again later, all its records are new.
    pub(super) first_ids: TopicIds,
    /// The revision of the last view that was applied.
    pub(super) applied: u64,
    pub(super) loss_count: u64,
    /// The partitions that are being given up, and the view without them.
    pub(super) giving_up: Option<PendingRevocation>,
    pub(super) work: FuturesUnordered<BoxFuture<'static, GroupTaskResult>>,
    pub(super) is_committing: bool,
    pub(super) committed: LastCommits,
    pub(super) commit_at: Instant,
    pub(super) changes: VecDeque<Change>,
    pub(super) unsent: UnsentTxnOffsets,
}

/// Partitions that `poll` no longer returns, but whose offsets are not committed yet.
#[derive(Debug)]
pub(super) struct PendingRevocation {
    pub(super) view: View,
    pub(super) offsets: OffsetsToCommit,
    pub(super) is_committing: bool,
}

pub(super) enum GroupTaskResult {
    Started(u64, InitialPositions),
    Committed(OffsetsToCommit, std::result::Result<(), CommitFailure>),
}

impl std::fmt::Debug for GroupConsumer {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("GroupConsumer")
            .field("group_id", &self.config.group_id)
            .field("assigned", &self.assigned)
            .finish_non_exhaustive()
    }
}

impl GroupConsumer {
    /// Joins the group in the background. Must be called within a Tokio runtime.
    ///
    /// # Errors
    /// An invalid configuration.
    pub fn new(
        client: Client,
        consumer: ConsumerConfig,
        config: GroupConfig,
        selection: Selection,
    ) -> Result<Self> {
        check(&config)?;
        let member = new_member(&client, &config, &consumer);
        let (view_sender, view) = watch::channel(member.view().clone());
        let (orders, orders_receiver) = watch::channel(HeartbeatTaskInput::default());
        let shared = Arc::new(HeartbeatTaskState {
            last_poll: Mutex::new(Instant::now()),
            trouble: Mutex::new(None),
        });
        let driver = HeartbeatTask {
            client: client.clone(),
            config: config.clone(),
            selection,
            member,
            begun: Instant::now(),
            view: view_sender,
            orders: orders_receiver,
            shared: Arc::clone(&shared),
            known: Topics::new(),
            refresh_count: 0,
            is_leaving: false,
        };
        let starter = InitialPositionLookup {
            client: client.clone(),
            group_id: config.group_id.clone(),
            protocol: config.protocol,
            view: view.clone(),
            reset: consumer.reset,
            isolation_level: consumer.isolation_level,
        };
        let committer = OffsetCommitter {
            client: client.clone(),
            group_id: config.group_id.clone(),
            instance_id: config.instance_id.clone(),
            view: view.clone(),
        };
        let shared_config = client.config();
        let (pause, pause_max) = (shared_config.retry_backoff, shared_config.retry_backoff_max);
        Ok(Self {
            consumer: Consumer::of_member(client.clone(), consumer),
            starter,
            committer,
            view,
            orders,
            shared,
            task: Some(tokio::spawn(driver.run())),
            assigned: BTreeSet::new(),
            topic_ids: Arc::default(),
            starting: InitializingPartitions::default(),
            resets: OffsetLookups::new(client.clone()),
            reset_topic_ids: BTreeMap::new(),
            start_backoff: JitteredBackoff::new(pause, pause_max),
            first_ids: TopicIds::new(),
            applied: 0,
            loss_count: 0,
            giving_up: None,
            work: FuturesUnordered::new(),
            is_committing: false,
            committed: LastCommits::default(),
            commit_at: Instant::now() + config.auto_commit_interval,
            changes: VecDeque::new(),
            unsent: UnsentTxnOffsets::default(),
            client,
            config,
        })
    }

    /// The partitions that the member reads.
    #[must_use]
    pub fn assignment(&self) -> &BTreeSet<TopicPartition> {
        &self.assigned
    }

    /// Whether the member is in the group and reads all partitions that it was assigned, except unavailable ones.
    #[must_use]
    pub fn is_settled(&self) -> bool {
        let is_stable = self.view.borrow().is_stable;
        let has_started = self.starting.is_empty() && self.resets.is_settled();
        is_stable && has_started && self.giving_up.is_none()
    }

    /// The assigned partitions that cannot be read, as of the last `poll`. No offset is committed for one that has no
    /// position yet.
    #[must_use]
    pub fn unavailable_partitions(&self) -> UnavailablePartitions {
        let mut unavailable = self.consumer.unavailable_partitions();
        unavailable.append(&mut self.resets.unavailable_partitions());
        unavailable
    }

    /// The changes of the member's partitions since the last call; at most the newest 64.
    pub fn take_changes(&mut self) -> impl Iterator<Item = Change> {
        std::mem::take(&mut self.changes).into_iter()
    }

    /// Offset of the next record that `poll` will return. `None` for partitions that the member does not read, or
    /// whose position is still being looked up.
    #[must_use]
    pub fn position(&self, partition: &TopicPartition) -> Option<Offset> {
        self.consumer.position(partition)
    }

    /// The high watermark as of the last fetch.
    #[must_use]
    pub fn high_watermark(&self, partition: &TopicPartition) -> Option<Offset> {
        self.consumer.high_watermark(partition)
    }

    /// As [`Consumer::last_stable_offset`].
    #[must_use]
    pub fn last_stable_offset(&self, partition: &TopicPartition) -> Option<Offset> {
        self.consumer.last_stable_offset(partition)
    }

    /// Continues a partition at another offset. Works for assigned partitions only, also for those whose position is
    /// still being looked up; other partitions are ignored. Records from this offset on count as not processed.
    pub fn seek(&mut self, partition: &TopicPartition, offset: Offset) {
        if self.assigned.contains(partition) {
            self.cancel_start(partition);
            let former = self.consumer.fetch_position(partition);
            let position =
                former.map_or_else(|| FetchPosition::from(offset), |it| it.moved_to(offset));
            self.consumer.assign_at(partition.clone(), position);
        }
    }

    /// The last error and for how long errors have occurred. The member keeps retrying.
    #[must_use]
    pub fn trouble(&self) -> Option<(Duration, Error)> {
        let of_fetches = self.consumer.trouble();
        self.coordinator_trouble()
            .or_else(|| of_fetches.map(|(age, error)| (age, error.clone())))
    }

    /// As [`GroupConsumer::trouble`], for the requests to the coordinator only.
    #[must_use]
    pub fn coordinator_trouble(&self) -> Option<(Duration, Error)> {
        let trouble = self.shared.trouble.lock().clone();
        trouble.map(|(since, error)| (since.elapsed(), error))
    }

    /// Waits for records, for `wait` at most. An empty result is no error. The records of earlier calls count as
    /// processed, and their offsets are committed at the next opportunity. The application must call it again within
    /// `max.poll.interval.ms`, or the member leaves the group until the next call.
    ///
    /// # Errors
    /// The group refuses this member, a partition cannot be read, or no offset is committed and `auto.offset.reset`
    /// is `none`. The other partitions are still read. Each call returns the error until its cause is gone or the
    /// application has called `seek` for that partition.
    ///
    /// # Cancel safety
    /// Cancel-safe: no record is lost, and the next call continues with the work in progress.
    pub async fn poll(&mut self, wait: Duration) -> Result<Vec<ConsumerRecord>> {
        let deadline = Instant::now() + wait;
        loop {
            let now = Instant::now();
            *self.shared.last_poll.lock() = now;
            self.on_view()?;
            self.restart_recreated();
            self.look_up_starts(now);
            self.maybe_commit(now);
            let look_at = now + LOOK_EVERY;
            let look_at = self.starting.ask_at().map_or(look_at, |at| at.min(look_at));
            let until = deadline.min(look_at.max(now));
            tokio::select! {
                polled = self.consumer.poll(until - now) => match polled {
                    Ok(records) if !records.is_empty() => {
                        *self.shared.last_poll.lock() = Instant::now();
                        self.unsent.on_records();
                        return Ok(records);
                    }
                    Ok(_) => {}
                    // The driver looks the topic up, and tells the group if it was deleted.
                    Err(error) if is_gone(&error) => {
                        tracing::debug!(%error, "refreshing topic metadata");
                        self.orders.send_modify(|orders| orders.refresh_count += 1);
                        sleep_until(until.min(now + self.client.config().retry_backoff)).await;
                    }
                    Err(error) => return Err(error),
                },
                changed = self.view.changed() => changed.map_err(|_over| Error::Closed)?,
                Some(done) = self.work.next() => self.on_done(done)?,
                resolved = self.resets.resolved() => self.on_reset(resolved)?,
                () = sleep_until(self.commit_at), if self.config.is_auto_commit => {}
            }
            if Instant::now() >= deadline {
                return Ok(Vec::new());
            }
        }
    }

    /// Commits the offsets of all records returned so far, and waits for the acknowledgement.
    ///
    /// # Errors
    /// The group has given the partitions to other members (`UNKNOWN_MEMBER_ID`, `ILLEGAL_GENERATION`,
    /// `REBALANCE_IN_PROGRESS`), which will read the records since the last commit again. Or the coordinator did not
    /// answer within `default.api.timeout.ms`.
    pub async fn commit(&mut self) -> Result<()> {
        let deadline = Instant::now() + self.client.config().api_timeout;
        self.finish_commits(deadline).await?;
        let offsets = self.positions();
        self.commit_now(offsets, deadline).await
    }

    /// Commits these offsets, and their metadata if there is any. Otherwise as [`GroupConsumer::commit`].
    ///
    /// # Errors
    /// As [`GroupConsumer::commit`].
    pub async fn commit_offsets(&mut self, offsets: &[(TopicPartition, NewOffset)]) -> Result<()> {
        let deadline = Instant::now() + self.client.config().api_timeout;
        self.finish_commits(deadline).await?;
        let offsets = offsets.iter().map(|(partition, new)| {
            let position = self.consumer.fetch_position(partition);
            let progress = ConsumedPosition {
                new: new.clone(),
                topic_id: position.map_or(Uuid::ZERO, |position| position.topic_id),
            };
            (partition.clone(), progress)
        });
        self.commit_now(offsets.collect(), deadline).await
    }

    /// Commits, if commits are automatic, and leaves the group, so that the other members get the partitions at once.
    /// A static member does not leave, because it is expected to return. Takes 30 seconds at most.
    ///
    /// # Errors
    /// The last commit failed. The member has left all the same.
    pub async fn close(mut self) -> Result<()> {
        let deadline = Instant::now() + CLOSE_WITHIN.min(self.client.config().api_timeout);
        let mut committed = self.finish_commits(deadline).await;
        if self.config.is_auto_commit && self.view.borrow().failure.is_none() {
            if let Some(giving_up) = self.giving_up.take().filter(|it| !it.is_committing) {
                committed = committed.and(self.commit_now(giving_up.offsets, deadline).await);
            }
            committed = committed.and(self.commit_last(deadline).await);
            self.commit_pending_positions(deadline).await;
        }
        self.orders
            .send_modify(|orders| orders.leaves = Some("the consumer is being closed".to_owned()));
        if let Some(mut task) = self.task.take()
            && timeout_at(deadline, &mut task).await.is_err()
        {
            task.abort();
        }
        committed
    }
}

fn check(config: &GroupConfig) -> Result<()> {
    let refuse = |reason: &str| {
        Err(Error::InvalidConfig {
            reason: reason.to_owned(),
        })
    };
    if config.group_id.is_empty() {
        return refuse("group.id is empty");
    }
    if config.protocol == GroupProtocol::Consumer {
        return Ok(());
    }
    if config.assignors.is_empty() {
        return refuse("partition.assignment.strategy is empty");
    }
    if config.heartbeat_interval >= config.session_timeout {
        return refuse("heartbeat.interval.ms must be less than session.timeout.ms");
    }
    Ok(())
}

fn new_member(client: &Client, config: &GroupConfig, consumer: &ConsumerConfig) -> Member {
    let shared = client.config();
    let backoff = Patience::new(shared.retry_backoff, shared.retry_backoff_max);
    let rack = consumer.rack.clone();
    match config.protocol {
        GroupProtocol::Classic => Member::Classic(Classic::new(config.clone(), rack, backoff)),
        GroupProtocol::Consumer => {
            let member_id = random_member_id();
            Member::Modern(Modern::new(config.clone(), rack, member_id, backoff))
        }
    }
}

/// A member id for the protocols in which the member chooses it.
pub(crate) fn random_member_id() -> String {
    let random = std::iter::repeat_with(|| rand::rng().random::<[u8; 16]>());
    let member_id = random.filter_map(Uuid::from_random).next();
    member_id.unwrap_or(Uuid::ZERO).to_string()
}
