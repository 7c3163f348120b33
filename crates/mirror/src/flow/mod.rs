//! Runs a flow, and keeps it running through failures of its clusters.

mod checkpoints;
mod key_checks;
mod leader_election;
mod monitor;
mod status_writer;
mod tasks;

use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use tokio::time::sleep;
use tokio_util::sync::CancellationToken;
use types::{Clock as _, SystemClock};

use crate::flow_state::{FLOW_SUBJECT, FlowState};
use crate::journal::{self, HistoryRetention, StateTopicWriter};
use crate::schema_hold::SchemaHold;
use crate::schema_sync::{self, SchemaComparison};
use crate::settings::FlowConfig;
use crate::settings::names::HEARTBEATS;
use crate::{
    AliasedCluster, ClusterPair, FlowNoticeListener, Result, acls, formats, groups,
    hidden_resources, topics,
};
pub(crate) use leader_election::LeaderElection;
pub use monitor::{FlowMetrics, FlowMonitor};
use status_writer::StatusWriter;
pub(crate) use tasks::FlowTasks;

/// The pause before a flow begins again.
const PAUSE: Duration = Duration::from_secs(1);

/// Runs the flow until `stop`. Failures are told to the listener, and tried again. Any number of processes may run the
/// same flow: one of them works, and the others stand by.
pub async fn run(flow: FlowConfig, listener: FlowNoticeListener, stop: CancellationToken) {
    run_monitored(&flow, &FlowMonitor::new(listener), &stop).await;
}

/// As [`run`], with a monitor from which the caller reads the flow's metrics.
pub async fn run_monitored(flow: &FlowConfig, monitor: &FlowMonitor, stop: &CancellationToken) {
    if !flow.is_enabled && flow.rules.emit_heartbeats.is_none() {
        return;
    }
    while !stop.is_cancelled() {
        let mut turn = Turn::default();
        let served = Box::pin(turn.serve(flow, monitor));
        if let Some(Err(error)) = stop.run_until_cancelled(served).await {
            monitor.log.on_outcome::<()>(FLOW_SUBJECT, Err(error));
        }
        Box::pin(turn.end(monitor, stop.is_cancelled())).await;
        stop.run_until_cancelled(sleep(PAUSE)).await;
    }
}

const HEARTBEATS_TASK: &str = "writing heartbeats";

/// What has to be ended in order when a process no longer runs a flow.
#[derive(Debug, Default)]
struct Turn {
    election: Option<LeaderElection>,
    work: Option<FlowTasks>,
    status_writer: Option<StatusWriter>,
}

impl Turn {
    /// Waits for this process's turn, and works until it is over.
    async fn serve(&mut self, flow: &FlowConfig, monitor: &FlowMonitor) -> Result<()> {
        let (rules, own, log) = (&flow.rules, &flow.rules.own_topics, &monitor.log);
        let target = AliasedCluster::connect(&flow.target).await?;
        // A process that cannot reach the source leaves the flow to one that can.
        let pair = match flow.is_enabled {
            true => Some(ClusterPair::of(
                flow,
                AliasedCluster::connect(&flow.source).await?,
                target.clone(),
            )),
            false => None,
        };
        if rules.emit_heartbeats.is_some() {
            journal::ensure(
                &target,
                HEARTBEATS,
                own.heartbeats_factor,
                HistoryRetention::Short,
            )
            .await?;
        }
        if flow.is_enabled {
            journal::ensure(
                &target,
                &own.positions,
                own.positions_factor,
                HistoryRetention::Short,
            )
            .await?;
        }
        let topic = if flow.is_enabled {
            &own.positions
        } else {
            HEARTBEATS
        };
        let election = self
            .election
            .insert(LeaderElection::new(&target, &own.group, topic).await?);
        election.take(log).await?;
        self.status_writer = pair.as_ref().map(StatusWriter::new).transpose()?;
        let reporting = async {
            match &self.status_writer {
                Some(writer) => writer.run(monitor).await,
                None => std::future::pending().await,
            }
        };
        let working = async {
            let Some(pair) = pair else {
                log.on_outcome(FLOW_SUBJECT, Ok(()));
                return std::future::pending().await;
            };
            let flow_state = Arc::new(FlowState::new(Arc::clone(&monitor.listener)));
            // The process keeps its turn after a failover, so that the status tells why nothing is copied.
            while let Err(error) = flow_state.failover.require_none(&pair).await {
                log.on_outcome::<()>(FLOW_SUBJECT, Err(error));
                sleep(PAUSE).await;
            }
            if flow.syncs_schemas {
                schema_sync::hold(&pair, &flow_state, SchemaHold::until_compared());
            }
            let work = self
                .work
                .insert(FlowTasks::start(&pair, &flow_state).await?);
            monitor.on_started(&pair, &flow_state);
            log.on_outcome(FLOW_SUBJECT, Ok(()));
            log.notify("this process runs the flow".to_owned());
            for warning in hidden_resources::warnings(&pair).await {
                log.warn(warning);
            }
            tokio::select! {
                error = work.failed() => Err(error),
                never = schema_sync::watch(&pair, &flow_state), if flow.syncs_schemas => match never {},
            }
        };
        tokio::select! {
            failed = working => return failed,
            never = reporting => match never {},
            Err(error) = beat(flow, &target, log) => return Err(error),
            lost = election.lost() => lost?,
        }
        // The status record now belongs to the process that has taken over.
        self.status_writer = None;
        if flow.is_enabled {
            log.notify("this process no longer runs the flow".to_owned());
        }
        Ok(())
    }

    async fn end(self, monitor: &FlowMonitor, is_stopping: bool) {
        if let Some(work) = self.work {
            work.stop().await;
        }
        monitor.on_stopped();
        monitor.log.forget_failure(HEARTBEATS_TASK);
        monitor.log.forget_failure(status_writer::TASK);
        if let Some(writer) = self.status_writer {
            let problems = (!is_stopping).then(|| monitor.problems());
            writer.finish(problems.as_ref()).await;
        }
        if let Some(mut election) = self.election {
            election.leave().await;
        }
    }
}

/// Writes heartbeats to the target, for as long as it is polled.
async fn beat(flow: &FlowConfig, target: &AliasedCluster, log: &FlowState) -> Result<Infallible> {
    let Some(every) = flow.rules.emit_heartbeats else {
        return std::future::pending().await;
    };
    let (pen, clock) = (
        StateTopicWriter::new(target, HEARTBEATS)?,
        SystemClock::new(),
    );
    loop {
        let entry = formats::heartbeat(&flow.source.alias, &target.alias, clock.wall_ms());
        log.on_outcome(HEARTBEATS_TASK, pen.write(vec![entry]).await);
        sleep(every).await;
    }
}

/// What a flow would copy.
#[derive(Clone, Debug)]
pub struct FlowPlan {
    /// The topics, by name.
    pub topics: Vec<topics::PlannedTopic>,
    /// Why the flow's internal topics could not be created, or ACLs not copied.
    pub obstacles: Vec<String>,
    /// What would be skipped because of ACLs, or be less safe in the target than in the source.
    pub warnings: Vec<String>,
    /// What the source lacks, and what is not copied.
    pub remarks: Vec<String>,
    /// The groups that would get checkpoints.
    pub groups: Vec<String>,
    /// The number of ACLs that the copies would get.
    pub acl_count: usize,
    /// `None` if the flow would copy no schemas. An error says why it could not copy them.
    pub schemas: Result<Option<SchemaComparison>>,
}

/// Looks at both clusters, and changes nothing.
///
/// # Errors
/// A cluster cannot be reached, or does not tell.
pub async fn plan(flow: &FlowConfig) -> Result<FlowPlan> {
    let pair = &ClusterPair::connect(flow).await?;
    if flow.preserves_offsets() {
        crate::mirror_topic::require_support(&pair.target).await?;
    }
    let topics = topics::plan(pair).await?;
    let mut groups = match pair.rules.emit_checkpoints {
        Some(_every) => groups::read(&pair.source, &pair.rules.groups).await?,
        None => Vec::new(),
    };
    groups.retain(|it| {
        it.offsets
            .keys()
            .any(|it| topics::is_chosen(pair, &it.topic))
    });
    let acls = match pair.rules.sync_acls {
        Some(_every) => Box::pin(acls::plan(pair)).await?.unwrap_or_default(),
        None => acls::AclPlan::default(),
    };
    let mut obstacles = Box::pin(internal_topic_violations(pair)).await?;
    obstacles.extend(acls.obstacle);
    let retention = Box::pin(topics::retention::warning(pair)).await?;
    let schemas = if flow.syncs_schemas {
        Box::pin(schema_sync::compare(pair)).await
    } else {
        Ok(None)
    };
    let mut warnings = hidden_resources::warnings(pair).await;
    warnings.extend(schema_sync::warning(flow, pair).await);
    warnings.extend(acls.warning.into_iter().chain(retention));
    Ok(FlowPlan {
        obstacles,
        warnings,
        remarks: Box::pin(crate::left_behind::remarks(pair, &topics)).await?,
        topics,
        groups: groups.into_iter().map(|group| group.name).collect(),
        acl_count: acls.wanted.len(),
        schemas,
    })
}

async fn internal_topic_violations(pair: &ClusterPair) -> Result<Vec<String>> {
    let (target, rules, own) = (&pair.target, &pair.rules, &pair.rules.own_topics);
    let checkpoints = rules.naming.checkpoints(&pair.source.alias);
    let (syncs_side, syncs) = pair.offset_syncs();
    let needed = [
        own.has_syncs
            .then_some((syncs_side, syncs.as_str(), own.syncs_factor)),
        Some((target, own.positions.as_str(), own.positions_factor)),
        rules
            .emit_heartbeats
            .and(Some((target, HEARTBEATS, own.heartbeats_factor))),
        rules
            .emit_checkpoints
            .and(Some((target, checkpoints.as_str(), own.checkpoints_factor))),
    ];
    let mut violations = Vec::new();
    for (side, name, factor) in needed.into_iter().flatten() {
        let topic = journal::new_topic(side, name, factor, HistoryRetention::Short).await?;
        let error = topics::create(side, &[topic], true).await?.remove(name);
        violations.extend(
            error
                .filter(topics::violates_policy)
                .map(|error| error.to_string()),
        );
    }
    Ok(violations)
}
