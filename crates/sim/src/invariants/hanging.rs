//! T6: a while after the last fault every id has committed again, and no transaction is open anywhere.

use crate::group::{OFFSETS, READ};
use crate::plan::topic_name;
use crate::transaction::{OUTPUT, TRANSACTIONS};
use crate::world::SimWorld;

impl SimWorld {
    /// What is not well yet about transactions.
    #[must_use]
    pub fn unwell_transactions(&self) -> Option<String> {
        self.plan.transactions.as_ref()?;
        let exists = |topic| self.truth.newest.topic(&topic_name(topic)).is_some();
        if self.truth.has_excuse()
            || ![TRANSACTIONS, OFFSETS, OUTPUT, READ]
                .into_iter()
                .all(exists)
        {
            return None;
        }
        self.busy_producer()
            .or_else(|| self.unfinished_id())
            .or_else(|| self.hanging_transaction())
            .or_else(|| self.unstable_replica())
    }

    fn hanging_transaction(&self) -> Option<String> {
        let partitions = self.truth.ledger.partitions.iter();
        let mut left = partitions.filter(|(key, _)| self.truth.has_partition(**key));
        let (key, history) = left.find(|(_, history)| !history.open.is_empty())?;
        let (name, open) = (self.name(*key), &history.open);
        Some(format!("{name} has no marker for (offset, value) {open:?}"))
    }

    fn unstable_replica(&self) -> Option<String> {
        for (id, broker) in &self.brokers {
            for (key, replica) in &broker.replicas {
                let log = self.machines.get(id)?.logs.get(&replica.place)?;
                let high_watermark = replica.state.high_watermark();
                let stable = log.last_stable_offset(high_watermark);
                if stable < high_watermark {
                    let name = self.name(*key);
                    return Some(format!(
                        "{name} is stable below {stable} at {id}, and committed below {high_watermark}"
                    ));
                }
            }
        }
        None
    }
}
