//! The names of topics in the target, and of MirrorMaker's own topics.

use types::TopicPartition;

/// The topic of heartbeats in the cluster that they are written to.
pub(crate) const HEARTBEATS: &str = "heartbeats";

/// Whether a topic may hold the state of a mirror, whichever separator that mirror uses.
#[must_use]
pub fn is_mirror_state_topic(topic: &str) -> bool {
    is_mm2_topic(topic) || (topic.contains("checkpoints") && topic.ends_with("internal"))
}

fn is_mm2_topic(topic: &str) -> bool {
    topic.starts_with("mm2") && topic.ends_with("internal")
}

/// The naming of topics in the target, from `replication.policy.*`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct ReplicationPolicy {
    pub(crate) renamed: RenamedTopics,
    /// The separator between an alias and a topic name.
    pub(crate) separator: String,
    /// The separator in the names of the offset syncs and checkpoints topics.
    pub(crate) internal_separator: String,
}

/// Which topics get the source's alias before their name.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum RenamedTopics {
    /// `DefaultReplicationPolicy`.
    All,
    /// `IdentityReplicationPolicy`.
    Heartbeats,
    /// No topic is renamed, as in a migration or with `preserve.offsets`.
    None,
}

impl Default for ReplicationPolicy {
    fn default() -> Self {
        Self {
            renamed: RenamedTopics::All,
            separator: ".".to_owned(),
            internal_separator: ".".to_owned(),
        }
    }
}

impl ReplicationPolicy {
    /// The name of the copy of a topic.
    pub(crate) fn remote(&self, source_alias: &str, topic: &str) -> String {
        match self.keeps_name(topic) {
            true => topic.to_owned(),
            false => format!("{source_alias}{}{topic}", self.separator),
        }
    }

    /// The topic of which this one is the copy, if it can be a copy from that source.
    pub(crate) fn original<'t>(&self, source_alias: &str, topic: &'t str) -> Option<&'t str> {
        match self.keeps_name(topic) {
            true => Some(topic),
            false => topic
                .strip_prefix(source_alias)?
                .strip_prefix(&*self.separator),
        }
    }

    /// As [`Self::original`], for a partition.
    pub(crate) fn original_partition(
        &self,
        source_alias: &str,
        copy: &TopicPartition,
    ) -> Option<TopicPartition> {
        let topic = self.original(source_alias, &copy.topic)?;
        Some(TopicPartition::new(topic, copy.partition))
    }

    /// Whether the name says that the records have been in this cluster before.
    pub(crate) fn has_been_in(&self, alias: &str, topic: &str) -> bool {
        let has_aliases = !self.keeps_name(topic);
        let aliases = topic.rsplit_once(&*self.separator).filter(|_| has_aliases);
        aliases.is_some_and(|(all, _name)| all.split(&*self.separator).any(|it| it == alias))
    }

    fn keeps_name(&self, topic: &str) -> bool {
        match self.renamed {
            RenamedTopics::All => false,
            RenamedTopics::Heartbeats => !self.is_heartbeats(topic),
            RenamedTopics::None => true,
        }
    }

    pub(crate) fn is_heartbeats(&self, topic: &str) -> bool {
        topic.rsplit(&*self.separator).next() == Some(HEARTBEATS)
    }

    /// Whether the topic belongs to a cluster or to a mirror.
    pub(crate) fn is_internal(&self, topic: &str) -> bool {
        let separator = &self.internal_separator;
        let is_checkpoints = topic.ends_with(&format!("{separator}checkpoints{separator}internal"));
        is_mm2_topic(topic) || is_checkpoints || topic.starts_with("__") || topic.starts_with('.')
    }

    /// The topic of offset syncs, which is named after the cluster that it is not in.
    pub(crate) fn offset_syncs(&self, other_alias: &str) -> String {
        let separator = &self.internal_separator;
        format!("mm2-offset-syncs{separator}{other_alias}{separator}internal")
    }

    pub(crate) fn checkpoints(&self, source_alias: &str) -> String {
        let separator = &self.internal_separator;
        format!("{source_alias}{separator}checkpoints{separator}internal")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_tells_the_clusters_that_a_record_came_through() {
        let naming = ReplicationPolicy::default();
        assert_eq!(naming.remote("A", "C.orders"), "A.C.orders");
        assert_eq!(naming.original("A", "A.C.orders"), Some("C.orders"));
        assert_eq!(naming.original("A", "AB.orders"), None);
        assert!(naming.has_been_in("C", "A.C.orders"));
        assert!(!naming.has_been_in("orders", "A.C.orders"));
    }

    #[test]
    fn only_heartbeats_are_renamed_where_topics_keep_their_names() {
        let naming = ReplicationPolicy {
            renamed: RenamedTopics::Heartbeats,
            ..ReplicationPolicy::default()
        };
        assert_eq!(naming.remote("A", "B.orders"), "B.orders");
        assert!(!naming.has_been_in("B", "B.orders"));
        assert_eq!(naming.remote("A", "heartbeats"), "A.heartbeats");
        assert!(naming.has_been_in("B", "B.heartbeats"));
    }
}
