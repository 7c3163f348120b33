//! The rule that chooses a leader from the reports of brokers.

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::fmt;

use types::{DirectoryId, NodeId, Offset};

use super::deletions::without_deleted_records;
use super::{LogPosition, RecoveryState};
use crate::derive::ReplicaLoss;
use crate::feature::ELIGIBLE_LEADER_REPLICAS;
use crate::{MetadataImage, PartitionRegistration, TieringMode, TopicImage};

/// The reason that is recorded with an election that loses no acknowledged record.
pub const LOSSLESS_REASON: &str = "a recovery without loss";

/// What a broker reports about one partition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LogReport {
    /// What the broker has found on its disks.
    pub log: ReportedLog,
    /// Whether the broker's disk records that it has synced these records before it acknowledged them.
    pub is_durable: bool,
}

/// The condition of a replica's log.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ReportedLog {
    /// The log is readable. It is empty if the broker has none.
    Intact(LogPosition),
    /// The log cannot lead, but something is known of its extent.
    Damaged(LogDamage),
    /// There may be a log, for example in an offline directory.
    Unknown,
}

impl ReportedLog {
    /// The position of an intact log.
    #[must_use]
    pub const fn intact(&self) -> Option<&LogPosition> {
        match self {
            Self::Intact(position) => Some(position),
            Self::Damaged(_) | Self::Unknown => None,
        }
    }
}

/// A log that lacks segments, has corrupt ones, or does not open.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LogDamage {
    /// The extent of the log, including the records that it lacks.
    pub position: LogPosition,
    /// False if the log may have been longer. Only the high watermark of `position` is set if it does not open.
    pub is_end_known: bool,
}

/// Which acknowledged records an election may give up.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AcceptedLoss {
    /// None. This is the default.
    Nothing,
    /// Those that no replica had flushed (`raudal.auto.recovery.enable`).
    Unflushed,
    /// All that the most complete live replica lacks: an unclean election.
    Anything,
}

/// The outcome of a recovery.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RecoveryElection {
    /// The partition with its leader.
    pub partition: PartitionRegistration,
    /// The first offset from which acknowledged records may be lost; `None` if none are.
    pub may_lack_from: Option<Offset>,
    /// The leader's log.
    pub(super) log: LogPosition,
}

/// Why a partition stays offline.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum RecoveryBlocker {
    /// These brokers may have records, and have not reported or are fenced.
    BrokersMissing(Vec<NodeId>),
    /// These brokers have a complete replica in a log directory that is offline or missing.
    DisksMissing(Vec<NodeId>),
    /// These brokers may have a log that they cannot read.
    LogsUnreadable(Vec<NodeId>),
    /// These brokers have lost their [`RecoveryState`], so other brokers may be missing unnoticed.
    PeersUnknown(Vec<NodeId>),
    /// Every replica that is known to have had all records may have lost unflushed ones.
    UnflushedLost,
    /// These brokers have lost a disk, or have older data than the cluster expects.
    DataLost(Vec<NodeId>),
    /// No log has all records that may have been acknowledged.
    LogsDiverge,
    /// A log of this broker has a later epoch than the metadata.
    LaterHistory(NodeId),
    /// The most complete log has records below this offset, which another replica has deleted.
    DeletionMissed(Offset),
}

impl fmt::Display for RecoveryBlocker {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let named = |ids: &[NodeId]| {
            let plural = if ids.len() == 1 { "" } else { "s" };
            let ids: Vec<_> = ids.iter().map(ToString::to_string).collect();
            format!("broker{plural} {}", ids.join(", "))
        };
        match self {
            Self::BrokersMissing(ids) => {
                write!(f, "waiting for {}, which may have records", named(ids))
            }
            Self::DisksMissing(ids) => write!(
                f,
                "waiting for an offline or missing log directory of {}; repair or mount the disk, \
                 and restart the broker",
                named(ids)
            ),
            Self::LogsUnreadable(ids) => write!(f, "a log on {} cannot be read", named(ids)),
            Self::PeersUnknown(ids) => write!(
                f,
                "it is unknown whether all brokers are back, because {} started on a new disk, on \
                 data of an earlier version, or after a failed write of recovery-state",
                named(ids)
            ),
            Self::UnflushedLost => f.write_str(
                "all in-sync replicas may have lost unflushed records, as in a power cut",
            ),
            Self::DataLost(ids) => write!(
                f,
                "{} may have had the only copy of some records, on a disk that was lost or \
                 rolled back",
                named(ids)
            ),
            Self::LogsDiverge => f.write_str(
                "the logs diverge, and it is unknown which of their last records were acknowledged",
            ),
            Self::LaterHistory(id) => write!(
                f,
                "a log on broker {id} is newer than the metadata, which were restored while the clock \
                 was behind; set the clock and restore them again"
            ),
            Self::DeletionMissed(offset) => write!(
                f,
                "the most complete log would serve deleted records; after the election, delete them \
                 again with `kcli topic trim --before {offset}`"
            ),
        }
    }
}

/// A readable log, with what its broker has reported.
#[derive(Clone, Copy)]
pub(super) struct Candidate<'a> {
    pub(super) broker: NodeId,
    pub(super) log: &'a LogPosition,
    is_durable: bool,
    state: &'a RecoveryState,
}

impl Candidate<'_> {
    /// Whether this replica's log equals `log`, except for its start offset.
    pub(super) fn has_log(&self, log: &LogPosition) -> bool {
        self.log.end == log.end && self.log.covers(log)
    }
}

/// Chooses the leader of a partition that [needs log reports](MetadataImage::needs_log_reports).
///
/// `brokers` are the registered brokers and all that a reported [`RecoveryState`] names. `report_of` returns the
/// report of a broker's current process.
///
/// # Errors
/// An election could lose more than `accepted`.
pub fn decide<'a>(
    image: &MetadataImage,
    (topic, partition): (&TopicImage, &PartitionRegistration),
    brokers: &BTreeSet<NodeId>,
    report_of: &dyn Fn(NodeId) -> Option<(&'a LogReport, &'a RecoveryState)>,
    accepted: AcceptedLoss,
) -> Result<RecoveryElection, RecoveryBlocker> {
    if accepted != AcceptedLoss::Anything {
        let mut awaited = partition.replicas.clone();
        awaited.retain(|id| image.awaits_disk(partition, *id));
        block_if_any(awaited, RecoveryBlocker::DisksMissing)?;
    }
    let stand_in = image.stand_in_for_elr(partition);
    if let Some(stand_in) = stand_in.filter(|_| accepted != AcceptedLoss::Anything) {
        let current = current_replicas(partition, report_of);
        let is_confirmed = current.contains(&stand_in) && current.len() > 1;
        if !is_confirmed || !report_of(stand_in).is_some_and(has_kept_synced) {
            return Err(RecoveryBlocker::BrokersMissing(partition.elr.clone()));
        }
    }
    let last_complete = (partition.last_complete_replica())
        .map(|last| fallback_for(last, partition, report_of).unwrap_or(last))
        .or(stand_in);
    let is_last_durable = last_complete
        .and_then(report_of)
        .is_some_and(has_kept_synced);
    let mut awaited = partition.replicas.clone();
    if last_complete.is_none() {
        // The partition may have been reassigned to any broker after the backup.
        awaited.retain(|id| brokers.contains(id));
        awaited.extend(brokers.iter().filter(|id| !partition.replicas.contains(id)));
    }
    let needs_all = accepted != AcceptedLoss::Anything && !is_last_durable;
    let is_needed = |id: NodeId| accepted != AcceptedLoss::Anything && Some(id) == last_complete;
    // Either log may have been truncated at damage, which only the other one reveals.
    let is_compared = |id: NodeId| {
        accepted != AcceptedLoss::Anything
            && was_complete(partition, id)
            && image.broker(id).is_some()
    };
    awaited.retain(|id| needs_all || is_needed(*id) || is_compared(*id) || image.is_live(*id));

    let (mut candidates, mut missing, mut unreadable) = (Vec::new(), Vec::new(), Vec::new());
    let (mut damaged, mut repairable) = (Vec::new(), Vec::new());
    for broker in awaited {
        let Some((report, state)) = report_of(broker) else {
            missing.push(broker);
            continue;
        };
        let candidate = |log| Candidate {
            broker,
            log,
            is_durable: report.is_durable,
            state,
        };
        match &report.log {
            ReportedLog::Intact(log) => candidates.push(candidate(log)),
            // As the leader, it repairs what the others have, and reuses no offset. Without epochs it could not ask for that.
            ReportedLog::Damaged(damage)
                if accepted == AcceptedLoss::Anything && damage.position.last_epoch().is_some() =>
            {
                repairable.push(candidate(&damage.position));
            }
            _ if !needs_all && !is_needed(broker) => {}
            ReportedLog::Damaged(damage) => {
                damaged.push((candidate(&damage.position), damage.is_end_known));
            }
            ReportedLog::Unknown => unreadable.push(broker),
        }
    }
    block_if_any(missing, RecoveryBlocker::BrokersMissing)?;
    candidates.append(&mut repairable);
    // Any other damaged log never leads, but it counts like the others in what the leader must have.
    let intact_count = candidates.len();
    candidates.extend(damaged.iter().map(|(found, _)| found));
    let intact = &candidates[..intact_count];
    let required = candidates
        .iter()
        .find(|found| Some(found.broker) == last_complete)
        .map(|last| {
            let longer = longer_complete_log(partition, intact, last);
            longer
                .filter(|found| found.state.loss != Some(ReplicaLoss::Everything))
                .unwrap_or(last)
        });
    let best = most_complete(intact, required);
    for (found, is_end_known) in damaged {
        if !is_end_known || !best.is_some_and(|best| best.covers(found.log)) {
            unreadable.push(found.broker);
        }
    }
    block_if_any(unreadable, RecoveryBlocker::LogsUnreadable)?;
    let is_later = |found: &&Candidate<'_>| found.log.last_epoch() >= Some(partition.leader_epoch);
    if let Some(later) = candidates.iter().find(is_later) {
        return Err(RecoveryBlocker::LaterHistory(later.broker));
    }
    let best = best.ok_or_else(|| RecoveryBlocker::BrokersMissing(partition.replicas.clone()))?;

    // If every broker is back with new disks, the bucket has all that is left, and an operator has nothing to decide.
    let is_new = |found: &Candidate<'_>| found.state.brokers.is_none() && found.log.end == 0;
    let has_only_bucket =
        last_complete.is_none() && image.restored_ms().is_some() && candidates.iter().all(is_new);
    let accepted = if has_only_bucket {
        AcceptedLoss::Anything
    } else {
        accepted
    };
    let factor = partition.replication_factor();
    let is_lossless = match (accepted, last_complete) {
        (AcceptedLoss::Anything, _) => false,
        (_, Some(last)) => check_last_complete(&candidates, last)?,
        (_, None) => check_restored(&candidates, best)?,
    };
    let is_lossless =
        is_lossless && (candidates.iter()).all(|found| found.log.high_watermark <= best.end);
    // Nothing better can come for a partition with one replica, as in `derive::after_loss`.
    if !is_lossless && accepted == AcceptedLoss::Nothing && !is_only_copy(&candidates, factor) {
        return Err(RecoveryBlocker::UnflushedLost);
    }
    // The metadata have the start offset of a tiered partition, whose replicas may keep more or less on their disks.
    let mut pointers = image.tiered_states_of(topic.id());
    let best = if is_lossless && !pointers.any(|(_, pointer)| pointer.mode == TieringMode::Tiered) {
        without_deleted_records(intact, required, best)?
    } else {
        best
    };
    let mut next = led_by(image, partition, intact, best)?;
    if let Some(required) = required.filter(|_| is_lossless) {
        for found in standby_replicas(image, (topic, &next), intact) {
            let is_complete = found.broker == required.broker
                && longer_complete_log(partition, intact, &found).is_none();
            if is_complete || found.has_log(best) {
                next.elr.push(found.broker);
            } else if was_complete(partition, found.broker)
                && report_of(found.broker).is_some_and(has_kept_synced)
            {
                next.fallback_replica = Some(found.broker);
            }
        }
        if stand_in.is_some()
            && next.isr.len() < image.min_insync_replicas(topic.name(), next.replication_factor())
        {
            next.elr.retain(|node| !partition.elr.contains(node));
            next.elr.extend(
                partition
                    .elr
                    .iter()
                    .filter(|node| next.leader != Some(**node)),
            );
        }
    }
    Ok(RecoveryElection {
        partition: next,
        may_lack_from: (!is_lossless).then(|| certain_end(&candidates, best, last_complete)),
        log: best.clone(),
    })
}

/// The other replicas that may have all committed records after a recovery without loss. The ELR and the fallback replica are
/// chosen from them, or else the `elected` partition would depend on one disk until a follower has joined the ISR.
fn standby_replicas<'a>(
    image: &MetadataImage,
    (topic, elected): (&TopicImage, &PartitionRegistration),
    intact: &[Candidate<'a>],
) -> Vec<Candidate<'a>> {
    let min_isr = image.min_insync_replicas(topic.name(), elected.replication_factor());
    if elected.isr.len() >= min_isr || image.feature_level(ELIGIBLE_LEADER_REPLICAS) == 0 {
        return Vec::new();
    }
    // A volume that was rolled back looks like a power cut, and only the other logs can reveal it.
    let committed_end = intact.iter().map(|found| found.log.committed_end()).max();
    intact
        .iter()
        .filter(|found| found.is_durable && Some(found.log.end) >= committed_end)
        .filter(|found| elected.leader != Some(found.broker))
        .copied()
        .collect()
}

/// Below this offset `best` has all acknowledged records. Its further records may be uncommitted ones of a former leader,
/// at offsets whose acknowledged records are lost.
fn certain_end(
    candidates: &[Candidate<'_>],
    best: &LogPosition,
    last_complete: Option<NodeId>,
) -> Offset {
    let last = candidates
        .iter()
        .find(|found| Some(found.broker) == last_complete);
    let last = last.filter(|last| last.log.end <= best.end && best.covers(last.log));
    last.map_or(0, |last| last.log.end)
        .max(best.committed_end())
}

fn block_if_any(
    mut brokers: Vec<NodeId>,
    blocker: fn(Vec<NodeId>) -> RecoveryBlocker,
) -> Result<(), RecoveryBlocker> {
    if brokers.is_empty() {
        return Ok(());
    }
    brokers.sort_unstable();
    Err(blocker(brokers))
}

/// The log that covers most others, among those that cover the `required` one. Epoch and length decide only
/// between diverging logs that nothing else tells apart.
fn most_complete<'a>(
    candidates: &[Candidate<'a>],
    required: Option<&Candidate<'_>>,
) -> Option<&'a LogPosition> {
    let with_records = || candidates.iter().filter(|found| found.log.end > 0);
    let best = with_records().max_by_key(|found| {
        let log = found.log;
        // A longer log that ends in an earlier epoch has records that an unclean election has given up.
        let is_current = |last| log.last_epoch().is_none_or(|epoch| Some(epoch) >= last);
        let has_required = required.is_none_or(|required| {
            log.covers(required.log) && is_current(required.log.last_epoch())
        });
        let covered = with_records().filter(|other| log.covers(other.log)).count();
        (has_required, covered, log.last_epoch(), log.end)
    });
    best.or_else(|| candidates.first()).map(|found| found.log)
}

/// Whether the replica has synced what it acknowledged, and has lost nothing but unflushed writes since.
fn has_kept_synced((report, state): (&LogReport, &RecoveryState)) -> bool {
    report.is_durable && state.loss == Some(ReplicaLoss::Unflushed)
}

/// The replicas whose logs are intact, and reach every reported high watermark. A partition does without its ELR only if there are two,
/// because a volume that was rolled back looks like a power cut, and only another log reveals it.
fn current_replicas<'a>(
    partition: &PartitionRegistration,
    report_of: &dyn Fn(NodeId) -> Option<(&'a LogReport, &'a RecoveryState)>,
) -> Vec<NodeId> {
    let logs = partition.replicas.iter().filter_map(|id| {
        let (report, _) =
            report_of(*id).filter(|(_, state)| state.loss != Some(ReplicaLoss::Everything))?;
        Some((*id, report.log.intact()?))
    });
    let high_watermark = logs.clone().map(|(_, log)| log.high_watermark).max();
    logs.filter(|(_, log)| Some(log.end) >= high_watermark)
        .map(|(id, _)| id)
        .collect()
}

/// Whether this is the last complete replica or the fallback replica.
fn was_complete(partition: &PartitionRegistration, broker: NodeId) -> bool {
    [
        partition.last_complete_replica(),
        partition.fallback_replica,
    ]
    .contains(&Some(broker))
}

/// The last complete or the fallback replica, if `shorter` may be a prefix of its log. A broker takes damage beyond its
/// checkpointed recovery point for an unflushed write, and truncates its log there.
fn longer_complete_log<'a, 'b>(
    partition: &PartitionRegistration,
    intact: &'a [Candidate<'b>],
    shorter: &Candidate<'_>,
) -> Option<&'a Candidate<'b>> {
    intact.iter().find(|found| {
        was_complete(partition, found.broker)
            && found.log.end > shorter.log.end
            && found.log.last_epoch() >= shorter.log.last_epoch()
    })
}

/// The replica that takes the place of the `last` complete one, if that is damaged or outdated, or has left the ELR
/// without a loss of its own: it has given up, or has crashed while it registered.
fn fallback_for<'a>(
    last: NodeId,
    partition: &PartitionRegistration,
    report_of: &dyn Fn(NodeId) -> Option<(&'a LogReport, &'a RecoveryState)>,
) -> Option<NodeId> {
    let (report, state) = report_of(last)?;
    let is_empty = |id: &NodeId| {
        let log = report_of(*id).and_then(|(report, _)| report.log.intact());
        log.is_some_and(|log| log.end == 0)
    };
    let position = match &report.log {
        ReportedLog::Damaged(damage) => &damage.position,
        _ if state.loss == Some(ReplicaLoss::Unflushed) => return None,
        // An empty log may be a new one, which has no high watermark for the check below.
        ReportedLog::Intact(log) if log.end > 0 || partition.replicas.iter().all(is_empty) => log,
        _ => return None,
    };
    let fallback = partition.fallback_replica?;
    let (report, _) = report_of(fallback).filter(|found| has_kept_synced(*found))?;
    // It may have been damaged too, and have truncated its log for a repair.
    (report.log.intact()?.end >= position.high_watermark).then_some(fallback)
}

/// After a power cut: `last` had all acknowledged records before it lost power. Returns whether it still has them.
fn check_last_complete(
    candidates: &[Candidate<'_>],
    last: NodeId,
) -> Result<bool, RecoveryBlocker> {
    let found = candidates.iter().find(|found| found.broker == last);
    // Without a reported loss, the controller has removed it from the ELR for a reason that the broker cannot see.
    let found = found.filter(|found| found.state.loss == Some(ReplicaLoss::Unflushed));
    found
        .map(|found| found.is_durable)
        .ok_or_else(|| RecoveryBlocker::DataLost(vec![last]))
}

/// After a restore, any broker may have had the only copy of acknowledged records: the backup's `min.insync.replicas` and
/// replicas may have been lowered since. Returns whether all brokers still have their records, or only the flushed ones.
fn check_restored(
    candidates: &[Candidate<'_>],
    best: &LogPosition,
) -> Result<bool, RecoveryBlocker> {
    let brokers_with = |is_counted: &dyn Fn(&Candidate<'_>) -> bool| -> Vec<NodeId> {
        let counted = candidates.iter().filter(|found| is_counted(found));
        counted.map(|found| found.broker).collect()
    };
    let without_peers = brokers_with(&|found| found.state.brokers.is_none());
    block_if_any(without_peers, RecoveryBlocker::PeersUnknown)?;
    let lost_disk = brokers_with(&|found| found.state.loss == Some(ReplicaLoss::Everything));
    block_if_any(lost_disk, RecoveryBlocker::DataLost)?;
    if !candidates.iter().all(|other| best.covers(other.log)) {
        return Err(RecoveryBlocker::LogsDiverge);
    }
    let lost_tail = brokers_with(&|found| {
        found.state.loss == Some(ReplicaLoss::Unflushed) && !found.is_durable
    });
    Ok(lost_tail.is_empty())
}

fn is_only_copy(candidates: &[Candidate<'_>], replication_factor: usize) -> bool {
    let with_records = candidates.iter().filter(|found| found.log.end > 0);
    replication_factor == 1 && with_records.count() <= 1
}

/// The partition led by a live broker whose log equals `best`. If that broker is not a replica, the partition is
/// reassigned to the brokers that have it.
fn led_by(
    image: &MetadataImage,
    partition: &PartitionRegistration,
    candidates: &[Candidate<'_>],
    best: &LogPosition,
) -> Result<PartitionRegistration, RecoveryBlocker> {
    let is_replica = |id: &NodeId| partition.replicas.contains(id);
    let mut equal: Vec<_> = candidates.iter().collect();
    equal.retain(|found| found.has_log(best));
    equal.retain(|found| best.end > 0 || is_replica(&found.broker));
    // A replica that missed a deletion would serve the deleted records again.
    let start = equal.iter().map(|found| found.log.start).max();
    equal.retain(|found| Some(found.log.start) == start);
    let equal: Vec<_> = equal.iter().map(|found| found.broker).collect();
    let live = equal.iter().copied().filter(|id| image.is_live(*id));
    let Some(leader) = live.min_by_key(|id| (!is_replica(id), image.is_draining(*id))) else {
        let missing = if equal.is_empty() {
            partition.replicas.clone()
        } else {
            equal
        };
        return Err(RecoveryBlocker::BrokersMissing(missing));
    };
    let mut next = partition.clone();
    if !is_replica(&leader) {
        let mut ranked: Vec<_> = candidates.iter().collect();
        ranked.retain(|found| found.log.end > 0 || is_replica(&found.broker));
        ranked.sort_by_key(|found| Reverse((found.broker == leader, found.log.end)));
        next.replicas = ranked.iter().map(|found| found.broker).collect();
        let silent = partition.replicas.iter().copied();
        let silent: Vec<_> = silent.filter(|id| !next.replicas.contains(id)).collect();
        next.replicas.extend(silent);
        next.replicas.truncate(partition.replication_factor());
        // A replica that is removed deletes its log. One that stays truncates it, and reports what the leader lacks.
        let mut diverging: Vec<_> = candidates.iter().collect();
        diverging.retain(|found| is_replica(&found.broker) && !best.covers(found.log));
        diverging.retain(|found| !next.replicas.contains(&found.broker));
        next.replicas
            .extend(diverging.iter().map(|found| found.broker));
        next.directories = vec![DirectoryId::ZERO; next.replicas.len()];
        next.adding_replicas.clear();
        next.removing_replicas.clear();
        next.is_moved_by_balancer = false;
    }
    if image.awaits_disk(&next, leader) {
        // The elected log is on another disk, which its broker names once it leads.
        for (id, directory) in next.replicas.iter().zip(&mut next.directories) {
            if *id == leader {
                *directory = DirectoryId::ZERO;
            }
        }
    }
    next.leader = Some(leader);
    // The other replicas join once their logs are prefixes of the leader's.
    next.isr = vec![leader];
    next.elr.clear();
    next.last_known_elr.clear();
    next.fallback_replica = None;
    Ok(next)
}

#[cfg(test)]
mod tests {
    use types::LeaderEpoch;

    use super::*;
    use crate::testing::{cluster, first_partition, partition, then, topic};

    /// A log from offset 0 whose records all have one epoch.
    fn log(epoch: i32, high_watermark: Offset, end: Offset) -> LogPosition {
        LogPosition::new(0, end, high_watermark, &[(LeaderEpoch(epoch), 0)])
    }

    /// The leader and `may_lack_from` after a power cut in which broker 1 was the last complete replica.
    fn after_power_cut(logs: [LogPosition; 2]) -> (Option<NodeId>, Option<Offset>) {
        let image = then(
            &cluster(2),
            &[topic(1, "t"), partition(1, 0, &[1, 2]).into()],
        );
        let offline = PartitionRegistration {
            leader: None,
            leader_epoch: LeaderEpoch(9),
            isr: Vec::new(),
            last_known_elr: vec![NodeId(1)],
            ..first_partition(&image, 1)
        };
        let state = RecoveryState {
            loss: Some(ReplicaLoss::Unflushed),
            ..RecoveryState::default()
        };
        let [first, second] = logs.map(|log| LogReport {
            log: ReportedLog::Intact(log),
            is_durable: false,
        });
        let report_of = |id| Some((if id == NodeId(1) { &first } else { &second }, &state));
        let found = (image.topic("t").expect("it exists"), &offline);
        let brokers = BTreeSet::from([NodeId(1), NodeId(2)]);
        let election = decide(&image, found, &brokers, &report_of, AcceptedLoss::Unflushed);
        let election = election.expect("all replicas have reported");
        (election.partition.leader, election.may_lack_from)
    }

    #[test]
    fn records_that_may_never_have_been_committed_do_not_hide_a_loss() {
        let elected = |from| (Some(NodeId(2)), Some(from));
        assert_eq!(after_power_cut([log(0, 0, 2), log(0, 1, 5)]), elected(2));
        assert_eq!(after_power_cut([log(0, 0, 2), log(0, 4, 5)]), elected(4));
    }

    #[test]
    fn a_history_that_was_given_up_does_not_replace_that_of_the_last_complete_replica() {
        let elected = after_power_cut([log(3, 0, 2), log(0, 5, 5)]);
        assert_eq!(elected, (Some(NodeId(1)), Some(2)));
    }
}
