//! Groups that another partition of `__consumer_offsets` kept are copied to one that is led here, and given to others.
//!
//! Once, when the cluster reaches the level at which groups are kept where Kafka keeps them: see
//! [`coordinator::handover`] for what makes this safe.

use std::sync::Arc;
use std::time::Duration;

use coordinator::OFFSETS_TOPIC;
use coordinator::handover::{KeyAndValue, Moved, batches};
use coordinator::host::HostedShard;
use rpc::groups::{Giver, Move, Records, Refusal, ask};
use rpc::replication::Token;
use tokio::task::yield_now;
use tokio::time::{sleep, timeout};
use tracing::{info, warn};
use types::{Offset, PartitionIndex};

use super::Groups;
use crate::coordinators::runtime::{Hosted, WriteFailure};
use crate::partition::MayNot;
use crate::peers::address_of;

/// Bytes of one batch at most.
const BATCH_BYTES: usize = 1 << 20;
/// Records that followers do not have yet. With more, commits of other groups in the partition would wait long.
const UNREPLICATED_MAX: Offset = 50_000;
/// How often it is looked whether followers have them.
const LOOK_EVERY: Duration = Duration::from_millis(5);
/// Between two rounds in which nothing could be copied: the former partition has no leader, or does not know the new level yet.
const PAUSE_MIN: Duration = Duration::from_millis(20);
const PAUSE_MAX: Duration = Duration::from_secs(1);
/// How long the groups of one partition may take. Then it begins anew.
const COPY_MAX: Duration = Duration::from_mins(10);

/// Why groups were not copied this time.
#[derive(Debug, thiserror::Error)]
enum NotYet {
    #[error("partition {0}, which kept them, has no leader")]
    NoLeader(PartitionIndex),
    #[error(transparent)]
    Refused(#[from] Refusal),
    #[error(transparent)]
    Asked(#[from] rpc::groups::Error),
    #[error("their partition takes no records now: {0:?}")]
    MayNotWrite(MayNot),
    #[error(transparent)]
    Write(#[from] WriteFailure),
    #[error("their partition is loaded anew, or led by another broker")]
    Interrupted,
    #[error("it took longer than {} minutes", COPY_MAX.as_secs() / 60)]
    TooLong,
}

impl Groups {
    /// Copies groups to the partitions led here that lack some. Runs as long as the broker.
    ///
    /// # Cancel safety
    /// Cancel-safe: a copy that is left unfinished begins anew, here or elsewhere.
    pub(super) async fn copy_moved(self: &Arc<Self>) {
        let mut pause = PAUSE_MIN;
        let mut is_told = false;
        loop {
            let mut failure = None;
            let mut lacking_count = 0;
            for hosted in self.shards.all() {
                let Some(former) = hosted.look(self, HostedShard::awaited).flatten() else {
                    continue;
                };
                lacking_count += 1;
                let partition = hosted.partition.topic_partition();
                let copied = timeout(COPY_MAX, copy(self, &hosted, former)).await;
                match copied.unwrap_or(Err(NotYet::TooLong)) {
                    Ok(count) => {
                        info!(%partition, former, records = count, "groups are kept in this partition now, as in Kafka");
                        pause = PAUSE_MIN;
                    }
                    Err(why) => failure = Some((partition.clone(), why)),
                }
            }
            if lacking_count == 0 {
                (pause, is_told) = (PAUSE_MIN, false);
                self.lacking.notified().await;
                continue;
            }
            if let Some((partition, why)) = failure
                && pause == PAUSE_MAX
                && !is_told
            {
                warn!(%partition, %why, "groups that belong to this partition are not here yet, and wait");
                is_told = true;
            }
            sleep(pause).await;
            pause = (pause * 2).min(PAUSE_MAX);
        }
    }
}

/// Copies the groups that `former` kept. Returns how many records they had.
async fn copy(
    groups: &Arc<Groups>,
    hosted: &Arc<Hosted<Groups>>,
    former: PartitionIndex,
) -> Result<usize, NotYet> {
    hosted.may_write().map_err(NotYet::MayNotWrite)?;
    let asked = Move {
        topic_id: hosted.partition.key().0,
        former,
        partition: hosted.partition.topic_partition().partition,
    };
    let records = match Leader::of(groups, former).ok_or(NotYet::NoLeader(former))? {
        Leader::Here => give(groups, asked).await?,
        Leader::At(address, token) => ask(&groups.dialler.to(address), token, asked).await?,
    };
    let count = records.len();
    // An operator may have made segments small, and a batch has to fit into one.
    let batch_bytes = groups.settings.load().batch_bytes_max.min(BATCH_BYTES);
    let mut batches = batches(records, former, batch_bytes).into_iter().peekable();
    while let Some(batch) = batches.next() {
        let is_last = batches.peek().is_none();
        let end_offset = hosted.append_moved(groups, former, batch, is_last)?;
        while !is_last && end_offset > hosted.high_watermark() + UNREPLICATED_MAX {
            hosted.may_write().map_err(NotYet::MayNotWrite)?;
            sleep(LOOK_EVERY).await;
        }
        // Connections may share this thread.
        yield_now().await;
    }
    Ok(count)
}

/// Who leads a partition.
enum Leader {
    Here,
    /// Where it listens for other brokers, and its token.
    At(String, Token),
}

impl Leader {
    fn of(groups: &Groups, partition: PartitionIndex) -> Option<Self> {
        let image = groups.shards.broker.metadata_cache.newest();
        let leader = image.topic(OFFSETS_TOPIC)?.partition(partition)?.leader?;
        if leader == groups.config.node_id {
            return Some(Self::Here);
        }
        let broker = image.broker(leader)?;
        let address = address_of(broker, &groups.config.listeners.inter_broker_name)?;
        Some(Self::At(address, Token::of(broker.incarnation)))
    }
}

impl Hosted<Groups> {
    /// Appends some of the groups that came from `former`. After the last of them the log is loaded anew. Returns where the
    /// batch ends (exclusive).
    fn append_moved(
        &self,
        groups: &Groups,
        former: PartitionIndex,
        batch: Vec<KeyAndValue>,
        is_last: bool,
    ) -> Result<Offset, NotYet> {
        let appended = groups.visit(self, |shard, broker, at| {
            if shard.awaited() != Some(former) {
                return Err(NotYet::Interrupted);
            }
            self.may_write().map_err(NotYet::MayNotWrite)?;
            let batch = batch.into_iter().map(Ok);
            let appended = self.append(batch, at.now.wall_ms)?;
            if is_last {
                shard.load_anew(broker);
            }
            Ok(appended)
        });
        appended.unwrap_or(Err(NotYet::Interrupted))
    }
}

/// Gives other brokers the groups that moved away from partitions led here.
#[derive(Debug)]
pub(crate) struct MovedGroups {
    groups: Arc<Groups>,
}

impl MovedGroups {
    pub(crate) const fn new(groups: Arc<Groups>) -> Self {
        Self { groups }
    }
}

impl Giver for MovedGroups {
    fn moved(&self, token: Token, asked: Move) -> Records {
        let groups = Arc::clone(&self.groups);
        Box::pin(async move {
            let own = groups
                .shards
                .broker
                .metadata_cache
                .newest()
                .broker(groups.config.node_id)
                .map(|it| it.incarnation);
            if own.is_none_or(|incarnation| token != Token::of(incarnation)) {
                return Err(Refusal::NotAllowed);
            }
            give(&groups, asked).await
        })
    }
}

async fn give(groups: &Arc<Groups>, asked: Move) -> Result<Vec<KeyAndValue>, Refusal> {
    let not_now = |reason: &str| Refusal::NotNow(reason.to_owned());
    let hosted = groups.shards.get(asked.former);
    let hosted = hosted.filter(|hosted| hosted.partition.key().0 == asked.topic_id);
    let hosted =
        hosted.ok_or_else(|| not_now("the broker does not lead the partition that kept them"))?;
    // One at a time: each takes a thread of few, and as much memory as the groups have.
    let giving = Arc::clone(&groups.giving).try_acquire_owned();
    let giving = giving.map_err(|_taken| not_now("the broker gives other groups away"))?;
    let read = {
        let groups = Arc::clone(groups);
        move || {
            let _giving = giving;
            // From here on nothing more is written of these groups, and all that was is below the high watermark.
            if hosted.look(&groups, HostedShard::may_give) != Some(true) {
                return Err("the partition that kept them is being loaded".to_owned());
            }
            let places = groups.places().ok_or("the topic is gone")?;
            let mut moved = Moved::new(places, asked.partition);
            let end_offset = hosted.high_watermark();
            let scanned = hosted.scan(
                end_offset,
                groups.config.offsets.offsets_load_buffer_size,
                |entry| moved.read(entry),
            );
            scanned.map_err(|error| error.to_string())?;
            Ok(moved.into_records())
        }
    };
    let reading = groups.shards.broker.workers.run(read);
    let reading = reading.map_err(|_busy| not_now("the broker has too much to do"))?;
    let records = reading
        .await
        .map_err(|_stopped| not_now("the broker stops"))?;
    records.map_err(Refusal::NotNow)
}
