//! A broker's use of the resources that a cloud charges for, as `kcli cluster cost` queries it.

use serde::{Deserialize, Serialize};

/// The local retention for which [`BrokerUsage::tierable_bytes`] is computed.
pub const SUGGESTED_LOCAL_RETENTION_MS: i64 = 6 * 3_600_000;

/// Asks a broker for its [`BrokerUsage`].
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct BrokerUsageQuery {
    /// How far back to count. A broker remembers one day, or the time since its start.
    pub window_seconds: u64,
}

impl BrokerUsageQuery {
    /// The subject of the broker query.
    pub const SUBJECT: &str = "usage";
}

/// Bytes of records, by the zone of the other end.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ZoneBytes {
    /// In the broker's zone.
    pub same: u64,
    /// In another zone.
    pub other: u64,
    /// The zone of one of the two is not known.
    pub unknown: u64,
}

/// What a broker has transferred.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct UsageCounters {
    /// From producers.
    pub produce: ZoneBytes,
    /// To consumers.
    pub fetch: ZoneBytes,
    /// The part of `fetch` for consumers without a rack whose library is not redirected to an inferred one.
    pub fetch_not_redirected: ZoneBytes,
    /// Directly to followers.
    pub replication: ZoneBytes,
    /// Requests that write to the bucket or list it.
    pub bucket_writes: u64,
    /// Requests that read from the bucket.
    pub bucket_reads: u64,
    /// Bytes written to the bucket.
    pub uploaded_bytes: u64,
}

impl UsageCounters {
    /// The growth since an earlier reading.
    #[must_use]
    pub fn since(&self, earlier: &Self) -> Self {
        let zones = |now: ZoneBytes, then: ZoneBytes| ZoneBytes {
            same: now.same.saturating_sub(then.same),
            other: now.other.saturating_sub(then.other),
            unknown: now.unknown.saturating_sub(then.unknown),
        };
        Self {
            produce: zones(self.produce, earlier.produce),
            fetch: zones(self.fetch, earlier.fetch),
            fetch_not_redirected: zones(self.fetch_not_redirected, earlier.fetch_not_redirected),
            replication: zones(self.replication, earlier.replication),
            bucket_writes: self.bucket_writes.saturating_sub(earlier.bucket_writes),
            bucket_reads: self.bucket_reads.saturating_sub(earlier.bucket_reads),
            uploaded_bytes: self.uploaded_bytes.saturating_sub(earlier.uploaded_bytes),
        }
    }
}

/// One broker's traffic during a recent window, its storage, and the settings that affect their cost.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct BrokerUsage {
    /// The number of racks among all registered brokers.
    pub zone_count: u64,
    /// The time that `counters` cover.
    pub window_ms: u64,
    /// The traffic.
    pub counters: UsageCounters,
    /// The capacity of the file systems with log directories.
    pub disk_bytes: u64,
    /// The size of the segments in the bucket, for the partitions that this broker leads.
    pub bucket_bytes: u64,
    /// The bytes that would leave this broker's disks if all topics were tiered.
    pub tierable_bytes: u64,
    /// The bytes that its leaders would then upload.
    pub untiered_leader_bytes: u64,
    /// Whether `replica.selector.class` selects by rack.
    pub has_rack_selector: bool,
    /// `raudal.client.rack.dns.enable`.
    pub resolves_client_racks: bool,
    /// The software or the client IDs of the latest consumers in [`UsageCounters::fetch_not_redirected`].
    pub clients_not_redirected: Vec<String>,
}
