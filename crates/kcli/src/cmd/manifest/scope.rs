//! The names that a manifest manages.

use inspect::access::acls::is_topic_character;
use security::acl::{Acl, ResourceKind};
use security::quota::Clients;

/// The resources that a file may list, and that `--prune` may delete. The default contains everything.
#[derive(Debug, Default, PartialEq)]
pub(super) struct ManifestScope {
    /// Empty for all names.
    pub(super) prefixes: Vec<String>,
    pub(super) exclude_prefixes: Vec<String>,
}

impl ManifestScope {
    pub(super) fn contains(&self, name: &str) -> bool {
        let has_any = |prefixes: &[String]| prefixes.iter().any(|prefix| name.starts_with(prefix));
        (self.prefixes.is_empty() || has_any(&self.prefixes)) && !has_any(&self.exclude_prefixes)
    }

    /// Whether it contains what has no name: broker configs, ACLs on the cluster, and default and IP quotas.
    pub(super) fn contains_cluster(&self) -> bool {
        self.prefixes.is_empty()
    }

    pub(super) fn contains_acl(&self, acl: &Acl) -> bool {
        match acl.resource {
            ResourceKind::Cluster => self.contains_cluster(),
            _ => self.contains(&acl.name),
        }
    }

    pub(super) fn contains_quota(&self, entity: &Clients) -> bool {
        let name = entity
            .user
            .iter()
            .chain(&entity.client_id)
            .find_map(|part| part.name());
        name.map_or(self.contains_cluster(), |name| self.contains(name))
    }
}

/// Parses a prefix. An exclusion such as `app-*` would match nothing, and so protect nothing.
pub(super) fn prefix(text: &str) -> Result<String, String> {
    if text.is_empty() || !text.chars().all(is_topic_character) {
        return Err(format!(
            "{text:?} is not a prefix: expected ASCII letters, digits, '.', '_' and '-', without wildcards"
        ));
    }
    Ok(text.to_owned())
}
