//! The transactional producer of the crate `client`, in both protocols.

use std::time::Duration;

use client::group::Selection;
use client::producer::Record;
use client::transaction::TransactionProtocol::{self, V1, V2};
use client::{
    Address, Client, Config, ConsumerConfig, GroupConfig, GroupConsumer, GroupProtocol,
    IsolationLevel, ProducerConfig, Reset, TransactionConfig, TransactionError,
    TransactionalProducer,
};
use types::ErrorCode;

use super::transactions::committed;
use crate::kcli::{create, produce, run};
use crate::target::{Cluster, RUNTIME};

const SOON: Duration = Duration::from_millis(50);
/// Longer than any test takes.
const LONG: Duration = Duration::from_secs(120);

fn within<T>(work: impl Future<Output = T>) -> T {
    let done = RUNTIME.block_on(async { tokio::time::timeout(LONG, work).await });
    done.expect("done in time")
}

pub(super) async fn connect(cluster: &Cluster) -> Client {
    let bootstrap = Address::parse_list(&cluster.bootstrap).expect("addresses");
    Client::connect(Config::new(bootstrap))
        .await
        .expect("connects")
}

async fn producer(
    cluster: &Cluster,
    id: &str,
    protocol: TransactionProtocol,
) -> TransactionalProducer {
    let mut config = TransactionConfig::new(id);
    config.protocol_max = protocol;
    // A commit that waited for it would not end in time.
    let plain = ProducerConfig {
        linger: LONG,
        ..ProducerConfig::default()
    };
    let started = TransactionalProducer::init(connect(cluster).await, plain, config).await;
    let producer = started.expect("starts");
    assert_eq!(producer.protocol(), protocol);
    producer
}

async fn member(cluster: &Cluster, topic: &str, protocol: GroupProtocol) -> GroupConsumer {
    let consumer = ConsumerConfig {
        isolation_level: IsolationLevel::ReadCommitted,
        reset: Some(Reset::Earliest),
        poll_records_max: 3,
        fetch_wait_max: SOON,
        ..ConsumerConfig::default()
    };
    let group = GroupConfig {
        group_id: topic.to_owned(),
        protocol,
        is_auto_commit: false,
        heartbeat_interval: SOON,
        ..GroupConfig::default()
    };
    let (client, selection) = (connect(cluster).await, Selection::topics([topic]));
    GroupConsumer::new(client, consumer, group, selection).expect("starts")
}

fn record(topic: &str, value: impl Into<bytes::Bytes>) -> Record {
    let value = Some(value.into());
    Record {
        topic: topic.into(),
        key: value.clone(),
        value,
        ..Record::default()
    }
}

pub(crate) fn each_record_is_copied_once_despite_aborts(cluster: &Cluster) {
    for (protocol, of_group) in [(V1, GroupProtocol::Classic), (V2, GroupProtocol::Consumer)] {
        let (from, to) = (
            format!("eos-from-{protocol:?}"),
            format!("eos-to-{protocol:?}"),
        );
        create(cluster, &from, 1);
        create(cluster, &to, 3);
        let input: String = (10..22).map(|number| format!("{number}\n")).collect();
        produce(cluster, &from, &input);
        within(async {
            let mut consumer = member(cluster, &from, of_group).await;
            let mut producer = producer(cluster, &from, protocol).await;
            let (mut copied_count, mut aborts) = (0, true);
            while copied_count < 12 {
                let read = consumer.poll(SOON).await.expect("polls");
                if read.is_empty() {
                    continue;
                }
                producer.begin().expect("begins");
                for value in read.iter().filter_map(|it| it.value.clone()) {
                    producer.send(&record(&to, value)).await.expect("queued");
                }
                producer
                    .send_offsets(&consumer.offsets())
                    .await
                    .expect("pending");
                if aborts {
                    producer.abort().await.expect("aborts");
                    consumer.rewind();
                } else {
                    producer.commit().await.expect("commits");
                    copied_count += read.len();
                }
                aborts = !aborts;
            }
            consumer.close().await.expect("leaves");
        });
        let copies = committed(cluster, &to);
        let mut copies: Vec<_> = copies.lines().collect();
        copies.sort_unstable();
        assert_eq!(copies, Vec::from_iter(input.lines()), "{protocol:?}");
        let rest = run(
            cluster,
            &format!("consume {from} -g {from} --from-beginning -e"),
        );
        assert_eq!(rest.ok(), "", "the offsets are committed");
    }
}

pub(crate) fn a_refused_record_dooms_its_transaction_and_no_other(cluster: &Cluster) {
    let topic = "eos-refused";
    run(
        cluster,
        &format!("topic create {topic} -p 1 -r 1 -c max.message.bytes=1000"),
    )
    .ok();
    for protocol in [V1, V2] {
        within(async {
            let mut producer = producer(cluster, topic, protocol).await;
            producer.begin().expect("begins");
            for value in [vec![b'a'], vec![b'b'; 2000], vec![b'c']] {
                producer.send(&record(topic, value)).await.expect("queued");
            }
            let error = producer.commit().await.expect_err("too large");
            let TransactionError::MustAbort(cause) = error else {
                panic!("{error}");
            };
            assert_eq!(cause.code(), Some(ErrorCode::MessageTooLarge));
            producer.abort().await.expect("aborts");
            for value in ["d", "e"] {
                producer.begin().expect("begins");
                producer.send(&record(topic, value)).await.expect("queued");
                producer.commit().await.expect("commits");
            }
        });
    }
    assert_eq!(committed(cluster, topic), "d\ne\nd\ne\n");
}

pub(crate) fn a_newer_producer_fences_the_older_one(cluster: &Cluster) {
    let topic = "eos-fenced";
    create(cluster, topic, 1);
    for protocol in [V1, V2] {
        within(async {
            let mut older = producer(cluster, topic, protocol).await;
            older.begin().expect("begins");
            older.send(&record(topic, "older")).await.expect("queued");
            older.flush().await.expect("written");
            let mut newer = producer(cluster, topic, protocol).await;
            newer.begin().expect("begins");
            newer.send(&record(topic, "newer")).await.expect("queued");
            newer.flush().await.expect("written");
            older.send(&record(topic, "zombie")).await.expect("queued");
            older.commit().await.expect_err("its record is refused");
            let aborted = older.abort().await;
            assert!(
                matches!(aborted, Err(TransactionError::Fenced(_))),
                "{aborted:?}"
            );
            newer.commit().await.expect("commits");
        });
    }
    assert_eq!(committed(cluster, topic), "newer\nnewer\n");
}

pub(crate) fn offsets_are_refused_after_partitions_have_moved(cluster: &Cluster) {
    let topic = "eos-moved";
    create(cluster, topic, 2);
    produce(cluster, topic, "a\n");
    within(async {
        let mut producer = producer(cluster, topic, V2).await;
        let mut first = member(cluster, topic, GroupProtocol::Classic).await;
        while first.poll(SOON).await.expect("polls").is_empty() {}
        let of_old_generation = first.offsets();
        first.rewind();
        while first.poll(SOON).await.expect("polls").is_empty() {}
        let mut second = member(cluster, topic, GroupProtocol::Classic).await;
        while first.assignment().len() != 1 || second.assignment().len() != 1 {
            first.poll(SOON).await.expect("polls");
            second.poll(SOON).await.expect("polls");
        }
        for (offsets, code) in [
            (of_old_generation, ErrorCode::IllegalGeneration),
            (first.offsets(), ErrorCode::RebalanceInProgress),
        ] {
            producer.begin().expect("begins");
            let refused = producer.send_offsets(&offsets).await.expect_err("moved");
            assert!(
                matches!(&refused, TransactionError::MustAbort(it) if it.code() == Some(code)),
                "{refused}"
            );
            producer.abort().await.expect("aborts");
        }
        first.rewind();
        producer.begin().expect("begins");
        producer
            .send_offsets(&first.offsets())
            .await
            .expect("taken");
        producer.commit().await.expect("commits");
    });
}
