//! What a shard of transactions asks of this broker.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use coordinator::Now;
use coordinator::handover::KeyAndValue;
use coordinator::host::Refusal;
use coordinator::transaction::{Answer, Host, Markers, Transaction};
use parking_lot::Mutex;
use tokio::sync::{Notify, oneshot};
use tracing::{info, warn};
use types::{LeaderEpoch, Offset, ProducerId};

use super::shards::Transactions;
use crate::coordinators::runtime::Hosted;

/// The client's end of a question: its connection waits at the other end.
pub(super) type Client = oneshot::Sender<Answer>;

/// What shards leave to the coordinator's task, because it must not happen under their locks. Shared; innermost lock.
#[derive(Debug, Default)]
pub(super) struct Chores {
    /// At most one for each partition of a prepared transaction, and one more for each change of its leader.
    pub(super) markers: Mutex<Vec<(Arc<Hosted<Transactions>>, Markers)>>,
    pub(super) has_markers: Notify,
    pub(super) lacks_producer_ids: Notify,
}

/// This broker, as one of its shards sees it while a thread has the shard's lock.
pub(super) struct Broker<'a> {
    transactions: &'a Transactions,
    hosted: &'a Hosted<Transactions>,
}

impl<'a> Broker<'a> {
    pub(super) const fn new(
        transactions: &'a Transactions,
        hosted: &'a Hosted<Transactions>,
    ) -> Self {
        Self {
            transactions,
            hosted,
        }
    }
}

impl Host for Broker<'_> {
    type Client = Client;

    fn may_write(&mut self) -> Result<(), Refusal> {
        Ok(self.hosted.may_write()?)
    }

    fn surely_leads(&mut self) -> bool {
        self.transactions
            .shards
            .broker
            .surely_leads(&self.hosted.partition)
    }

    fn leader_epoch(&mut self) -> LeaderEpoch {
        let led_since = self.hosted.led_since;
        let current = self.hosted.partition.coordinator_epoch(led_since);
        current.unwrap_or(led_since)
    }

    fn append(&mut self, records: Vec<KeyAndValue>, now: Now) -> Option<Offset> {
        let partition = self.hosted.partition.topic_partition();
        let appended = self.hosted.append(records.into_iter().map(Ok), now.wall_ms);
        let appended = appended.inspect_err(|failure| {
            warn!(%partition, %failure, "transactions cannot be written; they are loaded anew");
        });
        appended.ok()
    }

    fn load(&mut self) {
        self.transactions.shards.load_after_failure(self.hosted);
    }

    fn new_producer_id(&mut self) -> Option<ProducerId> {
        let id = self.transactions.producer_ids.take();
        if id.is_none() {
            self.transactions.chores.lacks_producer_ids.notify_one();
        }
        id
    }

    fn send_markers(&mut self, markers: Markers) {
        let chores = &self.transactions.chores;
        let chore = self.hosted.shared().map(|hosted| (hosted, markers));
        chores.markers.lock().extend(chore);
        chores.has_markers.notify_one();
    }

    fn on_timed_out(&mut self, id: &str, aborted: &Transaction) {
        self.transactions.timed_out.fetch_add(1, Ordering::Relaxed);
        let (producer_id, timeout_ms) = (aborted.producer.id, aborted.timeout_ms);
        info!(transactional_id = ?id, %producer_id, timeout_ms, "a transaction has passed its timeout and is aborted");
    }

    fn answer(&mut self, client: Client, answer: Answer) {
        // The connection may be gone.
        drop(client.send(answer));
    }

    fn is_gone(client: &Client) -> bool {
        client.is_closed()
    }
}
