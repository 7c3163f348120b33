//! The outcome of a drill: plan, statistics and verdict, as one JSON object. `drill verify` reads
//! it again.

use std::time::Duration;

use lab::check::claims::ClaimsVerdict;
use lab::check::shares::ShareVerdict;
use lab::drill::{DrillAnalysis, DrillGap, InjectedFault, failover, longest, ms};
use lab::ledger::SendLedger;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::fields::{self, shown};
use super::forecast::ForecastComparison;
use super::preflight::{PreflightReport, PreflightSeverity};
use super::share_group;
use crate::exit::ExitReason;

/// The version of the JSON format.
const VERSION: u32 = 1;

/// Everything about one drill.
#[derive(Debug)]
pub(super) struct DrillOutcome {
    /// The subcommand, such as `kill`.
    pub(super) drill: &'static str,
    pub(super) cluster_id: String,
    pub(super) topic: String,
    pub(super) run: u64,
    /// The start time, formatted for display.
    pub(super) began: String,
    /// The plan: labels and texts.
    pub(super) plan: Vec<(&'static str, String)>,
    pub(super) preflight: PreflightReport,
    pub(super) injected_faults: Vec<InjectedFault>,
    pub(super) ledger: SendLedger,
    pub(super) analysis: DrillAnalysis,
    /// When the last record was sent.
    pub(super) ended: Duration,
    /// What had not recovered when the drill ended, if anything.
    pub(super) not_healed: Option<String>,
    /// Target nodes that show no evidence of the fault.
    pub(super) not_struck: Vec<i32>,
    /// One comparison for each fault that the cluster gave a forecast for.
    pub(super) forecasts: Vec<ForecastComparison>,
    /// Whether the drill deleted the topic that it had created.
    pub(super) is_topic_deleted: bool,
    /// The result of reading back, or why that failed.
    pub(super) verdict: Result<ClaimsVerdict, String>,
    /// With `--share-group`: the result of checking its history, or why that was not possible.
    pub(super) share_verdict: Option<Result<ShareVerdict, String>>,
}

impl DrillOutcome {
    /// Whether a partition has acknowledged nothing since the fault.
    pub(super) fn is_stuck(&self) -> bool {
        let figures = &self.analysis.partitions;
        figures
            .iter()
            .any(|it| it.longest_gap.is_some_and(|gap| gap.is_open))
    }

    /// Partitions that got records and acknowledged none, so that nothing is proved about them. If no record was sent
    /// at all, every partition.
    fn unproved(&self) -> Vec<String> {
        let figures = &self.analysis.partitions;
        let is_idle = figures.iter().all(|it| it.sent == 0);
        let unproved = figures
            .iter()
            .filter(|it| it.acked == 0 && (it.sent > 0 || is_idle));
        unproved.map(|it| it.partition.to_string()).collect()
    }

    /// Whether every acknowledged record was read back, once and in order, and consumed by the share group, if any.
    pub(super) fn is_proved(&self) -> bool {
        let mut shares = self.share_verdict.iter();
        self.verdict.as_ref().is_ok_and(ClaimsVerdict::is_clean)
            && shares.all(|share| share.as_ref().is_ok_and(ShareVerdict::is_clean))
    }

    /// The verdict on the share group, if there is one.
    pub(super) fn share(&self) -> Option<&ShareVerdict> {
        self.share_verdict.as_ref()?.as_ref().ok()
    }

    /// The drill's exit code.
    pub(super) fn exit(&self) -> ExitReason {
        match &self.verdict {
            Err(_) => ExitReason::Unreachable,
            Ok(verdict) if !verdict.is_clean() => ExitReason::Broken,
            Ok(_) if self.share().is_some_and(|share| !share.is_clean()) => ExitReason::Broken,
            Ok(_) if matches!(self.share_verdict, Some(Err(_))) => ExitReason::Unreachable,
            Ok(_) if !self.not_struck.is_empty() => ExitReason::NothingStruck,
            Ok(_) if !self.unproved().is_empty() || self.not_healed.is_some() => {
                ExitReason::Unhealthy
            }
            Ok(_) if self.is_stuck() && self.preflight.weight < PreflightSeverity::Stops => {
                ExitReason::Unhealthy
            }
            Ok(_) => ExitReason::Ok,
        }
    }

    /// The outcome in words, with a failure first.
    pub(super) fn sentence(&self) -> String {
        let log = self.log_sentence();
        match &self.share_verdict {
            None => log,
            Some(Err(why)) => format!("Not verified: {why}. {log}"),
            Some(Ok(share)) if share.is_clean() => {
                format!("{log}. {}", share_group::sentence(share))
            }
            Some(Ok(share)) => format!("{}. {log}", share_group::sentence(share)),
        }
    }

    /// The outcome of producing and reading back.
    fn log_sentence(&self) -> String {
        let verdict = match &self.verdict {
            Err(why) => return format!("Not verified: {why}"),
            Ok(verdict) => verdict,
        };
        if !verdict.is_clean() {
            return format!(
                "BROKEN: of {} acknowledged records {} are lost; {} duplicated, {} out of order, {} \
                 moved, {} vanished",
                verdict.acknowledged,
                verdict.lost,
                verdict.duplicated,
                verdict.out_of_order,
                verdict.moved,
                verdict.vanished
            );
        }
        let proved = self.proved(verdict);
        if !self.not_struck.is_empty() {
            let nodes: Vec<_> = self.not_struck.iter().map(ToString::to_string).collect();
            let nodes = nodes.join(" and ");
            return format!("NO FAULT: there is no sign that node {nodes} went down. {proved}");
        }
        match &self.not_healed {
            Some(what) => format!("NOT RECOVERED: {what}. {proved}"),
            None => proved,
        }
    }

    /// The sentence for a drill that lost nothing.
    fn proved(&self, verdict: &ClaimsVerdict) -> String {
        let count = verdict.acknowledged;
        let unproved = self.unproved().join(", ");
        if count == 0 {
            return "Nothing was proved: no record was acknowledged".to_owned();
        }
        let kept = format!("All {count} acknowledged records are there, once each and in order");
        if !unproved.is_empty() {
            return format!(
                "Not everything was proved: partition {unproved} acknowledged nothing. {kept}"
            );
        }
        let Some((_, longest)) = self.longest_gap() else {
            return kept;
        };
        if longest.is_open {
            let length = shown(longest.length());
            return format!(
                "{kept}. Writing had not resumed on all partitions when the drill ended, after \
                 {length}"
            );
        }
        let pause = self.failover_gap().map(|gap| shown(gap.length()));
        let cause = self.failover_cause();
        match (pause, self.longer_gap()) {
            (Some(pause), Some(longer)) => {
                format!("{kept}. Writing paused for {pause} at {cause}, and for {longer}")
            }
            (Some(pause), None) => {
                format!("{kept}. Writing paused for {pause} at {cause}")
            }
            (None, _) => format!(
                "{kept}. Longest time without an acknowledgement: {}",
                shown(longest.length())
            ),
        }
    }

    /// The longest gap at a leader change, or at a fault if no leader changed.
    pub(super) fn failover_gap(&self) -> Option<DrillGap> {
        failover(&self.analysis.partitions).map(|(_, found)| found.gap)
    }

    /// What [`Self::failover_gap`] is due to. A failed follower delays writes without a leader change.
    fn failover_cause(&self) -> &'static str {
        match failover(&self.analysis.partitions) {
            Some((figures, found))
                if found.is_at_leader_change && figures.new_leader_at.is_some() =>
            {
                "the leader change"
            }
            _ => "the fault",
        }
    }

    /// The longest gap of all, and its partition.
    pub(super) fn longest_gap(&self) -> Option<(i32, DrillGap)> {
        longest(&self.analysis.partitions, |it| it.longest_gap)
    }

    /// Describes the longest gap, if it is longer than the failover gap.
    pub(super) fn longer_gap(&self) -> Option<String> {
        let (partition, longest) = self.longest_gap()?;
        if longest.length() <= self.failover_gap()?.length() {
            return None;
        }
        Some(format!(
            "{} at {:.1} s (partition {partition})",
            shown(longest.length()),
            longest.start.as_secs_f64()
        ))
    }

    /// The JSON report.
    pub(super) fn to_json(&self) -> Value {
        let optional_ms = |at: Option<Duration>| at.map(ms);
        let partitions = fields::partitions(&self.injected_faults, &self.ledger);
        let faults = self.injected_faults.iter().map(|injected_fault| {
            json!({
                "node": injected_fault.node,
                "how": injected_fault.how,
                "atMs": ms(injected_fault.at),
                "restoredAtMs": optional_ms(injected_fault.restored_at),
            })
        });
        let plan = self
            .plan
            .iter()
            .map(|(label, text)| json!({ "label": label, "text": text }));
        let mut report = json!({
            "version": VERSION,
            "drill": self.drill,
            "clusterId": self.cluster_id,
            "topic": self.topic,
            "run": format!("{:016x}", self.run),
            "began": self.began,
            "plan": plan.collect::<Vec<_>>(),
            "expected": self.preflight,
            "forecasts": self.forecasts,
            "summary": self.sentence(),
            "exitCode": self.exit().code(),
            "notHealed": self.not_healed,
            "strikes": faults.collect::<Vec<_>>(),
            "timeline": fields::events(&self.injected_faults).objects(&self.analysis.timeline),
            "notStruck": self.not_struck,
            "isTopicDeleted": self.is_topic_deleted,
            "failoverGapMs": self.failover_gap().map(|gap| ms(gap.length())),
            "longestGapMs": self.longest_gap().map(|(_, gap)| ms(gap.length())),
            "recoveredAtMs": optional_ms(self.analysis.recovered_at),
            "acknowledgementLatencyMs": self.analysis.acks,
            "readLatencyMs": self.analysis.reads,
            "partitions": partitions.objects(&self.analysis.partitions),
            "verification": self.verdict.as_ref().ok(),
            "notVerified": self.verdict.as_ref().err(),
            "chart": self.analysis.buckets,
        });
        if let Some(share) = &self.share_verdict {
            report["shareGroup"] = json!({
                "verification": share.as_ref().ok(),
                "notVerified": share.as_ref().err(),
            });
        }
        report
    }
}

/// The part of a report that `drill verify` reads.
#[derive(Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct ReportedClaims {
    version: u32,
    pub(super) cluster_id: String,
    pub(super) topic: String,
    pub(super) run: String,
    #[serde(default)]
    pub(super) is_topic_deleted: bool,
    pub(super) partitions: Vec<ClaimedPartition>,
}

/// A partition in the report.
#[derive(Debug, Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct ClaimedPartition {
    pub(super) partition: i32,
    pub(super) start_offset: i64,
    pub(super) acknowledged: Vec<(u64, u64)>,
}

impl ReportedClaims {
    /// Parses a report.
    ///
    /// # Errors
    /// A sentence that says what is wrong with it.
    pub(super) fn parse(text: &[u8]) -> Result<(Self, u64), String> {
        let claimed: Self = serde_json::from_slice(text)
            .map_err(|error| format!("not a JSON report of `kcli drill`: {error}"))?;
        if claimed.version != VERSION {
            return Err(format!("unsupported report version {}", claimed.version));
        }
        let run = u64::from_str_radix(&claimed.run, 16);
        let run = run.map_err(|error| format!("run {:?}: {error}", claimed.run))?;
        Ok((claimed, run))
    }
}
