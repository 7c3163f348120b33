//! The tasks that the elected process runs for a flow.

use std::sync::Arc;
use std::time::Duration;

use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};
use tokio_util::sync::CancellationToken;

use super::{checkpoints, key_checks};
use crate::copy::FlowCopier;
use crate::flow_state::FlowState;
use crate::journal::{self, FlowJournal};
use crate::topics::TopicRoutes;
use crate::{ClusterPair, Error, Result, acl_sync, mirror_topic, topics};

/// After a kill, MirrorMaker 2 would copy the records of this long once more.
const JOURNAL_EVERY: Duration = Duration::from_secs(1);
/// How long a stop waits for the last positions to be written.
const STOP_WITHIN: Duration = Duration::from_secs(15);

/// The copier and the supporting tasks. Dropping this aborts them.
#[derive(Debug)]
pub(crate) struct FlowTasks {
    /// Tasks that can be aborted at any point.
    chores: JoinSet<()>,
    /// The copier and its journal, which are stopped gracefully.
    copying: JoinSet<()>,
    /// Ends when a failover is recorded.
    failover: JoinSet<Error>,
    stop: CancellationToken,
}

impl FlowTasks {
    /// Reads the state of the flow and starts its tasks. The topic of positions must exist.
    pub(crate) async fn start(pair: &ClusterPair, flow_state: &Arc<FlowState>) -> Result<Self> {
        flow_state.failover.require_none(pair).await?;
        if pair.rules.preserves_offsets {
            mirror_topic::require_support(&pair.target).await?;
        }
        let journal = FlowJournal::open(pair, flow_state).await?;
        let has_run_before = flow_state.has_positions();
        let copier = FlowCopier::connect(pair, flow_state).await?;
        let (routes, watched) = watch::channel(TopicRoutes::new());
        let (mut chores, mut copying) = (JoinSet::new(), JoinSet::new());
        chores.spawn(topics::watch(pair.clone(), Arc::clone(flow_state), routes));
        chores.spawn(repair_positions(pair.clone(), Arc::clone(flow_state)));
        chores.spawn(key_checks::watch(pair.clone(), Arc::clone(flow_state)));
        if let Some(every) = pair.rules.emit_checkpoints {
            chores.spawn(checkpoints::watch(
                pair.clone(),
                Arc::clone(flow_state),
                every,
            ));
        }
        if let Some(every) = pair.rules.sync_acls {
            chores.spawn(acl_sync::watch(
                pair.clone(),
                Arc::clone(flow_state),
                every,
                has_run_before,
            ));
        }
        let (stop, copied) = (CancellationToken::new(), CancellationToken::new());
        let (running, when_ended) = (
            copier.run(watched, stop.clone()),
            copied.clone().drop_guard(),
        );
        copying.spawn(async move {
            running.await;
            drop(when_ended);
        });
        copying.spawn(keep_journal(journal, Arc::clone(flow_state), copied));
        let (mut failover, pair, flow_state) =
            (JoinSet::new(), pair.clone(), Arc::clone(flow_state));
        failover.spawn(async move { flow_state.failover.wait(&pair).await });
        Ok(Self {
            chores,
            copying,
            failover,
            stop,
        })
    }

    /// Waits until a failover is recorded, or until a task has ended, which none does by itself. Cancel-safe.
    pub(crate) async fn failed(&mut self) -> Error {
        let ended = tokio::select! {
            biased;
            Some(Ok(stopped)) = self.failover.join_next() => return stopped,
            ended = self.chores.join_next() => ended,
            ended = self.copying.join_next() => ended,
        };
        let why = ended
            .and_then(Result::err)
            .map(|error| format!(": {error}"));
        Error::State(format!(
            "a mirror task has ended{}",
            why.unwrap_or_default()
        ))
    }

    /// Waits for what is in flight, and writes the last positions.
    pub(crate) async fn stop(mut self) {
        self.chores.shutdown().await;
        self.stop.cancel();
        let ended = async { while self.copying.join_next().await.is_some() {} };
        // What the journal lacks is found by the next start.
        drop(timeout(STOP_WITHIN, ended).await);
    }
}

/// Writes only the positions that were overwritten, because their timestamps show the last change.
async fn repair_positions(pair: ClusterPair, flow_state: Arc<FlowState>) {
    loop {
        sleep(journal::REPAIR_INTERVAL).await;
        if let Ok(stored) = Box::pin(journal::positions(
            &pair.target,
            &pair.source.alias,
            &pair.rules,
        ))
        .await
        {
            flow_state.on_stored(&stored);
        }
    }
}

async fn keep_journal(journal: FlowJournal, flow_state: Arc<FlowState>, copied: CancellationToken) {
    loop {
        let is_last = timeout(JOURNAL_EVERY, copied.cancelled()).await.is_ok();
        journal.write(&flow_state).await;
        flow_state.report_stalled_partitions();
        if is_last {
            return;
        }
    }
}
