//! The environment variables that lead clients to the cluster of `kcli dev run`, and to no other.

use std::collections::BTreeMap;
use std::env;
use std::ffi::OsString;

use lab::cluster::{LabNode, SavedCluster};

use crate::sources;

const REGISTRY_URL: &str = "SCHEMA_REGISTRY_URL";
const REST_PROXY_URL: &str = "REST_PROXY_URL";

/// The changes to the environment. An inherited variable that belongs to another cluster gets an empty value, which kcli
/// treats as unset.
pub(super) fn variables(cluster: &SavedCluster) -> BTreeMap<String, String> {
    let services = [REGISTRY_URL, REST_PROXY_URL].map(str::to_owned);
    let foreign = sources::connection_variables().chain(services);
    let inherited = foreign.filter(|name| env::var_os(name).is_some());
    let mut variables: BTreeMap<_, _> = inherited.map(|name| (name, String::new())).collect();
    let security = match &cluster.admin {
        Some(admin) => ("KCLI_COMMAND_CONFIG", admin.display().to_string()),
        // Overrides a `.kcli.toml` that describes a secured cluster.
        None => ("KCLI_SECURITY_PROTOCOL", "PLAINTEXT".to_owned()),
    };
    let own = [
        ("KAFKA_BOOTSTRAP_SERVERS", cluster.bootstrap()),
        ("KCLI_BOOTSTRAP_SERVER", cluster.bootstrap()),
        ("KCLI_DEV_DIR", cluster.dir.display().to_string()),
        security,
    ];
    let registry = cluster.nodes.iter().find_map(LabNode::registry);
    let rest_proxy = cluster.nodes.iter().find_map(LabNode::rest_proxy);
    let own = own
        .into_iter()
        .chain(registry.map(|url| (REGISTRY_URL, url)))
        .chain(rest_proxy.map(|url| (REST_PROXY_URL, url)));
    variables.extend(own.map(|(name, value)| (name.to_owned(), value)));
    variables
}

/// `PATH` with kcli's folder at its end, so that the command finds a kcli that was called by its path.
pub(super) fn path_with_kcli() -> Option<OsString> {
    let folder = env::current_exe().ok()?.parent()?.to_owned();
    env::join_paths(env::split_paths(&env::var_os("PATH")?).chain([folder])).ok()
}
