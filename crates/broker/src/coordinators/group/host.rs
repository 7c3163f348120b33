//! What a shard of groups asks of this broker.

use coordinator::handover::KeyAndValue;
use coordinator::host::{Host, Refusal};
use coordinator::{Answer, Now, Record};
use storage::AppendError;
use tokio::sync::oneshot;
use tracing::warn;
use types::{ErrorCode, Offset, ProducerIdAndEpoch};

use super::shards::Groups;
use crate::coordinators::runtime::{Hosted, Shards, WriteFailure, batch_of};
use crate::partition::{AppendFailure, VerificationGuard};

/// The client's end of a question: its connection waits at the other end.
pub(super) type Client = oneshot::Sender<Answer>;

/// This broker, as one of its shards sees it while a thread has the shard's lock.
pub(super) struct Broker<'a> {
    shards: &'a Shards<Groups>,
    hosted: &'a Hosted<Groups>,
    /// What the coordinator of the request's transaction has said, if it has one.
    pub(super) guard: VerificationGuard,
}

impl<'a> Broker<'a> {
    pub(super) const fn new(shards: &'a Shards<Groups>, hosted: &'a Hosted<Groups>) -> Self {
        Self {
            shards,
            hosted,
            guard: VerificationGuard::UNASKED,
        }
    }
}

impl Host for Broker<'_> {
    type Client = Client;

    fn may_write(&mut self) -> Result<(), Refusal> {
        Ok(self.hosted.may_write()?)
    }

    fn surely_leads(&mut self) -> bool {
        self.shards.broker.surely_leads(&self.hosted.partition)
    }

    fn append(&mut self, records: &[Record], now: Now) -> Option<Offset> {
        let partition = self.hosted.partition.topic_partition();
        let appended = self.hosted.append(encoded(records), now.wall_ms);
        let appended = appended.inspect_err(|failure| {
            warn!(%partition, %failure, "groups cannot be written; they are loaded anew");
        });
        appended.ok()
    }

    fn append_in_transaction(
        &mut self,
        records: &[Record],
        producer: ProducerIdAndEpoch,
        now: Now,
    ) -> Result<Offset, ErrorCode> {
        let batch = batch_of(encoded(records), Some(producer), now.wall_ms);
        let batch = batch.map_err(|_too_large| ErrorCode::InvalidCommitOffsetSize)?;
        let Hosted {
            partition,
            led_since,
            ..
        } = self.hosted;
        match partition.append_offsets(batch, *led_since, self.guard) {
            Ok(appended) => Ok(appended.end_offset),
            Err(AppendFailure::Log { error, .. }) => Err(match error {
                AppendError::InvalidProducerEpoch { .. } => ErrorCode::InvalidProducerEpoch,
                AppendError::OutsideTransaction { .. } => ErrorCode::InvalidTxnState,
                _ => ErrorCode::CoordinatorNotAvailable,
            }),
            Err(AppendFailure::TooFewInSync) => Err(ErrorCode::CoordinatorNotAvailable),
            Err(_) => Err(ErrorCode::NotCoordinator),
        }
    }

    fn load(&mut self) {
        self.shards.load_soon(self.hosted.shared());
    }

    fn answer(&mut self, client: Client, answer: Answer) {
        // The connection may be gone.
        drop(client.send(answer));
    }

    fn send_away(&mut self, client: Client) {
        // At the other end `Asked` has the refusal.
        drop(client);
    }

    fn is_gone(client: &Client) -> bool {
        client.is_closed()
    }
}

fn encoded(records: &[Record]) -> impl Iterator<Item = Result<KeyAndValue, WriteFailure>> {
    records
        .iter()
        .map(|record| record.encode().map_err(WriteFailure::Encode))
}
