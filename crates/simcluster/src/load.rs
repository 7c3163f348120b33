//! [`testlab`]'s producers and readers at a low rate, and the checks of their history.

use std::cell::RefCell;
use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use testlab::check::AnomalyKind;
use testlab::history::{HistoryEventKind, HistoryRecorder};
use testlab::load::{LoadSpec, RunningLoad, scan};

use crate::cluster::SimCluster;
use crate::violation::{check, report, within};

/// Allows for the backoff after repairs that a fault has interrupted.
const REPAIR_SECONDS_MAX: u64 = 150;

/// Idempotent producers and readers of a topic that neither expires nor compacts records.
#[derive(Debug)]
pub(crate) struct CheckedLoad {
    pub(crate) spec: LoadSpec,
    pub(crate) recorder: HistoryRecorder,
    running: RefCell<Option<RunningLoad>>,
}

impl CheckedLoad {
    pub(crate) fn start(cluster: &SimCluster, spec: LoadSpec) -> Self {
        let recorder = HistoryRecorder::new();
        let running = RunningLoad::start(spec.clone(), &cluster.bootstrap(), &recorder);
        Self {
            spec,
            recorder,
            running: RefCell::new(Some(running)),
        }
    }

    /// Stops the clients unless they have stopped, and waits for the outcome of each record.
    pub(crate) async fn stop(&self) -> Result<()> {
        let Some(running) = self.running.take() else {
            return Ok(());
        };
        running.finish().await
    }

    /// Stops the clients, reads every replica, and checks the history.
    pub(crate) async fn finish(&self, cluster: &SimCluster) -> Result<()> {
        self.stop().await?;
        let admin = cluster.admin().await?;
        within("R13", REPAIR_SECONDS_MAX, async || {
            scan::scan(&admin, &self.spec, &self.recorder).await
        })
        .await;
        for event in self.recorder.events() {
            if let HistoryEventKind::Scan { tp, from, .. } = event.what {
                check!("R14", from == 0, "{tp} has expired up to offset {from}");
            }
        }
        check_history(&self.recorder);
        for index in 0..self.spec.partition_count {
            identical_log(cluster, &self.spec.topic, index).await?;
        }
        Ok(())
    }
}

/// Two producers that send two batches a second each, and one reader.
pub(crate) fn light_load(topic: &str, partition_count: i32) -> LoadSpec {
    LoadSpec {
        producer_count: 2,
        rate: 10,
        value_bytes: 16,
        reader_count: 1,
        fetch_wait: Duration::from_secs(1),
        watch_interval: Duration::from_secs(1),
        ..LoadSpec::new(topic, partition_count)
    }
}

/// Waits until all replicas of an idle partition have the same bytes on disk, and returns them.
pub(crate) async fn identical_log(
    cluster: &SimCluster,
    topic: &str,
    index: i32,
) -> Result<Vec<u8>> {
    let client = cluster.client().await?;
    let log_of = |&id: &i32| {
        let disk = cluster.node(id).disk();
        let segments = disk.segment_paths(topic, index);
        segments
            .iter()
            .filter_map(|path| disk.files.contents(path))
            .collect::<Vec<_>>()
            .concat()
    };
    Ok(within("R7", 40, async || {
        let described = client.fresh_topic(topic).await?;
        let partition = described.partition(index).context("no such partition")?;
        let mut logs: Vec<_> = partition.replicas.iter().map(log_of).collect();
        let sizes: Vec<_> = logs.iter().map(Vec::len).collect();
        logs.dedup();
        ensure!(
            logs.len() == 1,
            "the replicas of {topic} differ, with {sizes:?} bytes: {partition:?}"
        );
        Ok(logs.concat())
    })
    .await)
}

/// Reports the first anomaly of a history as a violation.
pub(crate) fn check_history(recorder: &HistoryRecorder) {
    if let Some(finding) = testlab::check::check(&recorder.events()).first() {
        report(broken_guarantee(finding.anomaly), finding);
    }
}

const fn broken_guarantee(anomaly: AnomalyKind) -> &'static str {
    match anomaly {
        AnomalyKind::PassedOver | AnomalyKind::Lost => "R1",
        AnomalyKind::Vanished => "R5",
        AnomalyKind::Conflicting | AnomalyKind::Skipped | AnomalyKind::Overtaken => "R6",
        AnomalyKind::ReplicasDiffer => "R7",
        AnomalyKind::LedTwice => "R8",
        AnomalyKind::Duplicated | AnomalyKind::Invented | AnomalyKind::OutOfOrder => "I1",
        AnomalyKind::TopicConfused => "M1",
        AnomalyKind::CommitLost => "G1",
        AnomalyKind::OwnedTwice => "G3",
        AnomalyKind::LeftOut => "G5",
        AnomalyKind::Torn => "T1",
        AnomalyKind::AbortedRead | AnomalyKind::OpenRead => "T2",
        AnomalyKind::TransactionLost => "T3",
        AnomalyKind::Unfenced => "T4",
        AnomalyKind::Hanging => "T6",
        AnomalyKind::InputLost | AnomalyKind::InputDoubled => "T7",
    }
}
