//! The balancer with a million partitions on 100 brokers, to which one is added. Building the image takes long, so these
//! benchmarks run only with `--ignored`.

use std::sync::{Arc, LazyLock};
use std::time::Duration;

use balance::balancer::{BalanceProposal, Balancer, BalancerInput};
use balance::load::{LoadReportHeader, LoadTable, LoadTracker, ReplicaSample};
use balance::model::DirectoryModel;
use balance::settings::{BalanceMode, BalanceSettings};
use config::server::{ServerConfig, StartupContext};
use controller::active::{ControllerEngine, ControllerEvent, DecisionTime, EngineConfig, reply};
use controller::decide::ControllerSettings;
use divan::{Bencher, bench};
use metadata::feature::RAUDAL_VERSION;
use metadata::{MetadataImage, MetadataRecord, v1};
use types::{DirectoryId, NodeId, Uuid};

use crate::image::applied;

const BROKERS: i32 = 100;
const TOPICS: i32 = 10_000;
const PARTITIONS_PER_TOPIC: i32 = 100;
/// As many as the controller puts into one event.
const PROPOSALS_PER_EVENT: usize = 32;
/// Late enough for the balancer to trust the brokers.
const NOW: Duration = Duration::from_mins(2);

static CLUSTER: LazyLock<(MetadataImage, LoadTable)> = LazyLock::new(|| {
    let image = image();
    let loads = loads(&image);
    (image, loads)
});

fn uuid(number: i32) -> Uuid {
    Uuid::from_bytes((i128::from(number) + 1000).to_le_bytes())
}

fn image() -> MetadataImage {
    let bytes = |number| uuid(number).as_bytes().to_vec().into();
    let level = v1::FeatureLevel {
        name: RAUDAL_VERSION.to_owned(),
        level: 11,
    };
    let mut records = vec![MetadataRecord::from(level)];
    records.extend((0..=BROKERS).map(|broker_id| {
        MetadataRecord::from(v1::RegisterBroker {
            broker_id,
            incarnation: bytes(broker_id),
            log_dirs: vec![bytes(broker_id)],
            ..v1::RegisterBroker::default()
        })
    }));
    for number in 0..TOPICS {
        let topic = v1::Topic {
            name: format!("topic-{number}"),
            topic_id: bytes(number),
            ..v1::Topic::default()
        };
        records.push(topic.into());
        records.extend((0..PARTITIONS_PER_TOPIC).map(|index| {
            let replicas = Vec::from_iter((index..index + 3).map(|position| position % BROKERS));
            MetadataRecord::from(v1::Partition {
                topic_id: bytes(number),
                index,
                leader: replicas.first().copied(),
                isr: replicas.clone(),
                replicas,
                ..v1::Partition::default()
            })
        }));
    }
    applied(&MetadataImage::empty(), &records)
}

fn loads(image: &MetadataImage) -> LoadTable {
    let mut table = LoadTable::default();
    for broker in image.brokers() {
        let directory = DirectoryId(uuid(broker.id.0));
        let samples =
            Vec::from_iter(
                image
                    .partitions_of(broker.id)
                    .map(|(topic, index, _)| ReplicaSample {
                        partition: (topic.id(), index),
                        directory,
                        bytes: Some(10 << 20),
                        is_in_sync: true,
                        ..ReplicaSample::default()
                    }),
            );
        let header = LoadReportHeader {
            broker: broker.id,
            broker_epoch: broker.epoch,
            is_disk_full: false,
            directories: vec![DirectoryModel {
                id: directory,
                capacity_bytes: 1 << 40,
                used_bytes: samples.iter().filter_map(|sample| sample.bytes).sum(),
                ..DirectoryModel::default()
            }],
        };
        let mut tracker = LoadTracker::default();
        tracker.sample(samples, &BalanceSettings::default(), NOW);
        for request in tracker.report(&header) {
            table.on_report(image, request, NOW);
        }
    }
    table
}

fn first_round((image, loads): &(MetadataImage, LoadTable)) -> Vec<BalanceProposal> {
    let settings = &BalanceSettings {
        mode: BalanceMode::Auto,
        moves_per_broker: PROPOSALS_PER_EVENT,
        ..BalanceSettings::default()
    };
    let at = |now| BalancerInput {
        image,
        loads,
        settings,
        now,
    };
    let mut balancer = Balancer::default();
    assert!(balancer.is_round_due(&at(Duration::ZERO)));
    balancer.round(&at(NOW)).proposals
}

fn engine() -> ControllerEngine {
    let context = StartupContext {
        host_name: "localhost".to_owned(),
        has_file: false,
    };
    let server =
        ServerConfig::new(config::Properties::default(), &context).expect("valid defaults");
    let config = EngineConfig {
        settings: ControllerSettings::of(&server),
        cluster_id: None,
        new_cluster_id: None,
        session_timeout: Duration::from_secs(9),
    };
    ControllerEngine::new(NodeId(0), config, [0; 32], NOW)
}

/// Builds the model, the complete plan and the next steps. This runs beside the deciding task.
#[bench(ignore)]
fn plan_round(bencher: Bencher<'_, '_>) {
    let cluster = &*CLUSTER;
    bencher.bench_local(|| first_round(cluster));
}

/// Holds the deciding task for one full event of proposals.
#[bench(ignore)]
fn decide_proposals(bencher: Bencher<'_, '_>) {
    let (image, planned, mut engine) = (&CLUSTER.0, first_round(&CLUSTER), engine());
    let proposals = planned.get(..PROPOSALS_PER_EVENT).expect("a full event");
    bencher
        .with_inputs(|| proposals.to_vec())
        .bench_local_values(|proposals| {
            let batch = engine.open_batch(image, image.offset() + 1, 1, NOW);
            let mut batch = batch.expect("replays").expect("the next offset");
            let (reply, mut response) = reply();
            let time = DecisionTime {
                monotonic: NOW,
                wall_ms: 0,
            };
            engine.decide(
                &mut batch,
                ControllerEvent::Balance { proposals, reply },
                time,
            );
            engine.close_batch(&mut batch, true, NOW);
            let committed = Arc::new(batch.image().clone());
            engine.on_committed(batch, &committed, true, NOW);
            assert_eq!(response.try_recv(), Ok(Ok(vec![true; PROPOSALS_PER_EVENT])));
        });
}
