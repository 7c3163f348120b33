//! `UpdateFeatures`: changes the finalized levels of features.

use std::collections::BTreeMap;

use metadata::feature::{FeatureDefinition, RAUDAL_VERSION, feature};
use metadata::{MetadataImage, MetadataRecord, SupportedLevels, v1};
use protocol::Str;
use types::NodeId;

use super::ControllerResult;

/// A feature and its new level.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FeatureUpdate {
    /// The feature.
    pub feature: Str,
    /// The requested level; 0 switches the feature off.
    pub level: i16,
    /// The direction in which the level may change.
    pub kind: UpgradeKind,
}

/// A controller, voter or observer, and the feature levels that it has announced.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct QuorumMember {
    /// The controller's id.
    pub id: NodeId,
    /// The supported levels. Empty if the controller does not answer.
    pub features: BTreeMap<String, SupportedLevels>,
}

impl QuorumMember {
    /// Whether the controller certainly serves this level of the feature.
    #[must_use]
    pub fn serves(&self, feature: &FeatureDefinition, level: i16) -> bool {
        let levels = self.features.get(feature.name);
        levels.is_some_and(|levels| (levels.min..=levels.max).contains(&level))
    }
}

/// The direction in which a level may change.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum UpgradeKind {
    /// Up only.
    Upgrade,
    /// Down, unless metadata would be lost.
    SafeDowngrade,
    /// Down, even if metadata is lost.
    UnsafeDowngrade,
    /// An unknown type.
    Unknown(i8),
}

/// Why the whole request is refused.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "The update failed for all features since the following feature had an error: Invalid update \
     version {level} for feature {feature}. {reason}"
)]
pub struct UpdateFeaturesError {
    /// The feature.
    pub feature: Str,
    /// The requested level.
    pub level: i16,
    /// Why this update is refused.
    pub reason: FeatureUpdateError,
}

/// Why one update is refused.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum FeatureUpdateError {
    /// The feature is named twice.
    #[error("The feature is listed more than once.")]
    Duplicate,
    /// The type of upgrade is unknown.
    #[error("The controller does not support the given upgrade type.")]
    UpgradeKind,
    /// The level is below zero.
    #[error("A feature version cannot be less than 0.")]
    Negative,
    /// This controller does not know the feature.
    #[error("Local controller {0} does not support this feature.")]
    UnknownFeature(NodeId),
    /// This controller does not serve the level.
    #[error("Local controller {controller} only supports versions {min}-{max}")]
    Unsupported {
        /// The controller's id.
        controller: NodeId,
        /// The lowest level.
        min: i16,
        /// The highest level.
        max: i16,
    },
    /// Some nodes do not serve the level, or do not announce that they do.
    #[error("{}", missing(.brokers, .controllers))]
    UnsupportedByNodes {
        /// The brokers.
        brokers: Vec<NodeId>,
        /// The controllers.
        controllers: Vec<NodeId>,
    },
    /// The level would decrease, which the request does not allow.
    #[error(
        "Can't downgrade the version of this feature without setting the upgrade type to either \
         safe or unsafe downgrade."
    )]
    Downgrade,
    /// The cluster has records that lower levels do not know.
    #[error("The cluster is at version {0} of this feature, which cannot be downgraded.")]
    Final(i16),
}

/// Names the nodes that must be upgraded first.
fn missing(brokers: &[NodeId], controllers: &[NodeId]) -> String {
    if let ([broker], []) = (brokers, controllers) {
        return format!("Broker {broker} does not support this version; upgrade it first.");
    }
    let brokers = brokers.iter().map(|id| format!("broker {id}"));
    let controllers = controllers.iter().map(|id| format!("controller {id}"));
    let nodes: Vec<String> = brokers.chain(controllers).collect();
    let nodes = nodes.join(", ");
    format!(
        "Not all nodes have reported support for this version; upgrade and start these first: \
         {nodes}."
    )
}

/// Decides an `UpdateFeatures` request: all updates are made, or none. `controller` is this node, `quorum` all
/// controllers. With `validate_only`, everything is checked and nothing is recorded.
///
/// # Errors
/// The first update that is refused.
pub fn update_features(
    image: &MetadataImage,
    controller: NodeId,
    quorum: &[QuorumMember],
    updates: &[FeatureUpdate],
    validate_only: bool,
) -> Result<ControllerResult<()>, UpdateFeaturesError> {
    let mut levels: BTreeMap<&str, i16> = BTreeMap::new();
    for update in updates {
        let is_new = levels.insert(&update.feature, update.level).is_none();
        let checked = match is_new {
            true => check(image, controller, quorum, update),
            false => Err(FeatureUpdateError::Duplicate),
        };
        checked.map_err(|reason| UpdateFeaturesError {
            feature: update.feature.clone(),
            level: update.level,
            reason,
        })?;
    }
    if validate_only {
        return Ok(ControllerResult::only(()));
    }
    let changed = levels
        .into_iter()
        .filter(|(name, level)| image.feature_level(name) != *level);
    let records = changed.map(|(name, level)| {
        let name = name.to_owned();
        let level = i32::from(level);
        MetadataRecord::from(v1::FeatureLevel { name, level })
    });
    Ok(ControllerResult {
        records: records.collect(),
        response: (),
    })
}

/// Checks one update.
fn check(
    image: &MetadataImage,
    controller: NodeId,
    quorum: &[QuorumMember],
    update: &FeatureUpdate,
) -> Result<(), FeatureUpdateError> {
    if let UpgradeKind::Unknown(_) = update.kind {
        return Err(FeatureUpdateError::UpgradeKind);
    }
    let level = update.level;
    if level < 0 {
        return Err(FeatureUpdateError::Negative);
    }
    let known = feature(&update.feature).ok_or(FeatureUpdateError::UnknownFeature(controller))?;
    let current = image.feature_level(known.name);
    if known.name == RAUDAL_VERSION && level < current {
        return Err(FeatureUpdateError::Final(current));
    }
    let FeatureDefinition {
        min_level: min,
        max_level: max,
        ..
    } = *known;
    if !(min..=max).contains(&level) {
        return Err(FeatureUpdateError::Unsupported {
            controller,
            min,
            max,
        });
    }
    let brokers = image.brokers().filter(|broker| {
        let supported = broker.features.get(known.name);
        level > 0 && !supported.is_some_and(|levels| (levels.min..=levels.max).contains(&level))
    });
    let brokers: Vec<NodeId> = brokers.map(|broker| broker.id).collect();
    // All controllers serve a level that is finalized already.
    let controllers = quorum
        .iter()
        .filter(|member| level != current && level > 0 && !member.serves(known, level));
    let controllers: Vec<NodeId> = controllers.map(|member| member.id).collect();
    if !(brokers.is_empty() && controllers.is_empty()) {
        return Err(FeatureUpdateError::UnsupportedByNodes {
            brokers,
            controllers,
        });
    }
    if level < current && update.kind == UpgradeKind::Upgrade {
        return Err(FeatureUpdateError::Downgrade);
    }
    Ok(())
}
