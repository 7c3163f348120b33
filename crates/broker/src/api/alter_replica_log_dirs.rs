//! `AlterReplicaLogDirs` (34): moves replicas between this broker's log directories.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;

use net::server::ServiceReply;
use protocol::Str;
use protocol::messages::alter_replica_log_dirs::{
    AlterReplicaLogDirPartitionResult, AlterReplicaLogDirTopicResult, AlterReplicaLogDirsRequest,
    AlterReplicaLogDirsResponse,
};
use security::acl::Operation;
use types::{ErrorCode, TopicPartition};

use super::RequestContext;
use crate::directory_moves::start_for_operator;

/// Responds once the moves are queued. That creates their folders, so a worker does it.
pub(crate) fn handle(
    ctx: &RequestContext<'_>,
    request: AlterReplicaLogDirsRequest,
) -> ServiceReply {
    if !ctx.authorize_cluster(Operation::Alter) {
        return ctx.respond(&error(&request, ErrorCode::ClusterAuthorizationFailed));
    }
    let (state, request) = (Arc::clone(ctx.state), Arc::new(request));
    let shared = Arc::clone(&request);
    let started = ctx.state.core.client_workers.run(move || {
        response(&shared, |topic, index, path| {
            let started = start_for_operator(
                &state.directory_moves,
                &TopicPartition::new(topic, index),
                Path::new(path),
            );
            started.err().unwrap_or(ErrorCode::None)
        })
    });
    let Ok(started) = started else {
        return ctx.respond(&error(&request, ErrorCode::RequestTimedOut));
    };
    ctx.respond_later(async move {
        started
            .await
            .unwrap_or_else(|_| error(&request, ErrorCode::UnknownServerError))
    })
}

fn error(request: &AlterReplicaLogDirsRequest, code: ErrorCode) -> AlterReplicaLogDirsResponse {
    response(request, |_, _, _| code)
}

/// Calls `alter` once for each partition. As in Kafka, the last directory counts if the request names several.
fn response(
    request: &AlterReplicaLogDirsRequest,
    alter: impl Fn(&str, i32, &str) -> ErrorCode,
) -> AlterReplicaLogDirsResponse {
    let mut topics: BTreeMap<&Str, BTreeMap<i32, &Str>> = BTreeMap::new();
    for dir in &request.dirs {
        for topic in &dir.topics {
            let paths = topic.partitions.iter().map(|index| (*index, &dir.path));
            topics.entry(&topic.name).or_default().extend(paths);
        }
    }
    let results = topics.into_iter().map(|(name, paths)| {
        let partitions = paths
            .into_iter()
            .map(|(index, path)| AlterReplicaLogDirPartitionResult {
                partition_index: index,
                error_code: alter(name, index, path).to_wire(),
            });
        AlterReplicaLogDirTopicResult {
            topic_name: name.clone(),
            partitions: partitions.collect(),
        }
    });
    AlterReplicaLogDirsResponse {
        results: results.collect(),
        ..AlterReplicaLogDirsResponse::default()
    }
}
