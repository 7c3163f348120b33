//! `IncrementalAlterConfigs` and the older `AlterConfigs`, for topics, brokers, groups and client metrics. All edits
//! of one resource are made, or none.

use std::collections::{BTreeMap, BTreeSet};

use config::Invalid;
use config::client_metrics::SUBSCRIPTIONS_MAX;
use metadata::{MetadataImage, MetadataRecord, ResourceKind};
use protocol::Str;
use types::NodeId;

use super::config_owner::{Owner, Texts};
use super::{Decision, InvalidName, Settings};

/// A resource and the edits of its configs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Resource {
    /// Kafka's number of the resource type, which may be unknown.
    pub kind: i8,
    /// The resource's name.
    pub name: Str,
    /// The edits, in the order of the request.
    pub edits: Vec<Edit>,
}

/// One edit of one key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Edit {
    /// The key.
    pub key: Str,
    /// The operation.
    pub kind: EditKind,
    /// The value; ignored by `Delete`.
    pub value: Option<Str>,
}

/// The operation of an edit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum EditKind {
    /// Sets the value.
    Set,
    /// Removes the value, so that the inherited one applies.
    Delete,
    /// Appends items to a list.
    Append,
    /// Removes items from a list.
    Subtract,
    /// An unknown number.
    Unknown(i8),
}

/// Why the configs of a resource are not changed.
#[derive(Clone, Debug, PartialEq, thiserror::Error)]
pub enum Refusal {
    /// The request has the resource more than once.
    #[error("Each resource must appear at most once.")]
    DuplicateResource,
    /// The request has a key more than once.
    #[error("Error due to duplicate config keys")]
    DuplicateKey,
    /// This type of resource has no configs here.
    #[error("Unknown resource type {0}")]
    UnknownKind(i8),
    /// Only brokers have cluster-wide defaults.
    #[error("Default {0} resources are not allowed.")]
    NoDefaults(&'static str),
    /// The name is no valid topic name.
    #[error(transparent)]
    Name(#[from] InvalidName),
    /// The topic does not exist.
    #[error("The topic '{0}' does not exist.")]
    UnknownTopic(Str),
    /// The name of a broker must be its id.
    #[error("Node id must be an integer, but it is: {0}")]
    BrokerName(Str),
    /// The request came through a broker other than the one it names.
    #[error("Unexpected broker id, expected {via}, but received {named}")]
    OtherBroker {
        /// The broker that received the request.
        via: NodeId,
        /// The broker that the request names.
        named: i32,
    },
    /// The broker is not registered.
    #[error("No broker with id {0} found.")]
    UnknownBroker(i32),
    /// Setting, appending and subtracting need a value.
    #[error("Null value not supported for : {0}")]
    NullValue(Str),
    /// The operation is none of the four.
    #[error(
        "Unknown config operation {number} for key {key}; use 0 (SET), 1 (DELETE), 2 (APPEND) or \
         3 (SUBTRACT)."
    )]
    UnknownOperation {
        /// The key.
        key: Str,
        /// The number.
        number: i8,
    },
    /// Only lists can be appended to and subtracted from.
    #[error("Can't {verb} to key {key} because its type is not LIST.")]
    NotAList {
        /// The operation.
        verb: &'static str,
        /// The key.
        key: Str,
    },
    /// Elections need one value for the whole cluster.
    #[error("Broker-level min.insync.replicas cannot be altered while ELR is enabled.")]
    MinIsrOfOneBroker,
    /// The config of a topic or group is unknown or has an invalid value.
    #[error(transparent)]
    Invalid(Invalid),
    /// The config of a client metrics subscription is unknown or has an invalid value.
    #[error(transparent)]
    InvalidOfSubscription(Invalid),
    /// The cluster or the request has as many client metrics subscriptions as it may.
    #[error(
        "A cluster can have at most {max} client metrics subscriptions, and the same limit \
         applies to a request.",
        max = SUBSCRIPTIONS_MAX
    )]
    TooManySubscriptions,
    /// The config of a broker has an invalid value, or cannot change while the broker runs.
    #[error(transparent)]
    InvalidOfBroker(Invalid),
}

/// Decides an `IncrementalAlterConfigs` request, with a result for each resource, in the order of the request. `via`
/// is the broker that received it, if known: the configs of a single broker are changed through that broker. With
/// `validate_only`, everything is checked and nothing is recorded.
#[must_use]
pub fn incremental_alter_configs(
    image: &MetadataImage,
    settings: &Settings,
    via: Option<NodeId>,
    resources: &[Resource],
    validate_only: bool,
) -> Decision<Vec<Result<(), Refusal>>> {
    decide(
        image,
        settings,
        via,
        resources,
        validate_only,
        |owner, resource| {
            let mut next = owner.current(image);
            for edit in &resource.edits {
                apply(image, settings, owner, edit, &mut next)?;
            }
            Ok(next)
        },
    )
}

/// Decides an `AlterConfigs` request. Its edits (all of them [`EditKind::Set`]) are the complete new configs: keys
/// that are not among them are deleted.
#[must_use]
pub fn alter_configs(
    image: &MetadataImage,
    settings: &Settings,
    via: Option<NodeId>,
    resources: &[Resource],
    validate_only: bool,
) -> Decision<Vec<Result<(), Refusal>>> {
    decide(
        image,
        settings,
        via,
        resources,
        validate_only,
        |owner, resource| {
            let mut next = BTreeMap::new();
            for edit in &resource.edits {
                apply(image, settings, owner, edit, &mut next)?;
            }
            Ok(next)
        },
    )
}

fn decide(
    image: &MetadataImage,
    settings: &Settings,
    via: Option<NodeId>,
    resources: &[Resource],
    validate_only: bool,
    next: impl Fn(&Owner, &Resource) -> Result<Texts, Refusal>,
) -> Decision<Vec<Result<(), Refusal>>> {
    let mut copies: BTreeMap<(i8, &str), usize> = BTreeMap::new();
    for resource in resources {
        *copies.entry((resource.kind, &resource.name)).or_insert(0) += 1;
    }
    let mut decision = Decision::only(Vec::with_capacity(resources.len().min(1024)));
    let mut room = SubscriptionRoom::default();
    for resource in resources {
        let is_copied = copies
            .get(&(resource.kind, &*resource.name))
            .is_some_and(|count| *count > 1);
        let result = if is_copied {
            Err(Refusal::DuplicateResource)
        } else {
            room.admit(image, resource, || {
                alter(image, settings, via, resource, &next)
            })
        };
        let result = result.map(|records| {
            if !validate_only {
                decision.records.extend(records);
            }
        });
        decision.response.push(result);
    }
    decision
}

fn alter(
    image: &MetadataImage,
    settings: &Settings,
    via: Option<NodeId>,
    resource: &Resource,
    next: impl Fn(&Owner, &Resource) -> Result<Texts, Refusal>,
) -> Result<Vec<MetadataRecord>, Refusal> {
    let keys: BTreeSet<&str> = resource.edits.iter().map(|edit| &*edit.key).collect();
    if keys.len() != resource.edits.len() {
        return Err(Refusal::DuplicateKey);
    }
    let owner = Owner::find(image, via, resource)?;
    let mut next = next(&owner, resource)?;
    for value in next.values_mut() {
        // Blanks around a value have no meaning, and not all code that reads values removes them.
        *value = value.trim().to_owned();
    }
    owner.check(image, settings, &next)?;
    Ok(owner.records(&owner.current(image), &next))
}

fn apply(
    image: &MetadataImage,
    settings: &Settings,
    owner: &Owner,
    edit: &Edit,
    next: &mut Texts,
) -> Result<(), Refusal> {
    let key = &edit.key;
    match (edit.kind, edit.value.as_deref()) {
        (EditKind::Unknown(number), _) => {
            let key = key.clone();
            return Err(Refusal::UnknownOperation { key, number });
        }
        (EditKind::Delete, _) => {
            next.remove(&**key);
        }
        (_, None) => return Err(Refusal::NullValue(key.clone())),
        (EditKind::Set, Some(value)) => {
            next.insert(key.to_string(), owner.recorded(key, value));
        }
        (EditKind::Append, Some(value)) => {
            let list = owner.list(image, settings, "APPEND", key, next)?;
            next.insert(key.to_string(), config::list::append(&list, value));
        }
        (EditKind::Subtract, Some(value)) => {
            let list = owner.list(image, settings, "SUBTRACT", key, next)?;
            next.insert(key.to_string(), config::list::subtract(&list, value));
        }
    }
    Ok(())
}

/// Counts the subscriptions of one request.
#[derive(Default)]
struct SubscriptionRoom {
    named_count: usize,
    created_count: usize,
}

impl SubscriptionRoom {
    /// Calls `alter`, which compiles patterns, unless the request has named too many subscriptions. Those that exist
    /// can be changed and deleted however many they are: earlier versions had no limit.
    fn admit(
        &mut self,
        image: &MetadataImage,
        resource: &Resource,
        alter: impl FnOnce() -> Result<Vec<MetadataRecord>, Refusal>,
    ) -> Result<Vec<MetadataRecord>, Refusal> {
        let kind = ResourceKind::ClientMetrics;
        if resource.kind != kind.to_wire() {
            return alter();
        }
        self.named_count += 1;
        if self.named_count > SUBSCRIPTIONS_MAX {
            return Err(Refusal::TooManySubscriptions);
        }
        let records = alter()?;
        if !records.is_empty() && image.configs_of(kind, &resource.name).is_none() {
            if image.config_resources(kind).count() + self.created_count >= SUBSCRIPTIONS_MAX {
                return Err(Refusal::TooManySubscriptions);
            }
            self.created_count += 1;
        }
        Ok(records)
    }
}
