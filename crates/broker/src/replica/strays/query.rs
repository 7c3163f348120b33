//! The call with which a broker asks others whether the records of its stray logs are replicated or deleted.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use futures_util::future::join_all;
use metadata::MetadataImage;
use rpc::proto::requests::v1::stray_logs_response::log::Finding;
use rpc::proto::requests::v1::stray_logs_response::{self, CommittedEpoch, TopicDeleted};
use rpc::proto::requests::v1::{StrayLogsRequest, StrayLogsResponse, stray_logs_request};
use storage::ReplicaDuty;
use storage::{StrayContents, StrayLog};
use types::{LeaderEpoch, NodeId, PartitionIndex, TopicId};

use super::verdict::StrayEvidence;
use crate::peers::{topic_id_from_wire, topic_id_to_wire};
use crate::replica::ReplicationState;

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
    let findings: BTreeMap<_, _> = join_all(calls).await.into_iter().flatten().collect();
    let evidence = |subject: Option<Subject>| {
        subject.map_or(StrayEvidence::UnknownPartition, |subject| {
            evidence_of(image, subject, findings.get(&subject))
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
    finding: Option<&Finding>,
) -> StrayEvidence {
    match (finding, image.partition(topic_id, index)) {
        (Some(Finding::TopicDeleted(_)), _) => StrayEvidence::TopicDeleted,
        (_, None) => StrayEvidence::UnknownPartition,
        (None, _) => StrayEvidence::NoLeader,
        (Some(&Finding::DeletedBefore(log_start_offset)), _) => {
            StrayEvidence::EpochDeleted { log_start_offset }
        }
        (Some(Finding::CommittedEpoch(found)), Some(registration))
            if found.leader_epoch == epoch.0 =>
        {
            StrayEvidence::EpochCommitted {
                end_offset: found.end_offset,
                is_over: epoch < registration.leader_epoch,
            }
        }
        (Some(Finding::CommittedEpoch(_)), _) => StrayEvidence::EpochAbsent,
    }
}

/// The findings of one broker. A subject about which it knows nothing is left out.
async fn ask(
    state: &ReplicationState,
    node: NodeId,
    subjects: Vec<Subject>,
) -> Vec<(Subject, Finding)> {
    let mut findings = Vec::new();
    for subjects in subjects.chunks(LOGS_PER_REQUEST) {
        let request = request(subjects);
        let response = if node == state.core.node_id() {
            serve(state, &request)
        } else {
            let call = state
                .core
                .peers
                .call_private(state.core.broker_epoch(), node, &request);
            tokio::time::timeout(TIMEOUT, call).await.ok().flatten()
        };
        let Some(response) = response.filter(|response| response.logs.len() == subjects.len())
        else {
            break;
        };
        for (subject, log) in subjects.iter().zip(response.logs) {
            findings.extend(log.finding.map(|finding| (*subject, finding)));
        }
    }
    findings
}

fn request(subjects: &[Subject]) -> StrayLogsRequest {
    let log = |&(topic_id, partition, last_epoch): &Subject| stray_logs_request::Log {
        topic_id: topic_id_to_wire(topic_id),
        partition,
        last_epoch: last_epoch.0,
    };
    StrayLogsRequest {
        logs: subjects.iter().map(log).collect(),
    }
}

/// Serves another broker. Returns `None` if the request is malformed.
pub(crate) fn serve(
    state: &ReplicationState,
    request: &StrayLogsRequest,
) -> Option<StrayLogsResponse> {
    if request.logs.len() > LOGS_PER_REQUEST {
        return None;
    }
    let mut logs = Vec::new();
    for log in &request.logs {
        let topic_id = topic_id_from_wire(&log.topic_id)?;
        let finding = if state.strays.has_seen_deletion_of(topic_id) {
            Some(Finding::TopicDeleted(TopicDeleted {}))
        } else {
            describe_epoch(
                state,
                (topic_id, log.partition, LeaderEpoch(log.last_epoch)),
            )
        };
        logs.push(stray_logs_response::Log { finding });
    }
    Some(StrayLogsResponse { logs })
}

/// `None` unless this broker leads the partition with all its records, and all replicas are in sync. A single replica is
/// not enough, because it may have damage that has not been found yet.
fn describe_epoch(state: &ReplicationState, (topic_id, index, epoch): Subject) -> Option<Finding> {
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
        && partition.integrity().allows(ReplicaDuty::CountAsComplete);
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
    view.is_latest_known.then(|| {
        if found.is_known() {
            Finding::CommittedEpoch(CommittedEpoch {
                leader_epoch: found.0,
                end_offset: end_offset.min(view.high_watermark),
            })
        } else {
            Finding::DeletedBefore(view.log_start_offset)
        }
    })
}
