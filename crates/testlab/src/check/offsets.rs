//! Checks the value and the epoch at each offset: `Conflicting`, `Duplicated`, `Invented` and `LedTwice`.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use super::finding::{AnomalyFinding, AnomalyKind};
use super::log::PartitionHistory;
use crate::history::{HistoryValue, OperationPhase};

pub(super) fn check(log: &PartitionHistory, findings: &mut Vec<AnomalyFinding>) {
    one_value_per_offset(log, findings);
    one_offset_per_value(log, findings);
    only_what_was_sent(log, findings);
    one_leader_per_epoch(log, findings);
    epochs_never_go_down(log, findings);
}

fn one_value_per_offset(log: &PartitionHistory, findings: &mut Vec<AnomalyFinding>) {
    for (offset, values) in log.placed.iter().filter(|(_, values)| values.len() > 1) {
        let detail = format!("offset {offset} holds {values:x?}");
        findings.push(AnomalyFinding::new(
            AnomalyKind::Conflicting,
            &log.tp,
            offset,
            detail,
        ));
    }
}

fn one_offset_per_value(log: &PartitionHistory, findings: &mut Vec<AnomalyFinding>) {
    let mut offsets: BTreeMap<HistoryValue, BTreeSet<i64>> = BTreeMap::new();
    for (offset, values) in &log.placed {
        for value in values {
            offsets.entry(*value).or_default().insert(*offset);
        }
    }
    for (value, offsets) in offsets.iter().filter(|(_, offsets)| offsets.len() > 1) {
        let detail = format!("{value:x} is at offsets {offsets:?}");
        findings.push(AnomalyFinding::new(
            AnomalyKind::Duplicated,
            &log.tp,
            value,
            detail,
        ));
    }
}

fn only_what_was_sent(log: &PartitionHistory, findings: &mut Vec<AnomalyFinding>) {
    let ends: HashMap<HistoryValue, OperationPhase> =
        log.sends.iter().map(|s| (s.value, s.phase)).collect();
    for value in log.read_values() {
        let detail = match ends.get(&value) {
            None => format!("{value:x} was read, but no producer sent it"),
            Some(OperationPhase::Fail) => format!("{value:x} was read, but its send was refused"),
            Some(_) => continue,
        };
        findings.push(AnomalyFinding::new(
            AnomalyKind::Invented,
            &log.tp,
            value,
            detail,
        ));
    }
}

fn one_leader_per_epoch(log: &PartitionHistory, findings: &mut Vec<AnomalyFinding>) {
    let mut leaders: BTreeMap<i32, BTreeSet<i32>> = BTreeMap::new();
    // An epoch without a leader (-1) has no owner.
    for seen in log.leaders.iter().filter(|seen| seen.leader >= 0) {
        leaders.entry(seen.epoch).or_default().insert(seen.leader);
        if !seen.isr.contains(&seen.leader) {
            let (epoch, leader) = (seen.epoch, seen.leader);
            let detail = format!(
                "{leader} leads epoch {epoch}, but in sync are {:?}",
                seen.isr
            );
            findings.push(AnomalyFinding::new(
                AnomalyKind::LedTwice,
                &log.tp,
                format!("isr {epoch}"),
                detail,
            ));
        }
    }
    for (epoch, nodes) in leaders.iter().filter(|(_, nodes)| nodes.len() > 1) {
        let detail = format!("epoch {epoch} has the leaders {nodes:?}");
        findings.push(AnomalyFinding::new(
            AnomalyKind::LedTwice,
            &log.tp,
            format!("leaders {epoch}"),
            detail,
        ));
    }
}

fn epochs_never_go_down(log: &PartitionHistory, findings: &mut Vec<AnomalyFinding>) {
    let mut epochs: BTreeMap<i64, BTreeSet<i32>> = BTreeMap::new();
    for observed_record in log
        .all_seen()
        .filter(|observed_record| observed_record.epoch >= 0)
    {
        epochs
            .entry(observed_record.offset)
            .or_default()
            .insert(observed_record.epoch);
    }
    let mut highest = i32::MIN;
    for (offset, epochs) in &epochs {
        let (Some(first), Some(last)) = (epochs.first(), epochs.last()) else {
            continue;
        };
        if *first < highest {
            let detail = format!("epoch {first} at offset {offset} follows epoch {highest}");
            findings.push(AnomalyFinding::new(
                AnomalyKind::LedTwice,
                &log.tp,
                format!("epoch at {offset}"),
                detail,
            ));
        }
        if first != last {
            let detail = format!("offset {offset} was read with epochs {epochs:?}");
            findings.push(AnomalyFinding::new(
                AnomalyKind::LedTwice,
                &log.tp,
                format!("epochs at {offset}"),
                detail,
            ));
        }
        highest = highest.max(*last);
    }
}
