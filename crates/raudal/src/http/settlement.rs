//! Decides whether a node has settled: whether it has caught up since its start, so that the next node may restart.

use std::fmt;
use std::sync::atomic::{AtomicBool, Ordering};

use broker::{BrokerLiveness, BrokerStage};
use metadata::{BrokerRegistration, PartitionRegistration};
use parking_lot::Mutex;
use types::{NodeId, PartitionIndex, TopicId};

use crate::quorum::VoterWait;

/// Once settled, a node stays so. Otherwise, a slow leader could take all of its followers out of a Kubernetes Service.
pub(super) struct SettlementLatch {
    node_id: NodeId,
    voter_wait: VoterWait,
    /// The partitions that were catching up at every probe so far, so that the ISRs need not all be complete at once.
    pending: Mutex<Option<Vec<(TopicId, PartitionIndex)>>>,
    is_settled: AtomicBool,
}

impl SettlementLatch {
    pub(super) fn new(node_id: NodeId, voter_wait: VoterWait) -> Self {
        Self {
            node_id,
            voter_wait,
            pending: Mutex::default(),
            is_settled: AtomicBool::new(false),
        }
    }

    /// What the node still waits for. The text names no topic, because the probe needs no authentication.
    pub(super) fn waits_for(&self, broker: Option<&BrokerLiveness>) -> Option<String> {
        if self.is_settled.load(Ordering::Relaxed) {
            return None;
        }
        let reason = (self.voter_wait)().or_else(|| self.replica_wait(broker?));
        self.is_settled
            .fetch_or(reason.is_none(), Ordering::Relaxed);
        reason
    }

    fn replica_wait(&self, broker: &BrokerLiveness) -> Option<String> {
        let image = broker.image();
        // A registration takes the broker out of the ISRs. An image from before it shows those of the former process.
        let own = image.broker(self.node_id);
        let Some(own) = own.filter(|own| own.epoch == broker.broker_epoch() && own.is_live())
        else {
            return Some(BrokerStage::Fenced.to_string());
        };
        let mut pending = self.pending.lock();
        let partitions = pending.get_or_insert_with(|| {
            image
                .partitions_of(own.id)
                .map(|(topic, index, _)| (topic.id(), index))
                .collect()
        });
        partitions.retain(|&(topic, index)| {
            image
                .partition(topic, index)
                .is_some_and(|partition| is_catching_up(own, partition))
        });
        partitions.shrink_to_fit();
        let count = partitions.len();
        drop(pending);
        let plural = if count == 1 { "" } else { "s" };
        (count > 0).then(|| format!("waiting to join the ISR of {count} partition{plural}"))
    }
}

impl fmt::Debug for SettlementLatch {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter
            .debug_struct("SettlementLatch")
            .field("is_settled", &self.is_settled)
            .finish_non_exhaustive()
    }
}

/// A replica cannot catch up without a leader or on an offline log directory, and no partition depends on a replica
/// that a reassignment is still adding.
fn is_catching_up(broker: &BrokerRegistration, partition: &PartitionRegistration) -> bool {
    partition.replicas.contains(&broker.id)
        && !partition.isr.contains(&broker.id)
        && partition.leader.is_some()
        && !partition.adding_replicas.contains(&broker.id)
        && broker.has_online(partition.directory_of(broker.id))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;
    use std::sync::Arc;

    use types::{BrokerEpoch, DirectoryId, Uuid};

    use super::*;

    #[test]
    fn settlement_waits_only_for_replicas_that_can_and_must_catch_up() {
        let disk = |byte| DirectoryId(Uuid::from_bytes([byte; 16]));
        let broker = BrokerRegistration {
            id: NodeId(2),
            incarnation: Uuid::from_bytes([9; 16]),
            epoch: BrokerEpoch(5),
            listeners: Vec::new(),
            rack: None,
            features: BTreeMap::new(),
            log_dirs: vec![disk(2)],
            cordoned_log_dirs: Vec::new(),
            fenced: false,
            in_controlled_shutdown: false,
            demotion: None,
        };
        let waits = |edit: &dyn Fn(&mut PartitionRegistration)| {
            let mut partition = PartitionRegistration {
                replicas: vec![NodeId(1), broker.id],
                directories: vec![disk(1), disk(2)],
                isr: vec![NodeId(1)],
                leader: Some(NodeId(1)),
                ..PartitionRegistration::default()
            };
            edit(&mut partition);
            is_catching_up(&broker, &partition)
        };
        assert!(waits(&|_| {}));
        assert!(waits(
            &|partition| partition.directories[1] = DirectoryId::ZERO
        ));
        assert!(!waits(&|partition| partition.isr.push(broker.id)));
        assert!(!waits(&|partition| partition.leader = None));
        assert!(!waits(&|partition| partition.replicas.truncate(1)));
        assert!(!waits(&|partition| partition
            .adding_replicas
            .push(broker.id)));
        assert!(!waits(&|partition| partition.directories[1] = disk(3)));
    }

    #[test]
    fn settlement_latch_stays_set_when_the_voter_falls_behind_again() {
        let states = Mutex::new([Some("behind"), None, Some("behind")].into_iter());
        let voter_wait = move || states.lock().next().flatten().map(str::to_owned);
        let latch = SettlementLatch::new(NodeId(1), Arc::new(voter_wait));
        assert_eq!(latch.waits_for(None).as_deref(), Some("behind"));
        assert_eq!(latch.waits_for(None), None);
        assert_eq!(latch.waits_for(None), None);
    }
}
