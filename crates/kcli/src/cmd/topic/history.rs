//! A topic as it was, for `kcli topic describe --at`.

use std::collections::BTreeMap;

use client::Admin;
use client::admin::{ConfigEntry, ConfigSource, PartitionDetail, TopicDetail};
use inspect::timeline::{self, PastTopic, TopicHistoryResult};
use types::{TimestampMs, is_internal_topic};

use crate::failure::{CommandFailure, Result};
use crate::output::note;
use crate::time_spec;

/// A past state of a topic, in the same types as a current description.
pub(super) struct HistoricalTopic {
    pub(super) topic: TopicDetail,
    /// The configs that were set on the topic.
    pub(super) configs: Vec<ConfigEntry>,
    pub(super) min_isr: Option<usize>,
    /// Replicas that moves were adding, by partition.
    pub(super) adding: BTreeMap<i32, Vec<i32>>,
}

/// Asks the brokers.
pub(super) async fn topic(admin: &Admin, name: &str, at: TimestampMs) -> Result<HistoricalTopic> {
    let (topic, as_of) = match timeline::topic_at(admin, name, at).await? {
        TopicHistoryResult::Exactly { topic } => (topic, at),
        TopicHistoryResult::Earlier { topic, as_of } => {
            note(&format!(
                "warning: the brokers' history has a gap around that time; showing {name} as of {}",
                time_spec::display(as_of)
            ));
            (topic, as_of)
        }
        TopicHistoryResult::Nothing { since: Some(since) } => {
            let since = time_spec::display(since);
            return Err(CommandFailure::failed(format!(
                "the history of topics begins at {since}"
            )));
        }
        TopicHistoryResult::Nothing { since: None } => {
            return Err(CommandFailure::failed(
                "no broker has a topic history; see the broker logs for the reason",
            ));
        }
    };
    let topic = topic.ok_or_else(|| {
        CommandFailure::failed(format!(
            "there was no topic {name} at {}",
            time_spec::display(as_of)
        ))
        .hint(format!("see `kcli history topic/{name}`"))
    })?;
    Ok(convert(name, topic))
}

fn convert(name: &str, past: PastTopic) -> HistoricalTopic {
    let mut adding = BTreeMap::new();
    let partitions = (0..).zip(past.partitions).map(|(index, it)| {
        adding.insert(index, it.adding);
        PartitionDetail {
            index,
            leader: it.leader,
            leader_epoch: it.leader_epoch,
            replicas: it.replicas,
            isr: it.isr,
            elr: Some(it.elr),
            last_known_elr: Some(it.last_known_elr),
            offline_replicas: Vec::new(),
        }
    });
    let configs = past.configs.into_iter().map(|(name, value)| ConfigEntry {
        name,
        value: Some(value),
        source: ConfigSource::Topic,
        is_read_only: false,
        is_sensitive: false,
        synonyms: Vec::new(),
        documentation: None,
    });
    HistoricalTopic {
        topic: TopicDetail {
            name: name.to_owned(),
            id: past.id.parse().unwrap_or_default(),
            is_internal: is_internal_topic(name),
            partitions: partitions.collect(),
        },
        configs: configs.collect(),
        min_isr: past.min_isr,
        adding,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_past_topic_is_internal_if_metadata_responses_flag_it() {
        let past = PastTopic {
            id: String::new(),
            min_isr: None,
            configs: BTreeMap::new(),
            partitions: Vec::new(),
        };
        let is_internal = |name| convert(name, past.clone()).topic.is_internal;
        assert!(is_internal("__consumer_offsets"));
        assert!(is_internal("__transaction_state"));
        assert!(!is_internal("_schemas"));
        assert!(!is_internal("orders"));
    }
}
