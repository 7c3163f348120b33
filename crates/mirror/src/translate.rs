//! Where a reader goes on in the other cluster.
//!
//! The answer is exact where the mirror remembers it, or where both logs still have the records before the offset.
//! Otherwise it is too early: records are read twice, and none is skipped.

use types::Offset;

use crate::Result;
use crate::anchors::{AnchorLookup, OffsetAnchor, OffsetAnchors};
use crate::compare::{TargetRemainder, compare};
use crate::dead_letters::REDRIVE_PRODUCER_IDS;
use crate::logs::PartitionLogs;
use crate::records::{BatchSource, RecordCursor};

/// The offset in the target of a reader that is at `upstream` in the source. `earlier` is a former result for the same
/// partition, from which less has to be read.
pub(crate) async fn downstream(
    logs: &PartitionLogs<'_>,
    upstream: Offset,
    anchors: &OffsetAnchors,
    earlier: Option<OffsetAnchor>,
) -> Result<Offset> {
    let (here, there) = (&logs.here, &logs.there);
    let anchors = usable(logs, anchors, |sync| sync.upstream < upstream).await?;
    let nearest = match anchors.find(upstream) {
        AnchorLookup::Exact(downstream) => return Ok(downstream),
        AnchorLookup::After(anchor) => Some(anchor),
        AnchorLookup::Nothing => None,
    };
    // A result at the start of the copy may have been raised to it, so counting on from there would skip records.
    let earlier = earlier.filter(|it| {
        it.upstream <= upstream && there.start < it.downstream && it.downstream <= there.end
    });
    let mut anchor = nearest
        .into_iter()
        .chain(earlier)
        .max_by_key(|it| it.downstream);
    let from = anchor.unwrap_or(OffsetAnchor::ORIGIN);
    let next = anchors.first_after(OffsetAnchor::new(upstream, from.downstream));
    let end = next.map_or(there.end, |next| next.downstream.min(there.end));
    let start = from.downstream.max(there.start);
    // With log append times, a later record that has the same content would pass for a deleted copy.
    let is_ambiguous = from.downstream < start
        && (logs.copies(start..end).next().await?).is_some_and(|copy| copy.is_stamped);
    let compared = PartitionLogs {
        here: here.start..upstream.min(here.end),
        there: there.start..if is_ambiguous { start } else { end },
        ..*logs
    };
    let first = compared.comparison_start(from).await?;
    // From an anchor the records are counted, including those whose copies have been deleted.
    if let Some(anchor) = &mut anchor {
        let count = logs.originals(anchor.upstream..first).count().await?;
        *anchor = OffsetAnchor::new(first, anchor.downstream + count.cast_signed());
    }
    let (originals, copies) = (logs.originals(first..upstream), compared.copies(start..end));
    let found = walk(anchor, originals, (start, copies)).await?;
    let found = found.min(end).max(there.start);
    // The source has deleted the records that lead from the anchor to the offset, as Kafka Streams does with what it has read.
    // A reader before the source's start has not read all of them, and still finds them in the copy.
    let is_purged = from.upstream < here.start && here.start <= upstream;
    match next.filter(|next| is_purged && next.upstream <= here.end) {
        Some(next) => {
            let counted = counted_back(logs, upstream, next, found).await?;
            Ok(counted.unwrap_or(found))
        }
        None => Ok(found),
    }
}

/// The anchors near a place that hold for the logs as they are now.
async fn usable(
    logs: &PartitionLogs<'_>,
    anchors: &OffsetAnchors,
    is_before: impl Fn(&OffsetAnchor) -> bool,
) -> Result<OffsetAnchors> {
    if anchors.end_by(logs.there.end) {
        logs.confirm_syncs(anchors, is_before).await
    } else {
        Ok(OffsetAnchors::default())
    }
}

/// The offset from which the target has just the source's records from `upstream` to `next`, if there is one from
/// `earliest` on.
async fn counted_back(
    logs: &PartitionLogs<'_>,
    upstream: Offset,
    next: OffsetAnchor,
    earliest: Offset,
) -> Result<Option<Offset>> {
    let originals = || logs.originals(upstream..next.upstream);
    let start = next.downstream - originals().count().await?.cast_signed();
    if start < earliest {
        return Ok(None);
    }
    let mut copies = logs.copies(start..next.downstream);
    let compared = compare(&mut originals(), &mut copies, TargetRemainder::Ignored).await?;
    Ok(compared.missing.is_none().then_some(start))
}

/// The offset after the copy of the last record of `source`. `target` begins at `start`.
async fn walk(
    anchor: Option<OffsetAnchor>,
    mut source: RecordCursor<impl BatchSource>,
    (start, mut target): (Offset, RecordCursor<impl BatchSource>),
) -> Result<Offset> {
    let compared = compare(&mut source, &mut target, TargetRemainder::Ignored).await?;
    let matched = compared.reached.map_or(start, |it| it.downstream);
    let Some(anchor) = anchor else {
        return Ok(matched);
    };
    // Each record of the source has taken an offset of the target, whether or not its copy is still there.
    let mut counted = anchor.downstream + compared.same_count.cast_signed();
    counted += i64::from(compared.missing.is_some()) + source.count().await?.cast_signed();
    // Where the target has gaps, a record may have been taken for an earlier one that said the same.
    let read_count = compared.same_count + compared.earlier_count + compared.other_count;
    let is_whole = compared.missing.is_none() && matched - start == read_count.cast_signed();
    Ok(if is_whole {
        matched.max(counted)
    } else {
        counted
    })
}

/// The offset in the source of a reader that is at `downstream` in the copy of a partition.
pub(crate) async fn upstream(
    logs: &PartitionLogs<'_>,
    downstream: Offset,
    anchors: &OffsetAnchors,
) -> Result<Offset> {
    let anchors = usable(logs, anchors, |sync| sync.downstream < downstream).await?;
    let from = anchors.before_downstream(downstream);
    let from = from.unwrap_or(OffsetAnchor::ORIGIN);
    // A reader before the start of the copy has not read all of the deleted records.
    let first = if downstream < logs.there.start {
        from.upstream
    } else {
        logs.comparison_start(from).await?
    };
    let mut originals = logs.originals(first..logs.here.end);
    let mut copies = logs.copies(from.downstream..downstream);
    // A redriven record equals the original that a failback has made of it, but the copy of that original comes later.
    copies.ignore_producers(REDRIVE_PRODUCER_IDS);
    let compared = compare(&mut originals, &mut copies, TargetRemainder::Ignored).await?;
    let reached = compared.reached.map_or(first, |place| place.upstream);
    Ok(reached.min(logs.here.end).max(logs.here.start))
}
