//! What is drawn in advance about transactions.

use std::time::Duration;

use coordinator::transaction::{TransactionSettings, TransactionVersion};

/// The transactions of a run.
#[derive(Clone, Debug)]
pub struct TransactionPlan {
    /// The transactional ids, in the order of their numbers.
    pub ids: Vec<IdPlan>,
    /// The coordinators' settings.
    pub settings: TransactionSettings,
    /// How long a coordinator takes to read its log, at most.
    pub load_max: Duration,
    /// How often producers hang, die or give up: once in so many of their steps.
    pub trouble: u32,
    /// Of 1000 calls, how many are late by up to two seconds, besides those that the network delays.
    pub late: u32,
    /// Whether all logs are compacted.
    pub compacts: bool,
    /// `producer.id.expiration.ms`, if producers expire within a run.
    pub producer_expiration_ms: Option<i64>,
}

/// A transactional id to be.
#[derive(Clone, Copy, Debug)]
pub struct IdPlan {
    /// The newest protocol that its producers know.
    pub protocol: TransactionVersion,
    /// Whether they consume, transform and produce.
    pub is_chain: bool,
    /// `transaction.timeout.ms`.
    pub timeout_ms: i32,
    /// The epoch that it has when the run begins, if it has been in use for long.
    pub old_epoch: Option<i16>,
}
