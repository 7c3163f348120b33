//! The live tail of a topic.
//!
//! Each poll is a backward [`RecordScan`] of the records appended since the last one. If a topic is
//! written faster than a page can show, the page does not fall behind: it gets the newest records
//! and the number of skipped offsets.

use std::collections::BTreeMap;
use std::mem::swap;
use std::sync::Arc;
use std::time::Duration;

use client::metadata::Topic;
use client::{Admin, OffsetSpec};
use inspect::offsets::known;
use inspect::schema_records::RecordDecoder;
use inspect::survey::ClusterSurvey;
use inspect::topics::{chosen, keys};
use types::{Offset, PartitionIndex};

use super::partition_cursor::{PartitionCursor, SearchDirection};
use super::record_view::RecordView;
use super::scan::{RecordScan, ScanTotals, SearchTerms};
use super::schema_source::UserSchemaSource;
use super::start::offsets;
use crate::Result;

/// The most records of one poll.
const RECORD_COUNT_MAX: usize = 200;
/// The pause after a poll is this for each record sent: 200 records a second.
const RECORD_EVERY: Duration = Duration::from_millis(5);
const POLL_INTERVAL: Duration = Duration::from_millis(250);
/// How long one poll may search.
const POLL_TIME_MAX: Duration = Duration::from_secs(1);
/// Schemas are looked up again after this time, so that revoked permissions take effect.
const SCHEMA_AGE_MAX: Duration = Duration::from_secs(30);

/// Follows the end of a topic until it is dropped.
#[derive(Debug)]
pub(crate) struct TopicTail {
    admin: Admin,
    topic: Arc<Topic>,
    /// The partitions to follow; `None` for all, including those that are added later.
    wanted: Option<Vec<PartitionIndex>>,
    terms: SearchTerms,
    /// Lent to the scan of each poll, which would otherwise look up every schema again.
    decoder: RecordDecoder<UserSchemaSource>,
    /// The end offsets at the last poll. A partition is followed from the first poll that finds its
    /// end.
    positions: BTreeMap<PartitionIndex, Offset>,
    pause: Duration,
    pub scanned: ScanTotals,
    /// The number of offsets skipped.
    pub skipped: u64,
    /// The brokers that the last poll could not reach, with the reasons.
    pub unreached: Vec<(i32, String)>,
    /// The partitions that the last poll could not read.
    pub missing: Vec<PartitionIndex>,
}

impl TopicTail {
    /// Finds the ends of the logs: records that are produced after it has returned are new.
    pub(crate) async fn begin(
        survey: ClusterSurvey,
        topic: Arc<Topic>,
        wanted: Option<Vec<PartitionIndex>>,
        terms: SearchTerms,
    ) -> Result<Self> {
        let mut tail = Self {
            admin: survey.admin().clone(),
            topic,
            wanted,
            decoder: RecordDecoder::new(terms.schemas.clone()),
            terms: SearchTerms {
                limit: RECORD_COUNT_MAX,
                time_max: POLL_TIME_MAX,
                ..terms
            },
            positions: BTreeMap::new(),
            pause: Duration::ZERO,
            scanned: ScanTotals::default(),
            skipped: 0,
            unreached: Vec::new(),
            missing: Vec::new(),
        };
        tail.poll_once(survey).await?;
        Ok(tail)
    }

    /// Pauses, and returns the new records, the oldest first.
    ///
    /// # Errors
    /// The topic may not be read, or is gone.
    pub(crate) async fn step(&mut self) -> Result<Vec<RecordView>> {
        tokio::time::sleep(self.pause).await;
        let (survey, topic) = match ClusterSurvey::of_topic(&self.admin, &self.topic.name).await {
            // A view that stays for hours outlasts a moment in which no broker answers.
            Err(error) if error.is_retriable() && error.refusal().is_none() => {
                let brokers = self.admin.client().cluster();
                let brokers = brokers.brokers.keys();
                self.unreached = brokers.map(|id| (*id, error.to_string())).collect();
                return Ok(Vec::new());
            }
            found => found?,
        };
        // All records of a new partition are new, and so are those of a topic that was created again.
        let old_count = match topic.id == self.topic.id {
            true => self.topic.partitions.len(),
            false => 0,
        };
        let new = topic.partitions.iter().skip(old_count);
        self.positions.extend(new.map(|it| (it.index, 0)));
        self.topic = topic;
        self.poll_once(survey).await
    }

    async fn poll_once(&mut self, mut survey: ClusterSurvey) -> Result<Vec<RecordView>> {
        let began = tokio::time::Instant::now();
        let keys = keys(&self.topic, &chosen(&self.topic, self.wanted.as_deref())?);
        let level = self.terms.isolation_level;
        let ends = offsets(&mut survey, &keys, OffsetSpec::Latest, level).await?;
        let (mut cursors, mut unplaced) = (Vec::new(), Vec::new());
        for key in &keys {
            let Some(end) = known(&ends, key) else {
                unplaced.push(key.partition);
                continue;
            };
            let before = self.positions.insert(key.partition, end).unwrap_or(end);
            if before < end {
                cursors.push(PartitionCursor::new(key.partition, before..end, end));
            }
        }
        let (topic, terms) = (Arc::clone(&self.topic), self.terms.clone());
        let mut scan = RecordScan::new(
            survey,
            topic,
            SearchDirection::Backward,
            (cursors, unplaced),
            terms,
        );
        self.decoder.expire(SCHEMA_AGE_MAX);
        swap(&mut self.decoder, &mut scan.decoder);
        let mut records = Vec::new();
        while !scan.is_over() {
            records.extend(scan.step().await?);
        }
        swap(&mut self.decoder, &mut scan.decoder);
        records.reverse();
        self.count(&scan);
        let sent = RECORD_EVERY * u32::try_from(records.len()).unwrap_or(0);
        // As long as the look took, so that a busy topic has at most half of the thread.
        self.pause = POLL_INTERVAL
            .max(sent)
            .max(began.elapsed().min(POLL_TIME_MAX));
        Ok(records)
    }

    fn count(&mut self, scan: &RecordScan) {
        for cursor in &scan.merge.cursors {
            match cursor.is_missing && cursor.position == cursor.start {
                // Nothing of it was read: the next look tries again.
                true => drop(self.positions.insert(cursor.partition, cursor.bounds.start)),
                false => self.skipped += cursor.remaining(SearchDirection::Backward),
            }
        }
        self.scanned.count += scan.scanned.count;
        self.scanned.bytes += scan.scanned.bytes;
        self.scanned.undecoded_count += scan.scanned.undecoded_count;
        self.unreached = scan.survey.unreached();
        self.missing = scan.missing();
    }
}
