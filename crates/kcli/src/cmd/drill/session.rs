//! The tasks of a running drill: producer, reader and watchers, with a common clock.

use std::collections::BTreeMap;
use std::time::Duration;

use client::{Admin, IsolationLevel, OffsetSpec};
use lab::drill::DrillEvent;
use lab::load::numbered::{LiveReads, NumberedReader, NumberedWriteResult, NumberedWriter};
use rand::RngExt as _;
use tokio::sync::watch;
use tokio::task::JoinHandle;
use tokio::time::{Instant, timeout};
use tokio_util::sync::{CancellationToken, DropGuard};
use types::{Offset, PartitionIndex, TopicPartition};

use super::args::LoadArgs;
use super::cluster_state::DrillClusterState;
use super::watch::{MetadataWatcher, ObservedCluster};
use crate::context::CommandContext;
use crate::failure::{CommandFailure, Result};

/// How long to wait for answers after the last record.
const ACK_TIMEOUT: Duration = Duration::from_secs(60);

/// The running tasks. Dropping it stops them.
#[derive(Debug)]
pub(super) struct DrillSession {
    pub(super) zero: Instant,
    pub(super) run: u64,
    pub(super) reader: NumberedReader,
    current: watch::Receiver<ObservedCluster>,
    stop_load: CancellationToken,
    stop_rest: CancellationToken,
    load: JoinHandle<client::Result<NumberedWriteResult>>,
    live: JoinHandle<LiveReads>,
    watches: Vec<JoinHandle<Vec<DrillEvent>>>,
    _guards: [DropGuard; 2],
}

/// Everything that the tasks recorded.
#[derive(Debug)]
pub(super) struct DrillObservations {
    pub(super) loaded: NumberedWriteResult,
    pub(super) live: LiveReads,
    pub(super) events: Vec<DrillEvent>,
}

impl DrillSession {
    /// Starts the tasks. Metadata requests go to the victims last.
    pub(super) async fn start(
        admin: &Admin,
        cluster_state: &DrillClusterState,
        args: &LoadArgs,
        victims: &[i32],
        context: &CommandContext,
    ) -> Result<Self> {
        let starts = ends(admin, cluster_state).await?;
        let (zero, run) = (Instant::now(), rand::rng().random());
        let (stop_load, stop_rest) = (CancellationToken::new(), CancellationToken::new());
        let writer = NumberedWriter {
            client: admin.client().clone(),
            topic: cluster_state.topic.as_str().into(),
            starts: starts.clone(),
            run,
            rate: args.rate,
            size: args.size,
            acks: args.acks,
            zero,
            stop: stop_load.clone(),
            flush_timeout: context.timeout_given.unwrap_or(ACK_TIMEOUT),
        };
        let reader = NumberedReader {
            client: admin.client().clone(),
            settings: context.settings.clone(),
            topic: cluster_state.topic.clone(),
            starts,
            run,
            zero,
        };
        let mut brokers = cluster_state.brokers.clone();
        brokers.sort_by_key(|(id, _)| victims.contains(id));
        let watched = MetadataWatcher {
            client: admin.client().clone(),
            settings: context.settings.clone(),
            addresses: brokers.into_iter().map(|(_, address)| address).collect(),
            topic: cluster_state.topic.clone(),
            zero,
            stop: stop_rest.clone(),
            is_quiet: context.is_quiet,
        };
        let (sender, current) = watch::channel(ObservedCluster::default());
        Ok(Self {
            zero,
            run,
            current,
            load: tokio::spawn(writer.run(context.settings.clone())),
            live: tokio::spawn(reader.clone().live(stop_rest.clone())),
            reader,
            watches: vec![
                tokio::spawn(watched.clone().cluster(sender)),
                tokio::spawn(watched.quorum()),
            ],
            _guards: [
                stop_load.clone().drop_guard(),
                stop_rest.clone().drop_guard(),
            ],
            stop_load,
            stop_rest,
        })
    }

    /// Waits for this time. `false` if the drill should end: after Ctrl-C, or if the producer has ended.
    pub(super) async fn go_on(&mut self, time: Duration, interrupt: &CancellationToken) -> bool {
        let until = Instant::now() + time;
        loop {
            if self.load.is_finished() || interrupt.is_cancelled() {
                return false;
            }
            let left = until.saturating_duration_since(Instant::now());
            if left.is_zero() {
                return true;
            }
            let step = left.min(Duration::from_millis(100));
            // The loop checks both conditions, so the result does not matter.
            drop(timeout(step, interrupt.cancelled()).await);
        }
    }

    /// Waits until the cluster looks as wanted. `false` if time is up first.
    pub(super) async fn wait_until(
        &mut self,
        patience: Duration,
        is_so: impl FnMut(&ObservedCluster) -> bool,
    ) -> bool {
        timeout(patience, self.current.wait_for(is_so))
            .await
            .is_ok_and(|it| it.is_ok())
    }

    /// The leader of each partition.
    pub(super) fn leaders(&self) -> BTreeMap<PartitionIndex, i32> {
        let picture = self.current.borrow();
        let leaders = picture.partitions.iter();
        leaders.map(|(index, it)| (*index, it.leader)).collect()
    }

    /// Stops sending records. The other tasks go on.
    pub(super) fn stop_writing(&self) {
        self.stop_load.cancel();
    }

    /// Waits for outstanding answers, ends all tasks, and returns what they recorded.
    pub(super) async fn finish(mut self) -> Result<(DrillObservations, NumberedReader)> {
        self.stop_load.cancel();
        let crashed = |error: tokio::task::JoinError| CommandFailure::failed(error.to_string());
        let loaded = (&mut self.load).await.map_err(crashed)??;
        self.stop_rest.cancel();
        let live = (&mut self.live).await.map_err(crashed)?;
        let mut events = Vec::new();
        for watched in self.watches.drain(..) {
            events.extend(watched.await.map_err(crashed)?);
        }
        let notes = DrillObservations {
            loaded,
            live,
            events,
        };
        Ok((notes, self.reader))
    }
}

async fn ends(
    admin: &Admin,
    cluster_state: &DrillClusterState,
) -> Result<BTreeMap<PartitionIndex, Offset>> {
    let asked: Vec<_> = cluster_state
        .partitions
        .iter()
        .map(|it| {
            let key = TopicPartition::new(cluster_state.topic.as_str(), it.index);
            (key, OffsetSpec::Latest)
        })
        .collect();
    let found = admin
        .list_offsets(&asked, IsolationLevel::ReadUncommitted)
        .await?;
    let found = found
        .into_iter()
        .map(|(key, found)| Ok((key.partition, found?.offset)));
    found.collect()
}
