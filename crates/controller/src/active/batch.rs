//! A batch of decisions that is committed as one entry of the metadata log.

use std::fmt;

use metadata::{
    MetadataImage, MetadataOffset, MetadataRecord, ReplayError, replay, replay_more, v1,
};
use types::{BrokerEpoch, NodeId, TimestampMs};

use super::cause;
use super::event::{ControllerReplySender, ControllerRequestError, answer};
use crate::api;

/// The largest number of requests in a batch.
const COUNT_MAX: usize = 512;
/// A batch takes no further request once its records have this many bytes. A single request may have more.
const BYTES_MAX: usize = 1 << 20;
/// The largest size of the records in one entry: half of what a message between controllers can have.
const ENTRY_BYTES_MAX: usize = 64 << 20;

/// What is known once a batch is committed.
pub(super) struct BatchCommit<'a> {
    /// The committed image.
    pub(super) image: &'a MetadataImage,
    /// The offset of the batch's entry, or of the image that it was decided on if it has no records.
    pub(super) offset: MetadataOffset,
    /// Whether no other controller can have become active by now.
    pub(super) has_leader_lease: bool,
}

/// Gets `None` if the batch is not committed, or this controller does not know whether it is.
type Answer = Box<dyn FnOnce(Option<&BatchCommit<'_>>) + Send>;

/// What a batch needs before its requests can be answered.
#[derive(Debug, PartialEq)]
pub enum BatchRequirement {
    /// These records must be committed as one entry, at the offset for which the batch was opened.
    Commit(Vec<MetadataRecord>),
    /// The quorum must confirm that this controller is still active.
    Confirmation,
    /// Nothing, because the batch answers accepted heartbeats alone, or no request.
    Nothing,
}

/// Why the records of a decision cannot be appended to a batch.
#[derive(Debug, thiserror::Error)]
pub(super) enum BatchAppendError {
    /// The records do not fit the image that they were decided on, which is a mistake of the controller.
    #[error(transparent)]
    Image(#[from] ReplayError),
    /// The entry would be larger than a follower can take.
    #[error("the metadata entry is too large to take {0} more bytes")]
    TooLarge(usize),
}

/// A batch that requests are being added to, or that waits for its commit.
pub struct DecisionBatch {
    base_offset: MetadataOffset,
    /// The offset at which the decisions so far take effect. Without records there is no entry.
    offset: MetadataOffset,
    /// The image after the decisions so far.
    image: MetadataImage,
    records: Vec<MetadataRecord>,
    bytes: usize,
    /// The wall-clock time that is recorded with decisions.
    wall_ms: TimestampMs,
    answers: Vec<Answer>,
    pub(super) registered: Vec<NodeId>,
    pub(super) heartbeats: Vec<(NodeId, BrokerEpoch)>,
    must_confirm: bool,
}

impl fmt::Debug for DecisionBatch {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("DecisionBatch")
            .field("offset", &self.offset)
            .field("answers", &self.answers.len())
            .finish_non_exhaustive()
    }
}

impl DecisionBatch {
    /// An empty batch. Its records will be committed at `offset`.
    pub(super) fn new(base: &MetadataImage, offset: MetadataOffset) -> Result<Self, ReplayError> {
        let (image, _) = replay(base, offset, &[])?;
        Ok(Self {
            base_offset: base.offset(),
            offset: base.offset(),
            image,
            records: Vec::new(),
            bytes: 0,
            wall_ms: 0,
            answers: Vec::new(),
            registered: Vec::new(),
            heartbeats: Vec::new(),
            must_confirm: false,
        })
    }

    /// The image on which the next request is decided: that of the batch, once it is committed.
    #[must_use]
    pub const fn image(&self) -> &MetadataImage {
        &self.image
    }

    /// Whether the batch takes another request.
    #[must_use]
    pub fn has_capacity(&self) -> bool {
        self.answers.len() < COUNT_MAX && self.bytes < BYTES_MAX
    }

    /// Sets the wall-clock time that is recorded with further decisions.
    pub const fn set_time(&mut self, wall_ms: TimestampMs) {
        self.wall_ms = wall_ms;
    }

    pub(super) const fn wall_ms(&self) -> TimestampMs {
        self.wall_ms
    }

    /// Adds the records of one decision on a broker's request.
    ///
    /// # Errors
    /// See [`BatchAppendError`]. Nothing is added.
    pub(super) fn record(&mut self, records: Vec<MetadataRecord>) -> Result<(), BatchAppendError> {
        self.record_for(records, v1::Cause::default())
    }

    /// Adds the records of one decision, and for whom or why it was made.
    ///
    /// # Errors
    /// See [`BatchAppendError`]. Nothing is added.
    pub(super) fn record_for(
        &mut self,
        records: Vec<MetadataRecord>,
        cause: v1::Cause,
    ) -> Result<(), BatchAppendError> {
        if records.is_empty() {
            return Ok(());
        }
        let bytes = api::bytes(&records);
        if self.bytes + bytes > ENTRY_BYTES_MAX {
            return Err(BatchAppendError::TooLarge(bytes));
        }
        let replayed = replay_more(&self.image, &records);
        debug_assert!(
            replayed.is_ok(),
            "a decision cannot be applied to the metadata image: {replayed:?}"
        );
        let (image, _) = replayed?;
        self.image = image;
        self.offset = self.image.offset();
        self.bytes += bytes;
        self.records.extend(records);
        self.records.push(cause::record(cause, self.wall_ms));
        Ok(())
    }

    /// Answers a request once the batch is committed.
    pub(super) fn answer_at_commit<T: Send + 'static>(
        &mut self,
        reply: ControllerReplySender<T>,
        make: impl FnOnce(&BatchCommit<'_>) -> Result<T, ControllerRequestError> + Send + 'static,
    ) {
        self.answers.push(Box::new(move |commit| {
            answer(
                reply,
                commit.map_or(Err(ControllerRequestError::NotActive), make),
            );
        }));
    }

    /// Refuses a request, once the quorum has confirmed that this controller is still active. A broker shuts down
    /// after such an answer, and a controller that was replaced without knowing it may not have heartbeats of the
    /// broker's registration.
    pub(super) fn refuse_at_commit<T: Send + 'static>(
        &mut self,
        reply: ControllerReplySender<T>,
        error: ControllerRequestError,
    ) {
        self.must_confirm();
        self.answer_at_commit(reply, |_commit| Err(error));
    }

    /// Notes that a broker registers in this batch. Returns whether it is the first time: the offset of the entry
    /// becomes the broker's epoch, which two processes must never share.
    pub(super) fn register(&mut self, broker: NodeId) -> bool {
        let is_first = !self.registered.contains(&broker);
        self.registered.push(broker);
        is_first
    }

    /// Requires a confirmation that this controller is still active before the batch is answered, even if it has no
    /// records.
    pub(super) const fn must_confirm(&mut self) {
        self.must_confirm = true;
    }

    /// The metadata offset at which the decisions so far take effect.
    pub(super) const fn offset(&self) -> MetadataOffset {
        self.offset
    }

    /// The offset of the image that the batch was decided on.
    pub(super) const fn base_offset(&self) -> MetadataOffset {
        self.base_offset
    }

    /// Ends the batch: no request is added any more.
    pub(super) fn close(&mut self) -> BatchRequirement {
        match std::mem::take(&mut self.records) {
            records if !records.is_empty() => BatchRequirement::Commit(records),
            _ if self.must_confirm => BatchRequirement::Confirmation,
            _ => BatchRequirement::Nothing,
        }
    }

    /// Answers all requests.
    pub(super) fn settle(&mut self, commit: Option<&BatchCommit<'_>>) {
        for answer in self.answers.drain(..) {
            answer(commit);
        }
    }
}
