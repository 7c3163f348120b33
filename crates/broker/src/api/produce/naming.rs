//! How a request names its topics.

use types::{TopicId, Uuid};

use crate::api::lookup::TopicRef;

/// Since which version topics go by id.
const FIRST_VERSION_BY_ID: i16 = 13;

pub(super) const fn topic_ref(version: i16, name: &str, id: Uuid) -> TopicRef<'_> {
    match version {
        FIRST_VERSION_BY_ID.. => TopicRef::Id(TopicId(id)),
        _ => TopicRef::Name(name),
    }
}
