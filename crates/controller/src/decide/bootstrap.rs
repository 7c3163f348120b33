//! The first records of a controller that becomes active.

use metadata::feature::FEATURES;
use metadata::{ConfigResourceType, MetadataImage, MetadataRecord, v1};
use types::NodeId;

use super::fields::new_uuid;
use super::{ControllerResult, ControllerSettings, migration};

/// Configs that elections depend on, and that may be set in a node's file. All nodes must derive the same leaders, so
/// the first active controller records the value of its own file for the cluster.
const SHARED_KEYS: &[&str] = &["min.insync.replicas"];

/// The result of an activation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ControllerActivation {
    /// The controller epoch, higher than any before.
    pub epoch: i32,
    /// The cluster's id.
    pub cluster_id: String,
}

/// Why a controller must not become active.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ActivationError {
    /// The metadata log belongs to another cluster.
    #[error(
        "this node was formatted for cluster {formatted}, but the metadata log belongs to \
         cluster {log}; check metadata.log.dir and controller.quorum.voters"
    )]
    ClusterId {
        /// The id in the node's `meta.properties`.
        formatted: String,
        /// The id in the metadata log.
        log: String,
    },
    /// The epoch has reached its maximum, after two billion elections.
    #[error("the controller epoch {0} has reached its maximum")]
    EpochsExhausted(i32),
}

/// Decides the first records of an active controller: the cluster's id, feature levels and users if the cluster is new,
/// the migration of metadata that an earlier version has written, and in any case a higher controller epoch.
///
/// `cluster_id` is the id that this node was formatted with, or that it chose.
///
/// # Errors
/// This node must not become active.
pub fn activate(
    image: &MetadataImage,
    settings: &ControllerSettings,
    random: &mut dyn rand::Rng,
    node_id: NodeId,
    cluster_id: Option<&str>,
) -> Result<ControllerResult<ControllerActivation>, ActivationError> {
    let mut records = Vec::new();
    let cluster_id = match (image.cluster_id(), cluster_id) {
        (Some(log), Some(formatted)) if log != formatted => {
            return Err(ActivationError::ClusterId {
                formatted: formatted.to_owned(),
                log: log.to_owned(),
            });
        }
        (Some(log), _) => log.to_owned(),
        (None, formatted) => {
            let id = formatted.map_or_else(|| new_uuid(random).to_string(), str::to_owned);
            records.push(v1::ClusterId { id: id.clone() }.into());
            records.extend(first_records(image, settings));
            id
        }
    };
    records.extend(migration::records(image));
    records.extend(without_blanks(image));
    // The first epoch is 1, as in Kafka.
    let current = image.controller().map_or(0, |active| active.epoch);
    let epoch = current
        .checked_add(1)
        .ok_or(ActivationError::EpochsExhausted(current))?;
    let change = v1::ControllerChange {
        node_id: node_id.0,
        epoch,
    };
    records.push(change.into());
    let response = ControllerActivation { epoch, cluster_id };
    Ok(ControllerResult { records, response })
}

/// Corrects values that earlier versions recorded with the blanks around them. Replay ignores a `min.insync.replicas`
/// with blanks.
fn without_blanks(image: &MetadataImage) -> impl Iterator<Item = MetadataRecord> {
    let kinds = [ConfigResourceType::Broker, ConfigResourceType::Topic].into_iter();
    let resources = kinds.flat_map(|kind| {
        let resources = image.config_resources(kind);
        resources.map(move |(name, set)| (kind, name, set))
    });
    resources.flat_map(|(kind, name, set)| {
        SHARED_KEYS.iter().filter_map(move |key| {
            let value = set.get(key)?;
            let config = v1::Config {
                resource_type: i32::from(kind.to_wire()),
                resource_name: name.to_owned(),
                key: (*key).to_owned(),
                value: Some(value.trim().to_owned()),
            };
            (value.trim() != value).then(|| config.into())
        })
    })
}

fn first_records(image: &MetadataImage, settings: &ControllerSettings) -> Vec<MetadataRecord> {
    let features = FEATURES
        .iter()
        .filter(|feature| feature.default_level > 0 && image.feature_level(feature.name) == 0)
        .map(|feature| {
            v1::FeatureLevel {
                name: feature.name.to_owned(),
                level: i32::from(feature.default_level),
            }
            .into()
        });
    let configs = SHARED_KEYS
        .iter()
        .filter(|key| image.config(ConfigResourceType::Broker, "", key).is_none())
        .filter_map(|key| {
            let value = settings.file.get(key)?;
            let config = v1::Config {
                resource_type: v1::ResourceType::Broker.into(),
                resource_name: String::new(),
                key: (*key).to_owned(),
                value: Some(value.trim().to_owned()),
            };
            Some(config.into())
        });
    let users = settings.first_users.iter();
    let users = users.map(|it| v1::ScramCredential::new(&it.name, it.hash, &it.credential).into());
    features.chain(configs).chain(users).collect()
}
