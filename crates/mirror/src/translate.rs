//! Where a reader goes on in the other cluster.
//!
//! The answer is exact where the mirror remembers it, or where both logs still have the records before the offset.
//! Otherwise it is too early: records are read twice, and none is skipped.

use types::{Offset, TopicPartition};

use crate::anchors::{Anchor, Anchors, Found};
use crate::compare::{Rest, compare};
use crate::records::{Batches, Records};
use crate::stretch::Stretch;
use crate::{Pair, Result};

/// The offset in the target of a reader that is at `upstream` in the source. `earlier` is a former result for the same
/// partition, from which less has to be read.
pub(crate) async fn downstream(
    pair: &Pair,
    (partition, upstream): (&TopicPartition, Offset),
    anchors: &Anchors,
    earlier: Option<Anchor>,
) -> Result<Offset> {
    let there = pair.copy_bounds(partition).await?;
    let none = Anchors::default();
    let anchors = if anchors.end_by(there.end) {
        anchors
    } else {
        &none
    };
    let nearest = match anchors.find(upstream) {
        Found::Exact(downstream) => return Ok(downstream),
        Found::After(anchor) => Some(anchor),
        Found::Nothing => None,
    };
    let earlier = earlier.filter(|it| it.upstream <= upstream && it.downstream <= there.end);
    let anchor = nearest
        .into_iter()
        .chain(earlier)
        .max_by_key(|it| it.downstream);
    let here = pair.source_bounds(partition).await?;
    let from = anchor.unwrap_or(Anchor::ORIGIN);
    let next = anchors.first_after(Anchor::new(upstream, from.downstream));
    let end = next.map_or(there.end, |it| it.downstream.min(there.end));
    let originals = from.upstream.max(here.start)..upstream.min(here.end);
    let originals = Stretch::of_source(pair, partition, originals);
    let start = from.downstream.max(there.start);
    let copies = Stretch::of_copy(pair, partition, start..end);
    let found = walk(anchor, originals.records(), (start, copies.records())).await?;
    let found = found.min(end).max(there.start);
    // The source has deleted the records that lead from the anchor to the offset, as Kafka Streams does with what it has read.
    match next.filter(|it| {
        from.upstream < here.start && it.upstream <= here.end && it.downstream <= there.end
    }) {
        Some(next) => Ok(
            counted_back(pair, partition, upstream.max(here.start), next, found)
                .await?
                .unwrap_or(found),
        ),
        None => Ok(found),
    }
}

/// The offset from which the target has just the source's records from `upstream` to `next`, if there is one from
/// `earliest` on.
async fn counted_back(
    pair: &Pair,
    partition: &TopicPartition,
    upstream: Offset,
    next: Anchor,
    earliest: Offset,
) -> Result<Option<Offset>> {
    let originals = || Stretch::of_source(pair, partition, upstream..next.upstream).records();
    let start = next.downstream - originals().count().await?.cast_signed();
    if start < earliest {
        return Ok(None);
    }
    let mut copies = Stretch::of_copy(pair, partition, start..next.downstream).records();
    let compared = compare(&mut originals(), &mut copies, Rest::Ignored).await?;
    Ok(compared.missing.is_none().then_some(start))
}

/// The offset after the copy of the last record of `source`. `target` begins at `start`.
pub(crate) async fn walk(
    anchor: Option<Anchor>,
    mut source: Records<impl Batches>,
    (start, mut target): (Offset, Records<impl Batches>),
) -> Result<Offset> {
    let compared = compare(&mut source, &mut target, Rest::Ignored).await?;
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
    pair: &Pair,
    (partition, downstream): (&TopicPartition, Offset),
    anchors: &Anchors,
) -> Result<Offset> {
    let there = pair.copy_bounds(partition).await?;
    let from = anchors
        .before_downstream(downstream)
        .filter(|_| anchors.end_by(there.end));
    let from = from.unwrap_or(Anchor::ORIGIN);
    let here = pair.source_bounds(partition).await?;
    let originals = from.upstream.max(here.start)..here.end;
    let mut originals = Stretch::of_source(pair, partition, originals).records();
    let copies = from.downstream.max(there.start)..downstream.min(there.end);
    let mut copies = Stretch::of_copy(pair, partition, copies).records();
    let compared = compare(&mut originals, &mut copies, Rest::Ignored).await?;
    let reached = compared.reached.unwrap_or(from);
    Ok(reached.upstream.min(here.end).max(here.start))
}
