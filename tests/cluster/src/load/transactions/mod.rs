//! Transactional producers in processes of their own, which are killed, suspended and replaced.
//!
//! ```text
//! 2 writers, and a producer without transactions ─▶ topic `in` ─▶ chain of 2 members ─▶ topic `out`
//!                                                      └──▶ readers with read_committed ◀──┘
//! ```
//!
//! One writer and one member speak the first protocol, the others `transaction.version` 2. All abort some of their
//! transactions. The chain commits its offsets in its transactions.

mod request;
mod seat;
pub mod worker;

use std::collections::BTreeMap;
use std::path::Path;
use std::time::Duration;

use anyhow::{Context as _, Result, bail};
use client::{Address, Admin};
use lab::cluster::ServerSoftware;
use testlab::cluster::ClusterLayout;
use testlab::history::{HistoryEventKind, HistoryRecorder, TransactionEvent};
use testlab::load::{LoadSpec, stable};
use tokio::time::{Instant, sleep};
use types::TopicPartition;

use super::group::Protocol;
use crate::control::with_marker_timeout;
use request::Clock;
pub use request::WorkerSpec;
pub use seat::Blow;
use seat::{Seat, Stage};

/// The number of producers. The first two are writers, the others members of the chain.
pub const SEAT_COUNT: usize = 4;
const WRITER_COUNT: usize = 2;
/// The chain's group.
pub const GROUP: &str = "chain";
/// The topic that the writers write and the chain reads.
pub const INPUT: &str = "in";
const OUTPUT: &str = "out";
/// The topics of the coordinators.
pub(crate) const INTERNAL: [&str; 2] = ["__transaction_state", OFFSETS];
const OFFSETS: &str = "__consumer_offsets";
/// Each broker leads one.
const PARTITIONS: i32 = 3;
/// The timeout of transactions, and of the sessions of the chain's members. Faults may be shorter or longer.
pub const TIMEOUT: Duration = Duration::from_secs(3);
/// A transaction that is open after this time hangs. Kafka looks for timeouts every 10 s.
const ENDED_WITHIN: Duration = Duration::from_secs(30);
/// The chain has given up if its offsets stand still for this time.
const PROGRESS_WITHIN: Duration = Duration::from_secs(30);
/// How long a fenced producer may go on beside its successor.
const ZOMBIE_LIFE: Duration = Duration::from_millis(500);
const LOOK_EVERY: Duration = Duration::from_millis(50);

/// The same layout, with sessions as short as [`TIMEOUT`] and with few partitions for coordinators.
#[must_use]
pub fn with_short_timeouts(layout: ClusterLayout, software: ServerSoftware) -> ClusterLayout {
    let session = TIMEOUT.as_millis().to_string();
    with_marker_timeout(layout, software)
        .with("group.initial.rebalance.delay.ms", "100")
        .with("group.min.session.timeout.ms", &session)
        .with("group.consumer.session.timeout.ms", &session)
        .with("group.consumer.min.session.timeout.ms", &session)
        .with("group.consumer.heartbeat.interval.ms", "500")
        .with("group.consumer.min.heartbeat.interval.ms", "500")
        .with("offsets.topic.num.partitions", "6")
        .with("transaction.state.log.num.partitions", "6")
}

/// The loads on the input and the output. With racks, each partition is read from its leader and from both followers.
#[must_use]
pub fn loads(has_racks: bool) -> [LoadSpec; 2] {
    [(INPUT, 1), (OUTPUT, 0)].map(|(topic, producer_count)| LoadSpec {
        producer_count,
        rate: 30,
        reader_count: if has_racks { 3 } else { 1 },
        has_racks,
        is_read_committed: true,
        ..LoadSpec::new(topic, PARTITIONS)
    })
}

/// The running producers.
#[derive(Debug)]
pub struct Transactions {
    stage: Stage,
    seats: Vec<Seat>,
}

impl Transactions {
    /// Starts the producers on topics that exist. `protocol` is that of the chain's group, `dir` is for their logs.
    pub(crate) async fn start(
        protocol: Protocol,
        bootstrap: &[Address],
        recorder: &HistoryRecorder,
        dir: &Path,
    ) -> Result<Self> {
        let stage = Stage {
            protocol,
            bootstrap: bootstrap.to_vec(),
            recorder: recorder.clone(),
            clock: Clock::of(recorder),
            dir: dir.to_owned(),
        };
        let mut seats = Vec::new();
        for number in 0..SEAT_COUNT {
            seats.push(Seat::take(number, &stage).await?);
        }
        Ok(Self { stage, seats })
    }

    /// The transactional id that a seat has now.
    #[must_use]
    pub fn transactional_id(&self, seat: usize) -> &str {
        self.seats[seat].transactional_id()
    }

    /// Strikes the producer on a seat. One that is suspended stays so until [`Transactions::release`].
    ///
    /// # Errors
    /// A process cannot be started or waited for.
    pub async fn strike(&mut self, seat: usize, blow: Blow) -> Result<()> {
        self.seats[seat].strike(blow, &self.stage).await
    }

    /// Resumes the suspended producers. Those that have a successor go on beside it for a moment, and are killed.
    ///
    /// # Errors
    /// A process cannot be waited for.
    pub async fn release(&mut self) -> Result<()> {
        self.seats.iter_mut().for_each(Seat::resume);
        if self.seats.iter().any(Seat::has_zombie) {
            sleep(ZOMBIE_LIFE).await;
        }
        for seat in &mut self.seats {
            seat.kill_zombie().await?;
        }
        Ok(())
    }

    /// Waits until each producer that is not suspended has committed another transaction.
    ///
    /// # Errors
    /// That does not happen in time, or a producer has ended by itself.
    pub async fn until_committed(&mut self, at_most: Duration) -> Result<()> {
        self.until_seats_committed(SEAT_COUNT, at_most).await
    }

    /// Like [`Self::until_committed`], but does not wait for the chain.
    pub(crate) async fn until_writers_committed(&mut self, at_most: Duration) -> Result<()> {
        self.until_seats_committed(WRITER_COUNT, at_most).await
    }

    async fn until_seats_committed(&mut self, seat_count: usize, at_most: Duration) -> Result<()> {
        let (since_ns, deadline) = (self.stage.recorder.now_ns(), Instant::now() + at_most);
        for seat in &mut self.seats[..seat_count] {
            while seat.owes_commit(since_ns)? {
                if Instant::now() >= deadline {
                    bail!("{seat} committed nothing for {at_most:?}");
                }
                sleep(LOOK_EVERY).await;
            }
        }
        Ok(())
    }

    /// Stops the writers, lets the chain work off its input, stops it, and records what all replicas show. Call it
    /// after the last record without a transaction was written.
    ///
    /// # Errors
    /// A producer does not end well, or a replica cannot be read.
    pub(crate) async fn finish(mut self, admin: &Admin) -> Result<()> {
        let (writers, chain) = self.seats.split_at_mut(WRITER_COUNT);
        for seat in writers {
            seat.leave().await?;
        }
        record_input(admin, &self.stage.recorder).await?;
        for seat in chain {
            seat.leave().await?;
        }
        record_output(admin, &self.stage.recorder).await
    }
}

/// Records what the replicas of the input show, and waits for the chain to process it. The writers must have stopped.
///
/// # Errors
/// A replica or the chain's offsets cannot be read.
pub async fn record_input(admin: &Admin, recorder: &HistoryRecorder) -> Result<()> {
    let [input, _] = loads(false);
    let ends = stable::scan(admin, &input, Instant::now() + ENDED_WITHIN, recorder).await?;
    drain(admin, &ends).await?;
    let inputs = input.tps();
    recorder.record(
        0,
        HistoryEventKind::Txn(TransactionEvent::Drained { inputs }),
    );
    Ok(())
}

/// Records what the replicas of the output show, and whether offsets are still pending. The chain must have stopped.
///
/// # Errors
/// A replica cannot be read.
pub async fn record_output(admin: &Admin, recorder: &HistoryRecorder) -> Result<()> {
    let [_, output] = loads(false);
    let deadline = Instant::now() + ENDED_WITHIN;
    stable::scan(admin, &output, deadline, recorder).await?;
    stable::settle(admin, OFFSETS, deadline, recorder).await?;
    Ok(())
}

/// Waits until the chain has committed these offsets, or has stopped to advance. The checks find what it has left.
async fn drain(admin: &Admin, ends: &BTreeMap<TopicPartition, i64>) -> Result<()> {
    let (mut least_left, mut deadline) = (i64::MAX, Instant::now() + PROGRESS_WITHIN);
    while least_left > 0 && Instant::now() < deadline {
        sleep(LOOK_EVERY).await;
        let mut answers = admin.committed_offsets(&[(GROUP, None)]).await?;
        let offsets = answers.remove(GROUP).context("no answer")??;
        let at = |key| offsets.get(key)?.as_ref().ok().map(|at| at.offset);
        let left = ends.iter().map(|(key, end)| end - at(key).unwrap_or(0));
        let left = left.filter(|left| *left > 0).sum();
        if left < least_left {
            (least_left, deadline) = (left, Instant::now() + PROGRESS_WITHIN);
        }
    }
    Ok(())
}
