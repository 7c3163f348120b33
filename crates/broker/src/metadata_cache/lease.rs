//! The broker's [`replication::BrokerLease`], shared by all threads.

use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use parking_lot::Mutex;
use replication::LeaseRenewal;
use types::{Clock, Offset};

use crate::metadata_cache::MetadataCache;

/// Bounds how long this broker trusts its metadata without a heartbeat. Checking a valid lease costs one atomic load.
#[derive(Debug)]
pub(crate) struct MetadataLease {
    /// Until when `lease` holds, in nanoseconds of [`Clock::uptime`]. Written under its lock only.
    until: AtomicU64,
    /// The highest value of `until` that a heartbeat has brought.
    session_end: AtomicU64,
    lease: Mutex<replication::BrokerLease>,
}

impl Default for MetadataLease {
    fn default() -> Self {
        Self {
            until: AtomicU64::new(u64::MAX),
            session_end: AtomicU64::new(0),
            lease: Mutex::default(),
        }
    }
}

impl MetadataLease {
    /// Called with each heartbeat response. `image_offset` is the offset of this broker's metadata image.
    pub(crate) fn on_answer(&self, heard: LeaseRenewal, image_offset: Offset) {
        self.change(|lease| lease.on_answer(heard, image_offset));
    }

    /// Ends the lease, because other brokers may have taken over its leaderships.
    pub(crate) fn end(&self) {
        self.change(replication::BrokerLease::end);
    }

    /// Whether no other broker can have replaced this one as a leader without its knowledge.
    pub(crate) fn is_valid(&self, clock: &dyn Clock, metadata_cache: &MetadataCache) -> bool {
        let now = clock.uptime();
        nanos(now) < self.until.load(Ordering::Relaxed)
            || self.change(|lease| lease.holds(now, metadata_cache.newest().offset()))
    }

    /// When the last confirmed session times out, even if the lease has ended before.
    pub(crate) fn session_end(&self) -> Duration {
        Duration::from_nanos(self.session_end.load(Ordering::Relaxed))
    }

    fn change<T>(&self, act: impl FnOnce(&mut replication::BrokerLease) -> T) -> T {
        let mut lease = self.lease.lock();
        let result = act(&mut lease);
        let until = nanos(lease.until());
        self.until.store(until, Ordering::Relaxed);
        if until < u64::MAX {
            self.session_end.fetch_max(until, Ordering::Relaxed);
        }
        result
    }
}

fn nanos(time: Duration) -> u64 {
    u64::try_from(time.as_nanos()).unwrap_or(u64::MAX)
}
