//! One topic: its partitions, its configs, and the groups that read it.

use axum::Json;
use axum::extract::{Path, State};
use client::Admin;
use client::admin::{ConfigEntry, ConfigSource, Resource};
use config::ConfigKeyScope;
use futures_util::future::join5;
use inspect::groups::{TopicScope, TotalLag};
use inspect::offsets::known;
use inspect::remote_partitions::TieringSummary;
use inspect::survey::{ANSWER_WITHIN, ClusterSurvey, within};
use inspect::topics::TopicLogReports;
use inspect::{PartitionHealth, quantity};
use serde::Serialize;
use types::{OFFSETS_TOPIC, TopicPartition as Key};
use utoipa::ToSchema;

use super::list::{TopicFactsView, min_isr_of, remote_reports, state};
use super::replica_states::ReplicaStates;
use crate::api::config::with_hidden_keys;
use crate::api::groups::find::group_errors;
use crate::api::{Config, UnreachedBroker};
use crate::changes::only;
use crate::{AppState, RequestUser, Result};

/// A topic with its partitions, configs and consumer groups.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
#[schema(as = TopicDetail)]
pub(super) struct TopicDetailView {
    #[serde(flatten)]
    facts: TopicFactsView,
    #[schema(required)]
    min_in_sync_replicas: Option<usize>,
    partitions: Vec<TopicPartitionView>,
    /// Sorted by name. Empty if the user is not authorized to describe the topic's configs.
    configs: Vec<TopicConfigView>,
    /// The groups that have committed offsets or assigned partitions in the topic.
    groups: Vec<TopicReader>,
    unreachable: Vec<UnreachedBroker>,
    /// Why some groups could not be described, and may be missing from `groups`; at most 20.
    errors: Vec<String>,
}

/// A partition of a topic.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
#[schema(as = TopicPartition)]
struct TopicPartitionView {
    partition: i32,
    /// The ID of the leader; -1 if there is none.
    leader: i32,
    leader_epoch: i32,
    replicas: Vec<i32>,
    in_sync_replicas: Vec<i32>,
    eligible_leader_replicas: Vec<i32>,
    offline_replicas: Vec<i32>,
    state: PartitionHealth,
    /// The log start offset.
    #[schema(required)]
    earliest: Option<i64>,
    /// The high watermark: the offset of the next record.
    #[schema(required)]
    latest: Option<i64>,
    /// The size of the largest replica.
    #[schema(required)]
    size_bytes: Option<i64>,
    /// Null if the node that responds has no bucket.
    #[schema(required)]
    tiering: Option<TieringSummary>,
}

/// A config of a topic.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
#[schema(as = TopicConfig)]
struct TopicConfigView {
    #[serde(flatten)]
    config: Config,
    /// The value that applies if the topic does not override it.
    #[schema(required)]
    default_value: Option<String>,
    /// `defaultValue` with a unit, such as `7d`.
    #[schema(required)]
    readable_default_value: Option<String>,
}

impl From<ConfigEntry> for TopicConfigView {
    fn from(entry: ConfigEntry) -> Self {
        let default_value = default_value(&entry);
        let default = default_value.as_deref();
        Self {
            readable_default_value: default.and_then(|value| quantity::exact(&entry.name, value)),
            default_value,
            config: Config::new(ConfigKeyScope::Topic, entry),
        }
    }
}

/// A group that consumes a topic.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
struct TopicReader {
    group: String,
    state: String,
    /// The group's total lag in the partitions of this topic whose lag is known.
    #[schema(required)]
    lag: Option<i64>,
    /// The number of partitions of this topic in which the lag is unknown.
    unknown_partitions: usize,
}

/// Describes a topic with its partitions, its configs and the groups that read it.
#[utoipa::path(
    get, path = "/topics/{topic}", params(("topic" = String, Path)), responses((status = OK, body = TopicDetailView))
)]
pub(super) async fn topic(
    State(app): State<AppState>,
    user: RequestUser,
    Path(name): Path<String>,
) -> Result<Json<TopicDetailView>> {
    let admin = user.admin();
    let (survey, topic) = ClusterSurvey::of_topic(admin, &name).await?;
    let names = std::slice::from_ref(&name);
    let (logs, remote, configs, described, (groups, errors)) = Box::pin(join5(
        TopicLogReports::of(&survey, &[&topic]),
        remote_reports(&app, &survey, &[&topic]),
        configs(admin, &name),
        within(
            ANSWER_WITHIN,
            "describe partitions",
            admin.describe_topics(names),
        ),
        readers(&survey, &name, topic.partitions.len()),
    ))
    .await;
    let states = Box::pin(ReplicaStates::of(&user, &survey)).await?;
    let (topic, regular) = (states.current(&topic), states.regular(&topic));
    let lost = user.lost_coordinators(OFFSETS_TOPIC);
    let described = described.and_then(only).map(|it| it.partitions);
    let mut eligible = described.unwrap_or_default().into_iter().map(|it| it.elr);
    let remote = remote.as_ref();
    let min_isr = min_isr_of(&configs);
    let partitions = topic.partitions.iter().map(|it| {
        let key = Key::new(topic.name.clone(), it.index);
        TopicPartitionView {
            partition: it.index,
            leader: it.leader,
            leader_epoch: it.leader_epoch,
            replicas: it.replicas.clone(),
            in_sync_replicas: it.isr.clone(),
            eligible_leader_replicas: eligible.next().flatten().unwrap_or_default(),
            offline_replicas: it.offline_replicas.clone(),
            state: state(regular.partition(it.index).unwrap_or(it), min_isr),
            earliest: known(&logs.starts, &key),
            latest: known(&logs.ends, &key),
            size_bytes: logs.size_bytes(&key),
            tiering: remote.map(|remote| remote.partition(&name, it.index)),
        }
    });
    Ok(Json(TopicDetailView {
        facts: TopicFactsView::new(regular, &logs, remote, &configs),
        min_in_sync_replicas: min_isr,
        partitions: partitions.collect(),
        configs: configs.into_iter().map(TopicConfigView::from).collect(),
        groups,
        errors,
        unreachable: UnreachedBroker::all([survey.unreached(), lost].concat()),
    }))
}

/// Empty if the user may not describe the configs.
pub(super) async fn configs(admin: &Admin, name: &str) -> Vec<ConfigEntry> {
    let resource = Resource::topic(name);
    let asked = admin.describe_configs(&resource, true);
    let described = within(ANSWER_WITHIN, "describe configs", asked).await;
    let complete = described.map(|entries| with_hidden_keys(ConfigKeyScope::Topic, entries));
    complete.unwrap_or_default()
}

/// The groups that read the topic, and the errors of those that could not be described.
async fn readers(
    survey: &ClusterSurvey,
    topic: &str,
    partition_count: usize,
) -> (Vec<TopicReader>, Vec<String>) {
    let scope = TopicScope::new(topic, partition_count);
    let listed = survey.groups_of_topic(topic).await;
    let group_lags = survey.group_lags_in(&listed, Some(&scope)).await;
    let errors = group_errors(&group_lags);
    let readers = group_lags.into_values().flatten().filter_map(|group_lag| {
        let read = Some(group_lag.in_topic(topic)).filter(|it| !it.is_empty())?;
        let total = TotalLag::from_iter(read);
        Some(TopicReader {
            lag: total.known,
            unknown_partitions: total.unknown_count,
            group: group_lag.group.group_id,
            state: group_lag.group.state,
        })
    });
    (readers.collect(), errors)
}

/// A broker's config may have another unit than the topic's, as `log.retention.hours` has for `retention.ms`.
fn default_value(entry: &ConfigEntry) -> Option<String> {
    if entry.source != ConfigSource::Topic {
        return entry.value.clone();
    }
    let mut synonyms = entry.synonyms.iter();
    let Some(below) = synonyms.find(|it| it.source != ConfigSource::Topic) else {
        // Brokers list no synonym for a key like `log.retention.ms`, which has no default of its own.
        let key = config::key(ConfigKeyScope::Topic, &entry.name)?;
        return key.default_text().map(str::to_owned);
    };
    let value = below.value.as_ref()?;
    let unit_ms = match below.name.rsplit('.').next() {
        Some("hours") => 3_600_000,
        Some("minutes") => 60_000,
        _ => return Some(value.clone()),
    };
    // -1 is "for ever" in every unit.
    let ms = value.parse::<i64>().ok()?.saturating_mul(unit_ms).max(-1);
    Some(ms.to_string())
}

#[cfg(test)]
mod tests {
    use client::admin::ConfigSynonym;

    use super::*;

    #[test]
    fn a_default_is_told_in_the_unit_of_the_topics_config() {
        let synonym = |name: &str, value: &str, source| ConfigSynonym {
            name: name.to_owned(),
            value: Some(value.to_owned()),
            source,
        };
        for (name, value, wanted) in [
            ("log.retention.hours", "168", "604800000"),
            ("log.retention.minutes", "-1", "-1"),
            ("log.retention.ms", "7", "7"),
        ] {
            let entry = ConfigEntry {
                name: "retention.ms".to_owned(),
                value: Some("5".to_owned()),
                source: ConfigSource::Topic,
                is_read_only: false,
                is_sensitive: false,
                synonyms: vec![
                    synonym("retention.ms", "5", ConfigSource::Topic),
                    synonym(name, value, ConfigSource::Default),
                ],
                documentation: None,
            };
            assert_eq!(default_value(&entry).as_deref(), Some(wanted));
        }
    }
}
