//! Random sequences of requests from clients and brokers. Each decision must fit the image that it was made on, also
//! if several requests share an entry, and must never break an invariant.

mod requests;

use std::collections::{BTreeMap, BTreeSet};

use metadata::{MetadataImage, content_hash, replay, replay_more, snapshot};
use proptest::prelude::*;
use types::{BrokerEpoch, NodeId, TopicId};

use crate::decide::testing::Cluster;
use requests::{AnyRequest, any_request};

fn check(image: &MetadataImage) {
    let mut names = BTreeSet::new();
    for topic in image.topics() {
        assert!(
            names.insert(topic.name().replace('.', "_")),
            "{} collides",
            topic.name()
        );
        for (index, partition) in topic.partitions() {
            assert_eq!(
                partition.validate(),
                Ok(()),
                "{}-{index}: {partition:?}",
                topic.name()
            );
            let leader = partition.leader;
            assert!(
                leader.is_none_or(|leader| image.is_replica_live(partition, leader)),
                "{partition:?}"
            );
            assert_eq!(partition.directories.len(), partition.replicas.len());
            let min_isr = image.min_insync_replicas(topic.name(), partition.replication_factor());
            let is_large = partition.isr.len() >= min_isr;
            assert!(
                !is_large || partition.elr.is_empty(),
                "{partition:?} needs no elr"
            );
        }
    }
}

/// The epochs of partitions and brokers, which never decrease.
#[derive(Default)]
struct Epochs {
    leaders: BTreeMap<(TopicId, i32), (i32, i32)>,
    brokers: BTreeMap<NodeId, BrokerEpoch>,
    producer_ids: i64,
}

impl Epochs {
    fn check(&mut self, image: &MetadataImage) {
        for topic in image.topics() {
            for (index, partition) in topic.partitions() {
                let now = (partition.leader_epoch.0, partition.partition_epoch.0);
                let before = self
                    .leaders
                    .insert((topic.id(), index), now)
                    .unwrap_or((0, 0));
                assert!(now.0 >= before.0 && now.1 >= before.1);
            }
        }
        for broker in image.brokers() {
            let before = self.brokers.insert(broker.id, broker.epoch);
            assert!(before.is_none_or(|before| broker.epoch >= before));
        }
        assert!(image.next_producer_id() >= self.producer_ids);
        self.producer_ids = image.next_producer_id();
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(192))]

    #[test]
    fn any_sequence_of_requests_keeps_the_rules(
        requests in proptest::collection::vec(any_request(), 1..70),
        per_entry in 1..4usize,
    ) {
        let mut cluster = Cluster::of(3);
        cluster.settings.num_partitions = 2;
        cluster.settings.default_replication_factor = Some(2);
        let mut epochs = Epochs::default();
        for entry in requests.chunks(per_entry) {
            let before = cluster.image.clone();
            let offset = before.offset() + 1;
            // The first request starts the entry. The others are decided on its result.
            cluster.image = replay(&before, offset, &[]).expect("an empty entry").0;
            let mut records = Vec::new();
            for request in entry {
                // Two registrations of one broker never share an entry; the batch refuses the second one.
                let opens = matches!(request, AnyRequest::Register { .. } | AnyRequest::Unregister { .. });
                if opens && !records.is_empty() {
                    continue;
                }
                let decided = cluster.decide(request);
                cluster.image = replay_more(&cluster.image, &decided).expect("it fits").0;
                check(&cluster.image);
                records.extend(decided);
                if opens {
                    break;
                }
            }
            // Replayed as one entry, the records must give the same image.
            let (committed, _) = replay(&before, offset, &records).expect("it fits");
            prop_assert_eq!(&committed, &cluster.image);
            epochs.check(&committed);
        }
        let image = &cluster.image;
        let (copy, _) = replay(&MetadataImage::empty(), image.offset(), &snapshot(image)).expect("it fits");
        prop_assert_eq!(&copy, image);
        prop_assert_eq!(content_hash(&copy), content_hash(image));
    }
}
