//! The events of one entry of the metadata log. Pure: every broker derives the same ones, with the same ids.
//!
//! ```text
//! entry     record record Cause | record Cause | …
//!           └── one decision ──┘
//! ```
//!
//! Leaders and ISRs after a fencing are in no record, so events come from comparing the images before and after each
//! decision. An entry without causes, below level 6 of `raudal.version`, counts as one decision.

mod access;
mod brokers;
mod derived_events;
mod partitions;
mod remote;
#[cfg(test)]
mod tests;
mod topics;

use metadata::{Kind, MetadataDelta, MetadataImage, MetadataRecord, replay, replay_more, v1};
use types::{NodeId, TimestampMs};

use self::derived_events::DerivedEvents;
use crate::{Author, Event};

/// One decision of the active controller.
struct ControllerDecision<'a> {
    before: &'a MetadataImage,
    after: &'a MetadataImage,
    delta: &'a MetadataDelta,
    records: &'a [MetadataRecord],
    cause: Option<&'a v1::Cause>,
    at: TimestampMs,
}

impl ControllerDecision<'_> {
    fn author(&self) -> Option<Author> {
        let cause = self.cause.filter(|cause| !cause.principal.is_empty())?;
        let unless_empty = |text: &String| Some(text.clone()).filter(|text| !text.is_empty());
        Some(Author {
            principal: cause.principal.clone(),
            host: unless_empty(&cause.client_host),
            client_id: unless_empty(&cause.client_id),
        })
    }

    /// Why the controller decided it by itself.
    fn reason(&self) -> Option<&str> {
        let reason = self.cause.map(|cause| &*cause.reason);
        reason.filter(|reason| !reason.is_empty())
    }
}

/// An entry of the metadata log with the images around it.
#[derive(Debug)]
pub(crate) struct ReplayedEntry {
    pub(crate) before: MetadataImage,
    pub(crate) after: MetadataImage,
    pub(crate) records: Vec<MetadataRecord>,
}

impl ReplayedEntry {
    /// When its last decision was made, if the log tells.
    pub(crate) fn decided_at(&self) -> Option<TimestampMs> {
        cause_of(&self.records).map(|cause| cause.at_ms)
    }

    /// Its events as `node` tells them, and what differs between its images. `now` is the time of decisions without a
    /// cause.
    pub(crate) fn events(&self, node: NodeId, now: TimestampMs) -> (Vec<Event>, MetadataDelta) {
        let (mut events, mut whole) = (Vec::new(), MetadataDelta::default());
        let mut before = self.before.clone();
        let is_cause = |record: &MetadataRecord| matches!(record.kind, Some(Kind::Cause(_)));
        let mut decisions = self.records.split_inclusive(is_cause).peekable();
        while let Some(records) = decisions.next() {
            let after = match decisions.peek() {
                Some(_) => self.replay(&before, records),
                None => self.after.clone(),
            };
            let delta = MetadataDelta::between(&before, &after);
            let cause = cause_of(records);
            let decision = ControllerDecision {
                before: &before,
                after: &after,
                delta: &delta,
                records,
                cause,
                at: cause.map_or(now, |cause| cause.at_ms),
            };
            events.extend(events_of(&decision));
            whole.merge(delta);
            before = after;
        }
        for (index, event) in events.iter_mut().enumerate() {
            event.id = format!("{}-{index:05}", self.after.offset());
            event.node = node.0;
        }
        (events, whole)
    }

    fn replay(&self, image: &MetadataImage, records: &[MetadataRecord]) -> MetadataImage {
        let offset = self.after.offset();
        let replayed = match image.offset() < offset {
            true => replay(image, offset, records),
            false => replay_more(image, records),
        };
        // The whole entry has fitted, so each beginning of it does.
        replayed.map_or_else(|_| self.after.clone(), |(image, _)| image)
    }
}

fn cause_of(records: &[MetadataRecord]) -> Option<&v1::Cause> {
    match &records.last()?.kind {
        Some(Kind::Cause(cause)) => Some(cause),
        _ => None,
    }
}

/// In the order in which they read best: causes before their effects.
fn events_of(decision: &ControllerDecision<'_>) -> Vec<Event> {
    let mut derived_events = DerivedEvents::default();
    brokers::derive_events(decision, &mut derived_events);
    topics::derive_events(decision, &mut derived_events);
    remote::derive_events(decision, &mut derived_events);
    partitions::derive_events(decision, &mut derived_events);
    access::derive_events(decision, &mut derived_events);
    let by = decision.author();
    let mut events = derived_events.finish();
    for event in &mut events {
        // Only the loss of a broker has a time of its own.
        if event.at == 0 {
            event.at = decision.at;
        }
        event.by.clone_from(&by);
    }
    events
}
