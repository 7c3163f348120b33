//! Looks up the offsets at which partitions are to be read, so that no partition waits for another.
//!
//! ```text
//! insert ─▶ due ─▶ ListOffsets to its leader ─▶ next query, or done
//!            ▲         │ error, or another leader
//!            └─ metadata refresh
//! ```

use std::collections::BTreeMap;
use std::fmt;

use futures_util::StreamExt as _;
use futures_util::future::BoxFuture;
use futures_util::stream::FuturesUnordered;
use tokio::time::{Instant, sleep_until};
use types::{Clock as _, Offset, SystemClock, TopicPartition};

use super::unavailable::{UnavailablePartitions, UnavailableReason};
use super::{SILENT_AFTER, SILENT_LOOK_EVERY, is_gone, refresh_topics, suspect_broker};
use crate::admin::FoundOffset;
use crate::backoff::JitteredBackoff;
use crate::{Admin, Client, Error, IsolationLevel, OffsetSpec, Result};

/// An offset to look up.
pub type OffsetQuery = (OffsetSpec, IsolationLevel);

/// The result of one partition's lookup.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ResolvedOffsets {
    /// The offset for each query; -1 for a time after the last record.
    pub offsets: Vec<Offset>,
    /// After a late lookup of the end: the first record with a timestamp at or after the beginning of the lookup.
    first_new: Option<Offset>,
}

impl ResolvedOffsets {
    /// The offset of the query with this index, as the place to start reading. Producers may write to a partition that has
    /// returned before its end is looked up. The start is then the first of those records, so that none is skipped.
    #[must_use]
    pub fn start(&self, index: usize) -> Offset {
        let offset = self.offsets[index];
        self.first_new.map_or(offset, |first| first.min(offset))
    }
}

/// The partitions whose offsets are being looked up. A lookup has no timeout: it is retried until it succeeds or is
/// removed. Lookups make progress only in [`OffsetLookups::resolved`].
pub struct OffsetLookups {
    admin: Admin,
    lookups: BTreeMap<TopicPartition, PartitionLookup>,
    events: FuturesUnordered<BoxFuture<'static, LookupEvent>>,
    request_count: u64,
    is_refreshing: bool,
    refresh_after: Instant,
    backoff: JitteredBackoff,
}

#[derive(Debug)]
struct PartitionLookup {
    /// One request can ask for only one offset of a partition, so the queries are sent in order.
    queries: Vec<OffsetQuery>,
    /// The results so far.
    offsets: Vec<Offset>,
    begun: Instant,
    was_offline: bool,
    /// Whether a query for [`ResolvedOffsets::first_new`] has been appended.
    asks_for_new: bool,
    state: LookupState,
    /// The error of the last request.
    failure: Option<Error>,
}

#[derive(Debug, Clone, Copy)]
enum LookupState {
    Due,
    Sent {
        request_id: u64,
        leader_epoch: i32,
        leader: i32,
        at: Instant,
    },
    /// The request is repeated after the next refresh of the metadata.
    Failed,
}

enum LookupEvent {
    Listed(u64, Result<BTreeMap<TopicPartition, Result<FoundOffset>>>),
    Refreshed(Result<()>),
}

impl PartitionLookup {
    fn is_late(&self) -> bool {
        self.was_offline || self.begun.elapsed() >= SILENT_AFTER
    }

    fn is_overdue(&self) -> bool {
        matches!(self.state, LookupState::Sent { at, .. } if at.elapsed() >= SILENT_AFTER)
    }

    fn is_done(&self) -> bool {
        self.offsets.len() == self.queries.len()
    }

    fn on_found(&mut self, offset: Offset) {
        self.offsets.push(offset);
        (self.state, self.failure) = (LookupState::Due, None);
        let mut ends = self.queries.iter().copied();
        if let Some((_, level)) = ends.find(|(spec, _)| *spec == OffsetSpec::Latest)
            && self.is_done()
            && self.is_late()
            && !self.asks_for_new
        {
            let waited_ms = i64::try_from(self.begun.elapsed().as_millis()).unwrap_or(0);
            let begun_ms = SystemClock::new().wall_ms() - waited_ms;
            self.queries.push((OffsetSpec::Timestamp(begun_ms), level));
            self.asks_for_new = true;
        }
    }

    fn into_resolved(mut self) -> ResolvedOffsets {
        let first_new = self.offsets.pop_if(|_| self.asks_for_new);
        ResolvedOffsets {
            offsets: self.offsets,
            first_new: first_new.filter(|offset| *offset >= 0),
        }
    }
}

fn is_in_future(timestamp_ms: i64) -> bool {
    const CLOCK_SKEW_MS: i64 = 1000;
    timestamp_ms > SystemClock::new().wall_ms() + CLOCK_SKEW_MS
}

impl fmt::Debug for OffsetLookups {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_map().entries(&self.lookups).finish()
    }
}

impl OffsetLookups {
    /// No lookups yet.
    #[must_use]
    pub fn new(client: Client) -> Self {
        let config = client.config();
        Self {
            backoff: JitteredBackoff::new(config.retry_backoff, config.retry_backoff_max),
            admin: Admin::new(client),
            lookups: BTreeMap::new(),
            events: FuturesUnordered::new(),
            request_count: 0,
            is_refreshing: false,
            refresh_after: Instant::now(),
        }
    }

    /// Looks up these offsets of a partition, in this order. Replaces an earlier lookup for the partition.
    pub fn insert(&mut self, partition: TopicPartition, queries: Vec<OffsetQuery>) {
        let lookup = PartitionLookup {
            queries,
            offsets: Vec::new(),
            begun: Instant::now(),
            was_offline: false,
            asks_for_new: false,
            state: LookupState::Due,
            failure: None,
        };
        self.backoff.reset();
        self.lookups.insert(partition, lookup);
    }

    pub(crate) fn remove(&mut self, partition: &TopicPartition) {
        self.lookups.remove(partition);
        self.cancel_unneeded_requests();
    }

    /// Without lookups nothing polls the requests, and one that is opening a connection would block its other users.
    fn cancel_unneeded_requests(&mut self) {
        if self.is_empty() {
            self.events.clear();
            self.is_refreshing = false;
        }
    }

    /// The partitions without a result.
    pub fn partitions(&self) -> impl ExactSizeIterator<Item = &TopicPartition> {
        self.lookups.keys()
    }

    /// Whether all partitions have their results.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.lookups.is_empty()
    }

    /// Whether no result is to be expected soon: each remaining partition is offline, or has been waiting for a second.
    #[must_use]
    pub fn is_settled(&self) -> bool {
        self.lookups.values().all(PartitionLookup::is_late)
    }

    /// The partitions whose lookup waits for an unavailable leader.
    #[must_use]
    pub fn unavailable_partitions(&self) -> UnavailablePartitions {
        let cluster = self.admin.client().cluster();
        let unavailable = self.lookups.iter().filter_map(|(partition, lookup)| {
            let failure = lookup.failure.as_ref();
            let reason =
                UnavailableReason::of(&cluster, partition, failure, |_| lookup.is_overdue())?;
            Some((partition.clone(), reason))
        });
        unavailable.collect()
    }

    /// Waits until at least one partition has all its offsets. Without lookups, it waits for ever.
    ///
    /// # Errors
    /// A topic is unknown, access is denied, or a request failed for another lasting reason. The partitions stay, and the
    /// next call retries them.
    ///
    /// # Cancel safety
    /// Cancel-safe: the next call continues with the requests in flight.
    pub async fn resolved(&mut self) -> Result<Vec<(TopicPartition, ResolvedOffsets)>> {
        if self.is_empty() {
            return std::future::pending().await;
        }
        loop {
            let done = self.lookups.extract_if(.., |_, lookup| lookup.is_done());
            let done = done.map(|(partition, lookup)| (partition, lookup.into_resolved()));
            let done: Vec<_> = done.collect();
            if !done.is_empty() {
                self.cancel_unneeded_requests();
                return Ok(done);
            }
            self.send_requests();
            tokio::select! {
                biased;
                Some(event) = self.events.next() => self.on_event(event)?,
                () = tokio::time::sleep(SILENT_LOOK_EVERY) => {}
            }
        }
    }

    /// Sends the queries that are due, and refreshes the metadata if a partition needs another leader.
    fn send_requests(&mut self) {
        let client = self.admin.client();
        let cluster = client.cluster();
        let mut requests = BTreeMap::new();
        let mut wants_refresh = false;
        for (key, lookup) in &mut self.lookups {
            let topic = cluster.topics.get(&key.topic);
            let known = topic.and_then(|topic| topic.partition(key.partition));
            let Some(partition) = known.filter(|partition| partition.has_leader()) else {
                lookup.was_offline |= known.is_some();
                wants_refresh = true;
                continue;
            };
            match lookup.state {
                LookupState::Sent {
                    leader,
                    leader_epoch,
                    ..
                } if (leader, leader_epoch) == (partition.leader, partition.leader_epoch) => {
                    if lookup.is_overdue() {
                        suspect_broker(client, leader);
                        wants_refresh = true;
                    }
                    continue;
                }
                LookupState::Failed => {
                    wants_refresh = true;
                    continue;
                }
                LookupState::Due | LookupState::Sent { .. } => {}
            }
            let (spec, level) = lookup.queries[lookup.offsets.len()];
            let request = requests.entry((partition.leader, level.to_wire()));
            let (request_id, _, asked) = request.or_insert_with(|| {
                self.request_count += 1;
                (self.request_count, level, Vec::new())
            });
            asked.push((key.clone(), spec));
            lookup.state = LookupState::Sent {
                request_id: *request_id,
                leader_epoch: partition.leader_epoch,
                leader: partition.leader,
                at: Instant::now(),
            };
        }
        for ((leader, _), (request_id, level, asked)) in requests {
            let admin = self.admin.clone();
            self.events.push(Box::pin(async move {
                let found = admin.list_offsets_once(leader, &asked, level).await;
                LookupEvent::Listed(request_id, found)
            }));
        }
        if wants_refresh && !std::mem::replace(&mut self.is_refreshing, true) {
            let refresh = refresh_topics(client, self.lookups.keys());
            let due = self.refresh_after;
            self.events.push(Box::pin(async move {
                sleep_until(due).await;
                LookupEvent::Refreshed(refresh.await)
            }));
        }
    }

    /// Returns only errors that a retry cannot resolve.
    fn on_event(&mut self, event: LookupEvent) -> Result<()> {
        match event {
            LookupEvent::Listed(request_id, found) => self.on_listed(request_id, found),
            LookupEvent::Refreshed(result) => {
                self.is_refreshing = false;
                self.refresh_after = Instant::now() + self.backoff.next_pause();
                for lookup in self.lookups.values_mut() {
                    match lookup.state {
                        LookupState::Failed => lookup.state = LookupState::Due,
                        LookupState::Due => lookup.failure = result.clone().err(),
                        LookupState::Sent { .. } => {}
                    }
                }
                match result {
                    Err(error) if !error.is_retriable() || is_gone(&error) => Err(error),
                    _ => Ok(()),
                }
            }
        }
    }

    fn on_listed(
        &mut self,
        id: u64,
        mut response: Result<BTreeMap<TopicPartition, Result<FoundOffset>>>,
    ) -> Result<()> {
        let mut outcome = Ok(());
        for (key, lookup) in &mut self.lookups {
            let leader = match lookup.state {
                LookupState::Sent {
                    request_id, leader, ..
                } if request_id == id => leader,
                _ => continue,
            };
            let found = match &mut response {
                Ok(found) => found.remove(key).unwrap_or_else(|| {
                    Err(Error::Malformed {
                        what: format!("list offsets of {key}"),
                        reason: "the response does not include the partition".to_owned(),
                    })
                }),
                Err(error) => Err(error.clone()),
            };
            match found {
                // A record that is dated in the future may be old, and all records after it would be repeated.
                Ok(found) if lookup.asks_for_new && is_in_future(found.timestamp_ms) => {
                    lookup.on_found(-1);
                }
                Ok(found) => lookup.on_found(found.offset),
                Err(error) => {
                    tracing::debug!(partition = %key, leader, %error, "offset lookup failed; retrying");
                    if !self.admin.client().is_retriable_for_consumer(&error) {
                        outcome = outcome.and(Err(error.clone()));
                    }
                    (lookup.state, lookup.failure) = (LookupState::Failed, Some(error));
                }
            }
        }
        outcome
    }
}
