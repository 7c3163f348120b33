//! What every decision returns.

use metadata::MetadataRecord;

/// A decision.
#[derive(Clone, Debug, PartialEq)]
pub struct ControllerResult<R> {
    /// The records to propose, in order; empty if nothing changes.
    pub records: Vec<MetadataRecord>,
    /// The response. It may be sent only after the records are committed.
    pub response: R,
}

impl<R> ControllerResult<R> {
    /// A response without records.
    pub const fn only(response: R) -> Self {
        Self {
            records: Vec::new(),
            response,
        }
    }
}

/// The results for several topics, by name.
pub type ResultsByTopic<T, E> = Vec<(protocol::Str, Result<T, E>)>;
