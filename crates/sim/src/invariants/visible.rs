//! T1 and T2: `read_committed` shows all records of committed transactions and no others, before and after compaction.

use bytes::Bytes;
use coordinator::{GroupRequest, GroupResponse};
use protocol::records::Outcome;
use types::{NodeId, Offset};

use super::GroundTruth;
use crate::log::{SimRecord, TransactionRole};
use crate::message::SimPartitionKey;
use crate::transaction::call::{SimTxnResponse, of_group};

/// T2 in reports.
pub const NAME: &str = "only what is committed is read";
/// What compaction promises.
pub const KEPT: &str = "compaction keeps the newest committed value";

impl GroundTruth {
    /// The outcome of the record there, once its marker is committed.
    fn outcome_at(&self, key: SimPartitionKey, offset: Offset) -> Option<Outcome> {
        let history = self.ledger.partitions.get(&key)?;
        history.outcomes.get(&offset).copied()
    }

    /// A broker serves these records with `read_committed`.
    pub fn on_served(
        &mut self,
        id: NodeId,
        key: SimPartitionKey,
        from: Offset,
        records: &[SimRecord],
    ) {
        let mut records = (from..).zip(records);
        let open = records.find(|(offset, record)| {
            matches!(record.part, TransactionRole::Of(_)) && self.outcome_at(key, *offset).is_none()
        });
        if let Some((offset, _)) = open {
            let name = self.name(key);
            let text = format!("{id} serves offset {offset} of {name}, which has no outcome yet");
            self.violated_by_transaction(NAME, text);
        }
    }

    /// A consumer gave a transaction's record to its application, or dropped it as aborted.
    pub fn on_consumed(
        &mut self,
        from: NodeId,
        key: SimPartitionKey,
        offset: Offset,
        is_delivered: bool,
    ) {
        let outcome = self.outcome_at(key, offset);
        let (invariant, what) = match (outcome == Some(Outcome::Commit), is_delivered) {
            (false, true) => (NAME, "delivered"),
            (true, false) => (super::outcomes::ATOMIC, "dropped"),
            _ => return,
        };
        let name = self.name(key);
        let text = format!("offset {offset} of {name} from {from} is {what}, and has {outcome:?}");
        self.violated_by_transaction(invariant, text);
    }

    /// A coordinator answers about a chain's group: an offset that it shows is one of a committed transaction.
    pub fn on_position_shown(
        &mut self,
        id: NodeId,
        request: &GroupRequest,
        answer: &GroupResponse,
    ) {
        let SimTxnResponse::Position(shown) = of_group(answer) else {
            return;
        };
        let group = request.group_id();
        let number = group.trim_start_matches('x').parse().unwrap_or(u8::MAX);
        let position = self.ledger.ids.get(&number).map_or(0, |it| it.position);
        if shown > position {
            let text = format!("{id} shows {shown} for {group}, which has committed {position}");
            self.violated_by_transaction(NAME, text);
        }
    }

    /// Compaction removed these keys at these offsets: each was aborted, or has a later value that counts.
    pub fn on_compacted(&mut self, id: NodeId, key: SimPartitionKey, removed: &[(Offset, Bytes)]) {
        let history = self.ledger.partitions.get(&key);
        let needed = removed.iter().find(|(offset, name)| {
            let newest = history.and_then(|it| it.newest.get(name));
            newest <= Some(offset) && self.outcome_at(key, *offset) != Some(Outcome::Abort)
        });
        if let Some((offset, _)) = needed {
            let text = format!("{id} removes offset {offset} of {}", self.name(key));
            self.violated_by_transaction(KEPT, text);
        }
    }
}
