//! What events are derived from.

use metadata::{MetadataDelta, MetadataImage, MetadataRecord, v1};
use types::TimestampMs;

use crate::Author;

/// One decision of the active controller.
pub(super) struct ControllerDecision<'a> {
    pub(super) before: &'a MetadataImage,
    pub(super) after: &'a MetadataImage,
    pub(super) delta: &'a MetadataDelta,
    pub(super) records: &'a [MetadataRecord],
    pub(super) cause: Option<&'a v1::Cause>,
    pub(super) at: TimestampMs,
}

impl ControllerDecision<'_> {
    pub(super) fn author(&self) -> Option<Author> {
        let cause = self.cause.filter(|cause| !cause.principal.is_empty())?;
        let unless_empty = |text: &String| Some(text.clone()).filter(|text| !text.is_empty());
        Some(Author {
            principal: cause.principal.clone(),
            host: unless_empty(&cause.client_host),
            client_id: unless_empty(&cause.client_id),
        })
    }

    /// Why the controller decided it by itself.
    pub(super) fn reason(&self) -> Option<&str> {
        let reason = self.cause.map(|cause| &*cause.reason);
        reason.filter(|reason| !reason.is_empty())
    }
}
