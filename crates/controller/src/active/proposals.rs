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
        let is_overtaken = newest.0 == epoch && number > 0 && number < newest.1;
        if !is_overtaken {
            *newest = (epoch, number);
        }
        is_overtaken
    }
}

#[cfg(test)]
mod tests {
    use super::*;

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
        assert!(!is_late(8, 0), "an older version, which does not count");
    }
}
