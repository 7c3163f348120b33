//! Checks topic ids: `TopicConfused`. Brokers may be slightly behind the controller, so they may still name a deleted
//! topic for a while.

use std::collections::{HashMap, HashSet};

use super::finding::{AnomalyFinding, AnomalyKind};
use crate::history::{HistoryEvent, HistoryEventKind, HistoryPartition, TopicAction};

/// How long a broker may name a topic whose deletion was acknowledged.
const LAG_NS: u64 = 5_000_000_000;

pub(super) fn check(history: &[HistoryEvent], findings: &mut Vec<AnomalyFinding>) {
    let mut deleted: HashMap<&HistoryPartition, u64> = HashMap::new();
    let mut living: HashMap<&HistoryPartition, &HistoryPartition> = HashMap::new();
    let mut created: HashSet<&HistoryPartition> = HashSet::new();
    for event in history {
        let HistoryEventKind::Topic { act, name, id } = &event.what else {
            continue;
        };
        match act {
            TopicAction::Created => {
                if !created.insert(id) {
                    let detail = format!("id {id} was given out twice");
                    findings.push(AnomalyFinding::new(
                        AnomalyKind::TopicConfused,
                        name,
                        id,
                        detail,
                    ));
                }
                if let Some(other) = living.insert(name, id) {
                    let detail = format!("was created as {id} while {other} was there");
                    findings.push(AnomalyFinding::new(
                        AnomalyKind::TopicConfused,
                        name,
                        id,
                        detail,
                    ));
                }
            }
            TopicAction::Deleted => {
                deleted.insert(id, event.t_ns);
                living.remove(name);
            }
            TopicAction::Listed => {
                let since = deleted.get(id).map(|at| event.t_ns.saturating_sub(*at));
                if since.is_some_and(|ns| ns > LAG_NS) {
                    let detail = format!("id {id} was deleted and is back");
                    findings.push(AnomalyFinding::new(
                        AnomalyKind::TopicConfused,
                        name,
                        id,
                        detail,
                    ));
                }
            }
        }
    }
}
