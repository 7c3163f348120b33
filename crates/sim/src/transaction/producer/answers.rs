//! What a producer makes of the answers to its calls.

use coordinator::transaction::{Request, TransactionResponse, TransactionVersion};
use protocol::records::Outcome;
use types::{ErrorCode, ProducerIdAndEpoch};

use crate::client::{LAST_RECORD, node_of};
use crate::draw::ms;
use crate::say;
use crate::transaction::call::{Call, Reply};
use crate::transaction::state::Stage;
use crate::world::World;

impl World {
    /// The answer to the copy of that number arrives. Only the newest copy's connection is still open.
    pub(in crate::transaction) fn on_producer_reply(
        &mut self,
        number: u32,
        copy: u64,
        reply: Reply,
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
            Reply::Codes(codes) => codes[0],
            Reply::Coordinated(TransactionResponse::Refused(code)) => *code,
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
                Call::Coordinate { request, .. },
                Reply::Coordinated(TransactionResponse::Producer(next)),
            ) => match request {
                Request::End { outcome, .. } => self.on_ended(number, outcome, next),
                _ => self.on_initialised(number, next),
            },
            (Call::Position { .. }, Reply::Position(offset)) => {
                self.producer(number).position = Some(offset.max(0));
            }
            (Call::Write(write), _) if code == ErrorCode::None => {
                self.truth.ledger.on_acked(&write);
            }
            _ if code == ErrorCode::None => {}
            (Call::Coordinate { request, .. }, _) => match request {
                Request::Init { .. } => self.end_producer(number),
                // It asks for a new epoch, which it gets unless it was replaced.
                Request::End { .. } => self.producer(number).stage = Stage::New,
                _ => self.give_up(number),
            },
            _ => self.give_up(number),
        }
        // Some begin the next transaction at once, which meets the markers of this one.
        if matches!(self.producer(number).stage, Stage::Open(_)) || self.draw.one_in(3) {
            self.advance(number);
        }
    }

    fn on_initialised(&mut self, number: u32, next: ProducerIdAndEpoch) {
        let producer = self.producer(number);
        producer.current = Some(next);
        producer.sequences.clear();
        producer.position = None;
        producer.stage = Stage::Idle;
        let id = producer.id;
        self.truth.on_initialised(id, number, next);
    }

    fn on_ended(&mut self, number: u32, outcome: Outcome, next: ProducerIdAndEpoch) {
        // As after a rebalance.
        let forgets_position = self.draw.one_in(3);
        let producer = self.producer(number);
        let Stage::Open(open) = std::mem::replace(&mut producer.stage, Stage::Idle) else {
            return;
        };
        if producer.protocol == Some(TransactionVersion::V2) {
            producer.current = Some(next);
            producer.sequences.clear();
        } else if open.has_failed {
            // It does not know which sequences were used (KIP-360).
            producer.stage = Stage::New;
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
