//! Collects a bounded number of events for one decision, and formats text that their messages
//! share.

use std::collections::BTreeMap;

use serde_json::json;
use types::NodeId;

use crate::{Event, EventCode, EventSubject};

/// Of each code, a decision tells so many events about partitions. A failover of 100,000 partitions then costs 200
/// events, and does not push all others out of the store.
const OF_PARTITIONS_MAX: usize = 100;
/// And so many about anything else: more than one request may create.
const OF_OTHERS_MAX: usize = 10_000;

/// The events of a decision so far.
#[derive(Default)]
pub(super) struct DerivedEvents {
    events: Vec<Event>,
    /// For each code, the total number of events and the number that were omitted.
    counts: BTreeMap<EventCode, (usize, usize)>,
}

impl DerivedEvents {
    /// Adds an event, or only counts it. `make` returns its message and its details.
    pub(super) fn add(
        &mut self,
        code: EventCode,
        about: EventSubject<'_>,
        make: impl FnOnce() -> (String, serde_json::Value),
    ) -> Option<&mut Event> {
        let max = match about {
            EventSubject::Partition(..) => OF_PARTITIONS_MAX,
            _ => OF_OTHERS_MAX,
        };
        let (count, left_out) = self.counts.entry(code).or_default();
        *count += 1;
        if *count > max {
            *left_out += 1;
            return None;
        }
        let (message, details) = make();
        self.events.push(Event::new(code, about, message, details));
        self.events.last_mut()
    }

    pub(super) fn finish(mut self) -> Vec<Event> {
        for (code, (_, count)) in self.counts {
            if count > 0 {
                let message = format!("{count} more {code} events");
                let details = json!({ "code": code.name(), "count": count });
                let about = EventSubject::Other("cluster", "");
                let event = Event::new(EventCode::EventsSummarised, about, message, details);
                self.events.push(event.with_severity(code.severity()));
            }
        }
        self.events
    }
}

/// `1,2,3`, as `kcli` shows replicas.
pub(super) fn list(nodes: &[NodeId]) -> String {
    let nodes: Vec<_> = nodes.iter().map(ToString::to_string).collect();
    match nodes.is_empty() {
        true => "none".to_owned(),
        false => nodes.join(","),
    }
}

/// `name: 1 → 2`.
pub(super) fn from_to<T: std::fmt::Display>(
    name: &str,
    before: Option<T>,
    after: Option<T>,
) -> String {
    let shown = |value: Option<T>| value.map_or_else(|| "not set".to_owned(), |it| it.to_string());
    format!("{name}: {} → {}", shown(before), shown(after))
}
