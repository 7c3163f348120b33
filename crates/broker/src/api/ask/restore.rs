//! Lists and restores deleted topics, and takes over the bucket. The broker authorizes, and the controller decides.

use std::sync::Arc;

use config::topic_policy::{TopicDimensions, TopicPolicy};
use metadata::{ConfigResourceType, DeletedRemoteTopic};
use protocol::ApiKey;
use rpc::{RemoteStorageChange, TopicRestoration};
use security::acl::{CLUSTER, Operation, ResourceKind};
use tiering::restore_queries::{
    BucketTakeOverQuery, RestorableTopic, RestorableTopicsQuery, RestoredOffsetRange,
    TopicRestoreQuery,
};
use types::{ErrorCode, TopicId};

use super::audit::{audit, cause, check_topic_name_length, require};
use super::remote::manager;
use super::{Asking, Refused};
use crate::random::random_uuid;
use crate::remote::{TakeOverError, UpkeepError};

/// The restorable topics that the client may describe.
pub(super) fn list(
    asking: &Asking,
    query: &RestorableTopicsQuery,
) -> Result<Vec<RestorableTopic>, Refused> {
    let delay = manager(&asking.state)?.config.purge_delay;
    let delay_ms = i64::try_from(delay.as_millis()).unwrap_or(i64::MAX);
    let image = asking.state.core.image();
    let authorizer = asking.identity.guard(&asking.state.core, &image);
    let visible = image.deleted_remote_topics().filter(|topic| {
        query
            .topic
            .as_deref()
            .is_none_or(|name| *name == *topic.name)
            && authorizer.authorize(Operation::Describe, ResourceKind::Topic, &topic.name)
            && topic.is_restorable()
    });
    let mut topics = Vec::from_iter(visible.map(|topic| {
        RestorableTopic {
            topic: topic.name.to_string(),
            topic_id: topic.id.to_string(),
            deleted_at: topic.deleted_ms,
            purge_at: topic.deleted_ms.saturating_add(delay_ms),
            partition_count: topic.partition_count,
            bytes: topic
                .pointers
                .values()
                .map(|state| state.bytes)
                .fold(0, u64::saturating_add),
        }
    }));
    topics.sort_by(|a, b| (&a.topic, a.deleted_at).cmp(&(&b.topic, b.deleted_at)));
    Ok(topics)
}

/// Responds once the topic exists. Its leaders may still be repairing their logs from the bucket.
pub(super) async fn restore_topic(
    asking: Asking,
    query: TopicRestoreQuery,
) -> Result<Vec<RestoredOffsetRange>, Refused> {
    check_topic_name_length(&query.topic)?;
    check_topic_name_length(&query.new_name)?;
    authorize_restore(&asking, &query)?;
    manager(&asking.state)?;
    let deleted = find(&asking, &query)?;
    if query.validate_only {
        check_policy(&asking, &deleted, &query.new_name)?;
    } else {
        let names = [query.topic.as_str(), &query.new_name];
        audit(
            &asking,
            ApiKey::CreateTopics,
            &names,
            "asked the controller to restore a deleted topic",
        );
        let restoration = TopicRestoration {
            former_topic_id: deleted.id,
            topic_id: TopicId(random_uuid()),
            name: query.new_name,
        };
        commit(&asking, RemoteStorageChange::RestoreTopic(restoration)).await?;
    }
    let ranges = (0..deleted.partition_count).map(|partition| {
        let state = deleted
            .pointers
            .get(&partition)
            .map(|state| **state)
            .unwrap_or_default();
        RestoredOffsetRange {
            partition,
            start_offset: state.start_offset,
            end_offset: state.end_offset,
            bytes: state.bytes,
        }
    });
    Ok(ranges.collect())
}

/// Requires Alter on the cluster.
pub(super) async fn take_over(asking: Asking, query: BucketTakeOverQuery) -> Result<(), Refused> {
    let api = ApiKey::AlterConfigs;
    require(
        &asking,
        api,
        (Operation::Alter, ResourceKind::Cluster, CLUSTER),
    )?;
    let remote = manager(&asking.state)?;
    audit(
        &asking,
        api,
        &[CLUSTER],
        "asked the controller to take over the bucket",
    );
    let taken = Box::pin(remote.take_over(&asking.state.remote, query, cause(&asking))).await;
    taken.map_err(|error| match error {
        TakeOverError::Refused(reason) => Refused::new(ErrorCode::InvalidRequest, reason),
        TakeOverError::Failed(UpkeepError::Controller(error)) => not_committed(error),
        TakeOverError::Failed(error) => {
            Refused::new(ErrorCode::KafkaStorageError, error.to_string())
        }
    })
}

fn authorize_restore(asking: &Asking, query: &TopicRestoreQuery) -> Result<(), Refused> {
    let on_topic = |operation, name: &str| {
        require(
            asking,
            ApiKey::CreateTopics,
            (operation, ResourceKind::Topic, name),
        )
    };
    // A deletion can be restored only once, so this takes the records away from everyone else.
    on_topic(Operation::Delete, &query.topic)?;
    if query.new_name != query.topic {
        // Other ACLs apply to the new name.
        on_topic(Operation::Read, &query.topic)?;
        on_topic(Operation::DescribeConfigs, &query.topic)?;
    }
    asking
        .require(Operation::Create, ResourceKind::Cluster, CLUSTER)
        .or_else(|_denied| on_topic(Operation::Create, &query.new_name))
}

/// Finds the deleted topic. An ID only selects among the deletions of the name that was authorized.
fn find(asking: &Asking, query: &TopicRestoreQuery) -> Result<Arc<DeletedRemoteTopic>, Refused> {
    let image = asking.state.core.image();
    let candidates = image.deleted_remote_topics().filter(|topic| {
        *topic.name == *query.topic
            && query
                .topic_id
                .as_ref()
                .is_none_or(|id| *id == topic.id.to_string())
            && topic.is_restorable()
    });
    let Some(latest) = candidates.max_by_key(|topic| topic.deleted_ms) else {
        let with_id = if query.topic_id.is_some() {
            " with this ID"
        } else {
            ""
        };
        let message = format!("the bucket has no deleted topic '{}'{with_id}", query.topic);
        return Err(Refused::new(ErrorCode::UnknownTopicOrPartition, message));
    };
    if image.topic(&query.new_name).is_some() {
        let message = format!("Topic '{}' already exists.", query.new_name);
        return Err(Refused::new(ErrorCode::TopicAlreadyExists, message));
    }
    Ok(Arc::clone(latest))
}

/// Predicts the controller's verdict for a dry run, which does not reach the controller.
fn check_policy(asking: &Asking, deleted: &DeletedRemoteTopic, name: &str) -> Result<(), Refused> {
    let image = asking.state.core.image();
    let cluster = |key: &str| image.config(ConfigResourceType::Broker, "", key);
    let Some(policy) = TopicPolicy::read(cluster) else {
        return Ok(());
    };
    let config = config::topic::effective(&config::ConfigLayers {
        resource: Some(&|key| deleted.configs.get(key)),
        broker: None,
        cluster: Some(&cluster),
        file: Some(&|key| asking.state.core.config.properties.get(key)),
    });
    let [count, factor] = [deleted.partition_count, deleted.replication_factor]
        .map(|number| usize::try_from(number).unwrap_or_default());
    policy
        .check(name, None, TopicDimensions::new(count, factor, &config))
        .map_err(|violation| Refused::new(ErrorCode::PolicyViolation, violation.to_string()))
}

async fn commit(asking: &Asking, change: RemoteStorageChange) -> Result<(), Refused> {
    let committed = asking
        .state
        .remote
        .alter_remote_storage(change, cause(asking));
    committed.await.map(drop).map_err(not_committed)
}

fn not_committed(error: rpc::Error) -> Refused {
    match error {
        rpc::Error::Rejected { code, message } => Refused::new(code, message),
        error => {
            let message = format!("{error}; the change may still take effect");
            Refused::new(ErrorCode::RequestTimedOut, message)
        }
    }
}
