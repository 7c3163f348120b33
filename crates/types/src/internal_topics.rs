//! The topics in which a cluster stores its own state.

/// The topic of the group coordinator.
pub const OFFSETS_TOPIC: &str = "__consumer_offsets";
/// The topic of the transaction coordinator.
pub const TRANSACTIONS_TOPIC: &str = "__transaction_state";
/// The topic of the share coordinator.
pub const SHARE_STATE_TOPIC: &str = "__share_group_state";
/// The topic of the schema registry.
pub const SCHEMAS_TOPIC: &str = "_schemas";

/// A topic in which a cluster stores its own state.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct InternalTopic {
    /// The topic's name.
    pub name: &'static str,
    /// What is lost if the topic is deleted, as a noun phrase for messages.
    pub contents: &'static str,
    /// Whether Kafka's protocol marks the topic as internal: see [`is_internal_topic`].
    is_marked_internal: bool,
}

const INTERNAL_TOPICS: [InternalTopic; 4] = [
    InternalTopic {
        name: OFFSETS_TOPIC,
        contents: "the committed offsets of all consumer groups",
        is_marked_internal: true,
    },
    InternalTopic {
        name: TRANSACTIONS_TOPIC,
        contents: "the state of all transactions",
        is_marked_internal: true,
    },
    InternalTopic {
        name: SHARE_STATE_TOPIC,
        contents: "the state of all share groups",
        is_marked_internal: true,
    },
    InternalTopic {
        name: SCHEMAS_TOPIC,
        contents: "all registered schemas",
        is_marked_internal: false,
    },
];

impl InternalTopic {
    /// The internal topic with this name, or `None` for a user's topic.
    pub fn named(name: &str) -> Option<Self> {
        INTERNAL_TOPICS.into_iter().find(|topic| topic.name == name)
    }
}

/// Whether the topic is internal in Kafka's sense: `Metadata` responses flag it, and clients cannot produce to it.
///
/// [`SCHEMAS_TOPIC`] is not, because external schema registries and migrations write to it as ordinary clients.
pub fn is_internal_topic(name: &str) -> bool {
    InternalTopic::named(name).is_some_and(|topic| topic.is_marked_internal)
}
