//! Version 3: the configs of a topic, of one broker, and the cluster-wide defaults of all brokers.

use axum::Json;
use axum::extract::{Path, Request};
use axum::http::StatusCode;
use client::Admin;
use client::admin::{self, AlterOp, ConfigEntry, ConfigSource, Resource};
use security::acl::{CLUSTER, Operation, ResourceKind};
use serde::Deserialize;
use serde_json::{Value, json};
use utoipa::ToSchema;
use utoipa_axum::router::OpenApiRouter;

use super::v3::{RestCluster, TopicPathParams, read_body};
use crate::AppState;
use crate::changes::carry_out;
use crate::json_body::{CONFIG_COUNT_MAX, at_most};
use crate::routing::routes;
use crate::service::{RestError, Result};

pub(super) fn routes() -> OpenApiRouter<AppState> {
    OpenApiRouter::new()
        .routes(routes!(list_configs))
        .routes(routes!(alter_configs))
        .routes(routes!(get_config, set_config, reset_config))
        .routes(routes!(list_all_broker_configs))
        .routes(routes!(list_broker_configs))
        .routes(routes!(alter_broker_configs))
        .routes(routes!(
            get_broker_config,
            set_broker_config,
            reset_broker_config
        ))
        .routes(routes!(list_cluster_configs))
        .routes(routes!(alter_cluster_configs))
        .routes(routes!(
            get_cluster_config,
            set_cluster_config,
            reset_cluster_config
        ))
}

/// The new value of a config.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct ConfigUpdate {
    /// Optional. It must be the name in the path.
    name: Option<String>,
    value: String,
}

/// Changes of configs. Either all of them are applied or none.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct ConfigAlterationBatch {
    /// At most 1,000.
    #[serde(deserialize_with = "at_most::<_, _, CONFIG_COUNT_MAX>")]
    data: Vec<ConfigAlteration>,
    /// Checks the changes without applying them.
    validate_only: Option<bool>,
}

/// A change of one config.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct ConfigAlteration {
    name: String,
    /// Required for `SET`.
    value: Option<String>,
    /// `SET` (the default) or `DELETE`.
    operation: Option<String>,
}

impl ConfigAlteration {
    fn into_change(self, index: usize) -> Result<(String, AlterOp)> {
        let invalid = |field, reason| {
            RestError::new(
                422,
                format_args!("Invalid field `data[{index}].{field}`: {reason}"),
            )
        };
        let operation = self.operation.map(|word| word.to_ascii_uppercase());
        match (operation.as_deref().unwrap_or("SET"), self.value) {
            ("SET", Some(value)) => Ok((self.name, AlterOp::Set(value))),
            ("SET", None) => Err(invalid("value", "SET needs a value")),
            ("DELETE", _) => Ok((self.name, AlterOp::Delete)),
            _ => Err(invalid("operation", "expected SET or DELETE")),
        }
    }
}

/// The resource whose configs a path names.
enum ConfigScope {
    Topic(String),
    Broker(i32),
    AllBrokers,
}

impl ConfigScope {
    /// Checks the user's right, and that the broker exists, because a request to an unknown one would be retried.
    async fn resource(&self, cluster: &RestCluster, operation: Operation) -> Result<Resource> {
        let rights = cluster.user.rights()?;
        match self {
            Self::Topic(name) => rights.authorize(operation, ResourceKind::Topic, name)?,
            _ => rights.authorize(operation, ResourceKind::Cluster, CLUSTER)?,
        }
        let (kind, name) = match self {
            Self::Topic(name) => (admin::ResourceKind::Topic, name.clone()),
            Self::Broker(id) => {
                cluster.broker(*id).await?;
                (admin::ResourceKind::Broker, id.to_string())
            }
            Self::AllBrokers => (admin::ResourceKind::Broker, String::new()),
        };
        Ok(Resource { kind, name })
    }

    /// The `kind` of one config, and the path of their list.
    fn location<'r>(&self, resource: &'r Resource) -> (&'static str, Vec<&'r str>) {
        let name = resource.name.as_str();
        match self {
            Self::Topic(_) => ("KafkaTopicConfig", vec!["topics", name, "configs"]),
            Self::Broker(_) => ("KafkaBrokerConfig", vec!["brokers", name, "configs"]),
            Self::AllBrokers => ("KafkaClusterConfig", vec!["broker-configs"]),
        }
    }

    fn config(&self, cluster: &RestCluster, resource: &Resource, entry: &ConfigEntry) -> Value {
        let synonyms = entry.synonyms.iter().map(|synonym| {
            json!({ "name": synonym.name, "value": synonym.value, "source": synonym.source.name() })
        });
        let (owner_field, owner) = match self {
            Self::Topic(name) => ("topic_name", json!(name)),
            Self::Broker(id) => ("broker_id", json!(id)),
            Self::AllBrokers => ("config_type", json!("BROKER")),
        };
        let fields = json!({
            owner_field: owner,
            "name": entry.name,
            "value": entry.value,
            "is_default": entry.source == ConfigSource::Default,
            "is_read_only": entry.is_read_only,
            "is_sensitive": entry.is_sensitive,
            "source": entry.source.name(),
            "synonyms": synonyms.collect::<Value>(),
        });
        let (kind, mut path) = self.location(resource);
        path.push(&entry.name);
        cluster.object(kind, &path, fields)
    }

    async fn describe(&self, cluster: &RestCluster) -> Result<(Resource, Vec<Value>)> {
        let resource = self.resource(cluster, Operation::DescribeConfigs).await?;
        let admin = cluster.user.admin();
        let entries = admin.describe_configs(&resource, false).await;
        let entries = entries.map_err(|error| match self {
            Self::Broker(id) => {
                RestError::unavailable(format_args!("the configs of broker {id}"), error)
            }
            _ => error.into(),
        })?;
        let configs = entries
            .iter()
            .map(|entry| self.config(cluster, &resource, entry));
        let configs = configs.collect();
        Ok((resource, configs))
    }

    async fn list(self, cluster: &RestCluster) -> Result<Json<Value>> {
        let (resource, configs) = self.describe(cluster).await?;
        let (kind, path) = self.location(&resource);
        Ok(cluster.list(&format!("{kind}List"), &path, configs.into_iter()))
    }

    async fn get(self, cluster: &RestCluster, name: &str) -> Result<Json<Value>> {
        let (_resource, configs) = self.describe(cluster).await?;
        let found = configs.into_iter().find(|config| config["name"] == name);
        let missing = || RestError::new(404, format_args!("There is no config {name}"));
        found.map(Json).ok_or_else(missing)
    }

    async fn set(
        self,
        cluster: &RestCluster,
        name: String,
        request: Request,
    ) -> Result<StatusCode> {
        let resource = self.resource(cluster, Operation::AlterConfigs).await?;
        let (update, _reservation) = read_body::<ConfigUpdate>(request).await?;
        if update.name.is_some_and(|named| named != name) {
            let message = "Invalid field `name`: it differs from the name in the path";
            return Err(RestError::new(422, message));
        }
        apply(
            cluster,
            &resource,
            &[(name, AlterOp::Set(update.value))],
            false,
        )
        .await
    }

    async fn reset(self, cluster: &RestCluster, name: String) -> Result<StatusCode> {
        let resource = self.resource(cluster, Operation::AlterConfigs).await?;
        apply(cluster, &resource, &[(name, AlterOp::Delete)], false).await
    }

    async fn alter(self, cluster: &RestCluster, request: Request) -> Result<StatusCode> {
        let resource = self.resource(cluster, Operation::AlterConfigs).await?;
        let (batch, _reservation) = read_body::<ConfigAlterationBatch>(request).await?;
        let changes = batch.data.into_iter().enumerate();
        let changes = changes.map(|(index, alteration)| alteration.into_change(index));
        let changes = changes.collect::<Result<Vec<_>>>()?;
        apply(
            cluster,
            &resource,
            &changes,
            batch.validate_only == Some(true),
        )
        .await
    }
}

async fn apply(
    cluster: &RestCluster,
    resource: &Resource,
    changes: &[(String, AlterOp)],
    validates_only: bool,
) -> Result<StatusCode> {
    // The inner result keeps the client's error, which maps to the proxy's own error codes.
    let change =
        async |admin: Admin| Ok(admin.alter_configs(resource, changes, validates_only).await);
    carry_out(&cluster.user, change).await??;
    Ok(StatusCode::NO_CONTENT)
}

/// Lists the configs of a topic.
#[utoipa::path(get, path = "/v3/clusters/{cluster}/topics/{topic}/configs",
    params(TopicPathParams),
    responses((status = OK, body = Object)))]
async fn list_configs(
    cluster: RestCluster,
    Path((_cluster, topic)): Path<(String, String)>,
) -> Result<Json<Value>> {
    ConfigScope::Topic(topic).list(&cluster).await
}

/// Sets or deletes several configs of a topic.
#[utoipa::path(post, path = "/v3/clusters/{cluster}/topics/{topic}/configs:alter",
    params(TopicPathParams),
    request_body = ConfigAlterationBatch, responses((status = NO_CONTENT)))]
async fn alter_configs(
    cluster: RestCluster,
    Path((_cluster, topic)): Path<(String, String)>,
    request: Request,
) -> Result<StatusCode> {
    ConfigScope::Topic(topic).alter(&cluster, request).await
}

/// Describes a config of a topic.
#[utoipa::path(get, path = "/v3/clusters/{cluster}/topics/{topic}/configs/{name}",
    params(TopicPathParams, ("name" = String, Path)),
    responses((status = OK, body = Object)))]
async fn get_config(
    cluster: RestCluster,
    Path((_cluster, topic, name)): Path<(String, String, String)>,
) -> Result<Json<Value>> {
    ConfigScope::Topic(topic).get(&cluster, &name).await
}

/// Sets a config of a topic.
#[utoipa::path(put, path = "/v3/clusters/{cluster}/topics/{topic}/configs/{name}",
    params(TopicPathParams, ("name" = String, Path)),
    request_body = ConfigUpdate, responses((status = NO_CONTENT)))]
async fn set_config(
    cluster: RestCluster,
    Path((_cluster, topic, name)): Path<(String, String, String)>,
    request: Request,
) -> Result<StatusCode> {
    ConfigScope::Topic(topic).set(&cluster, name, request).await
}

/// Resets a config of a topic.
#[utoipa::path(delete, path = "/v3/clusters/{cluster}/topics/{topic}/configs/{name}",
    params(TopicPathParams, ("name" = String, Path)),
    responses((status = NO_CONTENT)))]
async fn reset_config(
    cluster: RestCluster,
    Path((_cluster, topic, name)): Path<(String, String, String)>,
) -> Result<StatusCode> {
    ConfigScope::Topic(topic).reset(&cluster, name).await
}

/// Lists the configs of a broker.
#[utoipa::path(get, path = "/v3/clusters/{cluster}/brokers/{broker}/configs",
    params(("cluster" = String, Path), ("broker" = i32, Path)),
    responses((status = OK, body = Object)))]
async fn list_broker_configs(
    cluster: RestCluster,
    Path((_cluster, id)): Path<(String, i32)>,
) -> Result<Json<Value>> {
    ConfigScope::Broker(id).list(&cluster).await
}

/// Sets or deletes several configs of a broker.
#[utoipa::path(post, path = "/v3/clusters/{cluster}/brokers/{broker}/configs:alter",
    params(("cluster" = String, Path), ("broker" = i32, Path)),
    request_body = ConfigAlterationBatch, responses((status = NO_CONTENT)))]
async fn alter_broker_configs(
    cluster: RestCluster,
    Path((_cluster, id)): Path<(String, i32)>,
    request: Request,
) -> Result<StatusCode> {
    ConfigScope::Broker(id).alter(&cluster, request).await
}

/// Describes a config of a broker.
#[utoipa::path(get, path = "/v3/clusters/{cluster}/brokers/{broker}/configs/{name}",
    params(("cluster" = String, Path), ("broker" = i32, Path), ("name" = String, Path)),
    responses((status = OK, body = Object)))]
async fn get_broker_config(
    cluster: RestCluster,
    Path((_cluster, id, name)): Path<(String, i32, String)>,
) -> Result<Json<Value>> {
    ConfigScope::Broker(id).get(&cluster, &name).await
}

/// Sets a config of a broker.
#[utoipa::path(put, path = "/v3/clusters/{cluster}/brokers/{broker}/configs/{name}",
    params(("cluster" = String, Path), ("broker" = i32, Path), ("name" = String, Path)),
    request_body = ConfigUpdate, responses((status = NO_CONTENT)))]
async fn set_broker_config(
    cluster: RestCluster,
    Path((_cluster, id, name)): Path<(String, i32, String)>,
    request: Request,
) -> Result<StatusCode> {
    ConfigScope::Broker(id).set(&cluster, name, request).await
}

/// Resets a config of a broker.
#[utoipa::path(delete, path = "/v3/clusters/{cluster}/brokers/{broker}/configs/{name}",
    params(("cluster" = String, Path), ("broker" = i32, Path), ("name" = String, Path)),
    responses((status = NO_CONTENT)))]
async fn reset_broker_config(
    cluster: RestCluster,
    Path((_cluster, id, name)): Path<(String, i32, String)>,
) -> Result<StatusCode> {
    ConfigScope::Broker(id).reset(&cluster, name).await
}

/// Lists the cluster-wide defaults of the brokers.
#[utoipa::path(get, path = "/v3/clusters/{cluster}/broker-configs",
    params(("cluster" = String, Path)),
    responses((status = OK, body = Object)))]
async fn list_cluster_configs(cluster: RestCluster) -> Result<Json<Value>> {
    ConfigScope::AllBrokers.list(&cluster).await
}

/// Sets or deletes several cluster-wide defaults of the brokers.
#[utoipa::path(post, path = "/v3/clusters/{cluster}/broker-configs:alter",
    params(("cluster" = String, Path)),
    request_body = ConfigAlterationBatch, responses((status = NO_CONTENT)))]
async fn alter_cluster_configs(cluster: RestCluster, request: Request) -> Result<StatusCode> {
    ConfigScope::AllBrokers.alter(&cluster, request).await
}

/// Describes a cluster-wide default of the brokers.
#[utoipa::path(get, path = "/v3/clusters/{cluster}/broker-configs/{name}",
    params(("cluster" = String, Path), ("name" = String, Path)),
    responses((status = OK, body = Object)))]
async fn get_cluster_config(
    cluster: RestCluster,
    Path((_cluster, name)): Path<(String, String)>,
) -> Result<Json<Value>> {
    ConfigScope::AllBrokers.get(&cluster, &name).await
}

/// Sets a cluster-wide default of the brokers.
#[utoipa::path(put, path = "/v3/clusters/{cluster}/broker-configs/{name}",
    params(("cluster" = String, Path), ("name" = String, Path)),
    request_body = ConfigUpdate, responses((status = NO_CONTENT)))]
async fn set_cluster_config(
    cluster: RestCluster,
    Path((_cluster, name)): Path<(String, String)>,
    request: Request,
) -> Result<StatusCode> {
    ConfigScope::AllBrokers.set(&cluster, name, request).await
}

/// Resets a cluster-wide default of the brokers.
#[utoipa::path(delete, path = "/v3/clusters/{cluster}/broker-configs/{name}",
    params(("cluster" = String, Path), ("name" = String, Path)),
    responses((status = NO_CONTENT)))]
async fn reset_cluster_config(
    cluster: RestCluster,
    Path((_cluster, name)): Path<(String, String)>,
) -> Result<StatusCode> {
    ConfigScope::AllBrokers.reset(&cluster, name).await
}

/// Lists the configs of every broker.
#[utoipa::path(get, path = "/v3/clusters/{cluster}/brokers/-/configs", params(("cluster" = String, Path)),
    responses((status = OK, body = Object)))]
async fn list_all_broker_configs(cluster: RestCluster) -> Result<Json<Value>> {
    let mut configs = Vec::new();
    for broker in cluster.brokers().await? {
        configs.extend(ConfigScope::Broker(broker.id).describe(&cluster).await?.1);
    }
    let path = ["brokers", "-", "configs"];
    Ok(cluster.list("KafkaBrokerConfigList", &path, configs.into_iter()))
}
