//! `AlterClientQuotas`, and the quota that the controller itself keeps to.

use std::time::Duration;

use metadata::{Kind as RecordKind, MetadataRecord};
use protocol::messages::alter_client_quotas::{
    AlterClientQuotasRequest, EntityData, OpData, RequestEntryData,
};
use protocol::messages::create_topics::{
    CreatableTopic, CreateTopicsRequest, CreateTopicsResponse,
};
use protocol::messages::delete_topics::{DeleteTopicsRequest, DeleteTopicsResponse};
use security::quota::{Kind, TokenBucket};

use super::*;

type Entity<'a> = &'a [(&'a str, Option<&'a str>)];

fn entry(entity: Entity<'_>, key: &str, value: Option<f64>) -> RequestEntryData {
    let parts = entity.iter().map(|(kind, name)| EntityData {
        entity_type: (*kind).into(),
        entity_name: name.map(Str::from),
    });
    RequestEntryData {
        entity: parts.collect(),
        ops: vec![OpData {
            key: key.into(),
            value: value.unwrap_or_default(),
            remove: value.is_none(),
        }],
    }
}

fn request(entries: Vec<RequestEntryData>) -> AlterClientQuotasRequest {
    AlterClientQuotasRequest {
        entries,
        validate_only: false,
    }
}

fn results(cluster: &mut Cluster, entries: Vec<RequestEntryData>) -> Vec<Answer> {
    let response = cluster.tell(1, &request(entries));
    let results = response.entries.iter();
    results
        .map(|it| answer(it.error_code, it.error_message.as_ref()))
        .collect()
}

#[test]
fn limits_are_set_changed_and_removed() {
    let mut cluster = Cluster::of(1);
    let bytes = "producer_byte_rate";
    let ana: Entity<'_> = &[("user", Some("ana")), ("client-id", None)];
    let set = |value| vec![entry(ana, bytes, value)];
    let limit = |cluster: &Cluster| {
        let share = cluster
            .image
            .quotas()
            .of_client(Kind::Produce, "ana", "app");
        share.map(|share| share.limit.get())
    };
    assert_eq!(results(&mut cluster, set(Some(1000.0))), [OK]);
    assert_eq!(results(&mut cluster, set(Some(2000.0))), [OK]);
    assert_eq!(limit(&cluster), Some(2000.0));
    let same = cluster.evaluate(1, &request(set(Some(2000.0))));
    assert!(same.records.is_empty());
    let tried = AlterClientQuotasRequest {
        validate_only: true,
        ..request(set(None))
    };
    cluster.tell(1, &tried);
    assert_eq!(limit(&cluster), Some(2000.0));
    assert_eq!(results(&mut cluster, set(None)), [OK]);
    assert!(cluster.image.quotas().is_empty());
}

#[test]
fn what_is_no_quota_is_refused_by_name_and_the_rest_is_set() {
    let ana: Entity<'_> = &[("user", Some("ana"))];
    let home: Entity<'_> = &[("ip", Some("10.0.0.1"))];
    let cases: &[(Entity<'_>, &str, f64, &str)] = &[
        (
            &[],
            "request_percentage",
            1.0,
            "Invalid empty client quota entity",
        ),
        (&[("group", None)], "request_percentage", 1.0, "type: group"),
        (
            &[("user", Some(""))],
            "request_percentage",
            1.0,
            "Empty user",
        ),
        (
            &[("user", None), ("ip", None)],
            "request_percentage",
            1.0,
            "either",
        ),
        (
            &[("ip", Some("home"))],
            "connection_creation_rate",
            1.0,
            "home is not a valid IP",
        ),
        (home, "producer_byte_rate", 1.0, "key producer_byte_rate"),
        (
            ana,
            "connection_creation_rate",
            1.0,
            "key connection_creation_rate",
        ),
        (ana, "bytes", 1.0, "key bytes"),
        (ana, "producer_byte_rate", 1.5, "must be a Long value"),
        (ana, "request_percentage", f64::NAN, "finite"),
    ];
    for (entity, key, value, reason) in cases {
        let mut cluster = Cluster::of(1);
        let good = entry(&[("client-id", None)], "request_percentage", Some(1.5));
        let wrong = entry(entity, key, Some(*value));
        let results = results(&mut cluster, vec![wrong, good]);
        let (code, text) = results.first().expect("two");
        assert_eq!(*code, ErrorCode::InvalidRequest.to_wire());
        assert!(
            text.as_ref().expect("a reason").contains(reason),
            "{text:?}"
        );
        assert_eq!(results.get(1), Some(&OK));
        assert_eq!(cluster.image.quotas().iter().count(), 1);
    }
}

#[test]
fn a_client_without_an_allowance_changes_nothing_and_older_ones_pause() {
    let mut cluster = Cluster::of(1);
    let now = Duration::from_secs(5);
    let topic = |name: &str, num_partitions| CreateTopicsRequest {
        topics: vec![CreatableTopic {
            name: name.into(),
            num_partitions,
            replication_factor: 1,
            ..CreatableTopic::default()
        }],
        timeout_ms: 1000,
        validate_only: false,
    };
    let fresh = ControllerMutationQuota {
        bucket: TokenBucket::new(now, 2.0, 5.0),
        limit: 2.0,
        saved_seconds: 5.0,
        now,
    };
    let created = |evaluated: &EvaluatedRequest, version| -> (i16, i32) {
        let response: CreateTopicsResponse =
            decode_body(evaluated.response.clone(), version).expect("a good answer");
        (response.topics[0].error_code, response.throttle_time_ms)
    };
    // Ten are saved up; the debt of ten more takes five seconds.
    let first = cluster.evaluate_with(7, &topic("a", 20), Some(fresh));
    assert_eq!(created(&first, 7), (0, 0));
    cluster.commit(&first.records);
    let exceeded = ErrorCode::ThrottlingQuotaExceeded.to_wire();
    let second = cluster.evaluate_with(7, &topic("b", 1), first.mutation_quota);
    assert_eq!(created(&second, 7), (exceeded, 5000));
    assert!(second.records.is_empty());
    let older = cluster.evaluate_with(5, &topic("b", 2), second.mutation_quota);
    assert_eq!(created(&older, 5), (0, 6000));
    let partitions = older.records.iter();
    let is_partition = |it: &&MetadataRecord| matches!(it.kind, Some(RecordKind::Partition(_)));
    assert_eq!(partitions.filter(is_partition).count(), 2);

    let delete = DeleteTopicsRequest {
        topic_names: vec!["a".into()],
        timeout_ms: 1000,
        ..DeleteTopicsRequest::default()
    };
    let deleted = cluster.evaluate_with(4, &delete, Some(fresh));
    let response: DeleteTopicsResponse = decode_body(deleted.response, 4).expect("a good answer");
    assert_eq!(response.throttle_time_ms, 5000);
}

#[test]
fn the_topic_that_exceeds_the_quota_is_the_last_one_of_its_request() {
    let mut cluster = Cluster::of(1);
    let now = Duration::from_secs(5);
    let fresh = Some(ControllerMutationQuota {
        bucket: TokenBucket::new(now, 2.0, 5.0),
        limit: 2.0,
        saved_seconds: 5.0,
        now,
    });
    let (exceeded, invalid) = (
        ErrorCode::ThrottlingQuotaExceeded.to_wire(),
        ErrorCode::InvalidTopicException.to_wire(),
    );
    let topics = ["a", "?", "b", "c", "d"].map(|name| CreatableTopic {
        name: name.into(),
        num_partitions: 6,
        replication_factor: 1,
        ..CreatableTopic::default()
    });
    let create = CreateTopicsRequest {
        topics: topics.to_vec(),
        timeout_ms: 1000,
        validate_only: false,
    };
    let created = cluster.evaluate_with(7, &create, fresh);
    let response: CreateTopicsResponse = decode_body(created.response, 7).unwrap();
    let codes: Vec<i16> = response
        .topics
        .iter()
        .map(|topic| topic.error_code)
        .collect();
    assert_eq!(
        (codes, response.throttle_time_ms),
        (vec![0, invalid, 0, exceeded, exceeded], 1000)
    );
    cluster.commit(&created.records);
    assert_eq!(
        ["a", "b", "c"].map(|name| cluster
            .image
            .topic(name)
            .map(metadata::TopicImage::partition_count)),
        [Some(6), Some(6), None]
    );

    let rest = cluster.evaluate_with(7, &create, None);
    cluster.commit(&rest.records);
    let delete = DeleteTopicsRequest {
        topic_names: ["d", "c", "b"].map(Into::into).to_vec(),
        timeout_ms: 1000,
        ..DeleteTopicsRequest::default()
    };
    let deleted = cluster.evaluate_with(5, &delete, fresh);
    let response: DeleteTopicsResponse = decode_body(deleted.response, 5).unwrap();
    let codes: Vec<i16> = response
        .responses
        .iter()
        .map(|topic| topic.error_code)
        .collect();
    assert_eq!((codes, deleted.records.len()), (vec![0, 0, exceeded], 2));
}
