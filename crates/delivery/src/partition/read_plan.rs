//! Which offsets a fetch reads: those that its member can acquire, and some whose keys are not known yet.

use std::collections::VecDeque;

use types::{Offset, TimestampMs};

use super::SharePartition;
use super::acquire::{RedeliveryThrottle, truncate};
use crate::{ShareFetchPlan, ShareReadCursor};

impl SharePartition {
    /// The reads for the `plan` that [`Self::plan_fetch`] has just returned. The first starts at the plan's offset.
    #[must_use]
    pub fn read_cursor(
        &self,
        member: &str,
        plan: ShareFetchPlan,
        max_records: i64,
        visible_end: Offset,
        wall_ms: TimestampMs,
    ) -> ShareReadCursor {
        let allowance = self.ranges.members.allowance(member, self.config.max_locks);
        let wanted = max_records.min(allowance).min(self.config.max_locks);
        let end = self
            .hold
            .map_or(visible_end, |hold| hold.offset.min(visible_end));
        // From here on, only a read shows which records can be delivered.
        let unknown = plan.keys_from.unwrap_or(Offset::MAX).min(self.ranges.end());
        let delay_ms = i64::try_from(self.config.delay.as_millis()).unwrap_or(i64::MAX);
        let mut cursor = ShareReadCursor {
            spans: VecDeque::new(),
            delayed: (delay_ms > 0).then(|| (self.matured, wall_ms.saturating_sub(delay_ms))),
            reads_ahead: false,
            takes_all: false,
            read_bytes: 0,
        };

        let (mut next, mut count, mut throttle) = (plan.offset, 0, RedeliveryThrottle::Unused);
        while let Some((mut span, entry)) = self.ranges.available_from(next)
            && span.start < unknown.min(end)
        {
            span.end = span.end.min(unknown).min(end);
            truncate(&mut span, wanted - count);
            if span.is_empty() || throttle.admit(&self.config, &mut span, entry).is_break() {
                return cursor;
            }
            (next, count) = (span.end, count + (span.end - span.start));
            cursor.spans.push_back(span);
        }
        if matches!(throttle, RedeliveryThrottle::Limited { .. }) {
            return cursor;
        }

        let mut span = unknown..end;
        let room = (self.config.window_limit() - self.unfinished()).max(0);
        truncate(
            &mut span,
            (wanted - count).min(self.ranges.end() - unknown + room),
        );
        if self.config.order_by_key {
            truncate(&mut span, self.keys.scan_limit(count));
        }
        cursor.takes_all = span.end >= visible_end;
        if !span.is_empty() {
            cursor.reads_ahead = !self.config.order_by_key || count == 0;
            cursor.spans.push_back(span);
        }
        cursor
    }
}
