//! The `ListOffsets` with which a broker asks others about its stray logs.
//!
//! | Field | Meaning |
//! |---|---|
//! | `name` | The topic id |
//! | `current_leader_epoch` | The epoch of the stray's last record |
//! | `error_code` | `UNKNOWN_TOPIC_ID` if the broker has applied the deletion of the topic |
//! | `leader_epoch` of the response | The leader's largest epoch up to the stray's, or -1 if all are later |
//! | `offset` | The end of the committed records of that epoch |
//! | `timestamp` of the response | The partition's log start offset |

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use futures_util::future::join_all;
use metadata::MetadataImage;
use protocol::messages::list_offsets::{
    ListOffsetsPartition, ListOffsetsPartitionResponse, ListOffsetsRequest, ListOffsetsResponse,
    ListOffsetsTopic, ListOffsetsTopicResponse,
};
use storage::{StrayContents, StrayLog};
use types::{ErrorCode, LeaderEpoch, NodeId, PartitionIndex, TopicId};

use super::verdict::StrayEvidence;
use crate::replica::ReplicationState;

const VERSION: i16 = 6;
/// The timestamp that marks the request.
const STRAY_TIMESTAMP: i64 = i64::MIN + 1;
const TIMEOUT: Duration = Duration::from_secs(5);
/// A request is served without a pause, so it is limited to this many logs.
const LOGS_PER_REQUEST: usize = 500;

/// A partition, and the epoch of its stray's last record.
type Subject = (TopicId, PartitionIndex, LeaderEpoch);

/// The evidence about each stray, in their order.
pub(super) async fn gather(
    state: &ReplicationState,
    image: &MetadataImage,
    strays: &[StrayLog],
) -> Vec<StrayEvidence> {
    let subjects: Vec<_> = strays.iter().map(|it| subject_of(image, it)).collect();
    let mut by_node = BTreeMap::<NodeId, BTreeSet<Subject>>::new();
    for subject @ (topic_id, index, _) in subjects.iter().flatten() {
        let nodes: Vec<_> = if let Some(topic) = image.topic_by_id(*topic_id) {
            Vec::from_iter(topic.partition(*index).and_then(|it| it.leader))
        } else if state.strays.has_seen_deletion_of(*topic_id) {
            vec![state.core.node_id()]
        } else {
            let live = image.brokers().filter(|broker| broker.is_live());
            live.map(|broker| broker.id).collect()
        };
        for node in nodes {
            by_node.entry(node).or_default().insert(*subject);
        }
    }
    let calls = (by_node.into_iter()).map(|(node, asked)| ask(state, node, Vec::from_iter(asked)));
    let responses: BTreeMap<_, _> = join_all(calls).await.into_iter().flatten().collect();
    let evidence = |subject: Option<Subject>| {
        subject.map_or(StrayEvidence::UnknownPartition, |subject| {
            evidence_of(image, subject, responses.get(&subject))
        })
    };
    subjects.into_iter().map(evidence).collect()
}

fn subject_of(image: &MetadataImage, stray: &StrayLog) -> Option<Subject> {
    let topic_id = stray.topic_id?;
    Some(match (image.topic_by_id(topic_id), stray.contents) {
        // One question covers all partitions of the topic.
        (None, _) => (topic_id, 0, LeaderEpoch::NONE),
        (Some(_), StrayContents::Records { last_epoch, .. }) => {
            (topic_id, stray.partition.partition, last_epoch)
        }
        (Some(_), _) => (topic_id, stray.partition.partition, LeaderEpoch::NONE),
    })
}

fn evidence_of(
    image: &MetadataImage,
    (topic_id, index, epoch): Subject,
    response: Option<&ListOffsetsPartitionResponse>,
) -> StrayEvidence {
    if response.is_some_and(is_topic_deleted) {
        return StrayEvidence::TopicDeleted;
    }
    let Some(registration) = image.partition(topic_id, index) else {
        return StrayEvidence::UnknownPartition;
    };
    match response {
        None => StrayEvidence::NoLeader,
        Some(response) if response.leader_epoch < 0 => StrayEvidence::EpochDeleted {
            log_start_offset: response.timestamp,
        },
        Some(response) if response.leader_epoch == epoch.0 => StrayEvidence::EpochCommitted {
            end_offset: response.offset,
            is_over: epoch < registration.leader_epoch,
        },
        Some(_) => StrayEvidence::EpochAbsent,
    }
}

fn is_topic_deleted(response: &ListOffsetsPartitionResponse) -> bool {
    response.error_code == ErrorCode::UnknownTopicId.to_wire()
}

/// The responses of one broker that say something.
async fn ask(
    state: &ReplicationState,
    node: NodeId,
    subjects: Vec<Subject>,
) -> Vec<(Subject, ListOffsetsPartitionResponse)> {
    let mut responses = Vec::new();
    for subjects in subjects.chunks(LOGS_PER_REQUEST) {
        let request = request(subjects);
        let response = if node == state.core.node_id() {
            serve(state, &request)
        } else {
            let call = state
                .core
                .peers
                .call(state.core.broker_epoch(), node, &request, VERSION);
            tokio::time::timeout(TIMEOUT, call).await.ok().flatten()
        };
        let Some(response) = response.filter(|it| it.topics.len() == subjects.len()) else {
            break;
        };
        for (subject, topic) in subjects.iter().zip(response.topics) {
            let partition = topic.partitions.into_iter().next();
            let partition = partition.filter(|it| it.error_code == 0 || is_topic_deleted(it));
            responses.extend(partition.map(|partition| (*subject, partition)));
        }
    }
    responses
}

fn request(subjects: &[Subject]) -> ListOffsetsRequest {
    let topic = |(topic_id, index, epoch): &Subject| ListOffsetsTopic {
        name: topic_id.0.to_string().into(),
        partitions: vec![ListOffsetsPartition {
            partition_index: *index,
            current_leader_epoch: epoch.0,
            timestamp: STRAY_TIMESTAMP,
        }],
    };
    ListOffsetsRequest {
        topics: subjects.iter().map(topic).collect(),
        ..ListOffsetsRequest::default()
    }
}

/// Serves another broker's `ListOffsets` if it asks about stray logs.
pub(crate) fn serve(
    state: &ReplicationState,
    request: &ListOffsetsRequest,
) -> Option<ListOffsetsResponse> {
    let mut topics = Vec::new();
    for topic in &request.topics {
        let wanted = topic.partitions.first();
        let wanted = wanted.filter(|wanted| wanted.timestamp == STRAY_TIMESTAMP)?;
        let (topic_id, index) = (TopicId(topic.name.parse().ok()?), wanted.partition_index);
        let failed = |code: ErrorCode| ListOffsetsPartitionResponse {
            error_code: code.to_wire(),
            ..ListOffsetsPartitionResponse::default()
        };
        let response = if state.strays.has_seen_deletion_of(topic_id) {
            failed(ErrorCode::UnknownTopicId)
        } else {
            let subject = (topic_id, index, LeaderEpoch(wanted.current_leader_epoch));
            describe_epoch(state, subject).unwrap_or_else(|| failed(ErrorCode::NotLeaderOrFollower))
        };
        topics.push(ListOffsetsTopicResponse {
            name: topic.name.clone(),
            partitions: vec![ListOffsetsPartitionResponse {
                partition_index: index,
                ..response
            }],
        });
    }
    Some(ListOffsetsResponse {
        topics,
        ..ListOffsetsResponse::default()
    })
}

/// `None` unless this broker leads the partition with all its records, and all replicas are in sync. A single replica is
/// not enough, because it may have damage that has not been found yet.
fn describe_epoch(
    state: &ReplicationState,
    (topic_id, index, epoch): Subject,
) -> Option<ListOffsetsPartitionResponse> {
    let image = state.core.image();
    let registration = image.partition(topic_id, index)?;
    let partition = state.core.partitions.get(topic_id, index)?;
    // Such a restore skips the damaged objects of the bucket, and the log does not show that.
    let may_have_skipped = image.tiered_state(topic_id, index).is_some()
        && (image.remote_generation()).is_some_and(|it| it.accepts_data_loss);
    let is_replicated = registration.isr.len() == registration.replicas.len()
        && registration.isr.len() >= 2
        && !may_have_skipped
        && state
            .core
            .lease
            .is_valid(&*state.core.clock, &state.core.metadata_cache)
        && !state.core.is_on_failed_disk(&partition)
        && partition.has_all_records();
    if !is_replicated {
        return None;
    }
    let (found, end_offset) = {
        let log = partition.log().lock();
        let earlier = log.epochs().iter().rfind(|(other, _)| *other <= epoch);
        let found = earlier.map_or(LeaderEpoch::NONE, |(found, _)| *found);
        (found, log.end_offset_for_epoch(found).1)
    };
    // Read last: a broker that still leads in this epoch has not truncated its log meanwhile.
    let view = partition.readable(registration.leader_epoch).ok()?;
    view.is_latest_known.then(|| ListOffsetsPartitionResponse {
        leader_epoch: found.0,
        offset: end_offset.min(view.high_watermark),
        timestamp: view.log_start_offset,
        ..ListOffsetsPartitionResponse::default()
    })
}
