//! The invariants of the voters, and the ground truth that they are checked against.
//!
//! | invariant | checked |
//! |---|---|
//! | what was acknowledged is in the image of every new leader, and in the end in every image | in each term, at the end |
//! | images at one offset are equal | at each new image |
//! | one leader in a term; at most one that is sure of itself | at each new image and decision |
//! | no voter stops but for its disk, and none panics | always |
//! | each store opens again | at each start |
//! | a lost disk is replaced, and there are three voters again | a while after each loss |
//! | a voter whose disk was set back votes again; a leader is found and all have everything | a while after each, and at the end |

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::time::Duration;

use controller::simulation::VoterLeadership;
use metadata::{MetadataImage, MetadataOffset};
use tokio::sync::Notify;
use tokio::time::Instant;
use types::NodeId;

use crate::invariants::InvariantViolation;
use crate::trace::RunTrace;

/// Who is to blame for accidents.
pub(super) const FATE: NodeId = NodeId(0);

/// The record of what really happened, shared by all tasks of a run.
#[derive(Debug)]
pub(super) struct VoterGroundTruth {
    began: Instant,
    trace: RefCell<RunTrace>,
    violation: RefCell<Option<InvariantViolation>>,
    broken: Notify,
    /// The names of the topics whose creation was acknowledged, and where.
    acked: RefCell<BTreeMap<String, MetadataOffset>>,
    hashes: RefCell<BTreeMap<MetadataOffset, (u64, NodeId)>>,
    leaders: RefCell<BTreeMap<u64, NodeId>>,
}

impl VoterGroundTruth {
    pub(super) fn new(is_traced: bool) -> Self {
        Self {
            began: Instant::now(),
            trace: RefCell::new(RunTrace::new(is_traced)),
            violation: RefCell::default(),
            broken: Notify::new(),
            acked: RefCell::default(),
            hashes: RefCell::default(),
            leaders: RefCell::default(),
        }
    }

    pub(super) fn now(&self) -> Duration {
        self.began.elapsed()
    }

    /// Adds a line to the trace; fate is one too.
    pub(super) fn note(&self, node: NodeId, text: &dyn std::fmt::Display) {
        self.trace.borrow_mut().line(self.now(), node, text);
    }

    /// Notes a broken promise; the first one counts, and ends the run.
    pub(super) fn violated(&self, invariant: &'static str, text: String) {
        self.note(FATE, &format_args!("* broken: {invariant}: {text}"));
        let mut violation = self.violation.borrow_mut();
        violation.get_or_insert(InvariantViolation { invariant, text });
        self.broken.notify_one();
    }

    /// Resolves once a promise is broken.
    pub(super) async fn broken(&self) {
        self.broken.notified().await;
    }

    pub(super) fn on_acked(&self, name: String, offset: MetadataOffset) {
        self.acked.borrow_mut().insert(name, offset);
    }

    pub(super) fn acked_count(&self) -> u64 {
        self.acked.borrow().len() as u64
    }

    /// What was acknowledged up to that offset is in the image.
    pub(super) fn check_acked(&self, node: NodeId, image: &MetadataImage, upto: MetadataOffset) {
        let acked = self.acked.borrow();
        let mut acked = acked.iter().filter(|(_, offset)| **offset <= upto);
        let lost = acked.find(|(name, _)| image.topic(name).is_none());
        if let Some((name, offset)) = lost {
            let has = image.offset();
            let text =
                format!("{name} was acknowledged at offset {offset}; {node}, at {has}, lacks it");
            self.violated("acknowledged decisions stay", text);
        }
    }

    /// A voter has a new image.
    pub(super) fn on_image(&self, node: NodeId, image: &MetadataImage) {
        let hash = metadata::content_hash(image);
        let (known, by) = *self
            .hashes
            .borrow_mut()
            .entry(image.offset())
            .or_insert((hash, node));
        if known != hash {
            let text = format!("{by} and {node} differ at offset {}", image.offset());
            self.violated("images at one offset are equal", text);
        }
    }

    /// What all voters think of who leads, at one moment.
    pub(super) fn on_reigns(&self, leaderships: &[(NodeId, VoterLeadership)]) {
        for (node, leadership) in leaderships
            .iter()
            .filter(|(_, leadership)| leadership.is_self)
        {
            let known = *self
                .leaders
                .borrow_mut()
                .entry(leadership.term)
                .or_insert_with(|| {
                    self.note(*node, &format_args!("leads in term {}", leadership.term));
                    *node
                });
            if known != *node {
                let text = format!("{known} and {node} lead in term {}", leadership.term);
                self.violated("one leader in a term", text);
            }
        }
        let sure: Vec<_> = leaderships
            .iter()
            .filter(|(_, leadership)| leadership.is_sure)
            .collect();
        if sure.len() > 1 {
            self.violated("one leader is sure of itself", format!("{sure:?}"));
        }
    }

    /// The broken promise, and the lines.
    pub(super) fn end(&self) -> (Option<InvariantViolation>, Vec<String>) {
        let trace = std::mem::take(&mut *self.trace.borrow_mut());
        (self.violation.borrow_mut().take(), trace.into_lines())
    }
}
