//! Brokers, topics and partitions, as version 2 shows them, and records from an offset on.

use std::collections::BTreeMap;

use axum::Extension;
use axum::extract::{Path, Query};
use axum::http::HeaderMap;
use axum::http::header::ACCEPT;
use axum::response::Response;
use client::admin::Resource;
use client::metadata::Partition;
use client::{Admin, Consumer, ConsumerConfig, Error, IsolationLevel, OffsetSpec};
use serde::{Deserialize, Serialize};
use types::TopicPartition;
use utoipa::{IntoParams, ToSchema};

use super::body::{V2Response, json_response};
use super::embedded::{ConsumedRecord, EmbeddedFormat, SchemaResolver};
use super::instance::{consumer_config, wait_of};
use super::instances::ConsumerInstances;
use crate::RequestUser;
use crate::service::{RestError, Result};
use crate::user_session::for_records;

/// The IDs of the live brokers.
#[derive(Debug, Serialize, ToSchema)]
pub(super) struct BrokerIds {
    brokers: Vec<i32>,
}

/// A topic.
#[derive(Debug, Serialize, ToSchema)]
pub(super) struct TopicView {
    name: String,
    /// Empty if the user is not authorized to describe the topic's configs.
    configs: BTreeMap<String, Option<String>>,
    partitions: Vec<PartitionView>,
}

/// A partition.
#[derive(Debug, Serialize, ToSchema)]
pub(super) struct PartitionView {
    partition: i32,
    leader: i32,
    replicas: Vec<ReplicaView>,
}

/// A replica.
#[derive(Debug, Serialize, ToSchema)]
struct ReplicaView {
    broker: i32,
    leader: bool,
    in_sync: bool,
}

/// The start and end offsets of a partition.
#[derive(Debug, Serialize, ToSchema)]
pub(super) struct OffsetRange {
    beginning_offset: i64,
    /// The offset of the next record.
    end_offset: i64,
}

/// Which records to read.
#[derive(Debug, Deserialize, IntoParams)]
pub(super) struct PartitionFetchParams {
    offset: i64,
    /// How long to wait for a record, in milliseconds.
    timeout: Option<i64>,
    /// The size limit in bytes. The first record is returned even if it is larger.
    max_bytes: Option<i64>,
}

/// Lists the brokers.
#[utoipa::path(get, path = "/brokers", responses((status = OK, body = BrokerIds)))]
pub(super) async fn brokers(
    Extension(user): Extension<RequestUser>,
) -> Result<V2Response<BrokerIds>> {
    let all = user.admin().describe_cluster().await?.brokers.into_iter();
    let brokers = all
        .filter(|it| it.is_fenced != Some(true))
        .map(|it| it.broker.id)
        .collect();
    Ok(V2Response(BrokerIds { brokers }))
}

/// Lists the names of the topics.
#[utoipa::path(get, path = "/topics", responses((status = OK, body = Vec<String>)))]
pub(super) async fn topics(
    Extension(user): Extension<RequestUser>,
) -> Result<V2Response<Vec<String>>> {
    let cluster = user.admin().client().all_topics().await?;
    let shown = cluster.topics.values().filter(|it| !it.is_internal);
    let mut names: Vec<_> = shown.map(|it| it.name.to_string()).collect();
    names.sort();
    Ok(V2Response(names))
}

/// Describes a topic.
#[utoipa::path(get, path = "/topics/{topic}", params(("topic" = String, Path)), responses((status = OK, body = TopicView)))]
pub(super) async fn topic(
    Extension(user): Extension<RequestUser>,
    Path(name): Path<String>,
) -> Result<V2Response<TopicView>> {
    let topic = user.admin().client().fresh_topic(&name).await?;
    let resource = Resource::topic(&name);
    let configs = match user.admin().describe_configs(&resource, false).await {
        Err(error) if error.code() == Some(types::ErrorCode::TopicAuthorizationFailed) => {
            Vec::new()
        }
        configs => configs?,
    };
    Ok(V2Response(TopicView {
        name,
        configs: configs.into_iter().map(|it| (it.name, it.value)).collect(),
        partitions: topic.partitions.iter().map(view).collect(),
    }))
}

/// Lists the partitions of a topic.
#[utoipa::path(get, path = "/topics/{topic}/partitions", params(("topic" = String, Path)),
    responses((status = OK, body = Vec<PartitionView>)))]
pub(super) async fn partitions(
    Extension(user): Extension<RequestUser>,
    Path(name): Path<String>,
) -> Result<V2Response<Vec<PartitionView>>> {
    let topic = user.admin().client().fresh_topic(&name).await?;
    Ok(V2Response(topic.partitions.iter().map(view).collect()))
}

/// Describes a partition.
#[utoipa::path(get, path = "/topics/{topic}/partitions/{partition}",
    params(("topic" = String, Path), ("partition" = i32, Path)), responses((status = OK, body = PartitionView)))]
pub(super) async fn partition(
    Extension(user): Extension<RequestUser>,
    Path((name, index)): Path<(String, i32)>,
) -> Result<V2Response<PartitionView>> {
    Ok(V2Response(view(&find(user.admin(), &name, index).await?)))
}

/// Returns the start and end offsets of a partition.
#[utoipa::path(get, path = "/topics/{topic}/partitions/{partition}/offsets",
    params(("topic" = String, Path), ("partition" = i32, Path)), responses((status = OK, body = OffsetRange)))]
pub(super) async fn partition_offsets(
    Extension(user): Extension<RequestUser>,
    Path((name, index)): Path<(String, i32)>,
) -> Result<V2Response<OffsetRange>> {
    find(user.admin(), &name, index).await?;
    let key = TopicPartition::new(name, index);
    let offset = |spec| offset_of(user.admin(), &key, spec);
    Ok(V2Response(OffsetRange {
        beginning_offset: Box::pin(offset(OffsetSpec::Earliest)).await?,
        end_offset: Box::pin(offset(OffsetSpec::Latest)).await?,
    }))
}

/// Fetches records of a partition without a consumer instance. `Accept` selects the format; the default is `binary`.
#[utoipa::path(get, path = "/topics/{topic}/partitions/{partition}/records",
    params(("topic" = String, Path), ("partition" = i32, Path), PartitionFetchParams), responses((status = OK, body = Vec<ConsumedRecord>)))]
pub(super) async fn partition_records(
    mut schemas: SchemaResolver,
    Extension(instances): Extension<ConsumerInstances>,
    Path((name, index)): Path<(String, i32)>,
    Query(from): Query<PartitionFetchParams>,
    headers: HeaderMap,
) -> Result<Response> {
    find(schemas.user.admin(), &name, index).await?;
    let _permit = instances.permit(schemas.user.user())?;
    let client = Box::pin(for_records(schemas.user.admin().client())).await?;
    let config = ConsumerConfig {
        reset: None,
        ..consumer_config()
    };
    let mut consumer = Consumer::new(client, config);
    let key = TopicPartition::new(name, index);
    consumer.assign(key.clone(), from.offset);
    let wait = wait_of(from.timeout);
    let records = Box::pin(consumer.poll(wait)).await?;
    if records.is_empty() {
        // A consumer retries silently, so an empty poll does not mean that the leader has responded.
        Box::pin(offset_of(schemas.user.admin(), &key, OffsetSpec::Latest)).await?;
    }
    let embedding = EmbeddedFormat::in_header(&headers, ACCEPT).unwrap_or(EmbeddedFormat::Binary);
    let shown = schemas
        .show(records.iter(), embedding, from.max_bytes)
        .await?;
    Ok(json_response(&shown, embedding.media_type()))
}

async fn offset_of(admin: &Admin, key: &TopicPartition, spec: OffsetSpec) -> Result<i64> {
    let asked = [(key.clone(), spec)];
    let found = admin
        .list_offsets(&asked, IsolationLevel::ReadUncommitted)
        .await;
    let found = found.and_then(|mut found| found.remove(key).unwrap_or(Err(Error::Closed)));
    let found =
        found.map_err(|error| RestError::unavailable(format_args!("partition {key}"), error));
    Ok(found?.offset)
}

pub(super) async fn find(admin: &Admin, name: &str, index: i32) -> Result<Partition, Error> {
    let topic = admin.client().fresh_topic(name).await?;
    topic
        .partition(index)
        .cloned()
        .ok_or_else(|| Error::NoSuchPartition {
            topic: name.to_owned(),
            partition: index,
            count: topic.partitions.len(),
        })
}

fn view(partition: &Partition) -> PartitionView {
    let replica = |broker: &i32| ReplicaView {
        broker: *broker,
        leader: *broker == partition.leader,
        in_sync: partition.isr.contains(broker),
    };
    PartitionView {
        partition: partition.index,
        leader: partition.leader,
        replicas: partition.replicas.iter().map(replica).collect(),
    }
}
