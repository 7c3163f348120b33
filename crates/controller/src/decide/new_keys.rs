//! Configs that nodes of the former version do not know.

use config::{ConfigError, ConfigKeyScope};
use metadata::MetadataImage;
use metadata::feature::RaudalVersion;

/// Refuses such configs while the cluster may have nodes of the former version. A controller of that version would
/// refuse all further changes of a topic or group with such a config, and a leader would ignore it.
pub(super) fn check<'k>(
    image: &MetadataImage,
    scope: ConfigKeyScope,
    names: impl IntoIterator<Item = &'k str>,
) -> Result<(), ConfigError> {
    let version = RaudalVersion::of(image);
    let mut keys = names
        .into_iter()
        .filter_map(|name| config::key(scope, name));
    match keys.find(|key| {
        key.since_level()
            .is_some_and(|level| !version.knows_keys_since(level))
    }) {
        Some(key) => Err(ConfigError::Conflict(format!(
            "{} can be set once the cluster is at version {} of raudal.version; upgrade all nodes, then run: \
             kcli cluster upgrade",
            key.name(),
            key.since_level().unwrap_or_default()
        ))),
        None => Ok(()),
    }
}
