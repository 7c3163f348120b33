//! Recognises proposals of ISRs that arrive after later ones of the same broker.

use std::collections::BTreeMap;

use rpc::alter_partitions::IsrProposals;
use types::{BrokerEpoch, NodeId};

/// For each broker the epoch and the number of the last `AlterPartition` request that was decided.
#[derive(Debug, Default)]
pub(super) struct NewestProposals(BTreeMap<NodeId, (BrokerEpoch, u64)>);

impl NewestProposals {
    /// Whether a later request of the same process was decided before this one. This one was delayed, and its sender
    /// may have been told that its proposals were not applied.
    pub(super) fn have_overtaken(&mut self, proposals: &IsrProposals) -> bool {
        let (epoch, number) = (proposals.broker_epoch, proposals.number);
        let newest = self.0.entry(proposals.broker).or_default();
        let is_overtaken = newest.0 == epoch && number < newest.1;
        if !is_overtaken {
            *newest = (epoch, number);
        }
        is_overtaken
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;
    use std::time::Duration;

    use rpc::PartitionUpdate;

    use super::*;
    use crate::active::{
        BatchRequirement, ControllerEngine, ControllerEvent, DecisionTime, EngineConfig, reply,
    };
    use crate::decide::testing::{Cluster, nodes};

    /// Broker 1 leads a partition, and its follower 2 is fenced.
    fn cluster_with_fenced_follower() -> Cluster {
        let mut cluster = Cluster::of(2);
        cluster.create("t", &[&[1, 2]]);
        cluster.fence(2);
        cluster
    }

    fn active_controller(cluster: &Cluster) -> ControllerEngine {
        let config = EngineConfig {
            settings: cluster.settings.clone(),
            cluster_id: None,
            new_cluster_id: None,
            session_timeout: Duration::from_secs(3),
        };
        let mut engine = ControllerEngine::new(NodeId(9), config, [1; 32], Duration::ZERO);
        engine.begin_term(&cluster.image, Duration::ZERO);
        engine
    }

    /// Decides the request with this number. Returns whether the ISR has both brokers afterwards.
    fn expands(
        cluster: &mut Cluster,
        engine: &mut ControllerEngine,
        update: &PartitionUpdate,
        number: u64,
    ) -> bool {
        let now = Duration::ZERO;
        let proposals = IsrProposals {
            broker: NodeId(1),
            broker_epoch: cluster.epoch(NodeId(1)),
            number,
            updates: vec![update.clone()],
        };
        let event = ControllerEvent::AlterPartitions {
            proposals,
            reply: reply().0,
        };
        let batch = engine.open_batch(&cluster.image, cluster.image.offset() + 1, 1, now);
        let mut batch = batch.unwrap().unwrap();
        engine.decide(
            &mut batch,
            event,
            DecisionTime {
                monotonic: now,
                wall_ms: 0,
            },
        );
        if let BatchRequirement::Commit(records) = engine.close_batch(&mut batch, true, now) {
            cluster.commit(&records);
        }
        engine.on_committed(batch, &Arc::new(cluster.image.clone()), true, now);
        cluster.partition("t", 0).isr == nodes(&[1, 2])
    }

    /// After the rejection, the leader commits records without the follower.
    #[test]
    fn an_isr_proposal_is_not_applied_after_the_rejection_of_its_retry() {
        let mut cluster = cluster_with_fenced_follower();
        let (mut engine, update) = (
            active_controller(&cluster),
            cluster.isr_proposal("t", 0, &[1, 2]),
        );
        assert!(!expands(&mut cluster, &mut engine, &update, 2));
        cluster.beat(NodeId(2), |_| {});
        assert!(!expands(&mut cluster, &mut engine, &update, 1));
        let next = cluster.isr_proposal("t", 0, &[1, 2]);
        assert!(expands(&mut cluster, &mut engine, &next, 3));
    }

    #[test]
    fn an_isr_proposal_is_not_applied_after_a_former_controller_has_rejected_its_retry() {
        let mut cluster = cluster_with_fenced_follower();
        let (mut former, update) = (
            active_controller(&cluster),
            cluster.isr_proposal("t", 0, &[1, 2]),
        );
        assert!(!expands(&mut cluster, &mut former, &update, 2));
        cluster.beat(NodeId(2), |_| {});
        let mut next = active_controller(&cluster);
        assert!(!expands(&mut cluster, &mut next, &update, 1));
    }

    #[test]
    fn a_request_that_was_overtaken_by_a_later_one_of_its_process_is_not_decided() {
        let mut newest = NewestProposals::default();
        let mut is_late = |epoch, number| {
            let proposals = IsrProposals {
                broker: NodeId(1),
                broker_epoch: BrokerEpoch(epoch),
                number,
                updates: Vec::new(),
            };
            newest.have_overtaken(&proposals)
        };
        assert_eq!(
            [1, 3, 2, 3, 4].map(|number| is_late(7, number)),
            [false, false, true, false, false]
        );
        assert!(!is_late(8, 1), "another process");
    }
}
