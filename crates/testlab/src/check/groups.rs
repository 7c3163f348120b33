//! Checks of groups: `LeftOut`, `CommitLost` and `OwnedTwice`.
//!
//! In these histories, a group's committed offset of a partition never decreases: members start at offset 0, commit
//! what they have read, and never reset the group. A member that was cut off or suspended may try to commit an old
//! offset. A coordinator that accepts it is at fault.
//!
//! The history may learn of a commit shortly after it happened, but never before, because the events of members are
//! read from a pipe.

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};

use super::finding::{AnomalyFinding, AnomalyKind};
use super::log::PartitionHistories;
use crate::history::{HistoryEvent, HistoryEventKind, HistoryPartition, OperationPhase};

/// A group and a partition.
type Key = (HistoryPartition, HistoryPartition);

pub(super) fn check(
    history: &[HistoryEvent],
    logs: &PartitionHistories,
    findings: &mut Vec<AnomalyFinding>,
) {
    let places = Places::new(history, findings);
    owners(history, findings);
    at_least_once(history, &places, logs, findings);
}

#[derive(Debug, Default)]
struct CommitHistory {
    /// All offsets that a member tried to commit.
    attempts: BTreeSet<i64>,
    /// The highest acknowledged offset so far.
    acked: Option<i64>,
    /// The highest offset so far in a response to a request for committed offsets.
    fetched: Option<i64>,
}

#[derive(Debug, Default)]
struct Places {
    commit_histories: BTreeMap<Key, CommitHistory>,
}

impl Places {
    /// Goes through all commits and requests for committed offsets: `CommitLost`.
    fn new(history: &[HistoryEvent], findings: &mut Vec<AnomalyFinding>) -> Self {
        let mut places = Self::default();
        // The highest offset that was certain when a commit or request began.
        let mut begun: HashMap<(u32, bool, Key), Option<i64>> = HashMap::new();
        let mut answers = Vec::new();
        for event in history {
            let (is_commit, phase, key, offset) = match &event.what {
                HistoryEventKind::Commit {
                    phase,
                    group,
                    tp,
                    offset,
                } => (
                    true,
                    *phase,
                    (HistoryPartition::clone(group), HistoryPartition::clone(tp)),
                    Some(*offset),
                ),
                HistoryEventKind::Committed {
                    phase,
                    group,
                    tp,
                    offset,
                } => (
                    false,
                    *phase,
                    (HistoryPartition::clone(group), HistoryPartition::clone(tp)),
                    *offset,
                ),
                _ => continue,
            };
            let commit_history = places.commit_histories.entry(key.clone()).or_default();
            let who = (event.client, is_commit, key.clone());
            if phase == OperationPhase::Invoke {
                if let Some(offset) = offset.filter(|_| is_commit) {
                    commit_history.attempts.insert(offset);
                }
                begun.insert(who, commit_history.acked.max(commit_history.fetched));
                continue;
            }
            let certain = begun.remove(&who).flatten();
            if phase != OperationPhase::Ok {
                continue;
            }
            if offset < certain {
                findings.push(went_back(&key, is_commit, offset, certain));
            }
            match is_commit {
                true => commit_history.acked = commit_history.acked.max(offset),
                false => commit_history.fetched = commit_history.fetched.max(offset),
            }
            if let Some(offset) = offset.filter(|_| !is_commit) {
                answers.push((key, offset));
            }
        }
        for (key, offset) in answers {
            let commit_history = places.commit_histories.get(&key);
            if commit_history
                .is_none_or(|commit_history| !commit_history.attempts.contains(&offset))
            {
                let detail = format!(
                    "group {} is at {offset}, which no member has committed",
                    key.0
                );
                findings.push(AnomalyFinding::new(
                    AnomalyKind::CommitLost,
                    &key.1,
                    offset,
                    detail,
                ));
            }
        }
        places
    }
}

fn went_back(
    key: &Key,
    is_commit: bool,
    offset: Option<i64>,
    certain: Option<i64>,
) -> AnomalyFinding {
    let (group, tp) = key;
    let said = |place: Option<i64>| place.map_or("nowhere".to_owned(), |place| place.to_string());
    let did = match is_commit {
        true => "had a commit acknowledged of",
        false => "is at",
    };
    let (now, before) = (said(offset), said(certain));
    let detail = format!("group {group} was at {before} and {did} {now}");
    AnomalyFinding::new(
        AnomalyKind::CommitLost,
        tp,
        format!("{group} {now} {before}"),
        detail,
    )
}

/// `OwnedTwice`.
fn owners(history: &[HistoryEvent], findings: &mut Vec<AnomalyFinding>) {
    let mut owner: HashMap<(&HistoryPartition, i32, &HistoryPartition), u32> = HashMap::new();
    let mut reached: HashMap<(&HistoryPartition, u32), i32> = HashMap::new();
    for event in history {
        match &event.what {
            HistoryEventKind::Owns {
                group,
                generation: Some(generation),
                tps,
            } if *generation > 0 => {
                let last = reached.insert((group, event.client), *generation);
                if last.is_some_and(|last| last > *generation) {
                    let member = event.client;
                    let detail = format!("member {member} went from {last:?} to {generation}");
                    let subject = format!("{member} {generation}");
                    findings.push(AnomalyFinding::new(
                        AnomalyKind::OwnedTwice,
                        group,
                        subject,
                        detail,
                    ));
                }
                for tp in tps {
                    let first = *owner
                        .entry((group, *generation, tp))
                        .or_insert(event.client);
                    if first != event.client {
                        let (second, tp) = (event.client, tp);
                        let detail = format!(
                            "generation {generation} gives {tp} to members {first} and {second}"
                        );
                        let subject = format!("{tp} {generation}");
                        findings.push(AnomalyFinding::new(
                            AnomalyKind::OwnedTwice,
                            group,
                            subject,
                            detail,
                        ));
                    }
                }
            }
            HistoryEventKind::Owners { group, members } => {
                let mut seen: HashSet<&HistoryPartition> = HashSet::new();
                for (member, tp) in members
                    .iter()
                    .flat_map(|(m, tps)| tps.iter().map(move |t| (m, t)))
                {
                    if !seen.insert(tp) {
                        let detail = format!("{tp} belongs to {member} and to another member");
                        findings.push(AnomalyFinding::new(
                            AnomalyKind::OwnedTwice,
                            group,
                            tp,
                            detail,
                        ));
                    }
                }
            }
            _ => {}
        }
    }
}

/// `LeftOut`: all records below a group's committed offset were delivered to one of its members.
fn at_least_once(
    history: &[HistoryEvent],
    places: &Places,
    logs: &PartitionHistories,
    findings: &mut Vec<AnomalyFinding>,
) {
    let mut group_of: HashMap<u32, &HistoryPartition> = HashMap::new();
    let mut given: HashMap<Key, BTreeSet<i64>> = HashMap::new();
    for event in history {
        match &event.what {
            HistoryEventKind::Member { group } => drop(group_of.insert(event.client, group)),
            HistoryEventKind::Poll { tp, records } => {
                if let Some(group) = group_of.get(&event.client) {
                    let given = given
                        .entry((HistoryPartition::clone(group), HistoryPartition::clone(tp)))
                        .or_default();
                    given.extend(records.iter().map(|observed_record| observed_record.offset));
                }
            }
            _ => {}
        }
    }
    let none = BTreeSet::new();
    for (key, commit_history) in &places.commit_histories {
        let Some(end) = commit_history.acked.max(commit_history.fetched) else {
            continue;
        };
        let given = given.get(key).unwrap_or(&none);
        let Some(log) = logs.logs.get(&key.1) else {
            continue;
        };
        for (offset, _) in log
            .placed
            .range(..end)
            .filter(|(at, _)| !given.contains(at))
        {
            let group = &key.0;
            let detail = format!("group {group} is at {end} and was never given {offset}");
            findings.push(AnomalyFinding::new(
                AnomalyKind::LeftOut,
                &key.1,
                format!("{group} {offset}"),
                detail,
            ));
        }
    }
}
