//! Version 3: the cluster, its brokers, and its topics with their partitions and configs.

use axum::extract::{FromRequestParts, Path, State};
use axum::http::request::Parts;
use axum::http::{HeaderMap, StatusCode};
use axum::{Extension, Json};
use client::admin::{AlterOp, ConfigEntry, ConfigSource, NewTopic};
use client::metadata::{Broker, Partition, Topic};
use serde::Deserialize;
use serde_json::{Value, json};
use utoipa::{IntoParams, ToSchema};

use super::body::{Body, address};
use super::topics::{find, resource};
use crate::changes::{carry_out, only};
use crate::service::{Refusal, Result};
use crate::{ApiError, App, Viewer};

/// The path of a topic.
#[derive(Debug, Deserialize, IntoParams)]
pub(super) struct AtTopic {
    #[expect(dead_code, reason = "for the description; `Cluster` checks it")]
    cluster: String,
    pub(super) topic: String,
}

/// The cluster that a path names, which is this one.
pub(super) struct Cluster {
    pub(super) id: String,
    pub(super) viewer: Viewer,
    pub(super) headers: HeaderMap,
}

impl FromRequestParts<App> for Cluster {
    type Rejection = Refusal;

    async fn from_request_parts(parts: &mut Parts, app: &App) -> Result<Self> {
        let all =
            <(Extension<Viewer>, State<App>, HeaderMap)>::from_request_parts(parts, app).await;
        let (viewer, app, headers) =
            all.map_err(|_never| Refusal::new(500, "The request has no user"))?;
        let id = app
            .node()
            .cluster_id()
            .ok_or_else(|| ApiError::starting(app.node().readiness()))?;
        let is_change =
            !parts.method.is_safe() && parts.uri.path().split('/').nth(6) != Some("records");
        if is_change && app.config().http.is_read_only {
            return Err(Refusal::new(
                40301,
                "This node changes no topics over HTTP: it has http.read.only",
            ));
        }
        match parts.uri.path().split('/').nth(3) {
            Some(named) if named != id => {
                Err(Refusal::new(404, format_args!("This is the cluster {id}")))
            }
            _ => Ok(Self {
                id,
                viewer: viewer.0,
                headers,
            }),
        }
    }
}

impl Cluster {
    fn link(&self, path: &[&str]) -> String {
        address(
            &self.viewer,
            &self.headers,
            &[&["v3", "clusters", &self.id], path].concat(),
        )
    }

    fn related(&self, path: &[&str]) -> Value {
        json!({ "related": self.link(path) })
    }

    /// Something at this path below the cluster.
    fn object(&self, kind: &str, path: &[&str], fields: Value) -> Value {
        let steps = path
            .chunks(2)
            .map(|step| format!("/{}", step.join("=").replacen("s=", "=", 1)));
        let name = format!("crn:///kafka={}{}", self.id, steps.collect::<String>());
        let head = json!({ "kind": kind, "metadata": { "self": self.link(path), "resource_name": name }, "cluster_id": self.id });
        [head, fields]
            .into_iter()
            .filter_map(|it| serde_json::from_value::<serde_json::Map<_, _>>(it).ok())
            .flatten()
            .collect()
    }

    fn list(&self, kind: &str, path: &[&str], data: impl Iterator<Item = Value>) -> Json<Value> {
        Json(
            json!({ "kind": kind, "metadata": { "self": self.link(path), "next": null }, "data": data.collect::<Value>() }),
        )
    }

    async fn itself(&self) -> Result<Value> {
        let controller = self
            .viewer
            .admin()
            .describe_cluster()
            .await?
            .controller_id
            .to_string();
        let links = json!({
            "controller": self.related(&["brokers", &controller]),
            "brokers": self.related(&["brokers"]),
            "topics": self.related(&["topics"]),
        });
        Ok(self.object("KafkaCluster", &[], links))
    }

    async fn brokers(&self) -> Result<Vec<Value>> {
        let shown = |Broker { id, address, rack }| {
            let fields = json!({ "broker_id": id, "host": address.host, "port": address.port, "rack": rack });
            self.object("KafkaBroker", &["brokers", &id.to_string()], fields)
        };
        let all = self
            .viewer
            .admin()
            .describe_cluster()
            .await?
            .brokers
            .into_iter();
        Ok(all
            .filter(|it| it.is_fenced != Some(true))
            .map(|it| shown(it.broker))
            .collect())
    }

    fn topic(&self, topic: &Topic) -> Value {
        let replica_count = topic.partitions.first().map_or(0, |it| it.replicas.len());
        self.topic_with(
            &topic.name,
            topic.is_internal,
            json!(topic.partitions.len()),
            json!(replica_count),
        )
    }

    fn topic_with(
        &self,
        name: &str,
        is_internal: bool,
        partition_count: Value,
        replica_count: Value,
    ) -> Value {
        let fields = json!({
            "topic_name": name,
            "is_internal": is_internal,
            "replication_factor": replica_count,
            "partitions_count": partition_count,
            "partitions": self.related(&["topics", name, "partitions"]),
            "configs": self.related(&["topics", name, "configs"]),
            "authorized_operations": [],
        });
        self.object("KafkaTopic", &["topics", name], fields)
    }

    fn partition(&self, topic: &str, partition: &Partition) -> Value {
        let index = partition.index;
        let leader = partition
            .has_leader()
            .then(|| self.related(&["brokers", &partition.leader.to_string()]));
        let fields = json!({ "topic_name": topic, "partition_id": index, "leader": leader });
        self.object(
            "KafkaPartition",
            &["topics", topic, "partitions", &index.to_string()],
            fields,
        )
    }

    async fn configs(&self, topic: &str) -> Result<Vec<Value>> {
        let shown = |entry: ConfigEntry| {
            let synonyms = entry.synonyms.iter();
            let synonyms = synonyms.map(
                |it| json!({ "name": it.name, "value": it.value, "source": it.source.name() }),
            );
            let fields = json!({
                "topic_name": topic,
                "name": entry.name,
                "value": entry.value,
                "is_default": entry.source == ConfigSource::Default,
                "is_read_only": entry.is_read_only,
                "is_sensitive": entry.is_sensitive,
                "source": entry.source.name(),
                "synonyms": synonyms.collect::<Value>(),
            });
            self.object(
                "KafkaTopicConfig",
                &["topics", topic, "configs", &entry.name],
                fields,
            )
        };
        let entries = self
            .viewer
            .admin()
            .describe_configs(&resource(topic), false)
            .await?;
        Ok(entries.into_iter().map(shown).collect())
    }

    async fn alter(&self, topic: &str, name: String, how: AlterOp) -> Result<StatusCode> {
        let change = async |admin: client::Admin| {
            Ok(admin
                .alter_configs(&resource(topic), &[(name, how)], false)
                .await)
        };
        carry_out(&self.viewer, change).await??;
        Ok(StatusCode::NO_CONTENT)
    }
}

/// A topic to create. What is left out is the cluster's default.
#[derive(Debug, Deserialize, ToSchema)]
pub(super) struct TopicToCreate {
    topic_name: String,
    partitions_count: Option<i32>,
    replication_factor: Option<i16>,
    configs: Option<Vec<NamedValue>>,
    validate_only: Option<bool>,
}

/// A config of a topic.
#[derive(Debug, Deserialize, ToSchema)]
pub(super) struct NamedValue {
    /// Left out where the path has it.
    name: Option<String>,
    value: String,
}

/// How many partitions a topic is to have.
#[derive(Debug, Deserialize, ToSchema)]
pub(super) struct PartitionCount {
    partitions_count: i32,
}

/// Lists this cluster, with its id.
#[utoipa::path(get, path = "/v3/clusters", responses((status = OK, body = Object)))]
pub(super) async fn list_clusters(cluster: Cluster) -> Result<Json<Value>> {
    let mut list = cluster.list(
        "KafkaClusterList",
        &[],
        [cluster.itself().await?].into_iter(),
    );
    list["metadata"]["self"] =
        address(&cluster.viewer, &cluster.headers, &["v3", "clusters"]).into();
    Ok(list)
}

/// Describes the cluster.
#[utoipa::path(get, path = "/v3/clusters/{cluster}", params(("cluster" = String, Path)), responses((status = OK, body = Object)))]
pub(super) async fn get_cluster(cluster: Cluster) -> Result<Json<Value>> {
    cluster.itself().await.map(Json)
}

/// Lists the brokers with their addresses.
#[utoipa::path(get, path = "/v3/clusters/{cluster}/brokers", params(("cluster" = String, Path)),
    responses((status = OK, body = Object)))]
pub(super) async fn list_brokers(cluster: Cluster) -> Result<Json<Value>> {
    Ok(cluster.list(
        "KafkaBrokerList",
        &["brokers"],
        cluster.brokers().await?.into_iter(),
    ))
}

/// Describes a broker.
#[utoipa::path(get, path = "/v3/clusters/{cluster}/brokers/{broker}",
    params(("cluster" = String, Path), ("broker" = i32, Path)), responses((status = OK, body = Object)))]
pub(super) async fn get_broker(
    cluster: Cluster,
    Path((_cluster, id)): Path<(String, i32)>,
) -> Result<Json<Value>> {
    let found = cluster
        .brokers()
        .await?
        .into_iter()
        .find(|it| it["broker_id"] == id);
    found
        .map(Json)
        .ok_or_else(|| Refusal::new(404, format_args!("There is no broker {id}")))
}

/// Lists the topics with their sizes.
#[utoipa::path(get, path = "/v3/clusters/{cluster}/topics", params(("cluster" = String, Path)),
    responses((status = OK, body = Object)))]
pub(super) async fn list_topics(cluster: Cluster) -> Result<Json<Value>> {
    let all = cluster.viewer.admin().client().all_topics().await?;
    let mut topics: Vec<_> = all.topics.values().filter(|it| !it.is_internal).collect();
    topics.sort_by_key(|it| &it.name);
    Ok(cluster.list(
        "KafkaTopicList",
        &["topics"],
        topics.into_iter().map(|it| cluster.topic(it)),
    ))
}

/// Creates a topic.
#[utoipa::path(post, path = "/v3/clusters/{cluster}/topics", params(("cluster" = String, Path)),
    request_body = TopicToCreate, responses((status = CREATED, body = Object)))]
pub(super) async fn create_topic(
    cluster: Cluster,
    Body(new, _held): Body<TopicToCreate>,
) -> Result<(StatusCode, Json<Value>)> {
    let configs = new.configs.into_iter().flatten();
    let topic = [NewTopic {
        name: new.topic_name,
        partition_count: new.partitions_count,
        replication_factor: new.replication_factor,
        assignment: Vec::new(),
        configs: configs
            .map(|it| (it.name.unwrap_or_default(), it.value))
            .collect(),
    }];
    let is_trial = new.validate_only == Some(true);
    let change = async |admin: client::Admin| admin.create_topics(&topic, is_trial).await.map(only);
    let made = carry_out(&cluster.viewer, change).await??;
    let shown = cluster.topic_with(
        &made.name,
        false,
        json!(made.partition_count),
        json!(made.replication_factor),
    );
    Ok((
        if is_trial {
            StatusCode::OK
        } else {
            StatusCode::CREATED
        },
        Json(shown),
    ))
}

/// Describes a topic by its size.
#[utoipa::path(get, path = "/v3/clusters/{cluster}/topics/{topic}", params(AtTopic), responses((status = OK, body = Object)))]
pub(super) async fn get_topic(cluster: Cluster, Path(at): Path<AtTopic>) -> Result<Json<Value>> {
    let topic = cluster
        .viewer
        .admin()
        .client()
        .fresh_topic(&at.topic)
        .await?;
    Ok(Json(cluster.topic(&topic)))
}

/// Adds partitions to a topic.
#[utoipa::path(patch, path = "/v3/clusters/{cluster}/topics/{topic}", params(AtTopic), request_body = PartitionCount,
    responses((status = OK, body = Object)))]
pub(super) async fn grow_topic(
    cluster: Cluster,
    Path(at): Path<AtTopic>,
    Body(wanted, _held): Body<PartitionCount>,
) -> Result<Json<Value>> {
    let mut shown = cluster.topic(
        &*cluster
            .viewer
            .admin()
            .client()
            .fresh_topic(&at.topic)
            .await?,
    );
    let change = async |admin: client::Admin| {
        admin
            .create_partitions(&at.topic, wanted.partitions_count, false)
            .await
    };
    carry_out(&cluster.viewer, change).await?;
    shown["partitions_count"] = wanted.partitions_count.into();
    Ok(Json(shown))
}

/// Deletes a topic with its records.
#[utoipa::path(delete, path = "/v3/clusters/{cluster}/topics/{topic}", params(AtTopic), responses((status = NO_CONTENT)))]
pub(super) async fn delete_topic(cluster: Cluster, Path(at): Path<AtTopic>) -> Result<StatusCode> {
    let change = async |admin: client::Admin| admin.delete_topics(&[at.topic]).await.map(only);
    carry_out(&cluster.viewer, change).await??;
    Ok(StatusCode::NO_CONTENT)
}

/// Lists the partitions of a topic with their leaders.
#[utoipa::path(get, path = "/v3/clusters/{cluster}/topics/{topic}/partitions", params(AtTopic),
    responses((status = OK, body = Object)))]
pub(super) async fn list_partitions(
    cluster: Cluster,
    Path(at): Path<AtTopic>,
) -> Result<Json<Value>> {
    let topic = cluster
        .viewer
        .admin()
        .client()
        .fresh_topic(&at.topic)
        .await?;
    let shown = topic
        .partitions
        .iter()
        .map(|it| cluster.partition(&at.topic, it));
    Ok(cluster.list(
        "KafkaPartitionList",
        &["topics", &at.topic, "partitions"],
        shown,
    ))
}

/// Describes a partition by its leader.
#[utoipa::path(get, path = "/v3/clusters/{cluster}/topics/{topic}/partitions/{partition}",
    params(AtTopic, ("partition" = i32, Path)), responses((status = OK, body = Object)))]
pub(super) async fn get_partition(
    cluster: Cluster,
    Path((_cluster, topic, index)): Path<(String, String, i32)>,
) -> Result<Json<Value>> {
    Ok(Json(cluster.partition(
        &topic,
        &find(cluster.viewer.admin(), &topic, index).await?,
    )))
}

/// Lists the configs of a topic.
#[utoipa::path(get, path = "/v3/clusters/{cluster}/topics/{topic}/configs", params(AtTopic),
    responses((status = OK, body = Object)))]
pub(super) async fn list_configs(cluster: Cluster, Path(at): Path<AtTopic>) -> Result<Json<Value>> {
    let configs = cluster.configs(&at.topic).await?.into_iter();
    Ok(cluster.list(
        "KafkaTopicConfigList",
        &["topics", &at.topic, "configs"],
        configs,
    ))
}

/// Shows a config of a topic.
#[utoipa::path(get, path = "/v3/clusters/{cluster}/topics/{topic}/configs/{name}",
    params(AtTopic, ("name" = String, Path)), responses((status = OK, body = Object)))]
pub(super) async fn get_config(
    cluster: Cluster,
    Path((_cluster, topic, name)): Path<(String, String, String)>,
) -> Result<Json<Value>> {
    let found = cluster
        .configs(&topic)
        .await?
        .into_iter()
        .find(|it| it["name"] == name);
    found
        .map(Json)
        .ok_or_else(|| Refusal::new(404, "The topic has no such config"))
}

/// Sets a config of a topic.
#[utoipa::path(put, path = "/v3/clusters/{cluster}/topics/{topic}/configs/{name}",
    params(AtTopic, ("name" = String, Path)), request_body = NamedValue, responses((status = NO_CONTENT)))]
pub(super) async fn set_config(
    cluster: Cluster,
    Path((_cluster, topic, name)): Path<(String, String, String)>,
    Body(new, _held): Body<NamedValue>,
) -> Result<StatusCode> {
    cluster.alter(&topic, name, AlterOp::Set(new.value)).await
}

/// Gives a config of a topic its default again.
#[utoipa::path(delete, path = "/v3/clusters/{cluster}/topics/{topic}/configs/{name}",
    params(AtTopic, ("name" = String, Path)), responses((status = NO_CONTENT)))]
pub(super) async fn reset_config(
    cluster: Cluster,
    Path((_cluster, topic, name)): Path<(String, String, String)>,
) -> Result<StatusCode> {
    cluster.alter(&topic, name, AlterOp::Delete).await
}
