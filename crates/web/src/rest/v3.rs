//! Version 3: the cluster, its brokers, and its topics with their partitions.

use std::collections::BTreeMap;

use axum::extract::{FromRequest as _, FromRequestParts, Path, Request, State};
use axum::http::request::Parts;
use axum::http::{HeaderMap, Method, StatusCode};
use axum::{Extension, Json};
use client::admin::NewTopic;
use client::metadata::{Broker, Partition, Topic};
use security::acl::{Operation, ResourceKind};
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use utoipa::{IntoParams, ToSchema};

use super::body::{RestBody, address};
use super::topics::find;
use crate::body_budget::BodyReservation;
use crate::changes::{carry_out, only};
use crate::json_body::CONFIG_COUNT_MAX;
use crate::service::{RestError, Result};
use crate::{ApiError, AppState, RequestUser};

/// The path of a topic.
#[derive(Debug, Deserialize, IntoParams)]
pub(super) struct TopicPathParams {
    #[expect(dead_code, reason = "for the description; `Cluster` checks it")]
    cluster: String,
    pub(super) topic: String,
}

/// The cluster that a path names, which is this one.
pub(super) struct RestCluster {
    pub(super) id: String,
    pub(super) user: RequestUser,
    pub(super) headers: HeaderMap,
}

impl FromRequestParts<AppState> for RestCluster {
    type Rejection = RestError;

    async fn from_request_parts(parts: &mut Parts, app: &AppState) -> Result<Self> {
        let all =
            <(Extension<RequestUser>, State<AppState>, HeaderMap)>::from_request_parts(parts, app)
                .await;
        let (user, app, headers) =
            all.map_err(|_never| RestError::new(500, "The request has no authenticated user"))?;
        let id = app
            .node()
            .cluster_id()
            .ok_or_else(|| ApiError::starting(app.node().readiness()))?;
        let is_produce = matches!(
            parts.uri.path().split('/').nth(6),
            Some("records" | "records:batch")
        ) && parts.method == Method::POST;
        if !parts.method.is_safe() && !is_produce && app.config().http.is_read_only {
            return Err(RestError::new(
                40301,
                "Topics, configs and ACLs cannot be changed over HTTP on this node: \
                 http.read.only is set",
            ));
        }
        match parts.uri.path().split('/').nth(3) {
            Some(named) if named != id => Err(RestError::new(
                404,
                format_args!("Unknown cluster ID: the ID of this cluster is {id}"),
            )),
            _ => Ok(Self {
                id,
                user: user.0,
                headers,
            }),
        }
    }
}

impl RestCluster {
    pub(super) fn link(&self, path: &[&str]) -> String {
        address(
            &self.user,
            &self.headers,
            &[&["v3", "clusters", &self.id], path].concat(),
        )
    }

    pub(super) fn related(&self, path: &[&str]) -> Value {
        json!({ "related": self.link(path) })
    }

    /// Something at this path below the cluster.
    pub(super) fn object(&self, kind: &str, path: &[&str], fields: Value) -> Value {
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

    pub(super) fn list(
        &self,
        kind: &str,
        path: &[&str],
        data: impl Iterator<Item = Value>,
    ) -> Json<Value> {
        Json(
            json!({ "kind": kind, "metadata": { "self": self.link(path), "next": null }, "data": data.collect::<Value>() }),
        )
    }

    async fn itself(&self) -> Result<Value> {
        let controller = self
            .user
            .admin()
            .describe_cluster()
            .await?
            .controller_id
            .to_string();
        let links = json!({
            "controller": self.related(&["brokers", &controller]),
            "acls": self.related(&["acls"]),
            "brokers": self.related(&["brokers"]),
            "broker_configs": self.related(&["broker-configs"]),
            "consumer_groups": self.related(&["consumer-groups"]),
            "topics": self.related(&["topics"]),
        });
        Ok(self.object("KafkaCluster", &[], links))
    }

    /// The brokers that are not fenced.
    pub(super) async fn brokers(&self) -> Result<Vec<Broker>> {
        let all = self.user.admin().describe_cluster().await?.brokers;
        let live = all
            .into_iter()
            .filter(|described| described.is_fenced != Some(true));
        Ok(live.map(|described| described.broker).collect())
    }

    pub(super) async fn broker(&self, id: i32) -> Result<Broker> {
        let all = self.user.admin().describe_cluster().await?.brokers;
        match all.into_iter().find(|described| described.broker.id == id) {
            Some(described) if described.is_fenced != Some(true) => Ok(described.broker),
            // Released versions respond with this status too.
            Some(_) => Err(RestError::new(404, format_args!("Broker {id} is fenced"))),
            None => Err(RestError::new(404, format_args!("There is no broker {id}"))),
        }
    }

    fn broker_json(&self, Broker { id, address, rack }: &Broker) -> Value {
        let fields = json!({
            "broker_id": id,
            "host": address.host,
            "port": address.port,
            "rack": rack,
            "configs": self.related(&["brokers", &id.to_string(), "configs"]),
        });
        self.object("KafkaBroker", &["brokers", &id.to_string()], fields)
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
}

/// Reads a body. A route calls this after it has checked the user's rights.
pub(super) async fn read_body<T: DeserializeOwned + Send + 'static>(
    request: Request,
) -> Result<(T, BodyReservation)> {
    let RestBody(parsed, reservation) = RestBody::from_request(request, &()).await?;
    Ok((parsed, reservation))
}

/// A topic to create. Omitted fields take the cluster's defaults.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct TopicToCreate {
    topic_name: String,
    partitions_count: Option<i32>,
    replication_factor: Option<i16>,
    /// The brokers of each partition, as in `{"0": [1, 2], "1": [2, 3]}`, instead of the two numbers.
    replicas_assignments: Option<BTreeMap<u32, Vec<i32>>>,
    /// At most 1,000.
    configs: Option<Vec<NamedValue>>,
    validate_only: Option<bool>,
}

impl TopicToCreate {
    fn into_new_topic(self) -> Result<NewTopic> {
        let invalid = |field, reason: &str| {
            RestError::new(422, format_args!("Invalid field `{field}`: {reason}"))
        };
        let configs = self.configs.unwrap_or_default();
        if configs.len() > CONFIG_COUNT_MAX {
            return Err(invalid(
                "configs",
                &format!("it has more than {CONFIG_COUNT_MAX} items"),
            ));
        }
        let assignment = self.replicas_assignments.unwrap_or_default();
        if !(0..)
            .zip(assignment.keys())
            .all(|(expected, index)| expected == *index)
        {
            let reason = "partitions must be numbered from 0 without gaps";
            return Err(invalid("replicas_assignments", reason));
        }
        if !assignment.is_empty()
            && (self.partitions_count.is_some() || self.replication_factor.is_some())
        {
            let reason = "it cannot be combined with partitions_count or replication_factor";
            return Err(invalid("replicas_assignments", reason));
        }
        Ok(NewTopic {
            name: self.topic_name,
            partition_count: self.partitions_count,
            replication_factor: self.replication_factor,
            assignment: assignment.into_values().collect(),
            configs: configs
                .into_iter()
                .map(|config| (config.name, config.value))
                .collect(),
        })
    }
}

/// A config of a new topic.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct NamedValue {
    name: String,
    value: String,
}

/// The new number of partitions of a topic.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct PartitionCount {
    partitions_count: i32,
}

/// Lists this cluster, with its id.
#[utoipa::path(get, path = "/v3/clusters", responses((status = OK, body = Object)))]
pub(super) async fn list_clusters(cluster: RestCluster) -> Result<Json<Value>> {
    let mut list = cluster.list(
        "KafkaClusterList",
        &[],
        [cluster.itself().await?].into_iter(),
    );
    list["metadata"]["self"] = address(&cluster.user, &cluster.headers, &["v3", "clusters"]).into();
    Ok(list)
}

/// Describes the cluster.
#[utoipa::path(get, path = "/v3/clusters/{cluster}", params(("cluster" = String, Path)), responses((status = OK, body = Object)))]
pub(super) async fn get_cluster(cluster: RestCluster) -> Result<Json<Value>> {
    cluster.itself().await.map(Json)
}

/// Lists the brokers with their addresses.
#[utoipa::path(get, path = "/v3/clusters/{cluster}/brokers", params(("cluster" = String, Path)),
    responses((status = OK, body = Object)))]
pub(super) async fn list_brokers(cluster: RestCluster) -> Result<Json<Value>> {
    Ok(cluster.list(
        "KafkaBrokerList",
        &["brokers"],
        cluster
            .brokers()
            .await?
            .iter()
            .map(|broker| cluster.broker_json(broker)),
    ))
}

/// Describes a broker.
#[utoipa::path(get, path = "/v3/clusters/{cluster}/brokers/{broker}",
    params(("cluster" = String, Path), ("broker" = i32, Path)), responses((status = OK, body = Object)))]
pub(super) async fn get_broker(
    cluster: RestCluster,
    Path((_cluster, id)): Path<(String, i32)>,
) -> Result<Json<Value>> {
    Ok(Json(cluster.broker_json(&cluster.broker(id).await?)))
}

/// Lists the topics with their partition counts and replication factors.
#[utoipa::path(get, path = "/v3/clusters/{cluster}/topics", params(("cluster" = String, Path)),
    responses((status = OK, body = Object)))]
pub(super) async fn list_topics(cluster: RestCluster) -> Result<Json<Value>> {
    let all = cluster.user.admin().client().all_topics().await?;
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
    cluster: RestCluster,
    request: Request,
) -> Result<(StatusCode, Json<Value>)> {
    cluster.user.rights()?.authorize_topic_creation()?;
    let (new, _reservation) = read_body::<TopicToCreate>(request).await?;
    let is_trial = new.validate_only == Some(true);
    let topic = [new.into_new_topic()?];
    let change = async |admin: client::Admin| admin.create_topics(&topic, is_trial).await.map(only);
    let made = carry_out(&cluster.user, change).await??;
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

/// Describes a topic with its partition count and replication factor.
#[utoipa::path(get, path = "/v3/clusters/{cluster}/topics/{topic}", params(TopicPathParams), responses((status = OK, body = Object)))]
pub(super) async fn get_topic(
    cluster: RestCluster,
    Path(at): Path<TopicPathParams>,
) -> Result<Json<Value>> {
    let topic = cluster.user.admin().client().fresh_topic(&at.topic).await?;
    Ok(Json(cluster.topic(&topic)))
}

/// Adds partitions to a topic.
#[utoipa::path(patch, path = "/v3/clusters/{cluster}/topics/{topic}", params(TopicPathParams), request_body = PartitionCount,
    responses((status = OK, body = Object)))]
pub(super) async fn grow_topic(
    cluster: RestCluster,
    Path(at): Path<TopicPathParams>,
    request: Request,
) -> Result<Json<Value>> {
    let rights = cluster.user.rights()?;
    rights.authorize(Operation::Alter, ResourceKind::Topic, &at.topic)?;
    let (wanted, _reservation) = read_body::<PartitionCount>(request).await?;
    let mut shown = cluster.topic(&*cluster.user.admin().client().fresh_topic(&at.topic).await?);
    let change = async |admin: client::Admin| {
        admin
            .create_partitions(&at.topic, wanted.partitions_count, false)
            .await
    };
    carry_out(&cluster.user, change).await?;
    shown["partitions_count"] = wanted.partitions_count.into();
    Ok(Json(shown))
}

/// Deletes a topic with its records.
#[utoipa::path(delete, path = "/v3/clusters/{cluster}/topics/{topic}", params(TopicPathParams), responses((status = NO_CONTENT)))]
pub(super) async fn delete_topic(
    cluster: RestCluster,
    Path(at): Path<TopicPathParams>,
) -> Result<StatusCode> {
    let change = async |admin: client::Admin| admin.delete_topics(&[at.topic]).await.map(only);
    carry_out(&cluster.user, change).await??;
    Ok(StatusCode::NO_CONTENT)
}

/// Lists the partitions of a topic with their leaders.
#[utoipa::path(get, path = "/v3/clusters/{cluster}/topics/{topic}/partitions", params(TopicPathParams),
    responses((status = OK, body = Object)))]
pub(super) async fn list_partitions(
    cluster: RestCluster,
    Path(at): Path<TopicPathParams>,
) -> Result<Json<Value>> {
    let topic = cluster.user.admin().client().fresh_topic(&at.topic).await?;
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

/// Describes a partition with its leader.
#[utoipa::path(get, path = "/v3/clusters/{cluster}/topics/{topic}/partitions/{partition}",
    params(TopicPathParams, ("partition" = i32, Path)), responses((status = OK, body = Object)))]
pub(super) async fn get_partition(
    cluster: RestCluster,
    Path((_cluster, topic, index)): Path<(String, String, i32)>,
) -> Result<Json<Value>> {
    Ok(Json(cluster.partition(
        &topic,
        &find(cluster.user.admin(), &topic, index).await?,
    )))
}
