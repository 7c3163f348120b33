//! Checks whether a fault really hit a node, from what the cluster and the producer observed. A
//! remote command may hit another process, and a user may press Enter without doing anything.

use std::time::Duration;

use lab::drill::{DrillEvent, DrillEventKind, InjectedFault};
use lab::ledger::{SendLedger, SendLedgerEntry, SendOutcome};

use super::cluster_state::DrillClusterState;
use super::method::FaultInjector;
use super::session::DrillObservations;

/// A record that waits this long for its acknowledgement waits for a replica that is down.
const MISSED_AFTER: Duration = Duration::from_secs(2);

/// How long brokers list a broker after it has died.
const LISTED_FOR: Duration = Duration::from_secs(5);

/// The nodes that show no sign of having been struck, if the method is not certain to hit the intended process.
pub(super) fn missed(
    injector: &FaultInjector,
    injected_faults: &[InjectedFault],
    cluster_state: &DrillClusterState,
    notes: &DrillObservations,
) -> Vec<i32> {
    let signs = Signs {
        cluster_state,
        events: &notes.events,
        broken: &notes.loaded.broken,
        ledger: &notes.loaded.ledger,
        ended: notes.loaded.ended,
    };
    match injector.is_certain() {
        true => Vec::new(),
        false => signs.unhurt(injected_faults),
    }
}

/// The observations of a drill.
#[derive(Debug)]
struct Signs<'a> {
    /// The cluster before the drill.
    cluster_state: &'a DrillClusterState,
    /// Events from the brokers' metadata.
    events: &'a [DrillEvent],
    /// Brokers whose connection to the producer broke, with the times.
    broken: &'a [(Duration, i32)],
    /// The records that were sent, with their answers.
    ledger: &'a SendLedger,
    /// When the last record was sent.
    ended: Duration,
}

impl Signs<'_> {
    fn unhurt(&self, injected_faults: &[InjectedFault]) -> Vec<i32> {
        let unhurt = injected_faults
            .iter()
            .filter(|injected_fault| !self.shows(injected_fault));
        unhurt.map(|injected_fault| injected_fault.node).collect()
    }

    fn shows(&self, injected_fault: &InjectedFault) -> bool {
        let node = injected_fault.node;
        if self.would_leave_no_sign(injected_fault) || self.made_wait(injected_fault) {
            return true;
        }
        let is_sign = |event: &DrillEvent| match &event.what {
            DrillEventKind::Fenced { node: fenced } => *fenced == node,
            DrillEventKind::Leader { from, .. } => *from == node,
            DrillEventKind::Isr { partition, isr } => {
                !isr.contains(&node) && self.was_in_sync(*partition, node)
            }
            DrillEventKind::Controller { .. } => self.cluster_state.active_controller == Some(node),
            _ => false,
        };
        let mut events = self
            .events
            .iter()
            .filter(|event| event.at >= injected_fault.at);
        let mut broken = self
            .broken
            .iter()
            .filter(|(at, _)| *at >= injected_fault.at);
        events.any(is_sign) || broken.any(|(_, broker)| *broker == node)
    }

    /// Whether the node's death would leave no sign: it is the only controller, or it has no part in the topic and is
    /// back before the brokers remove it from their lists.
    fn would_leave_no_sign(&self, injected_fault: &InjectedFault) -> bool {
        let node = injected_fault.node;
        let until = injected_fault.restored_at.unwrap_or(self.ended);
        let is_short = until.saturating_sub(injected_fault.at) < LISTED_FOR;
        let is_only_controller =
            self.cluster_state.voters == [node] && self.cluster_state.address(node).is_none();
        let mut partitions = self.cluster_state.partitions.iter();
        let has_replica = partitions.any(|it| it.replicas.contains(&node));
        let is_idle = !has_replica && self.cluster_state.active_controller != Some(node);
        is_only_controller || (is_idle && is_short)
    }

    /// Whether records waited for the node's replica.
    fn made_wait(&self, injected_fault: &InjectedFault) -> bool {
        let waits = |entry: &SendLedgerEntry| {
            let until = match entry.send_outcome {
                SendOutcome::Acked { at, .. } | SendOutcome::Failed { at } => at,
                SendOutcome::None => self.ended,
            };
            until.saturating_sub(entry.sent.max(injected_fault.at)) >= MISSED_AFTER
        };
        let mut partitions = self.ledger.iter();
        partitions.any(|(index, it)| {
            self.was_in_sync(*index, injected_fault.node) && it.entries.iter().any(waits)
        })
    }

    fn was_in_sync(&self, partition: i32, node: i32) -> bool {
        let mut partitions = self.cluster_state.partitions.iter();
        partitions.any(|it| it.index == partition && it.isr.contains(&node))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cmd::drill::topic_plan;
    use lab::ledger::PartitionSendLedger;

    fn unhurt(what: Option<DrillEventKind>, broken: &[(Duration, i32)]) -> Vec<i32> {
        unhurt_with(2, what, broken, &SendLedger::new())
    }

    /// The missed nodes in a cluster of five brokers. The first three have replicas, and the struck one is back after
    /// a second.
    fn unhurt_with(
        node: i32,
        what: Option<DrillEventKind>,
        broken: &[(Duration, i32)],
        ledger: &SendLedger,
    ) -> Vec<i32> {
        let ms = Duration::from_millis;
        let address = |id: i32| (id, client::Address::new("h", 9092));
        let cluster_state = DrillClusterState {
            brokers: vec![address(1), address(2), address(3), address(4), address(5)],
            partitions: topic_plan::partitions(&[1, 2, 3], &[].into()),
            voters: vec![1, 2, 3],
            active_controller: Some(3),
            ..DrillClusterState::default()
        };
        let injected_fault = InjectedFault {
            node,
            how: "killed",
            at: ms(1000),
            restored_at: (node == 5).then_some(ms(2000)),
        };
        let events: Vec<_> = what
            .map(|what| DrillEvent { at: ms(1100), what })
            .into_iter()
            .collect();
        let signs = Signs {
            cluster_state: &cluster_state,
            events: &events,
            broken,
            ledger,
            ended: ms(9000),
        };
        signs.unhurt(&[injected_fault])
    }

    #[test]
    fn a_node_that_nothing_happened_to_was_not_struck() {
        assert_eq!(unhurt(None, &[]), [2]);
        // Events of another node, or from before the strike, are no sign.
        assert_eq!(unhurt(Some(DrillEventKind::Fenced { node: 1 }), &[]), [2]);
        let others = DrillEventKind::Isr {
            partition: 0,
            isr: vec![1, 2],
        };
        assert_eq!(unhurt(Some(others), &[]), [2]);
        assert_eq!(unhurt(None, &[(Duration::from_millis(10), 2)]), [2]);
    }

    #[test]
    fn fencing_lost_leadership_and_a_broken_connection_show_that_it_was() {
        let leader = DrillEventKind::Leader {
            partition: 1,
            from: 2,
            to: 3,
            epoch: 4,
        };
        let isr = DrillEventKind::Isr {
            partition: 0,
            isr: vec![1, 3],
        };
        for what in [DrillEventKind::Fenced { node: 2 }, leader, isr] {
            assert!(unhurt(Some(what), &[]).is_empty());
        }
        assert!(unhurt(None, &[(Duration::from_millis(1100), 2)]).is_empty());
    }

    #[test]
    fn records_that_waited_for_it_show_it_as_well() {
        let ms = Duration::from_millis;
        let acked = |sent, at| SendLedgerEntry {
            sent: ms(sent),
            send_outcome: SendOutcome::Acked {
                offset: 0,
                at: ms(at),
            },
        };
        let ledger = |entry| {
            let entries = vec![acked(10, 20), entry];
            let start_offset = 0;
            let ledger = PartitionSendLedger {
                start_offset,
                entries,
            };
            SendLedger::from([(0, ledger)])
        };
        // Records are sent so rarely that there are seconds between two acknowledgements.
        assert_eq!(unhurt_with(2, None, &[], &ledger(acked(6000, 6010))), [2]);
        assert!(unhurt_with(2, None, &[], &ledger(acked(1200, 7000))).is_empty());
        let open = SendLedgerEntry {
            sent: ms(1200),
            send_outcome: SendOutcome::None,
        };
        assert!(unhurt_with(2, None, &[], &ledger(open)).is_empty());
    }

    #[test]
    fn a_broker_without_a_replica_is_missed_if_it_stays_away() {
        assert_eq!(unhurt_with(4, None, &[], &SendLedger::new()), [4]);
        let fenced = DrillEventKind::Fenced { node: 4 };
        assert!(unhurt_with(4, Some(fenced), &[], &SendLedger::new()).is_empty());
        assert!(unhurt_with(5, None, &[], &SendLedger::new()).is_empty());
    }
}
