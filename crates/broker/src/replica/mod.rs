//! Replication between brokers: connections to followers, connections from leaders, and who is in sync.
//!
//! ```text
//!  append ─► partition marks its streams ─► Connection's ready list ─► sender task ─► frame ─► follower
//!                                                                                                │
//!  HW, waiters, ISR candidates ◄─ partition.on_ack ◄─ sender task ◄─ acks ◄────── receiver task ┘
//! ```
//!
//! There is one sender task per follower broker and lane, one receiver task per accepted stream, and
//! one task for all ISRs. None per partition, and no timer per partition. What holds is decided by the
//! `replication` crate, under the partition's lock; this module moves bytes and marks.

mod bucket;
pub(crate) mod clean_offsets;
mod giving_up;
mod isr;
mod lazy_timer;
mod leader_stream;
pub(crate) mod load_reports;
mod log_reports;
mod pacing;
mod peers;
mod receiver;
pub(crate) mod recovery;
pub(crate) mod repair_fetch;
mod sender;
pub(crate) mod strays;
mod suspects;
mod throttle;

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use ::bucket::BucketClient;
use config::remote::BucketReplicationConfig;
use replication::SessionId;

use self::isr::IsrQueue;
use self::peers::FollowerPeers;
use self::recovery::BrokerRecovery;
use self::strays::StrayLogState;
use self::suspects::SuspectFollowers;
use self::throttle::ReplicationQuotaManager;
use crate::broker_core::BrokerCore;
use crate::directory_moves::DirectoryMoveManager;
use crate::partition::TailBudget;
use crate::partition::unclaimed::UnclaimedLogs;

pub(crate) use self::bucket::{ReplicationObjects, SealedObject};
#[cfg(test)]
pub(crate) use giving_up::give_up;
pub(crate) use giving_up::relieve_full_directories;
pub(crate) use isr::keep_isrs;
#[cfg(test)]
pub(crate) use isr::unfit_heirs;
pub(crate) use load_reports::report_load;
pub(crate) use log_reports::tell_logs;
pub(crate) use peers::ChangedPartitions;
pub(crate) use receiver::receive;
pub(crate) use sender::send_to_followers;

/// The state that the replication tasks of a broker share.
#[derive(Debug)]
pub(crate) struct ReplicationState {
    pub(crate) core: Arc<BrokerCore>,
    directory_moves: Arc<DirectoryMoveManager>,
    /// `None` if the broker has no bucket.
    bucket: Option<BucketClient>,
    pub(crate) followers: FollowerPeers,
    pub(crate) isr: IsrQueue,
    suspects: SuspectFollowers,
    pub(crate) recovery: BrokerRecovery,
    pub(crate) unclaimed: UnclaimedLogs,
    pub(crate) strays: StrayLogState,
    pub(crate) tail_budget: Arc<TailBudget>,
    /// `None` if the broker has no bucket.
    pub(crate) objects: Option<Arc<ReplicationObjects>>,
    pub(crate) leader_throttle: ReplicationQuotaManager,
    pub(crate) follower_throttle: ReplicationQuotaManager,
    /// The [`inflow`](balance::load::LoadReportResponse::inflow) in the last response to a load report.
    move_inflow: AtomicU64,
    next_session: AtomicU64,
}

impl ReplicationState {
    pub(crate) fn new(
        core: &Arc<BrokerCore>,
        directory_moves: &Arc<DirectoryMoveManager>,
        bucket: Option<(BucketClient, BucketReplicationConfig)>,
    ) -> Self {
        let ((bucket, config), memory) = (bucket.unzip(), &core.config.memory);
        Self {
            core: Arc::clone(core),
            directory_moves: Arc::clone(directory_moves),
            bucket,
            followers: FollowerPeers::default(),
            isr: IsrQueue::default(),
            suspects: SuspectFollowers::default(),
            recovery: BrokerRecovery::default(),
            unclaimed: UnclaimedLogs::default(),
            strays: StrayLogState::default(),
            tail_budget: TailBudget::new(memory.replication_bytes),
            objects: config.map(|config| {
                Arc::new(ReplicationObjects::new(
                    config,
                    memory.replication_object_bytes,
                ))
            }),
            leader_throttle: ReplicationQuotaManager::of_leader(),
            follower_throttle: ReplicationQuotaManager::of_follower(),
            move_inflow: AtomicU64::new(0),
            next_session: AtomicU64::new(1),
        }
    }

    pub(crate) fn set_move_inflow(&self, bytes_per_second: u64) {
        self.move_inflow.store(bytes_per_second, Ordering::Relaxed);
    }

    /// Names one opening of a partition on a stream. Never the same twice.
    pub(crate) fn session_id(&self) -> SessionId {
        SessionId(self.next_session.fetch_add(1, Ordering::Relaxed))
    }
}
