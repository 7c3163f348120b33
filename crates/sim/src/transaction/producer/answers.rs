//! What a producer makes of the answers to its calls.

use coordinator::transaction::{TransactionRequest, TransactionResponse, TransactionVersion};
use protocol::records::Outcome;
use types::{ErrorCode, ProducerIdAndEpoch};

use crate::client::{LAST_RECORD, node_of};
use crate::random::ms;
use crate::say;
use crate::transaction::call::{SimTxnRequest, SimTxnResponse};
use crate::transaction::state::SimProducerStage;
use crate::world::SimWorld;

impl SimWorld {
    /// The answer to the copy of that number arrives. Only the newest copy's connection is still open.
    pub(in crate::transaction) fn on_producer_reply(
        &mut self,
        number: u32,
        copy: u64,
        reply: SimTxnResponse,
    ) {
        let now = self.now;
        let producer = self.producer(number);
        let index = producer
            .pending
            .iter()
            .position(|it| it.number == Some(copy));
        let Some(index) = index.filter(|_| now >= producer.hangs_until) else {
            return;
        };
        let code = match &reply {
            SimTxnResponse::Codes(codes) => codes[0],
            SimTxnResponse::Coordinated(TransactionResponse::Refused(code)) => *code,
            _ => ErrorCode::None,
        };
        // By then every broker knows every topic, so this one was deleted.
        let is_deleted = code == ErrorCode::UnknownTopicOrPartition && now > LAST_RECORD;
        if is_retriable(code) && !is_deleted {
            producer.pending[index].again_at = now + ms(20);
            return;
        }
        let call = producer.pending.remove(index).call;
        say!(self, node_of(number), "hears {reply:?} to {call:?}");
        match (call, reply) {
            (
                SimTxnRequest::Coordinate { request, .. },
                SimTxnResponse::Coordinated(TransactionResponse::Producer(next)),
            ) => match request {
                TransactionRequest::End { outcome, .. } => self.on_ended(number, outcome, next),
                _ => self.on_initialised(number, next),
            },
            (SimTxnRequest::Position { .. }, SimTxnResponse::Position(offset)) => {
                self.producer(number).position = Some(offset.max(0));
            }
            (SimTxnRequest::Write(write), _) if code == ErrorCode::None => {
                self.truth.ledger.on_acked(&write);
            }
            _ if code == ErrorCode::None => {}
            (SimTxnRequest::Coordinate { request, .. }, _) => match request {
                TransactionRequest::Init { .. } => self.end_producer(number),
                // It asks for a new epoch, which it gets unless it was replaced.
                TransactionRequest::End { .. } => {
                    self.producer(number).stage = SimProducerStage::New;
                }
                _ => self.give_up(number),
            },
            _ => self.give_up(number),
        }
        // Some begin the next transaction at once, which meets the markers of this one.
        if matches!(self.producer(number).stage, SimProducerStage::Open(_)) || self.random.one_in(3)
        {
            self.advance(number);
        }
    }

    fn on_initialised(&mut self, number: u32, next: ProducerIdAndEpoch) {
        let producer = self.producer(number);
        producer.current = Some(next);
        producer.sequences.clear();
        producer.position = None;
        producer.stage = SimProducerStage::Idle;
        let id = producer.id;
        self.truth.on_initialised(id, number, next);
    }

    fn on_ended(&mut self, number: u32, outcome: Outcome, next: ProducerIdAndEpoch) {
        // As after a rebalance.
        let forgets_position = self.random.one_in(3);
        let producer = self.producer(number);
        let SimProducerStage::Open(open) =
            std::mem::replace(&mut producer.stage, SimProducerStage::Idle)
        else {
            return;
        };
        if producer.protocol == Some(TransactionVersion::V2) {
            producer.current = Some(next);
            producer.sequences.clear();
        } else if open.has_failed {
            // It does not know which sequences were used (KIP-360).
            producer.stage = SimProducerStage::New;
        }
        let is_known = outcome == Outcome::Commit && !forgets_position;
        producer.position = open.position.filter(|_| is_known);
        self.truth.on_end_acked(open.number, outcome, self.now);
    }
}

const fn is_retriable(code: ErrorCode) -> bool {
    matches!(
        code,
        ErrorCode::NotCoordinator
            | ErrorCode::CoordinatorNotAvailable
            | ErrorCode::CoordinatorLoadInProgress
            | ErrorCode::ConcurrentTransactions
            | ErrorCode::NotLeaderOrFollower
            | ErrorCode::NotEnoughReplicas
            | ErrorCode::KafkaStorageError
            | ErrorCode::UnknownTopicOrPartition
            | ErrorCode::UnstableOffsetCommit
    )
}
