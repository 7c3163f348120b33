//! One pass over a dead-letter topic, which either counts the dead letters or produces them.
//!
//! It works in rounds: check some dead letters, produce their records, and commit the progress. A batch is committed as
//! pending before it is sent. If the run then dies, the next one looks for the batch in the source partition. If it is not
//! there, that run sends it with the same producer ID and epoch, so the broker writes it once even if the first request
//! still arrives.

use std::collections::{BTreeMap, HashMap, VecDeque};
use std::ops::Range;
use std::sync::atomic::Ordering;

use client::IsolationLevel;
use client::consumer::ConsumerRecord;
use client::producer::Record;
use protocol::records::BatchBuilder;
use tokio::time::Instant;
use types::{Offset, ProducerIdAndEpoch, TopicPartition};

use super::committer::ProgressCommitter;
use super::counts::RedriveReport;
use super::dead_letter::{DeadLetter, DeadLetterSet, SourceTransaction};
use super::error::{RedriveError, Result};
use super::progress::PendingRedrive;
use super::reader::RangeReader;
use super::sender::{BatchFailure, RedriveBatch, next_producer};
use super::source::{RedriveSource, RedriveVerdict};
use super::{DeadLetterPartition, Redrive};

/// The total size of the records of a round, unless it has only one.
const ROUND_BYTES: usize = 512 * 1024;

/// A dead letter of the current round.
#[derive(Debug)]
struct CheckedLetter {
    /// Its offset in the dead-letter topic, and the offsets before it that have no dead letter of the group.
    span: Range<Offset>,
    letter: DeadLetter,
    verdict: RedriveVerdict,
}

impl CheckedLetter {
    fn record(&self) -> Option<&Record> {
        match &self.verdict {
            RedriveVerdict::Produce(record, _) => Some(record),
            _ => None,
        }
    }
}

/// The state of a pass.
pub(super) struct RedrivePass<'a> {
    redrive: &'a Redrive<'a>,
    started: Instant,
    /// `None` in a pass that only counts.
    committer: Option<ProgressCommitter<'a>>,
    /// The producer ID and epoch of the latest batch.
    producer: Option<ProducerIdAndEpoch>,
    /// A partition that has failed is not tried again in this pass.
    sources: HashMap<TopicPartition, Result<Option<RedriveSource<'a>>>>,
    cached_sources: VecDeque<TopicPartition>,
    finished: DeadLetterSet,
    round: Vec<CheckedLetter>,
    round_bytes: usize,
    /// The records of all rounds that were produced, or would be.
    redriven_count: usize,
    report: RedriveReport,
}

impl<'a> RedrivePass<'a> {
    pub(super) fn new(redrive: &'a Redrive<'a>, committer: Option<ProgressCommitter<'a>>) -> Self {
        redrive.entry_count.store(0, Ordering::Relaxed);
        Self {
            redrive,
            started: Instant::now(),
            committer,
            producer: None,
            sources: HashMap::new(),
            cached_sources: VecDeque::new(),
            finished: DeadLetterSet::default(),
            round: Vec::new(),
            round_bytes: 0,
            redriven_count: 0,
            report: RedriveReport::default(),
        }
    }

    /// Handles all unfinished dead letters. One that is produced is finished only after its topic has acknowledged it.
    pub(super) async fn run(mut self) -> RedriveReport {
        self.report.error = self.redrive_all().await.err();
        self.report
    }

    async fn redrive_all(&mut self) -> Result {
        let mut partitions = self.redrive.partitions.clone();
        // A user who may not commit the progress is refused before anything is produced.
        for part in &partitions {
            self.commit(part).await?;
        }
        if partitions.iter().all(DeadLetterPartition::is_finished) {
            return Ok(());
        }
        for part in &mut partitions {
            let pending = self.load_finished(part).await?;
            let recovered = Box::pin(self.recover(part, pending)).await;
            recovered.map_err(|error| RedriveError::PendingBatch(error.into()))?;
        }
        for part in &mut partitions {
            if !part.is_finished() {
                Box::pin(self.redrive_partition(part)).await?;
            }
        }
        Ok(())
    }

    /// The duplicate of a dead letter may have been written after an earlier run. Returns those of the pending batch.
    async fn load_finished(&mut self, part: &mut DeadLetterPartition) -> Result<Vec<DeadLetter>> {
        let mut letters = Vec::new();
        let mut reader = self.reader(part, part.log.start..part.progress.end());
        while let Some(record) = reader.next_record().await? {
            self.check_interrupt()?;
            if self.started.elapsed() >= self.redrive.options.limits.duration_max {
                return Err(RedriveError::TooLarge);
            }
            let offset = record.offset;
            part.progress.on_read(offset, record.leader_epoch);
            let Some(letter) = self.parse(record, false) else {
                continue;
            };
            self.redrive.add_entry()?;
            let pending = part.progress.pending.as_ref();
            if part.progress.is_finished(offset) {
                self.finished.insert(letter);
            } else if pending.is_some_and(|pending| pending.offsets.contains(&offset)) {
                letters.push(letter);
            }
        }
        Ok(letters)
    }

    /// Settles the batch that an earlier run has left pending. If this fails, the stored progress still has the batch.
    async fn recover(
        &mut self,
        part: &mut DeadLetterPartition,
        mut letters: Vec<DeadLetter>,
    ) -> Result {
        let Some((pending, first)) = part.progress.pending.take().zip(letters.first()) else {
            return Ok(());
        };
        let partition = first.id.partition.clone();
        let is_written = match RedriveSource::open(self.redrive, &partition).await? {
            Some(source) => source.has_batch(&pending).await?,
            None => false,
        };
        let mut batch = Vec::new();
        // After a failover, other dead letters may have these offsets.
        letters.retain(|letter| letter.id.partition == partition);
        for letter in letters {
            let verdict = if is_written {
                RedriveVerdict::Duplicate
            } else {
                self.check(&letter).await
            };
            if let RedriveVerdict::Deferred(failure) = verdict {
                return Err(failure);
            }
            let span = letter.record.offset..letter.record.offset + 1;
            batch.push(CheckedLetter {
                span,
                letter,
                verdict,
            });
        }
        if !is_written {
            // Only the whole batch may be sent under its epoch. Otherwise its dead letters are handled like new ones.
            let count = batch.iter().filter_map(CheckedLetter::record).count();
            if self.committer.is_none() || count != pending.offsets.len() {
                return Ok(());
            }
            match self.send(&partition, pending.producer, &batch).await {
                Ok(()) => {}
                Err(BatchFailure::Rejected(_)) => return Ok(()),
                Err(BatchFailure::Unwritten(error) | BatchFailure::InDoubt(error)) => {
                    return Err(error.into());
                }
            }
        }
        self.settle(part, batch);
        self.commit(part).await
    }

    async fn redrive_partition(&mut self, part: &mut DeadLetterPartition) -> Result {
        let (mut next, mut capacity) = (part.progress.start(), part.progress.capacity());
        let mut reader = self.reader(part, next..part.log.end);
        let mut end = part.log.end;
        while let Some(record) = reader.next_record().await? {
            self.check_interrupt()?;
            let offset = record.offset;
            if self.is_at_limit() {
                self.complete_round(part).await?;
                capacity = part.progress.capacity();
                // The records that the round could not produce do not count.
                if self.is_at_limit() {
                    end = offset;
                    break;
                }
            }
            part.progress.on_read(offset, record.leader_epoch);
            let Some(letter) = self.parse(record, !part.progress.is_finished(offset)) else {
                continue;
            };
            let span = next..offset + 1;
            next = span.end;
            if part.progress.is_finished(offset) {
                part.progress.finish(span);
                continue;
            }
            // Whether a dead letter is a duplicate depends on the result for the earlier one.
            if self.round.len() >= capacity
                || self
                    .round
                    .iter()
                    .any(|earlier| earlier.letter.id == letter.id)
            {
                self.complete_round(part).await?;
                capacity = part.progress.capacity();
            }
            if capacity == 0 && span.start > part.progress.start() {
                return Err(RedriveError::TooManyKept(part.partition.clone(), offset));
            }
            self.redrive.add_entry()?;
            let verdict = Box::pin(self.check(&letter)).await;
            let (key, value, headers) = match &verdict {
                RedriveVerdict::Produce(record, _) => (&record.key, &record.value, &record.headers),
                _ => (
                    &letter.record.key,
                    &letter.record.value,
                    &letter.record.headers,
                ),
            };
            let size = BatchBuilder::record_size_max(key.as_deref(), value.as_deref(), headers);
            if self.round_bytes + size > ROUND_BYTES {
                capacity -= self.round.len();
                self.complete_round(part).await?;
            }
            self.round_bytes += size;
            self.round.push(CheckedLetter {
                span,
                letter,
                verdict,
            });
        }
        self.complete_round(part).await?;
        if next == part.progress.start() {
            part.progress.finish(next..end);
        }
        self.commit(part).await?;
        if end < part.log.end {
            return Err(RedriveError::LimitReached);
        }
        Ok(())
    }

    /// Whether the pass must stop if all records of the current round are produced.
    fn is_at_limit(&self) -> bool {
        let limits = &self.redrive.options.limits;
        self.redriven_count + self.round.len() >= limits.records_max
            || self.report.sources.len() >= limits.sources_max
            || self.started.elapsed() >= limits.duration_max
    }

    /// A dead letter of the group, with the name that its source topic has in this cluster. Any other record is counted
    /// if no earlier run has passed it.
    fn parse(&mut self, record: ConsumerRecord, is_new: bool) -> Option<DeadLetter> {
        let foreign = &mut self.report.foreign;
        let letter = match DeadLetter::group_of(&record) {
            Some(group) if group == self.redrive.group => DeadLetter::parse(record),
            Some(other) => {
                if is_new {
                    foreign.count_other_group(other);
                }
                return None;
            }
            None => None,
        };
        foreign.without_headers += usize::from(is_new && letter.is_none());
        let mut letter = letter?;
        let topic = &mut letter.id.partition.topic;
        *topic = format!("{}{topic}", self.redrive.remote_prefix).into();
        Some(letter)
    }

    async fn check(&mut self, letter: &DeadLetter) -> RedriveVerdict {
        if self.finished.contains(letter) {
            return RedriveVerdict::Duplicate;
        }
        if letter.transaction == SourceTransaction::Aborted {
            return RedriveVerdict::Aborted;
        }
        let partition = &letter.id.partition;
        self.limit_cached_sources(partition);
        let mut source = match self.sources.remove(partition) {
            Some(source) => source,
            None => RedriveSource::open(self.redrive, partition).await,
        };
        let verdict = match &mut source {
            Ok(Some(source)) => source.check(letter).await,
            Ok(None) if letter.has_copy => Ok(RedriveVerdict::NoPartition),
            Ok(None) => Ok(RedriveVerdict::Missing),
            Err(failure) => Err(failure.clone()),
        };
        if let Err(failure) = &verdict {
            source = Err(failure.clone());
        }
        self.sources.insert(partition.clone(), source);
        verdict.unwrap_or_else(RedriveVerdict::Deferred)
    }

    fn limit_cached_sources(&mut self, used: &TopicPartition) {
        if !self.cached_sources.contains(used) {
            self.cached_sources.push_back(used.clone());
        }
        if self.cached_sources.len() > self.redrive.options.limits.cached_sources_max
            && let Some(oldest) = self.cached_sources.pop_front()
            && let Some(Ok(Some(source))) = self.sources.get_mut(&oldest)
        {
            source.clear_reads();
        }
    }

    async fn complete_round(&mut self, part: &mut DeadLetterPartition) -> Result {
        self.round_bytes = 0;
        let mut batches: BTreeMap<TopicPartition, Vec<CheckedLetter>> = BTreeMap::new();
        let mut unsent = Vec::new();
        for checked in std::mem::take(&mut self.round) {
            if self.committer.is_some() && checked.record().is_some() {
                let partition = checked.letter.id.partition.clone();
                batches.entry(partition).or_default().push(checked);
            } else {
                unsent.push(checked);
            }
        }
        self.settle(part, unsent);
        for (partition, batch) in batches {
            Box::pin(self.produce(part, &partition, batch)).await?;
        }
        self.commit(part).await
    }

    /// Produces records to one partition in order. A rejected batch is halved, so that one record does not fail the others.
    async fn produce(
        &mut self,
        part: &mut DeadLetterPartition,
        partition: &TopicPartition,
        all: Vec<CheckedLetter>,
    ) -> Result {
        let source = self
            .sources
            .get(partition)
            .and_then(|source| source.as_ref().ok()?.as_ref());
        let source_end = source.map_or(0, |source| source.log.end);
        let mut stack = vec![all];
        while let Some(mut batch) = stack.pop() {
            let producer = next_producer(self.producer);
            self.producer = Some(producer);
            let offsets = batch
                .iter()
                .map(|checked| checked.letter.record.offset)
                .collect();
            part.progress.pending = Some(PendingRedrive {
                producer,
                source_end,
                offsets,
            });
            self.commit(part).await?;
            match self.send(partition, producer, &batch).await {
                Ok(()) => {}
                Err(BatchFailure::InDoubt(error)) => return Err(error.into()),
                Err(BatchFailure::Rejected(_)) if batch.len() > 1 => {
                    let second_half = batch.split_off(batch.len() / 2);
                    stack.extend([second_half, batch]);
                    continue;
                }
                Err(BatchFailure::Rejected(error)) => {
                    batch[0].verdict = RedriveVerdict::Rejected(error.into());
                }
                Err(BatchFailure::Unwritten(error)) => {
                    batch.extend(stack.drain(..).rev().flatten());
                    for checked in &mut batch {
                        checked.verdict = RedriveVerdict::Deferred(error.clone().into());
                    }
                    self.sources.insert(partition.clone(), Err(error.into()));
                }
            }
            part.progress.pending = None;
            self.settle(part, batch);
        }
        Ok(())
    }

    async fn send(
        &self,
        partition: &TopicPartition,
        producer: ProducerIdAndEpoch,
        letters: &[CheckedLetter],
    ) -> client::Result<(), BatchFailure> {
        let records = letters.iter().filter_map(CheckedLetter::record).collect();
        let batch = RedriveBatch {
            partition,
            producer,
            records,
        };
        Box::pin(batch.send(self.redrive.admin.client(), &self.redrive.options.producer)).await
    }

    /// Counts dead letters whose verdicts are final, and finishes those that are not kept.
    fn settle(&mut self, part: &mut DeadLetterPartition, letters: Vec<CheckedLetter>) {
        for CheckedLetter {
            span,
            letter,
            verdict,
        } in letters
        {
            self.redriven_count += usize::from(matches!(verdict, RedriveVerdict::Produce(..)));
            let counts = self
                .report
                .sources
                .entry(letter.id.partition.clone())
                .or_default();
            if counts.count(
                letter.id.offset,
                verdict,
                self.redrive.options.skip_rejected,
            ) {
                part.progress.finish(span);
                self.finished.insert(letter);
            }
        }
    }

    async fn commit(&mut self, part: &DeadLetterPartition) -> Result {
        match &mut self.committer {
            Some(committer) => {
                committer
                    .commit(&part.partition, part.progress.encode())
                    .await
            }
            None => Ok(()),
        }
    }

    /// An interrupt takes effect only where all that was produced is also committed.
    fn check_interrupt(&self) -> Result {
        if self.redrive.caller.is_interrupted() {
            return Err(RedriveError::Interrupted);
        }
        Ok(())
    }

    fn reader(&self, part: &DeadLetterPartition, range: Range<Offset>) -> RangeReader {
        let config = &self.redrive.options.consumer;
        RangeReader::new(
            self.redrive.admin,
            config,
            &part.partition,
            range,
            IsolationLevel::ReadUncommitted,
        )
    }
}
