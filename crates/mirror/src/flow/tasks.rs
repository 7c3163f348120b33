//! The tasks that the elected process runs for a flow.

use std::sync::Arc;
use std::time::Duration;

use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};
use tokio_util::sync::CancellationToken;

use super::checkpoints;
use crate::copy::FlowCopier;
use crate::flow_state::FlowState;
use crate::journal::FlowJournal;
use crate::topics::TopicRoutes;
use crate::{ClusterPair, Error, Result, acls, topics};

/// After a kill, MirrorMaker 2 would copy the records of this long once more.
const JOURNAL_EVERY: Duration = Duration::from_secs(1);
/// A failed ACL sync is retried this soon, so that it does not stay in the status for a whole interval.
const ACL_RETRY_INTERVAL: Duration = Duration::from_secs(5);
/// How long a stop waits for the last positions to be written.
const STOP_WITHIN: Duration = Duration::from_secs(15);

/// The copier and the supporting tasks. Dropping this aborts them.
#[derive(Debug)]
pub(crate) struct FlowTasks {
    /// Tasks that can be aborted at any point.
    chores: JoinSet<()>,
    /// The copier and its journal, which are stopped gracefully.
    copying: JoinSet<()>,
    stop: CancellationToken,
}

impl FlowTasks {
    /// Reads the state of the flow and starts its tasks. The topic of positions must exist.
    pub(crate) async fn start(pair: &ClusterPair, flow_state: &Arc<FlowState>) -> Result<Self> {
        let journal = FlowJournal::open(pair, flow_state).await?;
        let copier = FlowCopier::connect(pair, flow_state).await?;
        let (routes, watched) = watch::channel(TopicRoutes::new());
        let (mut chores, mut copying) = (JoinSet::new(), JoinSet::new());
        chores.spawn(topics::watch(pair.clone(), Arc::clone(flow_state), routes));
        if let Some(every) = pair.rules.emit_checkpoints {
            chores.spawn(checkpoints::watch(
                pair.clone(),
                Arc::clone(flow_state),
                every,
            ));
        }
        if let Some(every) = pair.rules.sync_acls {
            chores.spawn(sync_acls(pair.clone(), Arc::clone(flow_state), every));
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
        Ok(Self {
            chores,
            copying,
            stop,
        })
    }

    /// Waits until a task has ended, which none does by itself. Cancel-safe.
    pub(crate) async fn failed(&mut self) -> Error {
        let ended = tokio::select! {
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

async fn sync_acls(pair: ClusterPair, flow_state: Arc<FlowState>, every: Duration) {
    loop {
        let synced = async { acls::create(&pair.target, &acls::of_copies(&pair).await?).await };
        let created_count = flow_state.on_outcome("ACLs", synced.await);
        if let Some(count @ 1..) = created_count {
            flow_state.notify(format!("ACLs created: {count}"));
        }
        sleep(created_count.map_or(every.min(ACL_RETRY_INTERVAL), |_count| every)).await;
    }
}
