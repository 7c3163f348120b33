//! `/brokers`: the state, leaderships, disks and configs of brokers, and changes to their dynamic configs.

use axum::Json;
use axum::extract::{Path, Request};
use axum::response::Response;
use client::admin::{self, ConfigEntry, DescribedBroker, Resource};
use config::{ConfigKeyScope, UpdateMode};
use futures_util::future::join_all;
use inspect::brokers::{BrokerSelfReport, about, leads, replicas};
use inspect::quantity;
use inspect::survey::ANSWER_WITHIN;
use inspect::{ClusterSnapshot, QueryFailure};
use security::acl::{self, Operation};
use serde::Serialize;
use tokio::time::timeout;
use utoipa::ToSchema;
use utoipa_axum::router::OpenApiRouter;

use super::config::{AlterConfigsBody, Config, alter_configs, with_hidden_keys};
use super::config_preview::ConfigPreviewView;
use super::unreached_broker::UnreachedBroker;
use crate::routing::routes;
use crate::user_session::SnapshotFreshness;
use crate::{ApiError, AppState, RequestUser, Result};

pub(super) fn routes() -> OpenApiRouter<AppState> {
    OpenApiRouter::new()
        .routes(routes!(brokers))
        .routes(routes!(broker))
        .routes(routes!(change_broker_configs))
        .routes(routes!(change_cluster_configs))
}

/// A broker.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
#[schema(as = Broker)]
pub(super) struct BrokerView {
    id: i32,
    host: String,
    port: u16,
    /// Whether the controller has fenced the broker.
    is_fenced: bool,
    /// Whether the broker is moving its partition leaderships to other brokers. Null if unknown.
    #[schema(required)]
    is_draining: Option<bool>,
    /// Whether the broker is unresponsive but not yet fenced.
    is_silent: bool,
    /// The number of partitions that the broker leads.
    leads: usize,
    replicas: usize,
    #[schema(required)]
    rack: Option<String>,
    #[schema(required)]
    version: Option<String>,
    /// The URL of the broker's console, if it is reachable from other machines at the broker's host.
    #[schema(required)]
    console_url: Option<String>,
    log_dirs: Vec<LogDirView>,
}

/// A log directory of a broker, usually one for each disk.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
#[schema(as = LogDir)]
struct LogDirView {
    broker: i32,
    directory: String,
    replica_count: usize,
    size_bytes: i64,
    #[schema(required)]
    disk_free_bytes: Option<i64>,
    #[schema(required)]
    disk_size_bytes: Option<i64>,
    /// Why the log directory is offline.
    #[schema(required)]
    error: Option<String>,
}

/// All brokers, fenced ones included.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = Brokers)]
pub(super) struct BrokerListView {
    brokers: Vec<BrokerView>,
    unreachable: Vec<UnreachedBroker>,
}

/// A broker with its configs.
#[derive(Debug, Serialize, ToSchema)]
pub(super) struct BrokerDetail {
    #[serde(flatten)]
    broker: BrokerView,
    /// Empty if the broker does not respond, or the user is not authorized to describe its configs.
    configs: Vec<BrokerConfigView>,
    unreachable: Vec<UnreachedBroker>,
}

/// A config of a broker.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
#[schema(as = BrokerConfig)]
struct BrokerConfigView {
    #[serde(flatten)]
    config: Config,
    /// Whether the config is known to accept a dynamic default for all brokers.
    is_cluster_wide: bool,
    /// The values from all sources, in order of precedence.
    synonyms: Vec<ConfigSynonymView>,
}

/// The value that one source has for a config.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
#[schema(as = ConfigSynonym)]
struct ConfigSynonymView {
    /// The config's name in that source, such as `log.retention.hours` for `log.retention.ms`.
    name: String,
    #[schema(required)]
    value: Option<String>,
    /// The value with a unit, such as `7d`.
    #[schema(required)]
    readable_value: Option<String>,
    source: &'static str,
}

impl From<ConfigEntry> for BrokerConfigView {
    fn from(entry: ConfigEntry) -> Self {
        let key = config::key(ConfigKeyScope::Broker, &entry.name);
        let synonyms = entry.synonyms.iter().map(|synonym| {
            let value = synonym.value.as_deref();
            ConfigSynonymView {
                name: synonym.name.clone(),
                value: synonym.value.clone(),
                readable_value: value.and_then(|value| quantity::exact(&synonym.name, value)),
                source: synonym.source.name(),
            }
        });
        Self {
            is_cluster_wide: key.is_some_and(|key| key.mode() == UpdateMode::ClusterWide),
            synonyms: synonyms.collect(),
            config: Config::new(ConfigKeyScope::Broker, entry),
        }
    }
}

/// Lists the brokers.
#[utoipa::path(get, path = "/brokers", responses((status = OK, body = BrokerListView)))]
async fn brokers(user: RequestUser) -> Result<Json<BrokerListView>> {
    let snapshot = user.cluster_snapshot(SnapshotFreshness::Recent).await?;
    Ok(Json(BrokerListView {
        brokers: all(&user, &snapshot).await,
        unreachable: UnreachedBroker::of(&snapshot),
    }))
}

/// Describes a broker.
#[utoipa::path(get, path = "/brokers/{id}", params(("id" = i32, Path)), responses((status = OK, body = BrokerDetail)))]
async fn broker(user: RequestUser, Path(id): Path<i32>) -> Result<Json<BrokerDetail>> {
    let snapshot = user.cluster_snapshot(SnapshotFreshness::Recent).await?;
    let described = snapshot
        .cluster
        .brokers
        .iter()
        .find(|it| it.broker.id == id);
    let described =
        described.ok_or_else(|| ApiError::not_found(format!("there is no broker {id}")))?;
    let mut unreachable = UnreachedBroker::of(&snapshot);
    unreachable.retain(|it| it.node == id);
    let mut configs = Vec::new();
    if unreachable.is_empty() {
        let told = timeout(
            ANSWER_WITHIN,
            user.admin().describe_configs(&Resource::broker(id), true),
        )
        .await;
        let told = told.map_or_else(
            |_| Err(QueryFailure::within(ANSWER_WITHIN)),
            |it| it.map_err(QueryFailure::from),
        );
        match told {
            Ok(entries) => {
                let entries = with_hidden_keys(ConfigKeyScope::Broker, entries);
                configs.extend(entries.into_iter().map(BrokerConfigView::from));
            }
            Err(QueryFailure {
                why,
                is_silent: true,
            }) => unreachable.push(UnreachedBroker { node: id, why }),
            Err(_refused) => {}
        }
    }
    Ok(Json(BrokerDetail {
        broker: one(&user, &snapshot, described).await,
        configs,
        unreachable,
    }))
}

/// Sets or removes dynamic configs of one broker.
#[utoipa::path(
    patch, path = "/brokers/{id}/configs", params(("id" = i32, Path)), request_body = AlterConfigsBody,
    responses((status = NO_CONTENT), (status = OK, body = ConfigPreviewView))
)]
async fn change_broker_configs(
    user: RequestUser,
    Path(id): Path<i32>,
    request: Request,
) -> Result<Response> {
    change_configs(&user, &Resource::broker(id), request).await
}

/// Sets or removes the dynamic default configs of all brokers.
#[utoipa::path(patch, path = "/cluster/configs", request_body = AlterConfigsBody, responses((status = NO_CONTENT), (status = OK, body = ConfigPreviewView)))]
async fn change_cluster_configs(user: RequestUser, request: Request) -> Result<Response> {
    change_configs(&user, &Resource::all_brokers(), request).await
}

async fn change_configs(
    user: &RequestUser,
    resource: &Resource,
    request: Request,
) -> Result<Response> {
    let cluster = acl::ResourceKind::Cluster;
    let rights = user.rights()?;
    rights.authorize(Operation::AlterConfigs, cluster, acl::CLUSTER)?;
    alter_configs(user, resource, request).await
}

pub(super) async fn all(user: &RequestUser, snapshot: &ClusterSnapshot) -> Vec<BrokerView> {
    join_all(
        snapshot
            .cluster
            .brokers
            .iter()
            .map(|it| one(user, snapshot, it)),
    )
    .await
}

async fn one(
    user: &RequestUser,
    snapshot: &ClusterSnapshot,
    described: &DescribedBroker,
) -> BrokerView {
    let (id, address) = (described.broker.id, &described.broker.address);
    let dirs = snapshot.log_dirs.get(&id);
    let is_fenced = described.is_fenced == Some(true);
    let is_silent = matches!(dirs, Some(Err(query_failure)) if query_failure.is_silent);
    let self_report = if is_fenced || is_silent {
        BrokerSelfReport::default()
    } else {
        let asked = timeout(ANSWER_WITHIN, about(user.admin(), &described.broker));
        asked.await.unwrap_or_default()
    };
    let dirs = dirs.into_iter().flatten().flatten();
    BrokerView {
        id,
        host: address.host.clone(),
        port: address.port,
        is_fenced,
        is_draining: self_report.is_draining,
        is_silent,
        leads: leads(&snapshot.topics, id),
        replicas: replicas(&snapshot.topics, id),
        rack: described.broker.rack.clone(),
        version: self_report.version,
        console_url: self_report.console_url,
        log_dirs: dirs.map(|dir| log_dir(id, dir)).collect(),
    }
}

fn log_dir(broker: i32, dir: &admin::LogDir) -> LogDirView {
    LogDirView {
        broker,
        directory: dir.path.clone(),
        replica_count: dir.replicas.len(),
        size_bytes: dir.replicas.iter().map(|it| it.size_bytes).sum(),
        disk_free_bytes: dir.usable_bytes,
        disk_size_bytes: dir.total_bytes,
        error: dir.error.as_ref().map(ToString::to_string),
    }
}
