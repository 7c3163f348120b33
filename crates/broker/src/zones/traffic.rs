//! Counts the bytes of records by purpose, and by the zone of the other end.

use balance::usage::ZoneBytes;
use metrics::names::traffic as names;
use metrics::{Counter, MetricsPage};

/// Where a client or a follower is, as seen from this broker.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ZoneRelation {
    Same,
    Other,
    /// The rack of one of the two is not known.
    Unknown,
}

/// Each transfer is counted by one broker: the one that a client is connected to, or the leader.
#[derive(Debug, Default)]
pub(crate) struct ZoneTraffic {
    pub(crate) produce: ZoneCounters,
    pub(crate) fetch: ZoneCounters,
    /// The part of `fetch` that no inferred rack would change.
    pub(crate) fetch_not_redirected: ZoneCounters,
    /// Excludes what followers read from the bucket.
    pub(crate) replication: ZoneCounters,
}

#[derive(Debug, Default)]
pub(crate) struct ZoneCounters([Counter; 3]);

impl ZoneCounters {
    pub(crate) fn add(&self, relation: ZoneRelation, bytes: usize) {
        if bytes > 0 {
            self.0[relation as usize].add_len(bytes);
        }
    }

    pub(crate) fn bytes(&self) -> ZoneBytes {
        let [same, other, unknown] = self.0.each_ref().map(Counter::get);
        ZoneBytes {
            same,
            other,
            unknown,
        }
    }
}

impl ZoneTraffic {
    pub(crate) fn write(&self, page: &mut MetricsPage<'_>) {
        let mut samples = page.family(&names::ZONE_BYTES);
        for (purpose, counters) in [
            ("produce", &self.produce),
            ("fetch", &self.fetch),
            ("replication", &self.replication),
        ] {
            for (zone, counter) in ["same", "other", "unknown"].into_iter().zip(&counters.0) {
                samples.add(&[purpose.into(), zone.into()], counter.get());
            }
        }
    }
}
