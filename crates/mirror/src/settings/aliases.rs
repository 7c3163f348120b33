//! `source.cluster.alias` and `target.cluster.alias`: another name for a cluster than the one in `clusters`.
//!
//! As in MirrorMaker 2, the alias is used in the names of copies, checkpoints and offset syncs, and in stored positions.
//! The topic of the positions and the group of the flow keep the name from `clusters`.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::FlowConfig;
use super::reader::{MirrorConfigReader, MirrorKeyError};

/// Why an alias or a separator must not be empty.
pub(super) const EMPTY: &str = "it is empty; to keep the names of topics, remove the empty aliases and separator, and set \
                                replication.policy.class = org.apache.kafka.connect.mirror.IdentityReplicationPolicy";

/// The alias of each cluster of an enabled flow, by its name in `clusters`.
pub(super) struct ClusterAliases(BTreeMap<Arc<str>, Arc<str>>);

impl ClusterAliases {
    /// Reads the aliases of all flows.
    ///
    /// # Errors
    /// Clusters and aliases do not correspond one to one. The name of a copy would then not tell which cluster its
    /// records come from, and they would be copied back.
    pub(super) fn read(
        reader: &MirrorConfigReader<'_>,
        flows: &[FlowConfig],
    ) -> Result<Self, MirrorKeyError> {
        let mut aliases = BTreeMap::<Arc<str>, Arc<str>>::new();
        for flow in flows {
            for (side, site) in [("source", &flow.source), ("target", &flow.target)] {
                let (cluster, prefix) = (&site.alias, format!("{side}.cluster."));
                let of_flow = format!("{}.{prefix}", flow.name());
                let keys = reader.under(vec![of_flow, format!("{cluster}."), prefix]);
                let given = keys.get("alias", |text| check(text, flow))?;
                let alias = given.unwrap_or_else(|| Arc::clone(cluster));
                if flow.is_enabled
                    && *aliases
                        .entry(Arc::clone(cluster))
                        .or_insert(Arc::clone(&alias))
                        != alias
                {
                    let reason = format!(
                        "cluster {cluster} is `{alias}` in {} and `{}` in another flow; give it one alias for all flows \
                         with {cluster}.alias",
                        flow.name(),
                        aliases[cluster]
                    );
                    return Err(MirrorKeyError::new(
                        &format!("{side}.cluster.alias"),
                        reason,
                    ));
                }
            }
        }
        let aliases = Self(aliases);
        for flow in flows {
            let (source, target) = (&flow.source.alias, &flow.target.alias);
            let alias = aliases.of(source);
            if alias == aliases.of(target) {
                let reason = format!(
                    "{source} and {target} both have the alias `{alias}`; each cluster needs its own"
                );
                return Err(MirrorKeyError::new("source.cluster.alias", reason));
            }
        }
        Ok(aliases)
    }

    fn of(&self, cluster: &Arc<str>) -> Arc<str> {
        Arc::clone(self.0.get(cluster).unwrap_or(cluster))
    }

    /// Gives the clusters their aliases.
    pub(super) fn apply(&self, flows: &mut [FlowConfig]) {
        for flow in flows {
            flow.source.alias = self.of(&flow.source.alias);
            flow.target.alias = self.of(&flow.target.alias);
        }
    }
}

/// Whether the text may be a part of a topic's name.
pub(super) fn is_fit_for_topics(text: &str) -> bool {
    let is_legal = |c: char| c.is_ascii_alphanumeric() || "-_.".contains(c);
    text.chars().all(is_legal)
}

fn check(alias: &str, flow: &FlowConfig) -> Result<Arc<str>, String> {
    let separator = &flow.rules.naming.separator;
    if alias.is_empty() {
        Err(EMPTY.to_owned())
    } else if !is_fit_for_topics(alias) || alias.contains(separator) {
        Err(format!(
            "`{alias}` becomes part of topic names; use letters, digits, - and _, and not the \
             separator `{separator}`"
        ))
    } else {
        Ok(alias.into())
    }
}
