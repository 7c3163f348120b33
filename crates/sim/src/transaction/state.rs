//! The transaction state of brokers and clients.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use coordinator::transaction::{TransactionShard, TransactionVersion, TxnMarkerBatch};
use types::{ErrorCode, LeaderEpoch, NodeId, Offset, ProducerIdAndEpoch};

use super::call::{SimTxnCaller, SimTxnRequest, SimTxnWrite};
use crate::coordinators::ShardSlots;
use crate::message::SimPartitionKey;
use crate::plan::IdPlan;

/// The transaction state that is not on a broker.
#[derive(Debug, Default)]
pub struct SimTransactions {
    /// The producers, by client number.
    pub(super) producers: BTreeMap<u32, SimTxnProducer>,
    pub(super) readers: BTreeMap<u32, SimTxnConsumer>,
    /// When the newest markers arrive that one broker has sent to another.
    pub(super) markers_arrive: BTreeMap<(NodeId, NodeId), Duration>,
    pub(super) last_producer_id: i64,
}

/// What a broker does for transactions. It dies with its process.
#[derive(Debug, Default)]
pub struct BrokerTransactions {
    pub(super) shards: ShardSlots<TransactionShard>,
    /// Markers without an answer, by the number of their call, each with its shard.
    pub(super) sent: BTreeMap<u64, (SimPartitionKey, TxnMarkerBatch)>,
    /// Writes about which a coordinator was asked, by the number of that call.
    pub(super) joining: BTreeMap<u64, WriteInVerification>,
    pub(super) writing: Vec<WriteInReplication>,
}

/// A write that waits for the coordinator's verification.
#[derive(Clone, Copy, Debug)]
pub(super) struct WriteInVerification {
    pub(super) caller: SimTxnCaller,
    pub(super) write: SimTxnWrite,
    pub(super) elected_epoch: LeaderEpoch,
    /// The log end offset when the verification was requested.
    pub(super) asked_at: Offset,
}

/// A request that waits for high watermarks to pass its writes.
#[derive(Debug)]
pub(super) struct WriteInReplication {
    pub(super) caller: SimTxnCaller,
    /// For each partition, the offset of the append or the error code to return.
    pub(super) parts: Vec<Result<(SimPartitionKey, Offset), ErrorCode>>,
}

/// One process of a transactional id.
#[derive(Debug)]
pub(super) struct SimTxnProducer {
    pub(super) id: u8,
    pub(super) plan: IdPlan,
    /// Chosen at its first request, from the cluster's `transaction.version`.
    pub(super) protocol: Option<TransactionVersion>,
    pub(super) current: Option<ProducerIdAndEpoch>,
    /// The next sequence for each partition, in this epoch.
    pub(super) sequences: BTreeMap<SimPartitionKey, i32>,
    /// A chain's next input, if it knows it.
    pub(super) position: Option<Offset>,
    pub(super) stage: SimProducerStage,
    pub(super) pending: Vec<PendingTxnRequest>,
    /// The process hangs until then, and neither sends nor receives.
    pub(super) hangs_until: Duration,
    pub(super) is_replaced: bool,
}

/// The state of a transactional producer.
#[derive(Debug)]
pub(super) enum SimProducerStage {
    /// It needs an epoch.
    New,
    Idle,
    Open(SimOpenTransaction),
    Over,
}

/// A request that has no response yet.
#[derive(Debug)]
pub(super) struct PendingTxnRequest {
    /// It goes to the leader of this partition.
    pub(super) key: SimPartitionKey,
    pub(super) call: SimTxnRequest,
    /// The request number of the latest attempt.
    pub(super) number: Option<u64>,
    pub(super) again_at: Duration,
}

/// A transaction whose outcome the producer does not know yet.
#[derive(Debug)]
pub(super) struct SimOpenTransaction {
    /// Its number in the ledger.
    pub(super) number: usize,
    /// Where it still has to write; a chain's position is last.
    pub(super) todo: Vec<SimPartitionKey>,
    /// The partitions that a producer of the first protocol has added.
    pub(super) added: BTreeSet<SimPartitionKey>,
    /// A chain's position after it.
    pub(super) position: Option<Offset>,
    /// Whether a request was abandoned or refused, so that the transaction cannot commit.
    pub(super) has_failed: bool,
    pub(super) is_ending: bool,
}

/// A `read_committed` consumer.
#[derive(Debug, Default)]
pub(super) struct SimTxnConsumer {
    pub(super) key: Option<SimPartitionKey>,
    pub(super) offset: Offset,
}
