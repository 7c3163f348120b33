//! Compose files from the time of ZooKeeper. Where such a file describes one broker, that is a node of its own, which
//! needs no `ZooKeeper`. Where it describes several, the broker cannot know the others, and each of them would be a
//! cluster of its own: then the node does not start, and says what to write instead.

use super::EnvironmentKeys;
use crate::properties::Properties;
use crate::server::StartupWarning;
use crate::server::missing_quorum::{KRAFT_KEYS, sign_of_several_brokers};

const CONNECT: &str = "zookeeper.connect";

/// Leaves the keys of `ZooKeeper` out, unless the node is one of several that know each other only by `ZooKeeper`.
pub(super) fn leave_out(
    keys: &mut EnvironmentKeys<'_>,
    file: &mut Properties,
    warnings: &mut Vec<StartupWarning>,
) {
    let connect = keys.remove(CONNECT).filter(|it| !it.value.is_empty());
    keys.retain(|key, _| !key.starts_with("zookeeper."));
    let Some(connect) = connect else { return };
    let text = |key: &str| keys.get(key).map(|it| it.value).or_else(|| file.get(key));
    let has_controllers = KRAFT_KEYS
        .iter()
        .any(|key| text(key).is_some_and(|it| !it.trim().is_empty()));
    if !has_controllers && sign_of_several_brokers(text).is_some() {
        // Refused when the configuration is checked.
        keys.insert(CONNECT.to_owned(), connect);
        return;
    }
    file.has_zookeeper_variable = true;
    let message = match has_controllers {
        true => "is ignored: the controllers store the metadata",
        false => {
            "is ignored: this node is a single-node cluster that stores its own metadata, and \
             does not need ZooKeeper"
        }
    };
    warnings.push(StartupWarning::new(connect.variable, message));
}
