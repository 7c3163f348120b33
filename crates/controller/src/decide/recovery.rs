//! Applies the rule of [`metadata::recovery`] to all partitions that lack a complete replica.

use std::collections::{BTreeMap, BTreeSet};

use metadata::recovery::{
    self, AcceptedLoss, LogReport, RecoveryBlocker, RecoveryElection, RecoveryState,
};
use metadata::{MetadataImage, MetadataRecord, PartitionRegistration, TopicImage};
use rpc::log_reports::BrokerLogReport;
use types::{BrokerEpoch, LeaderEpoch, NodeId, Offset, PartitionIndex, TopicId};

use super::partition_change::unclean_change;
use super::partition_change::with_accepted_loss;
use super::{ControllerSettings, ProposingBroker};

/// How many partitions one round changes at most. The next round continues.
const ROUND_MAX: usize = 5_000;
/// How many causes a round describes, and how many partitions it names for each.
const DESCRIBED_MAX: usize = 5;

/// The reports of all brokers. Only the active controller has them; brokers repeat them while they are needed.
#[derive(Clone, Debug, Default)]
pub struct LogReports(BTreeMap<NodeId, ProcessReports>);

/// The reports of one broker's process.
#[derive(Clone, Debug, Default)]
struct ProcessReports {
    epoch: BrokerEpoch,
    state: RecoveryState,
    /// Each with the partition's leader epoch at that time: the next leader changes the logs.
    logs: BTreeMap<(TopicId, PartitionIndex), (LeaderEpoch, LogReport)>,
}

impl LogReports {
    /// Adds the report of a registered broker, and drops those of its former process.
    pub fn add(&mut self, image: &MetadataImage, sender: ProposingBroker, report: BrokerLogReport) {
        let known = self.0.entry(sender.broker).or_default();
        if known.epoch != sender.epoch {
            known.logs.clear();
        }
        (known.epoch, known.state) = (sender.epoch, report.state);
        known
            .logs
            .extend(report.logs.into_iter().filter_map(|(key, log)| {
                let partition = image.partition(key.0, key.1)?;
                Some((key, (partition.leader_epoch, log)))
            }));
    }

    fn of_process(&self, image: &MetadataImage, broker: NodeId) -> Option<&ProcessReports> {
        let epoch = image.broker(broker)?.epoch;
        self.0.get(&broker).filter(|known| known.epoch == epoch)
    }

    /// The registered brokers, and those that the reporting brokers know of.
    pub(super) fn brokers(&self, image: &MetadataImage) -> BTreeSet<NodeId> {
        let registered = || image.brokers().map(|broker| broker.id);
        let reports = registered().filter_map(|id| self.of_process(image, id));
        let known = reports.flat_map(|known| known.state.brokers.iter().flatten().copied());
        registered().chain(known).collect()
    }

    /// Whether all [`brokers`](Self::brokers) are live and have reported.
    pub(super) fn are_complete(&self, image: &MetadataImage) -> bool {
        let is_back = |id: &NodeId| image.is_live(*id) && self.of_process(image, *id).is_some();
        self.brokers(image).iter().all(is_back)
    }

    /// [`recovery::decide`] for one partition.
    pub(super) fn decide(
        &self,
        image: &MetadataImage,
        (topic, index, partition): (&TopicImage, PartitionIndex, &PartitionRegistration),
        brokers: &BTreeSet<NodeId>,
        accepted: AcceptedLoss,
    ) -> Result<RecoveryElection, RecoveryBlocker> {
        let report_of = |broker| {
            let known = self.of_process(image, broker)?;
            let (epoch, log) = known.logs.get(&(topic.id(), index))?;
            (*epoch == partition.leader_epoch).then_some((log, &known.state))
        };
        recovery::decide(image, (topic, partition), brokers, &report_of, accepted)
            .map(|election| election.with_bucket(image, topic.id(), index))
    }
}

/// The result of one round of [`recover`].
#[derive(Clone, Debug, Default)]
pub struct RecoveryRound {
    /// Elections that lose no acknowledged record.
    pub lossless: Vec<MetadataRecord>,
    /// Elections after which acknowledged records may be missing, each with the first such offset.
    pub lossy: Vec<(MetadataRecord, Offset)>,
    /// Why partitions stay offline: one sentence for each cause.
    pub blockers: Vec<String>,
}

/// Elects a leader wherever that needs no operator.
#[must_use]
pub fn recover(
    image: &MetadataImage,
    settings: &ControllerSettings,
    reports: &LogReports,
) -> RecoveryRound {
    let accepted = if settings.elections.auto_recovery_enable {
        AcceptedLoss::Unflushed
    } else {
        AcceptedLoss::Nothing
    };
    let brokers = reports.brokers(image);
    let mut round = RecoveryRound::default();
    let mut blocked: BTreeMap<RecoveryBlocker, Vec<(&str, PartitionIndex)>> = BTreeMap::new();
    let offline = image.offline_partitions();
    for (topic, index, partition) in offline.filter(|found| image.needs_log_reports(found.2)) {
        match reports.decide(image, (topic, index, partition), &brokers, accepted) {
            Ok(election) => {
                let next = match election.may_lack_from {
                    None => election.partition,
                    Some(_) => with_accepted_loss(image, election.partition),
                };
                let record = unclean_change(topic.id(), index, partition, &next);
                match election.may_lack_from {
                    None => round.lossless.extend(record),
                    Some(offset) => round.lossy.extend(record.zip(Some(offset))),
                }
            }
            Err(blocker) => (blocked.entry(blocker).or_default()).push((topic.name(), index)),
        }
        if round.lossless.len() + round.lossy.len() >= ROUND_MAX {
            break;
        }
    }
    let described = blocked.into_iter().take(DESCRIBED_MAX);
    round.blockers = described
        .map(|(blocker, partitions)| format!("{}: {blocker}", named(partitions)))
        .collect();
    round
}

/// Names the first partitions, those of internal topics last, and counts the others.
fn named(mut partitions: Vec<(&str, PartitionIndex)>) -> String {
    partitions.sort_unstable_by_key(|&(topic, index)| (topic.starts_with('_'), topic, index));
    let first = partitions.iter().take(DESCRIBED_MAX);
    let first: Vec<_> = first
        .map(|(topic, index)| format!("{topic}-{index}"))
        .collect();
    match partitions.len() - first.len() {
        0 => first.join(", "),
        more => format!("{} and {more} more", first.join(", ")),
    }
}

#[cfg(test)]
mod tests;
