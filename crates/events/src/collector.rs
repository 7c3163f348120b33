//! Builds the response to an event query.

use std::collections::BTreeMap;

use types::TimestampMs;

use crate::work::EventRedactor;
use crate::{Event, EventPage, EventQuery, LIMIT_MAX};

/// Bytes of the texts in one answer, so that its JSON stays below the bound of answers.
const ANSWER_BYTES_MAX: usize = 3 << 20;

/// Collects the newest events that match a query and that its user may see.
pub(crate) struct EventCollector<'a> {
    query: &'a EventQuery,
    sight: &'a EventRedactor,
    events: BTreeMap<(TimestampMs, usize, String), Event>,
    bytes: usize,
    more: bool,
}

impl<'a> EventCollector<'a> {
    pub(crate) const fn new(query: &'a EventQuery, sight: &'a EventRedactor) -> Self {
        Self {
            query,
            sight,
            events: BTreeMap::new(),
            bytes: 0,
            more: false,
        }
    }

    /// Returns whether older events are still of use.
    pub(crate) fn offer(&mut self, event: Event) -> bool {
        let wanted = Some(event).filter(|event| self.query.wants(event));
        let Some(event) = wanted.and_then(self.sight) else {
            return true;
        };
        let size = |event: &Event| event.about.len() + event.message.len();
        self.bytes += size(&event);
        let (at, length, id) = event.order();
        self.events.insert((at, length, id.to_owned()), event);
        while self.events.len() > self.query.limit.min(LIMIT_MAX) || self.bytes > ANSWER_BYTES_MAX {
            self.more = true;
            let Some((_, oldest)) = self.events.pop_first() else {
                break;
            };
            self.bytes -= size(&oldest);
        }
        !self.more
    }

    pub(crate) fn found(self, cursor: u64, now: TimestampMs) -> EventPage {
        let events = self.events.into_values().collect();
        EventPage {
            events,
            more: self.more,
            cursor,
            now,
        }
    }
}
