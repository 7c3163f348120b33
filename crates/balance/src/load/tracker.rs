//! Turns a broker's counters into load reports. The broker smooths the rates, so a new controller can plan at once.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use types::DirectoryId;

use super::{BrokerLoadReport, LoadKey, LoadReportHeader, REPORTED_REPLICAS_MAX, ReplicaLoad};
use crate::settings::BalanceSettings;

/// Lower rates are reported as 0, so that the reports of a partition end soon after its traffic.
const RATE_MIN: f64 = 64.0;

/// The state of a replica at one moment.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ReplicaSample {
    /// The partition.
    pub partition: LoadKey,
    /// The replica's log directory.
    pub directory: DirectoryId,
    /// The directory that it is being moved to, and the bytes copied so far.
    pub future: Option<(DirectoryId, u64)>,
    /// The size of its local log, or `None` if the log was locked. The previous size is then kept.
    pub bytes: Option<u64>,
    /// Whether it is in the ISR.
    pub is_in_sync: bool,
    /// Whether it is the leader.
    pub is_leader: bool,
    /// The counter of appended bytes.
    pub total_bytes_in: u64,
    /// The counter of bytes that consumers have fetched.
    pub total_bytes_out: u64,
}

/// An exponentially weighted mean that is correct from the first sample on.
#[derive(Clone, Copy, Debug, Default)]
struct SmoothedRate {
    bytes: f64,
    seconds: f64,
}

impl SmoothedRate {
    fn add(&mut self, bytes: u64, elapsed: Duration, half_life: Duration) {
        let decay = (-elapsed.div_duration_f64(half_life)).exp2();
        self.bytes = self.bytes * decay + bytes as f64;
        // A long idle period must not weigh more than it would if it had been sampled regularly.
        self.seconds = self.seconds * decay + elapsed.min(half_life).as_secs_f64();
    }

    #[expect(
        clippy::cast_possible_truncation,
        clippy::cast_sign_loss,
        reason = "the rate is positive, and the cast saturates"
    )]
    fn get(self) -> u64 {
        let rate = self.bytes / self.seconds.max(0.001);
        if rate < RATE_MIN {
            0
        } else {
            rate.round() as u64
        }
    }
}

#[derive(Debug, Default)]
struct TrackedReplica {
    load: ReplicaLoad,
    totals: (u64, u64),
    bytes_in: SmoothedRate,
    bytes_out: SmoothedRate,
    is_present: bool,
}

/// The load of one broker process, and what its controller has not been told yet.
#[derive(Debug, Default)]
pub struct LoadTracker {
    replicas: BTreeMap<LoadKey, TrackedReplica>,
    follower_bytes_out: SmoothedRate,
    sampled_at: Duration,
    changed: BTreeSet<LoadKey>,
    has_traffic: bool,
    has_sent_full: bool,
    sequence: u64,
}

impl LoadTracker {
    /// Takes a sample of every replica at the monotonic time `now`. Replicas without a sample have been removed.
    pub fn sample(
        &mut self,
        samples: impl IntoIterator<Item = ReplicaSample>,
        settings: &BalanceSettings,
        now: Duration,
    ) {
        let elapsed = now.saturating_sub(std::mem::replace(&mut self.sampled_at, now));
        let half_life = settings.half_life();
        let mut from_followers = 0;
        self.has_traffic = false;
        for sample in samples {
            let totals = (sample.total_bytes_in, sample.total_bytes_out);
            let replica = self.replicas.entry(sample.partition).or_insert_with(|| {
                self.changed.insert(sample.partition);
                TrackedReplica::default()
            });
            // What a replica appends while it catches up is not its partition's produce rate.
            if replica.load.is_in_sync && sample.is_in_sync {
                let fetched = totals.1.saturating_sub(replica.totals.1);
                let from_leader = if sample.is_leader { fetched } else { 0 };
                from_followers += fetched - from_leader;
                replica.bytes_in.add(
                    totals.0.saturating_sub(replica.totals.0),
                    elapsed,
                    half_life,
                );
                replica.bytes_out.add(from_leader, elapsed, half_life);
            } else {
                (replica.bytes_in, replica.bytes_out) = Default::default();
            }
            let load = ReplicaLoad {
                directory: sample.directory,
                future: sample.future,
                bytes: sample.bytes.unwrap_or(replica.load.bytes),
                is_in_sync: sample.is_in_sync
                    && (sample.bytes.is_some() || replica.load.is_in_sync),
                bytes_in: replica.bytes_in.get(),
                bytes_out: replica.bytes_out.get(),
            };
            if load != replica.load {
                self.changed.insert(sample.partition);
            }
            self.has_traffic |= load.bytes_in > 0
                || load.bytes_out > 0
                || load.future.is_some()
                || sample.bytes.is_none();
            (replica.load, replica.totals, replica.is_present) = (load, totals, true);
        }
        self.follower_bytes_out
            .add(from_followers, elapsed, half_life);
        self.replicas.retain(|key, replica| {
            if !replica.is_present {
                self.changed.insert(*key);
            }
            std::mem::take(&mut replica.is_present)
        });
    }

    /// Whether all rates have decayed to 0. Another sample is then needed only after something has changed.
    #[must_use]
    pub fn is_idle(&self) -> bool {
        !self.has_traffic && self.follower_bytes_out.get() == 0
    }

    /// Makes the next report a full one, after [`wants_full`](super::LoadReportResponse::wants_full).
    pub const fn request_full(&mut self) {
        self.has_sent_full = false;
    }

    /// The requests of the next report, at least one, to be sent in order. If one fails, the rest may be dropped: the
    /// controller notices the gap.
    pub fn report(&mut self, header: &LoadReportHeader) -> Vec<BrokerLoadReport> {
        let is_full = !std::mem::replace(&mut self.has_sent_full, true);
        let mut keys = std::mem::take(&mut self.changed);
        if is_full {
            keys = self.replicas.keys().copied().collect();
        }
        let count = keys.len().div_ceil(REPORTED_REPLICAS_MAX).max(1);
        let mut entries = keys
            .into_iter()
            .map(|key| (key, self.replicas.get(&key).map(|replica| replica.load)));
        let request = |number| {
            self.sequence += 1;
            BrokerLoadReport {
                header: header.clone(),
                sequence: self.sequence,
                begins_full: is_full && number == 1,
                is_last: number == count,
                follower_bytes_out: self.follower_bytes_out.get(),
                replicas: entries.by_ref().take(REPORTED_REPLICAS_MAX).collect(),
            }
        };
        (1..=count).map(request).collect()
    }
}
