//! Replaces the transaction markers among offsets that are given up. Without its marker, a transaction would stay open, or would
//! get the outcome of its producer's next one.

use std::collections::BTreeMap;
use std::ops::Range;

use bytes::Bytes;
use parking_lot::Mutex;
use protocol::records::{BatchHeader, EndTxnMarker, Outcome};
use types::{Offset, ProducerEpoch, ProducerId};

use crate::log::tiered::invalid;
use crate::producers::{ProducerDescription, ProducerExpiryFilter, describe_snapshot};
use crate::{AbortedTransaction, Error, Log};

/// The epoch and the first offset of each producer's open transaction.
#[derive(Debug, Default)]
pub(super) struct OpenTransactions(BTreeMap<ProducerId, (ProducerEpoch, Offset)>);

impl OpenTransactions {
    /// Those at `offset`. There are none if earlier damage hides them. Blocks for the disk.
    pub(super) fn at(log: &Mutex<Log>, offset: Offset) -> Self {
        let job = log.lock().producer_snapshot_job(offset);
        let producers = job
            .run()
            .ok()
            .and_then(|snapshot| describe_snapshot(&snapshot, offset).ok());
        Self::of(&producers.unwrap_or_default())
    }

    fn of(producers: &[ProducerDescription]) -> Self {
        let open = |it: &ProducerDescription| {
            Some((
                it.producer_id,
                (it.producer_epoch, it.transaction_start_offset?),
            ))
        };
        Self(producers.iter().filter_map(open).collect())
    }

    pub(super) fn on_batch(&mut self, header: &BatchHeader) {
        if header.is_control() {
            self.0.remove(&header.producer_id);
        } else if header.is_transactional() {
            self.0
                .entry(header.producer_id)
                .or_insert((header.producer_epoch, header.base_offset));
        }
    }

    /// The markers for `gap`, in a segment that ends at `segment_end` and has aborted `aborts`, if those are known.
    ///
    /// The next snapshot shows which transactions have ended in the segment. Any whose outcome is unknown is aborted. One that
    /// has committed behind the gap loses nothing by an earlier commit.
    pub(super) fn markers(
        &self,
        log: &Log,
        (gap, segment_end): (&Range<Offset>, Offset),
        aborts: Option<&[AbortedTransaction]>,
    ) -> Result<Bytes, Error> {
        let next = log
            .snapshots
            .range(gap.end..)
            .next()
            .filter(|offset| **offset <= segment_end);
        let Some(later) =
            next.and_then(|offset| log.read_snapshot(*offset, &ProducerExpiryFilter::default()))
        else {
            return Ok(Bytes::new());
        };
        let later = Self::of(&later.describe());
        let ended = self
            .0
            .iter()
            .filter(|(id, (_, first))| later.0.get(id).is_none_or(|(_, still)| still != first));
        let mut outcomes: Vec<_> = ended
            .filter_map(|(&id, &(epoch, first))| {
                let is_own = |abort: &&AbortedTransaction| {
                    (abort.producer_id, abort.first_offset) == (id, first)
                };
                let outcome = match aborts.map(|aborts| aborts.iter().find(is_own)) {
                    Some(None) => Outcome::Commit,
                    Some(Some(abort)) if !gap.contains(&abort.last_offset) => return None,
                    Some(Some(_)) | None => Outcome::Abort,
                };
                Some((id, epoch, outcome))
            })
            .collect();
        outcomes.sort_by_key(|(_, _, outcome)| *outcome == Outcome::Commit);
        let mut bytes = Vec::new();
        for (offset, (id, epoch, outcome)) in gap.clone().zip(outcomes) {
            let marker = EndTxnMarker {
                outcome,
                coordinator_epoch: 0,
            };
            let mut batch = marker.to_batch(id, epoch, log.now_ms()).map_err(invalid)?;
            batch.header.base_offset = offset;
            batch.header.partition_leader_epoch = log.epoch_at(offset);
            tracing::warn!(partition = %log.topic_partition, producer_id = id.0, ?outcome, "ended a transaction whose marker may have been lost");
            bytes.extend_from_slice(&batch.header.encode());
            bytes.extend_from_slice(&batch.payload());
        }
        Ok(bytes.into())
    }
}
