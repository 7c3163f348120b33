//! A search for one page of records: fetches from the partitions that are furthest behind, step by step.

use std::collections::{BTreeMap, HashMap, VecDeque};
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use client::consumer::{ConsumerRecord, FetchOutcome, FetchedBatch, Slice, SliceRequest};
use client::metadata::Topic;
use client::{Error, IsolationLevel, OffsetSpec};
use futures_util::future::join_all;
use inspect::offsets::known;
use inspect::schema_records::{DecodedRecord, RecordDecoder, on_worker};
use inspect::survey::ClusterSurvey;
use inspect::topics::keys;
use tokio::task::yield_now;
use tokio::time::{Instant, sleep, sleep_until};
use types::{ErrorCode, Offset, PartitionIndex, TopicPartition};

use super::filter::RecordSearchFilter;
use super::merge::RecordMerger;
use super::partition_cursor::{PartitionCursor, SearchDirection};
use super::record_view::{DisplayLimits, RecordView};
use super::schema_source::UserSchemaSource;
use super::start::{RETRY_AFTER, SearchStart, TRIES_MAX};
use super::token::PageToken;
use super::{DECOMPRESSED_BYTES_MAX, FETCH_WITHIN, fetch_slices};
use crate::{ApiError, Result};

/// With [`BROKER_COUNT_MAX`], this bounds the memory of a search. A single batch may be larger.
const RESPONSE_BYTES_MAX: i32 = 4 << 20;
/// How many brokers are fetched from in one step.
const BROKER_COUNT_MAX: usize = 3;
/// What is fetched of a partition at first: the less, the more partitions there are.
const FIRST_SLICE_BYTES: Range<i32> = 8 << 10..128 << 10;
/// Other requests get the thread after so many bytes of records.
const YIELD_EVERY_BYTES: u64 = 64 << 10;
/// What a record costs besides its bytes, so that empty ones yield, too.
const RECORD_COST_BYTES: u64 = 128;
/// A larger record is filtered on a worker thread, because each condition reads it again.
const INLINE_FILTER_BYTES_MAX: u64 = 64 << 10;
/// A search ends only between steps, so it fails if decoding keeps a step running this long after the deadline.
const OVERTIME_MAX: Duration = Duration::from_secs(30);

/// The filter and the limits of a search.
#[derive(Clone, Debug)]
pub(crate) struct SearchTerms {
    pub filter: RecordSearchFilter,
    pub schemas: UserSchemaSource,
    pub isolation_level: IsolationLevel,
    /// The maximum number of records on a page.
    pub limit: usize,
    /// The search ends after the batch in which it has scanned this many records.
    pub scanned_max: u64,
    /// The search ends after the step in which this time is over.
    pub time_max: Duration,
}

/// The number and size of the records scanned.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct ScanTotals {
    pub count: u64,
    pub bytes: u64,
    /// The number of records that the filter saw as bytes, because they could not be decoded.
    pub undecoded_count: u64,
}

/// A search for one page. Dropping it ends the search.
#[derive(Debug)]
pub(crate) struct RecordScan {
    pub survey: ClusterSurvey,
    pub scanned: ScanTotals,
    topic: Arc<Topic>,
    terms: SearchTerms,
    pub(super) decoder: RecordDecoder<UserSchemaSource>,
    pub(super) merge: RecordMerger<RecordView>,
    /// Partitions that have no cursor because their offsets are unknown.
    unplaced: Vec<PartitionIndex>,
    deadline: Instant,
    /// The end of quota throttling. No fetch is sent earlier.
    resume_at: Instant,
    unyielded_bytes: u64,
    is_over: bool,
}

impl RecordScan {
    /// Finds out where the search begins and ends.
    pub(crate) async fn begin(
        mut survey: ClusterSurvey,
        (topic, partitions): (Arc<Topic>, &[PartitionIndex]),
        start: &SearchStart,
        terms: SearchTerms,
    ) -> Result<Self> {
        let (until, level) = (terms.filter.until, terms.isolation_level);
        let placed = start.partition_cursors(&mut survey, (&topic, partitions), until, level);
        let placed = placed.await?;
        Ok(Self::new(survey, topic, start.direction(), placed, terms))
    }

    pub(super) fn new(
        survey: ClusterSurvey,
        topic: Arc<Topic>,
        direction: SearchDirection,
        (mut cursors, unplaced): (Vec<PartitionCursor>, Vec<PartitionIndex>),
        terms: SearchTerms,
    ) -> Self {
        let count = i32::try_from(cursors.len().max(1)).unwrap_or(i32::MAX);
        let share = terms.limit.div_ceil(cursors.len().max(1));
        for cursor in &mut cursors {
            let (least, most) = (FIRST_SLICE_BYTES.start, FIRST_SLICE_BYTES.end);
            cursor.slice_bytes = (RESPONSE_BYTES_MAX / count).clamp(least, most);
            // One more than its share shows whether the cursor has more for this page.
            cursor.window = i64::try_from(share + 1).unwrap_or(1);
        }
        let now = Instant::now();
        Self {
            survey,
            scanned: ScanTotals::default(),
            topic,
            merge: RecordMerger::new(direction, cursors, terms.limit),
            unplaced,
            deadline: now + terms.time_max,
            decoder: RecordDecoder::new(terms.schemas.clone()),
            terms,
            resume_at: now,
            unyielded_bytes: 0,
            is_over: false,
        }
    }

    /// Whether further steps would find nothing.
    pub(crate) fn is_over(&self) -> bool {
        self.is_over
    }

    /// Whether the page has as many records as were asked for.
    pub(crate) fn is_full(&self) -> bool {
        self.merge.capacity() == 0
    }

    /// How many offsets of the partitions that can be read have not been looked at.
    pub(crate) fn remaining(&self) -> u64 {
        let cursors = self
            .merge
            .cursors
            .iter()
            .filter(|cursor| !cursor.is_missing);
        cursors
            .map(|cursor| cursor.remaining(self.merge.direction))
            .sum()
    }

    /// The partitions that cannot be read.
    pub(crate) fn missing(&self) -> Vec<PartitionIndex> {
        let cursors = self.merge.cursors.iter().filter(|cursor| cursor.is_missing);
        let mut all = self.unplaced.clone();
        all.extend(cursors.map(|cursor| cursor.partition));
        all.sort_unstable();
        all
    }

    /// Where the next page begins, once the search is over.
    pub(crate) fn next(&self) -> Option<PageToken> {
        (self.remaining() > 0).then(|| self.token(self.merge.direction, |cursor| cursor.position))
    }

    /// Where a search in the other direction begins.
    pub(crate) fn previous(&self) -> Option<PageToken> {
        let direction = self.merge.direction;
        let has_more = |cursor: &PartitionCursor| {
            direction.order(direction.entry(&cursor.bounds)) < direction.order(cursor.start)
        };
        let has_more = self.merge.cursors.iter().any(has_more);
        has_more.then(|| self.token(direction.other(), |cursor| cursor.start))
    }

    fn token(
        &self,
        direction: SearchDirection,
        position: impl Fn(&PartitionCursor) -> Offset,
    ) -> PageToken {
        let cursors = self.merge.cursors.iter();
        let positions = cursors.map(|cursor| (cursor.partition, position(cursor)));
        PageToken::new(direction, self.topic.id, positions.collect())
    }

    /// Fetches once from a few brokers, and returns the records whose turn it is.
    ///
    /// # Errors
    /// The topic may not be read or is gone, or a batch is damaged.
    ///
    /// # Cancel safety
    /// The search cannot go on after a cancelled step.
    pub(crate) async fn step(&mut self) -> Result<Vec<RecordView>> {
        sleep_until(self.resume_at.min(self.deadline)).await;
        let (plan, mut failed) = self.plan();
        let fetches = plan
            .iter()
            .map(|(leader, cursors)| self.fetch(*leader, cursors));
        let outcomes = join_all(fetches).await;
        for (cursors, outcome) in plan.values().zip(outcomes) {
            match outcome {
                Ok(outcome) => failed.extend(self.on_outcome(cursors, outcome).await?),
                Err(error @ Error::Refused(_)) if !error.is_retriable() => return Err(error.into()),
                Err(_) => failed.extend(cursors),
            }
        }
        self.recover(&failed).await?;
        let is_spent = self.is_spent() || Instant::now() >= self.deadline;
        self.is_over = is_spent || self.merge.wanted().is_empty();
        Ok(match self.is_over {
            true => self.merge.take_all(),
            false => self.merge.take_ready(),
        })
    }

    fn is_spent(&self) -> bool {
        self.scanned.count >= self.terms.scanned_max
    }

    /// The cursors to fetch by leader, and those without one.
    fn plan(&self) -> (BTreeMap<i32, Vec<usize>>, Vec<usize>) {
        let (mut plan, mut leaderless) = (BTreeMap::<_, Vec<_>>::new(), Vec::new());
        let mut bytes = HashMap::new();
        for index in self.merge.wanted() {
            let cursor = &self.merge.cursors[index];
            let partition = self.topic.partition(cursor.partition);
            let Some(leader) = partition.filter(|it| it.has_leader()).map(|it| it.leader) else {
                leaderless.push(index);
                continue;
            };
            let asked_bytes = bytes.entry(leader).or_insert(0);
            let is_asked = plan.len() < BROKER_COUNT_MAX || plan.contains_key(&leader);
            if is_asked && *asked_bytes + cursor.slice_bytes <= RESPONSE_BYTES_MAX {
                *asked_bytes += cursor.slice_bytes;
                plan.entry(leader).or_default().push(index);
            }
        }
        (plan, leaderless)
    }

    async fn fetch(&self, leader: i32, cursors: &[usize]) -> client::Result<FetchOutcome> {
        let asked = cursors.iter().map(|index| {
            let cursor = &self.merge.cursors[*index];
            SliceRequest {
                topic: Arc::clone(&self.topic),
                partition: cursor.partition,
                offset: cursor.fetch_offset(self.merge.direction),
                bytes_max: cursor.slice_bytes,
            }
        });
        let asked: Vec<_> = asked.collect();
        let (client, level) = (self.survey.admin().client(), self.terms.isolation_level);
        let call = fetch_slices(client, leader, &asked, level, RESPONSE_BYTES_MAX);
        self.survey.ask(leader, FETCH_WITHIN, call).await
    }

    /// Reads the slices of one response. Returns the cursors that have failed for a reason that may
    /// pass.
    async fn on_outcome(&mut self, cursors: &[usize], outcome: FetchOutcome) -> Result<Vec<usize>> {
        self.resume_at = self.resume_at.max(Instant::now() + outcome.pause);
        let slices = outcome.slices.into_iter();
        let mut slices: HashMap<_, _> = slices.map(|(key, it)| (key.partition, it)).collect();
        let has_batches = slices.values().flatten().any(|slice| slice.span.is_some());
        let mut failed = Vec::new();
        for index in cursors.iter().copied() {
            let cursor = &mut self.merge.cursors[index];
            match slices.remove(&cursor.partition) {
                // Only the first batch of a response comes whatever its size, and a tiered partition may still be downloading.
                Some(Ok(slice)) if slice.span.is_none() && has_batches => cursor.widen_slices(),
                Some(Ok(slice)) => self.read(index, slice).await?,
                Some(Err(error)) if error.is_retriable() || is_out_of_range(&error) => {
                    failed.push(index);
                }
                Some(Err(error)) => return Err(error.into()),
                None if outcome.pause.is_zero() => failed.push(index),
                None => {}
            }
        }
        Ok(failed)
    }

    async fn read(&mut self, index: usize, mut slice: Slice) -> Result<()> {
        let direction = self.merge.direction;
        // Records of other cursors may have pushed this one's off the page since the fetch was
        // planned.
        if !self.merge.is_wanted(index) {
            return Ok(());
        }
        let Some(covered) = self.merge.cursors[index].on_slice(direction, slice.span) else {
            return Ok(());
        };
        if direction == SearchDirection::Backward {
            slice.batches.reverse();
        }
        let bytes_before = self.scanned.bytes;
        for batch in &slice.batches {
            let span = batch.span();
            let part = span.start.max(covered.start)..span.end.min(covered.end);
            if part.is_empty() {
                continue;
            }
            if self.is_spent() || !self.merge.is_wanted(index) {
                return Ok(());
            }
            self.read_batch(index, batch, part).await?;
        }
        let cursor = &mut self.merge.cursors[index];
        if !cursor.is_held {
            cursor.position = direction.exit(&covered);
            cursor.on_read(self.scanned.bytes - bytes_before);
        }
        Ok(())
    }

    async fn read_batch(
        &mut self,
        index: usize,
        batch: &FetchedBatch,
        part: Range<Offset>,
    ) -> Result<()> {
        let (is_forward, room) = (
            self.merge.direction == SearchDirection::Forward,
            self.merge.capacity(),
        );
        // In the order of the search. One more than there is room for holds the cursor at that
        // record.
        let mut found = VecDeque::new();
        let mut exit_ms = None;
        for record in batch.records(DECOMPRESSED_BYTES_MAX)? {
            let record = record?;
            let bytes = size_bytes(&record);
            self.pace(bytes).await;
            if record.offset >= part.end || (is_forward && found.len() > room) {
                break;
            }
            if record.offset < part.start {
                continue;
            }
            self.scanned.count += 1;
            self.scanned.bytes += bytes;
            if is_forward || exit_ms.is_none() {
                exit_ms = Some(record.timestamp_ms);
            }
            if self.matches(&record).await? {
                match is_forward {
                    true => found.push_back(record),
                    false => found.push_front(record),
                }
                found.truncate(room + 1);
            }
        }
        for record in found {
            // The filter's result is not kept, because the JSON of a page of records has no useful bound.
            let decoded = self.decode(&record).await?;
            let show = || RecordView::new(&record, &decoded, DisplayLimits::SHORT);
            if !self
                .merge
                .offer(index, (record.offset, record.timestamp_ms), show)
            {
                return Ok(());
            }
            self.pace(size_bytes(&record)).await;
        }
        let exit = self.merge.direction.exit(&part);
        self.merge.pass(index, exit, exit_ms);
        Ok(())
    }

    async fn matches(&mut self, record: &ConsumerRecord) -> Result<bool> {
        if !self.terms.filter.reads_content() {
            return Ok(self.terms.filter.matches(record));
        }
        let decoded = self.decode(record).await?;
        self.scanned.undecoded_count += u64::from(decoded.failure().is_some());
        let record = decoded.apply(record);
        if size_bytes(&record) <= INLINE_FILTER_BYTES_MAX {
            return Ok(self.terms.filter.matches(&record));
        }
        let (filter, record) = (self.terms.filter.clone(), record.into_owned());
        Ok(on_worker(move || filter.matches(&record)).await?)
    }

    async fn decode(&mut self, record: &ConsumerRecord) -> Result<DecodedRecord> {
        let Ok(decoded) = self.decoder.decode(record).await;
        if Instant::now() > self.deadline + OVERTIME_MAX {
            let error = ApiError::conflict("the records take too long to decode");
            return Err(error.hint("use kcli consume --decode schemas"));
        }
        Ok(decoded)
    }

    async fn pace(&mut self, bytes: u64) {
        self.unyielded_bytes += bytes + RECORD_COST_BYTES;
        if self.unyielded_bytes >= YIELD_EVERY_BYTES {
            self.unyielded_bytes = 0;
            yield_now().await;
        }
    }

    /// Learns of new leaders, and of records that were deleted under the search. Cursors that keep
    /// failing are missing.
    async fn recover(&mut self, failed: &[usize]) -> Result<()> {
        if failed.is_empty() {
            return Ok(());
        }
        sleep(RETRY_AFTER).await;
        let topic = self.survey.renew(&self.topic.name).await?;
        if topic.id != self.topic.id {
            let message = format!("topic {} was deleted and recreated", topic.name);
            return Err(ApiError::conflict(message));
        }
        self.topic = topic;
        let cursors = &mut self.merge.cursors;
        let partitions: Vec<_> = failed.iter().map(|it| cursors[*it].partition).collect();
        let (keys, level) = (keys(&self.topic, &partitions), self.terms.isolation_level);
        let starts = self
            .survey
            .offsets(&keys, OffsetSpec::Earliest, level)
            .await;
        for index in failed {
            let cursor = &mut cursors[*index];
            let key = TopicPartition::new(self.topic.name.clone(), cursor.partition);
            if !known(&starts, &key).is_some_and(|start| cursor.on_log_start(start)) {
                cursor.failure_count += 1;
                cursor.is_missing = cursor.failure_count >= TRIES_MAX;
            }
        }
        Ok(())
    }
}

fn is_out_of_range(error: &Error) -> bool {
    error.code() == Some(ErrorCode::OffsetOutOfRange)
}

fn size_bytes(record: &ConsumerRecord) -> u64 {
    super::size_bytes(&record.key, &record.value, &record.headers) as u64
}
