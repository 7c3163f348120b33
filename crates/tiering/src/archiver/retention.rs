//! Total and local retention of a tiered partition. A copy only follows the retention of its local log.

use metadata::{TieredState, TieringMode};
use types::Offset;

use super::ArchiverInput;
use crate::{LocalSegment, RemoteManifest, RetentionLimits};

/// The start offset that retention asks for. Without `manifest`, remote segments expire only all at once.
pub(super) fn start_offset(
    state: &TieredState,
    manifest: Option<&RemoteManifest>,
    input: &ArchiverInput<'_>,
) -> Offset {
    let (log, limits, now_ms) = (input.log, input.policy.retention, input.now_ms);
    match state.mode {
        TieringMode::Disabled => return state.start_offset,
        TieringMode::Copied => return log.start_offset,
        TieringMode::Tiered => {}
    }
    let local_bytes = log.bytes_from(state.end_offset);
    if state.is_empty() || limits.are_exceeded(state.newest_ms, local_bytes, now_ms) {
        let expired = log.exceeding(limits, (state.end_offset, log.high_watermark), now_ms);
        return end_of(expired).max(state.end_offset).max(log.start_offset);
    }
    let Some(manifest) = manifest.filter(|_| is_due(state, input)) else {
        return state.start_offset;
    };
    let segments = manifest.segments_from(state.start_offset);
    let mut later_bytes = segments.iter().fold(local_bytes, |sum, segment| {
        sum.saturating_add(segment.bytes)
    });
    let expired = segments.iter().take_while(|segment| {
        later_bytes = later_bytes.saturating_sub(segment.bytes);
        limits.are_exceeded(segment.newest_ms, later_bytes, now_ms)
    });
    expired
        .last()
        .map_or(state.start_offset, |last| last.end_offset)
}

/// Whether the first remote segment has expired.
pub(super) fn is_due(state: &TieredState, input: &ArchiverInput<'_>) -> bool {
    let remote_bytes = state.bytes.saturating_sub(state.oldest_bytes);
    let later_bytes = remote_bytes.saturating_add(input.log.bytes_from(state.end_offset));
    state.mode == TieringMode::Tiered
        && !state.is_empty()
        && input
            .policy
            .retention
            .are_exceeded(state.oldest_ms, later_bytes, input.now_ms)
}

/// The local start offset that retention asks for, which is never above the committed tiered end.
pub(super) fn local_start_offset(state: &TieredState, input: &ArchiverInput<'_>) -> Offset {
    if state.mode != TieringMode::Tiered {
        return 0;
    }
    let limit = state.end_offset.min(input.log.high_watermark);
    let expired_end = input
        .log
        .expired_end(input.policy.local_limits(), limit, input.now_ms);
    expired_end.max(state.start_offset.min(limit))
}

/// Whether retention waits only for the active segment to be closed.
pub(super) fn has_expired(
    active: &LocalSegment,
    state: &TieredState,
    input: &ArchiverInput<'_>,
) -> bool {
    let exceeds = |limits: RetentionLimits| limits.are_exceeded(active.newest_ms, 0, input.now_ms);
    state.mode == TieringMode::Tiered
        && input.log.closed_from(0).is_empty()
        && active.end_offset <= input.log.high_watermark
        && (exceeds(input.policy.retention) || exceeds(input.policy.local_limits()))
}

fn end_of(segments: &[LocalSegment]) -> Offset {
    segments.last().map_or(0, |last| last.end_offset)
}
