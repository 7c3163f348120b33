//! Requests of share groups and streams groups.

use client::Admin;
use protocol::Str;
use protocol::messages::find_coordinator::{FindCoordinatorRequest, FindCoordinatorResponse};
use protocol::messages::{
    alter_share_group_offsets as alter, delete_share_group_offsets as delete,
    delete_share_group_state, describe_share_group_offsets as describe,
    initialize_share_group_state, read_share_group_state, read_share_group_state_summary,
    share_acknowledge, share_fetch, share_group_heartbeat, streams_group_heartbeat,
    write_share_group_state,
};
use types::{ErrorCode, Uuid};

use super::TOPICS;
use super::visitor::{Codes, Visitor, each, one};

/// A share group that gets offsets, but never a member.
const SHARE_GROUP: Str = Str::from_static("g-share");
const MEMBER: Str = Str::from_static("AAAAAAAAAAAAAAAAAAAAAQ");

pub(super) async fn ask(visitor: &mut Visitor, admin: &Admin) {
    let names = Vec::from_iter(TOPICS[..4].iter().map(ToString::to_string));
    let described = admin.describe_topics(&names).await.expect("described");
    let topics = described.into_iter();
    let topics = topics.map(|(name, topic)| (name, topic.expect("it exists").id));
    let topics = Vec::from_iter(topics);
    find_coordinator(visitor, topics[0].1).await;
    offsets(visitor).await;
    fetch(visitor, &topics).await;
    for topic in ["t-read", "t-none"] {
        join(visitor, topic).await;
    }
    state(visitor, topics[0].1).await;
}

/// The code of the whole request and a code for each topic. A topic that the response omits has the former.
fn by_topic(whole: i16, topics: &[&str], codes: &Codes) -> Codes {
    let code_of = |topic: &str| codes.iter().find(|it| it.0 == topic).map(|it| it.1);
    let rows = topics.iter();
    let rows = rows.map(|topic| (topic.to_string(), code_of(topic).unwrap_or(whole.into())));
    one(whole).into_iter().chain(rows).collect()
}

async fn find_coordinator(visitor: &mut Visitor, topic_id: Uuid) {
    const SHARE_KEY_TYPE: i8 = 2;
    let request = FindCoordinatorRequest {
        key_type: SHARE_KEY_TYPE,
        coordinator_keys: vec![Str::from(format!("g-state:{topic_id}:0"))],
        ..FindCoordinatorRequest::default()
    };
    let codes = |response: &FindCoordinatorResponse| {
        vec![(
            "share".to_owned(),
            response.coordinators[0].error_code.into(),
        )]
    };
    visitor.ask(request, codes).await;
}

async fn offsets(visitor: &mut Visitor) {
    let topic = |name| alter::AlterShareGroupOffsetsRequestTopic {
        topic_name: Str::from_static(name),
        partitions: vec![alter::AlterShareGroupOffsetsRequestPartition::default()],
    };
    let request = alter::AlterShareGroupOffsetsRequest {
        group_id: SHARE_GROUP,
        topics: TOPICS.map(topic).to_vec(),
    };
    let codes = |response: &alter::AlterShareGroupOffsetsResponse| {
        let codes = each!(response.responses, topic_name, partitions);
        by_topic(response.error_code, &TOPICS, &codes)
    };
    visitor.ask(request, codes).await;

    let topic = |name| describe::DescribeShareGroupOffsetsRequestTopic {
        topic_name: Str::from_static(name),
        partitions: vec![0],
    };
    let groups = vec![describe::DescribeShareGroupOffsetsRequestGroup {
        group_id: SHARE_GROUP,
        topics: Some(TOPICS.map(topic).to_vec()),
    }];
    let codes = |response: &describe::DescribeShareGroupOffsetsResponse| {
        let group = &response.groups[0];
        let codes = each!(group.topics, topic_name, partitions);
        by_topic(group.error_code, &TOPICS, &codes)
    };
    let request = describe::DescribeShareGroupOffsetsRequest { groups };
    visitor.ask(request, codes).await;

    let topic = |name| delete::DeleteShareGroupOffsetsRequestTopic {
        topic_name: Str::from_static(name),
    };
    let request = delete::DeleteShareGroupOffsetsRequest {
        group_id: SHARE_GROUP,
        topics: TOPICS.map(topic).to_vec(),
    };
    let codes = |response: &delete::DeleteShareGroupOffsetsResponse| {
        let codes = each!(response.responses, topic_name);
        by_topic(response.error_code, &TOPICS, &codes)
    };
    visitor.ask(request, codes).await;
}

/// Opens a share session and closes it. The rows tell only whether a topic is denied, because the other outcomes
/// depend on how far the group's state is initialized.
async fn fetch(visitor: &mut Visitor, topics: &[(String, Uuid)]) {
    let member_id = Some(Str::from(format!("{}-member", visitor.user)));
    let asked = topics.iter().map(|(_, id)| share_fetch::FetchTopic {
        topic_id: *id,
        partitions: vec![share_fetch::FetchPartition::default()],
    });
    let request = share_fetch::ShareFetchRequest {
        group_id: Some(SHARE_GROUP),
        member_id: member_id.clone(),
        max_records: 1,
        batch_size: 1,
        topics: asked.collect(),
        ..share_fetch::ShareFetchRequest::default()
    };
    let codes = |response: &share_fetch::ShareFetchResponse| {
        let denied = topics.iter().map(|(name, id)| {
            let found = response.responses.iter().find(|it| it.topic_id == *id);
            let code = found.map(|it| it.partitions[0].error_code);
            let code = code.filter(|it| *it == ErrorCode::TopicAuthorizationFailed.to_wire());
            (name.clone(), code.unwrap_or(response.error_code).into())
        });
        one(response.error_code).into_iter().chain(denied).collect()
    };
    visitor.ask(request, codes).await;
    let request = share_acknowledge::ShareAcknowledgeRequest {
        group_id: Some(SHARE_GROUP),
        member_id,
        share_session_epoch: -1,
        ..share_acknowledge::ShareAcknowledgeRequest::default()
    };
    visitor.ask(request, |it| one(it.error_code)).await;
}

/// Joins a share group and a streams group that read the topic.
async fn join(visitor: &mut Visitor, topic: &'static str) {
    let row = |code: i16| vec![(topic.to_owned(), code.into())];
    let request = share_group_heartbeat::ShareGroupHeartbeatRequest {
        group_id: Str::from_static("g-workers"),
        member_id: MEMBER,
        subscribed_topic_names: Some(vec![Str::from_static(topic)]),
        ..share_group_heartbeat::ShareGroupHeartbeatRequest::default()
    };
    visitor.ask(request, |it| row(it.error_code)).await;
    let subtopology = streams_group_heartbeat::Subtopology {
        subtopology_id: Str::from_static("0"),
        source_topics: vec![Str::from_static(topic)],
        ..streams_group_heartbeat::Subtopology::default()
    };
    let request = streams_group_heartbeat::StreamsGroupHeartbeatRequest {
        group_id: Str::from(format!("g-streams-{topic}")),
        member_id: MEMBER,
        rebalance_timeout_ms: 10_000,
        topology: Some(streams_group_heartbeat::Topology {
            epoch: 0,
            subtopologies: vec![subtopology],
        }),
        active_tasks: Some(Vec::new()),
        standby_tasks: Some(Vec::new()),
        warmup_tasks: Some(Vec::new()),
        process_id: Some(MEMBER),
        ..streams_group_heartbeat::StreamsGroupHeartbeatRequest::default()
    };
    visitor.ask(request, |it| row(it.error_code)).await;
}

/// The requests that brokers send to a share coordinator.
async fn state(visitor: &mut Visitor, topic_id: Uuid) {
    macro_rules! ask {
        ($module:ident, $request:ident, $topic:ident) => {
            let request = $module::$request {
                group_id: Str::from_static("g-state"),
                topics: vec![$module::$topic {
                    topic_id,
                    partitions: vec![$module::PartitionData::default()],
                }],
            };
            visitor
                .ask(request, |it| one(it.results[0].partitions[0].error_code))
                .await;
        };
    }
    ask!(
        initialize_share_group_state,
        InitializeShareGroupStateRequest,
        InitializeStateData
    );
    ask!(
        read_share_group_state,
        ReadShareGroupStateRequest,
        ReadStateData
    );
    ask!(
        write_share_group_state,
        WriteShareGroupStateRequest,
        WriteStateData
    );
    ask!(
        read_share_group_state_summary,
        ReadShareGroupStateSummaryRequest,
        ReadStateSummaryData
    );
    ask!(
        delete_share_group_state,
        DeleteShareGroupStateRequest,
        DeleteStateData
    );
}
