//! What a shard of transactions needs of the broker that hosts it. The broker and the simulator are such hosts.

use std::time::Duration;

use metadata::MetadataImage;
use metadata::feature::TRANSACTION_VERSION;
use types::{LeaderEpoch, Offset, ProducerId};

use super::markers::Markers;
use super::request::Answer;
use super::state::Transaction;
use crate::env::Now;
use crate::handover::KeyAndValue;
use crate::host::Refusal;

/// The broker's configuration.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Settings {
    /// `transaction.max.timeout.ms`.
    pub timeout_max: Duration,
    /// `transactional.id.expiration.ms`.
    pub id_expiration: Duration,
    /// How long an answer waits for all in-sync replicas. The client then hears that it is not certain.
    pub commit_timeout: Duration,
}

/// What a step may look at.
#[derive(Clone, Copy, Debug)]
pub struct Context<'a> {
    /// What time it is.
    pub now: Now,
    /// What the cluster has decided: the leaders of partitions, and `transaction.version`.
    pub image: &'a MetadataImage,
    /// The broker's configuration.
    pub settings: &'a Settings,
}

impl Context<'_> {
    pub(super) fn level(&self) -> i16 {
        self.image.feature_level(TRANSACTION_VERSION)
    }
}

/// The log, the connections and the producer ids of a broker.
pub trait Host {
    /// A client that waits for an answer.
    type Client;

    /// Whether the shard's partition would take records now.
    ///
    /// # Errors
    /// Why not.
    fn may_write(&mut self) -> Result<(), Refusal>;

    /// Whether no other broker can lead the partition by now without this one knowing.
    fn surely_leads(&mut self) -> bool;

    /// The current leader epoch of the shard's partition, which markers carry as the coordinator epoch. Once the broker
    /// has lost the leadership, it is the epoch in which the shard was created.
    fn leader_epoch(&mut self) -> LeaderEpoch;

    /// Appends the records as one batch. Returns where it ends (exclusive), or `None` if nothing was appended.
    fn append(&mut self, records: Vec<KeyAndValue>, now: Now) -> Option<Offset>;

    /// Begins to read the log. `on_loaded` follows.
    fn load(&mut self);

    /// An id that no producer has had. Without one at hand the host begins to reserve more, and is asked again.
    fn new_producer_id(&mut self) -> Option<ProducerId>;

    /// Has the leader write the markers; those for one leader arrive in the order of these calls, or never.
    /// `on_markers_written` follows later, also after a failure.
    fn send_markers(&mut self, markers: Markers);

    /// A transaction is being aborted because it has passed its timeout, of which an operator wants to know.
    fn on_timed_out(&mut self, id: &str, aborted: &Transaction);

    /// Sends the client its answer.
    fn answer(&mut self, client: Self::Client, answer: Answer);

    /// Whether the client does not wait any more.
    fn is_gone(client: &Self::Client) -> bool;
}
