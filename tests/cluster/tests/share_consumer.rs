//! Tests `client::ShareConsumer` against a server process.
//!
//! With `SHARE_BOOTSTRAP=HOST:PORT`, the tests use that running cluster instead, which may be Apache Kafka.

use std::collections::BTreeSet;
use std::process::ExitCode;
use std::time::Duration;

use anyhow::{Result, ensure};
use client::admin::{AlterOp, NewTopic, Resource, ResourceKind};
use client::producer::Record;
use client::share::AcknowledgeType::{Accept, Reject, Release, Renew};
use client::share::{AcknowledgementResult, ShareAcquireMode, ShareRecord};
use client::{
    Address, Admin, Client, Config, ConsumerConfig, Producer, ProducerConfig, ShareConfig,
    ShareConsumer,
};
use lab::cluster::ServerSoftware;
use libtest_mimic::{Arguments, Failed, Trial};
use testlab::cluster::{ClusterLayout, LabCluster, find_server};
use tokio::time::Instant;
use types::Offset;

const WITHIN: Duration = Duration::from_secs(60);
const POLL: Duration = Duration::from_millis(100);

fn main() -> ExitCode {
    let mut arguments = Arguments::from_args();
    arguments.test_threads.get_or_insert(1);
    let trials = vec![
        trial(
            "each_acknowledgement_type_has_its_effect",
            acknowledgement_types,
        ),
        trial("members_get_different_records_and_close_releases", sharing),
    ];
    libtest_mimic::run(&arguments, trials).exit_code()
}

fn trial(name: &str, test: impl AsyncFnOnce(&Queue) -> Result<()> + Send + 'static) -> Trial {
    let run = move || -> Result<()> {
        let runtime = tokio::runtime::Builder::new_current_thread()
            .enable_all()
            .build()?;
        runtime.block_on(async { test(&Queue::start().await?).await })
    };
    Trial::test(name, || {
        run().map_err(|error| Failed::from(format!("{error:#}")))
    })
    .with_ignored_flag(find_server(ServerSoftware::Raudal).is_err())
}

/// A topic with one partition, and a share group of the same name that starts at the first record.
struct Queue {
    _cluster: Option<LabCluster>,
    admin: Admin,
    name: String,
}

impl Queue {
    async fn start() -> Result<Self> {
        let (cluster, bootstrap) = match std::env::var("SHARE_BOOTSTRAP") {
            Ok(given) => (None, Address::parse_list(&given)?),
            Err(_) => {
                let mut layout = ClusterLayout {
                    broker_count: 1,
                    ..ClusterLayout::default()
                };
                layout.properties.clear();
                let raudal = find_server(ServerSoftware::Raudal).map_err(anyhow::Error::msg)?;
                let cluster = LabCluster::start(&raudal, layout).await?;
                let bootstrap = cluster.bootstrap();
                (Some(cluster), bootstrap)
            }
        };
        let admin = Admin::new(Client::connect(Config::new(bootstrap)).await?);
        let name = format!("queue-{:08x}", rand::random::<u32>());
        let topic = NewTopic {
            name: name.clone(),
            partition_count: Some(1),
            replication_factor: Some(1),
            ..NewTopic::default()
        };
        for (_, created) in admin.create_topics(&[topic], false).await? {
            created?;
        }
        let group = Resource {
            kind: ResourceKind::Group,
            name: name.clone(),
        };
        let earliest = (
            "share.auto.offset.reset".to_owned(),
            AlterOp::Set("earliest".to_owned()),
        );
        admin.alter_configs(&group, &[earliest], false).await?;
        Ok(Self {
            _cluster: cluster,
            admin,
            name,
        })
    }

    async fn produce(&self, count: usize) -> Result<()> {
        let producer = Producer::new(self.admin.client().clone(), ProducerConfig::default())?;
        let mut deliveries = Vec::new();
        for _ in 0..count {
            let record = Record {
                topic: self.name.as_str().into(),
                value: Some("job".into()),
                ..Record::default()
            };
            deliveries.push(producer.send(&record).await?);
        }
        for delivery in deliveries {
            delivery.wait().await?;
        }
        Ok(())
    }

    async fn member(
        &self,
        mode: ShareAcquireMode,
        poll_records_max: usize,
    ) -> Result<ShareConsumer> {
        let config = ConsumerConfig {
            poll_records_max,
            ..ConsumerConfig::default()
        };
        let share = ShareConfig::new(&self.name, [&self.name]).acquiring(mode);
        Ok(ShareConsumer::connect(self.admin.client(), config, &share).await?)
    }
}

/// Polls until at least `count` records have arrived. Earlier acknowledgements must succeed.
async fn receive(consumer: &mut ShareConsumer, count: usize) -> Result<Vec<ShareRecord>> {
    let (deadline, mut records) = (Instant::now() + WITHIN, Vec::new());
    while records.len() < count {
        ensure!(
            Instant::now() < deadline,
            "{} of {count} records arrived: {:?}",
            records.len(),
            consumer.trouble()
        );
        let polled = consumer.poll(POLL).await?;
        confirmed_count(polled.acknowledgements)?;
        records.extend(polled.records);
    }
    Ok(records)
}

fn confirmed_count(results: Vec<AcknowledgementResult>) -> Result<usize> {
    let counts = results
        .into_iter()
        .map(|sent| Ok(sent.result.map(|()| sent.offsets.len())?));
    counts.sum()
}

fn deliveries(records: &[ShareRecord]) -> Vec<(Offset, i16)> {
    let deliveries = records
        .iter()
        .map(|acquired| (acquired.record.offset, acquired.delivery_count));
    deliveries.collect::<BTreeSet<_>>().into_iter().collect()
}

async fn acknowledgement_types(queue: &Queue) -> Result<()> {
    queue.produce(4).await?;
    let mut consumer = queue.member(ShareAcquireMode::BatchOptimized, 500).await?;
    let first = receive(&mut consumer, 4).await?;
    assert_eq!(deliveries(&first), [(0, 1), (1, 1), (2, 1), (3, 1)]);
    for (record, decision) in first.iter().zip([Accept, Release, Reject, Renew]) {
        consumer.acknowledge(record, decision);
    }
    assert_eq!(confirmed_count(consumer.commit().await)?, 4);
    let second = receive(&mut consumer, 1).await?;
    assert_eq!(deliveries(&second), [(1, 2)]);

    // The renewed record is still locked. These acknowledgements are sent on a fetch.
    consumer.acknowledge(&first[3], Accept);
    consumer.acknowledge(&second[0], Release);
    let third = receive(&mut consumer, 1).await?;
    assert_eq!(deliveries(&third), [(1, 3)]);

    consumer.acknowledge(&first[2], Accept);
    let refused = consumer.commit().await;
    let code = refused[0]
        .result
        .as_ref()
        .err()
        .and_then(client::Error::code);
    assert_eq!(code, Some(types::ErrorCode::InvalidRecordState));

    consumer.acknowledge(&third[0], Accept);
    assert_eq!(confirmed_count(consumer.close().await)?, 1);
    queue.produce(1).await?;
    let mut successor = queue.member(ShareAcquireMode::BatchOptimized, 500).await?;
    assert_eq!(deliveries(&receive(&mut successor, 1).await?), [(4, 1)]);
    Ok(())
}

async fn sharing(queue: &Queue) -> Result<()> {
    queue.produce(100).await?;
    let mut one = queue.member(ShareAcquireMode::RecordLimit, 2).await?;
    let mut other = queue.member(ShareAcquireMode::RecordLimit, 1).await?;
    let held = receive(&mut one, 1).await?;
    assert_eq!(deliveries(&held), [(0, 1), (1, 1)]);
    assert_eq!(deliveries(&receive(&mut other, 1).await?), [(2, 1)]);

    one.acknowledge(&held[0], Accept);
    assert_eq!(confirmed_count(one.close().await)?, 1);
    other.set_poll_records_max(500);
    let expected: Vec<_> = [(1, 2)]
        .into_iter()
        .chain((3..100).map(|offset| (offset, 1)))
        .collect();
    let begun = Instant::now();
    assert_eq!(
        deliveries(&receive(&mut other, expected.len()).await?),
        expected
    );
    ensure!(
        begun.elapsed() < held[1].lock_timeout() / 2,
        "the lock expired instead of being released"
    );
    Ok(())
}
