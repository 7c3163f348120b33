//! What opens a transaction in a log, and what an open one holds back.

use std::time::Duration;

use anyhow::Result;
use client::producer::Record;
use client::transaction::TransactionProtocol;
use client::{ProducerConfig, TransactionConfig, TransactionalProducer};
use protocol::messages::write_txn_markers::{
    WritableTxnMarker, WritableTxnMarkerTopic, WriteTxnMarkersRequest,
};
use simos::LinkFault;
use tokio::time::sleep;

use crate::cluster::{BROKER_PORT, SimCluster, heal_links};
use crate::topic::TrackedTopic;
use crate::violation::{check, within};

scenarios![
    a_late_batch_opens_no_transaction,
    a_transaction_stays_open_across_a_restart,
    compaction_ignores_an_open_transaction,
    late_markers_leave_the_next_transaction_open,
    a_marker_voids_the_verification_that_it_overtakes,
    a_reelected_leader_rejects_a_late_marker,
];

const SETTINGS: &str = "transaction.state.log.replication.factor=1 transaction.state.log.min.isr=1 log.cleaner.backoff.ms=500";

async fn a_late_batch_opens_no_transaction() -> Result<()> {
    let (_cluster, orders, producer) = start("").await?;
    orders
        .send_first_batch(1, producer.identity(), Some("billing"))
        .await?;
    let log = orders.fetch_from(1).await?;
    check!(
        "T5",
        log.last_stable_offset == log.high_watermark,
        "{log:?}"
    );
    Ok(())
}

async fn a_transaction_stays_open_across_a_restart() -> Result<()> {
    let (cluster, orders, mut producer) = start("").await?;
    producer.begin()?;
    send(&producer, "open").await?;
    cluster.node(1).stop().await;
    cluster.start_all().await;
    orders.produce(1).await?;
    let log = orders.fetch_from(1).await?;
    check!("T2", log.last_stable_offset == 0, "{log:?}");
    Ok(())
}

async fn compaction_ignores_an_open_transaction() -> Result<()> {
    let (_cluster, orders, mut producer) =
        start("cleanup.policy=compact segment.ms=1000 min.cleanable.dirty.ratio=0").await?;
    producer.begin()?;
    send(&producer, "committed").await?;
    producer.commit().await?;
    orders
        .acknowledged
        .borrow_mut()
        .insert(0, "committed".into());
    producer.begin()?;
    for _ in 0..4 {
        send(&producer, "aborted").await?;
        sleep(Duration::from_secs(2)).await;
    }
    producer.abort().await?;
    orders.check_records("T3").await;
    Ok(())
}

async fn late_markers_leave_the_next_transaction_open() -> Result<()> {
    let (cluster, orders, mut producer) = start("").await?;
    // The coordinator's epoch rises above 0.
    cluster.node(1).stop().await;
    cluster.start_all().await;
    producer.begin()?;
    send(&producer, "aborted").await?;
    producer.abort().await?;
    producer.begin()?;
    send(&producer, "open").await?;
    // A former coordinator's marker, and a copy of the marker that has raised the producer's epoch.
    for (coordinator_epoch, transaction_version) in [(0, 1), (i32::MAX, 2)] {
        let marker = WritableTxnMarker {
            producer_id: producer.identity().id.0,
            producer_epoch: producer.identity().epoch.0,
            transaction_result: false,
            topics: vec![WritableTxnMarkerTopic {
                name: "orders".into(),
                partition_indexes: vec![0],
            }],
            coordinator_epoch,
            transaction_version,
        };
        orders
            .admin
            .raw(
                Some(1),
                &WriteTxnMarkersRequest {
                    markers: vec![marker],
                },
            )
            .await?;
        let log = orders.fetch_from(1).await?;
        check!("T5", log.last_stable_offset == 2, "{log:?}");
    }
    Ok(())
}

async fn a_marker_voids_the_verification_that_it_overtakes() -> Result<()> {
    let cluster = SimCluster::new(&[1, 2], &[1], 0, SETTINGS);
    let mut producer = v1_producer_on_broker_1(&cluster).await?;
    let orders = TrackedTopic::create(&cluster, "orders", &[2], "").await?;
    orders.produce(1).await?;
    cluster.break_links(1, |from, to| {
        LinkFault::Delay(from, to, Duration::from_millis(300))
    });
    producer.begin()?;
    let aborting = async {
        sleep(Duration::from_millis(200)).await;
        orders
            .admin
            .abort_transaction(&orders.partition(), producer.identity(), 0)
            .await
    };
    let (_rejected, aborted) = tokio::join!(send(&producer, "late"), aborting);
    aborted?;
    let log = orders.fetch_from(2).await?;
    check!(
        "T5",
        log.last_stable_offset == log.high_watermark,
        "{log:?}"
    );
    Ok(())
}

async fn a_reelected_leader_rejects_a_late_marker() -> Result<()> {
    let cluster = SimCluster::new(&[1, 2, 3], &[1], 0, SETTINGS);
    let mut producer = v1_producer_on_broker_1(&cluster).await?;
    let orders = TrackedTopic::create(&cluster, "orders", &[2, 3], "").await?;
    // The first marker opens the connection in which the second one is delayed.
    producer.begin()?;
    send(&producer, "first").await?;
    producer.commit().await?;
    producer.begin()?;
    send(&producer, "second").await?;
    let (coordinator, leader) = (cluster.node(1).host, cluster.node(2).host);
    simos::add_link_fault(LinkFault::BlockedPort(coordinator, leader, BROKER_PORT));
    producer.commit().await?;
    orders.transfer_leadership(3).await?;
    producer.begin()?;
    send(&producer, "open").await?;
    orders.transfer_leadership(2).await?;
    heal_links();
    sleep(Duration::from_secs(1)).await;
    let log = orders.fetch_from(2).await?;
    check!("T2", log.last_stable_offset == 4, "{log:?}");
    Ok(())
}

/// Starts the cluster, and returns a producer of transaction protocol v1, whose coordinator is broker 1.
async fn v1_producer_on_broker_1(cluster: &SimCluster) -> Result<TransactionalProducer> {
    cluster.node(1).start();
    let client = within("startup", 60, async || cluster.client().await).await;
    let mut config = TransactionConfig::new("billing");
    config.protocol_max = TransactionProtocol::V1;
    let producer = TransactionalProducer::init(client, ProducerConfig::default(), config).await?;
    cluster.start_all().await;
    Ok(producer)
}

async fn start(configs: &str) -> Result<(SimCluster, TrackedTopic, TransactionalProducer)> {
    let cluster = SimCluster::start_with_roles(&[1], &[1], SETTINGS).await;
    let orders = TrackedTopic::create(&cluster, "orders", &[1], configs).await?;
    let (client, config) = (cluster.client().await?, TransactionConfig::new("billing"));
    let producer = TransactionalProducer::init(client, ProducerConfig::default(), config).await?;
    Ok((cluster, orders, producer))
}

async fn send(producer: &TransactionalProducer, value: &'static str) -> Result<()> {
    let record = Record {
        topic: "orders".into(),
        key: Some("key".into()),
        value: Some(value.into()),
        ..Record::default()
    };
    producer.send(&record).await?.wait().await?;
    Ok(())
}
