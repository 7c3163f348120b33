//! `read_committed`: leaders and followers serve up to their last stable offset, and consumers drop what is aborted as
//! Kafka's do. Consumers also look at the offsets of chains.

use std::collections::BTreeSet;

use coordinator::GroupRequest;
use protocol::messages::offset_fetch::{OffsetFetchRequestGroup, OffsetFetchRequestTopics};
use protocol::records::Outcome;
use storage::AbortedTransaction;
use types::{NodeId, Offset};

use super::call::{SimTxnCaller, SimTxnRequest, SimTxnResponse};
use super::state::SimTxnConsumer;
use super::writing::question;
use super::{FIRST_READER, id_name, key_in};
use crate::broker::serving::readable_end;
use crate::client::node_of;
use crate::event::SimEvent;
use crate::group::{OFFSETS, READ};
use crate::log::{SimRecord, TransactionRole};
use crate::message::SimPartitionKey;
use crate::plan::topic_name;
use crate::random::ms;
use crate::world::SimWorld;

/// How many consumers there are.
const READERS: u32 = 3;

impl SimWorld {
    pub(super) fn start_readers(&mut self) {
        for number in FIRST_READER..FIRST_READER + READERS {
            self.transactions
                .readers
                .insert(number, SimTxnConsumer::default());
            self.queue.push(ms(1700), SimEvent::Client(number));
        }
    }

    /// A consumer acts, and again a little later.
    pub(super) fn on_reader(&mut self, number: u32) {
        match self.random.one_in(8) {
            true => self.look_at_position(number),
            false => self.read(number),
        };
        let pause = self.random.duration(ms(5), ms(60));
        self.queue.push(self.now + pause, SimEvent::Client(number));
    }

    fn look_at_position(&mut self, number: u32) -> Option<()> {
        let id = *self.random.of(&[0, 1, 2, 3]);
        let key = key_in(&self.truth.newest, OFFSETS, id)?;
        let leader = self.look_up_leader(key)?;
        let call = SimTxnRequest::Position {
            key,
            id,
            require_stable: false,
        };
        self.call(node_of(number), leader, 0, call);
        Some(())
    }

    fn read(&mut self, number: u32) -> Option<()> {
        let reader = self.transactions.readers.get_mut(&number)?;
        if reader.key.is_none() || self.random.one_in(25) {
            let key = *self.random.maybe_of(&self.truth.ledger.keys())?;
            // Also in the middle of a transaction.
            let behind = *self.random.of(&[3, 10, 40, 1000]);
            reader.offset = (self.truth.exposed(key) - behind).max(0);
            reader.key = Some(key);
        }
        let (key, offset) = (reader.key?, reader.offset);
        let partition = self.truth.newest.partition(key.0, key.1)?;
        let broker = match self.random.one_in(2) {
            true => *self.random.maybe_of(&partition.replicas)?,
            false => self.look_up_leader(key)?,
        };
        self.call(
            node_of(number),
            broker,
            0,
            SimTxnRequest::Fetch(key, offset),
        );
        Some(())
    }

    pub(super) fn on_committed_fetch(
        &mut self,
        id: NodeId,
        caller: SimTxnCaller,
        key: SimPartitionKey,
        at: Offset,
    ) {
        let count_max = *self.random.of(&[1, 3, 20]);
        let Some((replica, log)) = self.replica(id, key) else {
            return;
        };
        let Some(high_watermark) = readable_end(replica, log.end(), true) else {
            return;
        };
        let from = at.max(log.start());
        let end = log.last_stable_offset(high_watermark).min(from + count_max);
        let records = log.read(from, usize::try_from(end - from).unwrap_or(0));
        let aborted = log.transactions.aborted_between(from, end);
        // An outcome that is committed while the answer travels would hide that it was served too early.
        self.truth.on_served(id, key, from, &records);
        self.reply(
            id,
            caller,
            SimTxnResponse::Records(key, from, records, aborted),
        );
    }

    pub(super) fn on_reader_reply(&mut self, number: u32, broker: NodeId, reply: SimTxnResponse) {
        let SimTxnResponse::Records(key, from, records, aborted) = reply else {
            return;
        };
        for (offset, is_delivered) in deliver(from, &records, aborted) {
            self.truth.on_consumed(broker, key, offset, is_delivered);
        }
        let reader = self.transactions.readers.get_mut(&number);
        if let Some(reader) = reader.filter(|it| it.key == Some(key)) {
            let end = from + Offset::try_from(records.len()).unwrap_or(0);
            reader.offset = reader.offset.max(end);
        }
    }

    /// `OffsetFetch` for a chain's group arrives.
    pub(super) fn on_position(
        &mut self,
        id: NodeId,
        caller: SimTxnCaller,
        (key, name): (SimPartitionKey, u8),
        require_stable: bool,
    ) {
        let topic = OffsetFetchRequestTopics {
            name: topic_name(READ).into(),
            partition_indexes: vec![0],
            ..OffsetFetchRequestTopics::default()
        };
        let group = OffsetFetchRequestGroup {
            group_id: id_name(name).into(),
            topics: Some(vec![topic]),
            ..OffsetFetchRequestGroup::default()
        };
        let request = GroupRequest::OffsetFetch {
            group,
            require_stable,
        };
        self.ask_shard(id, caller.node, question(caller, key, 9, request), None);
    }
}

/// For each record of a transaction that compaction has left, whether the application gets it.
fn deliver(
    from: Offset,
    records: &[SimRecord],
    mut aborted: Vec<AbortedTransaction>,
) -> Vec<(Offset, bool)> {
    let (mut aborting, mut delivered) = (BTreeSet::new(), Vec::new());
    for (offset, record) in (from..).zip(records).filter(|it| !it.1.cleaned.is_gone) {
        let begun = aborted.extract_if(.., |it| it.first_offset <= offset);
        aborting.extend(begun.map(|it| it.producer_id));
        match record.part {
            TransactionRole::Marker(producer, end) if end.outcome == Outcome::Abort => {
                aborting.remove(&producer.id);
            }
            TransactionRole::Of(producer) if record.cleaned.has(0) => {
                delivered.push((offset, !aborting.contains(&producer.id)));
            }
            _ => {}
        }
    }
    delivered
}
