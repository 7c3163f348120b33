//! One pass over a dead-letter topic, which either counts the dead letters or produces them.
//!
//! It works in rounds: check some dead letters, produce their records, and commit the progress.

use std::collections::{HashMap, VecDeque};
use std::ops::Range;

use client::consumer::ConsumerRecord;
use client::{Admin, IsolationLevel};
use protocol::records::{BatchBuilder, HEADER_LEN};
use types::{Offset, TopicPartition};

use super::dead_letter::{DeadLetter, DeadLetterSet, SourceTransaction};
use super::reader::RangeReader;
use super::report::CountsBySource;
use super::sender::{ROUND_BYTES, RedriveSender, is_due_to_record};
use super::source::{RedriveSource, RedriveVerdict};
use super::{DeadLetterPartition, RedriveScope};
use crate::context::CommandContext;
use crate::exit::ExitReason;
use crate::failure::{CommandFailure, Result};

/// How many source partitions keep their latest reads in memory.
const CACHED_SOURCES_MAX: usize = 64;

/// A dead letter of the current round.
#[derive(Debug)]
struct CheckedLetter {
    /// Its offset in the dead-letter topic, and the offsets before it that have no dead letter of the group.
    span: Range<Offset>,
    letter: DeadLetter,
    verdict: RedriveVerdict,
}

/// The state of a pass.
pub(super) struct RedrivePass<'a> {
    admin: &'a Admin,
    context: &'a CommandContext,
    scope: &'a RedriveScope,
    /// `None` in a pass that only counts.
    sender: Option<&'a RedriveSender>,
    /// A partition that has failed is not tried again in this pass.
    sources: HashMap<TopicPartition, Result<Option<RedriveSource<'a>>>>,
    cached_sources: VecDeque<TopicPartition>,
    finished: DeadLetterSet,
    round: Vec<CheckedLetter>,
    round_bytes: usize,
    /// The results so far.
    pub(super) counts: CountsBySource,
}

impl<'a> RedrivePass<'a> {
    pub(super) fn new(
        admin: &'a Admin,
        context: &'a CommandContext,
        scope: &'a RedriveScope,
        sender: Option<&'a RedriveSender>,
    ) -> Self {
        Self {
            admin,
            context,
            scope,
            sender,
            sources: HashMap::new(),
            cached_sources: VecDeque::new(),
            finished: DeadLetterSet::default(),
            round: Vec::new(),
            round_bytes: 0,
            counts: CountsBySource::new(),
        }
    }

    /// Handles all unfinished dead letters. One that is produced is finished only after its topic has acknowledged it.
    pub(super) async fn run(&mut self) -> Result {
        let mut partitions = self.scope.partitions.clone();
        // A user who may not commit the progress is refused before anything is produced.
        for part in &partitions {
            self.commit(part).await?;
        }
        if partitions.iter().all(DeadLetterPartition::is_finished) {
            return Ok(());
        }
        for part in &mut partitions {
            self.load_finished(part).await?;
        }
        for part in partitions.iter_mut().filter(|part| !part.is_finished()) {
            self.redrive(part).await?;
        }
        Ok(())
    }

    /// The duplicate of a dead letter may have been written after an earlier run.
    async fn load_finished(&mut self, part: &mut DeadLetterPartition) -> Result {
        let mut reader = self.reader(part, part.log.start..part.progress.end());
        while let Some(record) = reader.next_record().await? {
            self.check_interrupt()?;
            part.progress.on_read(record.offset, record.leader_epoch);
            if part.progress.is_finished(record.offset)
                && let Some(letter) = self.parse(record)
            {
                self.finished.insert(letter);
            }
        }
        Ok(())
    }

    async fn redrive(&mut self, part: &mut DeadLetterPartition) -> Result {
        let (mut next, mut capacity) = (part.progress.start(), part.progress.capacity());
        let mut reader = self.reader(part, next..part.log.end);
        while let Some(record) = reader.next_record().await? {
            self.check_interrupt()?;
            let offset = record.offset;
            part.progress.on_read(offset, record.leader_epoch);
            let Some(letter) = self.parse(record) else {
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
                return Err(CommandFailure::failed(format!(
                    "the redrive stopped at offset {offset} of {}, because too many dead letters are kept",
                    part.partition
                ))
                .hint("remove the causes above, or give up the rejected records with --skip-rejected"));
            }
            let verdict = Box::pin(self.check(&letter)).await;
            if let RedriveVerdict::Produce(record, _) = &verdict {
                let size = BatchBuilder::record_size_max(
                    record.key.as_deref(),
                    record.value.as_deref(),
                    &record.headers,
                );
                if HEADER_LEN + self.round_bytes + size > self.round_bytes_max(&letter.id.partition)
                {
                    capacity -= self.round.len();
                    self.complete_round(part).await?;
                }
                self.round_bytes += size;
            }
            self.round.push(CheckedLetter {
                span,
                letter,
                verdict,
            });
        }
        self.complete_round(part).await?;
        if next == part.progress.start() {
            part.progress.finish(next..part.log.end);
        }
        self.commit(part).await
    }

    /// The dead letter, with the name that its source topic has in this cluster.
    fn parse(&self, record: ConsumerRecord) -> Option<DeadLetter> {
        let mut letter = DeadLetter::parse(record, &self.scope.group)?;
        let topic = &mut letter.id.partition.topic;
        *topic = format!("{}{topic}", self.scope.remote_prefix).into();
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
            None => {
                RedriveSource::open(self.admin, &self.context.settings.consumer, partition).await
            }
        };
        let verdict = match &mut source {
            Ok(Some(source)) => source.check(letter, self.scope).await,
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

    /// The producer would split a larger batch, and its second half could overtake a rejected first half.
    fn round_bytes_max(&self, partition: &TopicPartition) -> usize {
        let source = self.sources.get(partition);
        let limit = source.and_then(|source| source.as_ref().ok()?.as_ref()?.batch_bytes_max);
        limit.map_or(ROUND_BYTES, |limit| limit.min(ROUND_BYTES))
    }

    fn limit_cached_sources(&mut self, used: &TopicPartition) {
        if !self.cached_sources.contains(used) {
            self.cached_sources.push_back(used.clone());
        }
        if self.cached_sources.len() > CACHED_SOURCES_MAX
            && let Some(oldest) = self.cached_sources.pop_front()
            && let Some(Ok(Some(source))) = self.sources.get_mut(&oldest)
        {
            source.clear_reads();
        }
    }

    async fn complete_round(&mut self, part: &mut DeadLetterPartition) -> Result {
        let round = std::mem::take(&mut self.round);
        self.round_bytes = 0;
        let records = round.iter().filter_map(|checked| match &checked.verdict {
            RedriveVerdict::Produce(record, _) => Some(record),
            _ => None,
        });
        let results = match self.sender {
            Some(sender) => Box::pin(sender.send(&records.collect::<Vec<_>>())).await,
            None => Vec::new(),
        };
        let mut results = results.into_iter();
        for CheckedLetter {
            span,
            letter,
            mut verdict,
        } in round
        {
            let source = &letter.id.partition;
            if matches!(verdict, RedriveVerdict::Produce(..))
                && let Some(Err(error)) = results.next()
            {
                verdict = if is_due_to_record(&error) {
                    RedriveVerdict::Rejected(error.into())
                } else {
                    self.sources
                        .insert(source.clone(), Err(error.clone().into()));
                    RedriveVerdict::Deferred(error.into())
                };
            }
            let counts = self.counts.entry(source.clone()).or_default();
            if counts.count(letter.id.offset, verdict, self.scope.options.skip_rejected) {
                part.progress.finish(span);
                self.finished.insert(letter);
            }
        }
        self.commit(part).await
    }

    async fn commit(&self, part: &DeadLetterPartition) -> Result {
        if self.sender.is_some() {
            let offsets = [(part.partition.clone(), part.progress.encode())];
            let written = self
                .admin
                .alter_offsets(&self.scope.progress_group, &offsets);
            for result in written.await?.into_values() {
                result?;
            }
        }
        Ok(())
    }

    /// Ctrl-C takes effect only where all that was produced is also committed.
    fn check_interrupt(&self) -> Result {
        if self.context.interrupt.is_cancelled() {
            return Err(CommandFailure::reported(ExitReason::Interrupted));
        }
        Ok(())
    }

    fn reader(&self, part: &DeadLetterPartition, range: Range<Offset>) -> RangeReader {
        let config = &self.context.settings.consumer;
        RangeReader::new(
            self.admin,
            config,
            &part.partition,
            range,
            IsolationLevel::ReadUncommitted,
        )
    }
}
