//! Concludes a drill: computes its statistics, and reads every acknowledged record back.

use std::collections::BTreeMap;

use lab::drill::{DrillEvent, DrillRecording, InjectedFault};
use lab::load::numbered::NumberedReader;
use types::PartitionIndex;

use super::cluster_state::DrillClusterState;
use super::forecast::ForecastComparison;
use super::outcome::DrillOutcome;
use super::plan::DrillPlan;
use super::preflight::PreflightReport;
use super::session::DrillObservations;
use super::verify::read_back;
use crate::context::CommandContext;

/// What the drill knows when its load has ended.
#[derive(Debug)]
pub(super) struct DrillConclusion {
    /// The subcommand, such as `kill`.
    pub(super) drill: &'static str,
    pub(super) run: u64,
    /// The start time, formatted for display.
    pub(super) began: String,
    pub(super) plan: DrillPlan,
    pub(super) preflight: PreflightReport,
    pub(super) injected_faults: Vec<InjectedFault>,
    /// Events that the drill caused itself, in addition to those it observed.
    pub(super) own: Vec<DrillEvent>,
    /// The leaders before the first fault.
    pub(super) leaders: BTreeMap<PartitionIndex, i32>,
    /// What had not recovered when the drill ended, if anything.
    pub(super) not_healed: Option<String>,
    /// Target nodes that show no evidence of the fault.
    pub(super) not_struck: Vec<i32>,
    /// One comparison for each fault that the cluster gave a forecast for.
    pub(super) forecasts: Vec<ForecastComparison>,
}

impl DrillConclusion {
    /// Reads all records back and computes the outcome.
    pub(super) async fn conclude(
        mut self,
        cluster_state: &DrillClusterState,
        notes: DrillObservations,
        reader: &NumberedReader,
        context: &CommandContext,
    ) -> DrillOutcome {
        let verdict = read_back(reader, &notes.loaded.ledger, &notes.live, context).await;
        self.forget_missed_strikes();
        let mut events = notes.events;
        events.append(&mut self.own);
        let recorded = DrillRecording {
            ledger: &notes.loaded.ledger,
            live: &notes.live,
            events,
            troubles: &notes.loaded.troubles,
            injected_faults: &self.injected_faults,
            leaders: &self.leaders,
            ended: notes.loaded.ended,
        };
        let analysis = recorded.analyse();
        DrillOutcome {
            drill: self.drill,
            cluster_id: cluster_state.cluster_id.clone(),
            topic: cluster_state.topic.clone(),
            run: self.run,
            began: self.began,
            plan: self.plan,
            preflight: self.preflight,
            injected_faults: self.injected_faults,
            analysis,
            ended: notes.loaded.ended,
            not_healed: self.not_healed,
            not_struck: self.not_struck,
            forecasts: self.forecasts,
            is_topic_deleted: false,
            share_verdict: None,
            ledger: notes.loaded.ledger,
            verdict: verdict.map_err(|failure| failure.message),
        }
    }

    /// Removes strikes that hit no node, so that no figure is computed from them.
    fn forget_missed_strikes(&mut self) {
        let missed = &self.not_struck;
        self.injected_faults
            .retain(|injected_fault| !missed.contains(&injected_fault.node));
        self.own.retain(|event| {
            let node = event.what.node();
            !node.is_some_and(|node| missed.contains(&node))
        });
    }
}
