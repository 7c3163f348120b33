//! Groups that Raudal kept elsewhere than Kafka move when the cluster reaches level 3.

use super::*;

/// The partition that keeps each of them in Raudal's first release, and in Kafka, of 5.
const GROUPS: [(&str, i32, i32); 5] = [
    ("my-group", 1, 2),
    ("orders", 2, 1),
    ("group1", 3, 0),
    ("test", 3, 3),
    ("test-group", 2, 2),
];

fn level(level: i32) -> MetadataRecord {
    v1::FeatureLevel {
        name: "raudal.version".to_owned(),
        level,
    }
    .into()
}

fn commit_of(group: &str, offset: i64) -> OffsetCommitRequest {
    OffsetCommitRequest {
        group_id: group.into(),
        ..commit_request(offset)
    }
}

impl Client {
    async fn commit_for(&self, group: &str, offset: i64) -> i16 {
        code_of(&self.call(&commit_of(group, offset), 9).await)
    }

    /// The offset of the group, asked for until its coordinator has it.
    async fn offset_of(&self, group: &str) -> i64 {
        let request = OffsetFetchRequest {
            groups: vec![OffsetFetchRequestGroup {
                group_id: group.into(),
                topics: None,
                ..OffsetFetchRequestGroup::default()
            }],
            ..OffsetFetchRequest::default()
        };
        let found = async {
            loop {
                let group = self.call(&request, 9).await.groups.remove(0);
                match group.error_code {
                    0 => {
                        return group
                            .topics
                            .first()
                            .map_or(-1, |t| t.partitions[0].committed_offset);
                    }
                    code => assert_code(code, ErrorCode::CoordinatorLoadInProgress),
                }
                sleep(Duration::from_millis(2)).await;
            }
        };
        timeout(TIMEOUT, found).await.expect("served")
    }

    async fn group_ids(&self) -> Vec<String> {
        let groups = self.list().await.groups;
        let mut ids: Vec<_> = groups
            .iter()
            .map(|group| group.group_id.to_string())
            .collect();
        ids.sort_unstable();
        ids
    }
}

impl TestBroker {
    /// Records in each partition of `__consumer_offsets`.
    fn written_to(&self) -> Vec<i64> {
        let partitions = (0..5).map(|i| self.state.core.partitions.get_by_name(OFFSETS_TOPIC, i));
        let ends = partitions.map(|it| it.expect("there").log().lock().log_end_offset());
        ends.collect()
    }
}

#[tokio::test]
async fn groups_move_to_the_partition_in_which_kafka_keeps_them() {
    let broker = TestBroker::start().await;
    broker.apply(vec![level(2)]).await;
    broker.create_topic("t", 1).await;
    broker.create_topic(OFFSETS_TOPIC, 5).await;
    broker.are_served().await;
    let client = broker.client().await;
    for (offset, (group, ..)) in (10..).zip(GROUPS) {
        assert_eq!(client.commit_for(group, offset).await, 0);
    }
    assert_eq!(broker.written_to(), [0, 1, 2, 2, 0]);

    broker.apply(vec![level(3)]).await;
    for (offset, (group, ..)) in (10..).zip(GROUPS) {
        assert_eq!(client.offset_of(group).await, offset, "{group}");
    }
    broker.are_served().await;
    // The former records stay, and each partition says that it has all of its groups: but for partition 4, whose groups with a
    // negative hash stay where they are.
    assert_eq!(broker.written_to(), [2, 3, 4, 3, 0]);
    let mut ids = GROUPS.map(|(group, ..)| group.to_owned());
    ids.sort_unstable();
    assert_eq!(client.group_ids().await, ids);

    // What is written from now on is there after the log is loaded again, and the former records are not.
    assert_eq!(client.commit_for("my-group", 20).await, 0);
    let id = topic_id(OFFSETS_TOPIC);
    let by = |leader, partition_epoch| {
        let change = |index| {
            v1::PartitionChange {
                topic_id: id.0.as_bytes().to_vec().into(),
                index,
                partition_epoch,
                leader: Some(leader),
                ..v1::PartitionChange::default()
            }
            .into()
        };
        (0..5).map(change).collect::<Vec<_>>()
    };
    broker.apply(by(1, 1)).await;
    broker.are_served().await;
    assert_eq!(client.offset_of("my-group").await, 20);
    assert_eq!(client.group_ids().await, ids);
}

#[tokio::test]
async fn a_cluster_that_begins_at_level_3_has_nothing_to_move() {
    let broker = TestBroker::start().await;
    let id = topic_id(OFFSETS_TOPIC);
    let topic = v1::Topic {
        name: OFFSETS_TOPIC.to_owned(),
        topic_id: id.0.as_bytes().to_vec().into(),
        created_at_level: 3,
    };
    let mut records = vec![level(3), topic.into()];
    records.extend((0..5).map(|index| partition(id, index, &[1], &[1], 1)));
    broker.apply(records).await;
    broker.create_topic("t", 1).await;
    broker.are_served().await;
    let client = broker.client().await;
    for (group, ..) in GROUPS {
        assert_eq!(client.commit_for(group, 1).await, 0);
    }
    assert_eq!(broker.written_to(), [1, 1, 2, 1, 0]);
}
