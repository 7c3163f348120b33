//! Events about leaders, ISRs and replicas.

use std::collections::BTreeSet;

use metadata::recovery::LOSSLESS_REASON;
use metadata::{MetadataImage, PartitionRegistration};
use serde_json::json;
use types::NodeId;

use super::ControllerDecision;
use super::derived_events::{DerivedEvents, list};
use crate::topic::ids;
use crate::{EventCode, EventSubject, Severity};

/// A partition that a decision has changed.
struct Changed<'a> {
    about: EventSubject<'a>,
    before: &'a PartitionRegistration,
    after: &'a PartitionRegistration,
}

pub(super) fn derive_events(decision: &ControllerDecision<'_>, derived_events: &mut DerivedEvents) {
    let mut caught_up = BTreeSet::new();
    for (id, topic) in &decision.delta.topics {
        let topics = (
            decision.before.topic_by_id(*id),
            decision.after.topic_by_id(*id),
        );
        let (Some(before), Some(after)) = topics else {
            continue;
        };
        for index in &topic.partitions {
            let (Some(before), Some(after)) = (before.partition(*index), after.partition(*index))
            else {
                continue;
            };
            let about = EventSubject::Partition(&topic.name, *index);
            let changed = Changed {
                about,
                before,
                after,
            };
            changed.derive_replica_events(decision.reason(), derived_events);
            changed.derive_leader_events(decision.reason(), derived_events);
            changed.derive_isr_events(derived_events);
            // A replica that a move has added was never missed.
            let added = without(&after.isr, &before.isr);
            caught_up.extend(added.filter(|it| !before.adding_replicas.contains(it)));
        }
    }
    for id in caught_up {
        if is_in_sync(decision.after, id) {
            derived_events.add(EventCode::BrokerInSync, EventSubject::Broker(id.0), || {
                let message = format!("all replicas of broker {id} are in sync");
                (message, json!({ "broker": id.0 }))
            });
        }
    }
}

impl Changed<'_> {
    fn derive_leader_events(&self, reason: Option<&str>, derived_events: &mut DerivedEvents) {
        let Self { before, after, .. } = self;
        let former = before.leader.map(|it| it.0);
        match after.leader {
            _ if after.leader == before.leader => {}
            None => {
                let make = || {
                    (
                        "no replica is eligible to become leader".to_owned(),
                        json!({ "formerLeader": former }),
                    )
                };
                derived_events.add(EventCode::LeaderLost, self.about, make);
            }
            Some(leader) => {
                // The end of a balancer's move may elect a replica in the record that adds it to the ISR.
                let is_handed_over = before.is_moved_by_balancer && before.is_online();
                let is_unclean = !is_handed_over
                    && !before.isr.contains(&leader)
                    && !before.elr.contains(&leader)
                    && !before.adding_replicas.contains(&leader)
                    && reason != Some(LOSSLESS_REASON);
                let event = derived_events.add(EventCode::LeaderElected, self.about, || {
                    let instead = former
                        .map(|id| format!(" instead of {id}"))
                        .unwrap_or_default();
                    let risk = match reason {
                        Some(reason) if before.lacks_complete_replica() => {
                            format!(" after {reason}")
                        }
                        _ if is_unclean => {
                            "; it was out of sync, so records may be lost".to_owned()
                        }
                        _ => String::new(),
                    };
                    let details = json!({
                        "leader": leader.0,
                        "formerLeader": former,
                        "leaderEpoch": after.leader_epoch.0,
                        "isUnclean": is_unclean,
                        "reason": reason,
                    });
                    (
                        format!("broker {leader} is the leader{instead}{risk}"),
                        details,
                    )
                });
                if let Some(event) = event.filter(|_| is_unclean) {
                    event.severity = Severity::Error;
                }
            }
        }
    }

    fn derive_isr_events(&self, derived_events: &mut DerivedEvents) {
        let Self { before, after, .. } = self;
        let isr = &after.isr;
        // A replica that a move has taken away is not out of sync.
        let removed = without(&before.isr, isr).filter(|it| after.replicas.contains(it));
        let removed: Vec<_> = removed.collect();
        if !removed.is_empty() {
            derived_events.add(EventCode::IsrShrunk, self.about, || {
                let message = format!("left the ISR: {}; ISR: {}", list(&removed), list(isr));
                (
                    message,
                    json!({ "isr": ids(isr), "removed": ids(&removed) }),
                )
            });
        }
        let added: Vec<_> = without(isr, &before.isr).collect();
        if !added.is_empty() {
            derived_events.add(EventCode::IsrExpanded, self.about, || {
                let message = format!("joined the ISR: {}; ISR: {}", list(&added), list(isr));
                (message, json!({ "isr": ids(isr), "added": ids(&added) }))
            });
        }
    }

    fn derive_replica_events(&self, reason: Option<&str>, derived_events: &mut DerivedEvents) {
        let Self { before, after, .. } = self;
        let is_same = before.replicas == after.replicas
            && before.adding_replicas == after.adding_replicas
            && before.removing_replicas == after.removing_replicas;
        if is_same {
            return;
        }
        let (code, what) = match after.is_reassigning() {
            true => (EventCode::ReassignmentStarted, "reassignment started"),
            false => (EventCode::ReplicasChanged, "replicas"),
        };
        derived_events.add(code, self.about, || {
            let from: Vec<_> = without(&before.replicas, &before.adding_replicas).collect();
            let to: Vec<_> = without(&after.replicas, &after.removing_replicas).collect();
            let details = json!({ "before": ids(&from), "after": ids(&to), "reason": reason });
            let why = reason
                .map(|reason| format!(" ({reason})"))
                .unwrap_or_default();
            (
                format!("{what}: {} → {}{why}", list(&from), list(&to)),
                details,
            )
        });
    }
}

fn without<'a>(nodes: &'a [NodeId], others: &'a [NodeId]) -> impl Iterator<Item = NodeId> + 'a {
    nodes.iter().copied().filter(|node| !others.contains(node))
}

/// Whether every replica of the broker is in sync, apart from those that moves are adding.
fn is_in_sync(image: &MetadataImage, id: NodeId) -> bool {
    let mut partitions = image.partitions_of(id);
    partitions.all(|(_, _, it)| it.isr.contains(&id) || it.adding_replicas.contains(&id))
}
