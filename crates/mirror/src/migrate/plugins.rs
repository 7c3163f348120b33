//! Finds the source's Java plug-ins that restrict clients, because their rules are not migrated.

use client::admin::Resource;
use config::security_keys::{AUTHORIZER_CLASSES, may_be_ignored, replacement};

use crate::AliasedCluster;

/// Asks one broker. Returns nothing if the principal may not describe it, which a migration does not require.
pub(super) async fn remarks(source: &AliasedCluster) -> Vec<String> {
    let Ok(cluster) = source.admin.describe_cluster().await else {
        return Vec::new();
    };
    let broker = Resource::broker(cluster.controller_id);
    let configs = source
        .admin
        .describe_configs(&broker, false)
        .await
        .unwrap_or_default();
    configs
        .iter()
        .filter_map(|entry| remark(&entry.name, entry.value.as_deref()?))
        .collect()
}

fn remark(key: &str, class: &str) -> Option<String> {
    let remedy = match key {
        "authorizer.class.name" if !AUTHORIZER_CLASSES.contains(&class) => "replace it with ACLs",
        _ => replacement(key)?,
    };
    (!may_be_ignored(key, class))
        .then(|| format!("the rules of {key}={class} are not migrated; in the target, {remedy}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_custom_classes_that_restrict_clients_get_a_remark() {
        for key in ["authorizer.class.name", "create.topic.policy.class.name"] {
            assert!(remark(key, "com.example.Own").unwrap().contains(key));
            assert_eq!(remark(key, ""), None);
        }
        assert_eq!(
            remark(
                "authorizer.class.name",
                "kafka.security.authorizer.AclAuthorizer"
            ),
            None
        );
        assert_eq!(remark("metric.reporters", "com.example.Own"), None);
    }
}
