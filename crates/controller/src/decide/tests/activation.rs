use metadata::{ConfigResourceType, MetadataImage, feature, v1};
use rand::SeedableRng;
use rand::rngs::StdRng;
use security::sasl::Hash;
use security::sasl::scram::StoredScramCredential;
use types::{BrokerEpoch, NodeId, ProducerId};

use crate::decide::testing::{CONTROLLER, Cluster, settings};
use crate::decide::{
    ActivationError, BLOCK_LEN, BrokerHeartbeatError, ControllerActivation, ControllerSettings,
    FirstUser, activate, allocate_producer_ids,
};

fn random() -> StdRng {
    StdRng::from_seed([1; 32])
}

#[test]
fn the_first_controller_names_the_cluster_and_sets_its_levels() {
    let empty = MetadataImage::empty();
    let decision = activate(&empty, &settings(), &mut random(), NodeId(3), None);
    let decision = decision.expect("a new cluster");
    let id = decision.response.cluster_id.clone();
    assert!(id.parse::<types::Uuid>().is_ok());
    let (image, _) = metadata::replay(&empty, 0, &decision.records).expect("it fits");
    assert_eq!(image.cluster_id(), Some(&*id));
    let active = image.controller().expect("active");
    assert_eq!((active.node_id, active.epoch), (NodeId(3), 1));
    // Java clients read these levels: with `transaction.version` 2 they use the second transaction protocol.
    let levels: Vec<_> = image.features().collect();
    assert_eq!(
        levels,
        [
            ("eligible.leader.replicas.version", 1),
            ("group.version", 1),
            ("kraft.version", 1),
            ("metadata.version", 33),
            ("raudal.version", 15),
            ("share.version", 2),
            ("streams.version", 1),
            ("transaction.version", 2)
        ]
    );
}

#[test]
fn a_formatted_node_keeps_the_id_it_was_formatted_with() {
    let empty = MetadataImage::empty();
    let decision = activate(&empty, &settings(), &mut random(), NodeId(3), Some("mine"));
    assert_eq!(decision.expect("new").response.cluster_id, "mine");
}

#[test]
fn the_users_of_the_first_controller_are_in_the_metadata_from_the_start() {
    let credential = StoredScramCredential::new(Hash::Sha256, "secreto", b"sal".to_vec(), 4096);
    let user = FirstUser {
        name: "nodo".to_owned(),
        hash: Hash::Sha256,
        credential: credential.clone(),
    };
    let settings = ControllerSettings {
        first_users: vec![user],
        ..settings()
    };
    let empty = MetadataImage::empty();
    let decision = activate(&empty, &settings, &mut random(), NodeId(1), None);
    let records = decision.expect("a new cluster").records;
    let (image, _) = metadata::replay(&empty, 0, &records).expect("it fits");
    let known = image.scram_credential(Hash::Sha256, "nodo");
    assert_eq!(known.map(|it| &**it), Some(&credential));
    let later = activate(&image, &settings, &mut random(), NodeId(2), None);
    assert_eq!(later.expect("it has them").records.len(), 1);
}

#[test]
fn a_later_controller_only_raises_the_epoch() {
    let mut cluster = Cluster::empty();
    let decision = activate(
        &cluster.image,
        &cluster.settings,
        &mut random(),
        NodeId(5),
        None,
    );
    let decision = decision.expect("an old cluster");
    assert_eq!(decision.records.len(), 1);
    assert_eq!(
        decision.response,
        ControllerActivation {
            epoch: 2,
            cluster_id: "J7s9e8PPTKOO47PxzI39VA".to_owned()
        }
    );
    cluster.commit(&decision.records);
    assert_eq!(cluster.image.controller().map(|c| c.epoch), Some(2));
}

#[test]
fn a_node_of_another_cluster_never_becomes_active() {
    let cluster = Cluster::empty();
    let refused = activate(
        &cluster.image,
        &cluster.settings,
        &mut random(),
        CONTROLLER,
        Some("other"),
    );
    assert!(matches!(refused, Err(ActivationError::ClusterId { .. })));
}

#[test]
fn a_min_isr_in_the_file_of_the_first_controller_holds_for_the_cluster() {
    let mut settings = settings();
    settings.file.set("min.insync.replicas", " 2 ");
    let empty = MetadataImage::empty();
    let decision = activate(&empty, &settings, &mut random(), NodeId(1), None);
    let records = decision.expect("a new cluster").records;
    let (image, _) = metadata::replay(&empty, 0, &records).expect("it fits");
    let set = image.config(ConfigResourceType::Broker, "", "min.insync.replicas");
    assert_eq!(set, Some("2"));
    assert_eq!(image.min_insync_replicas("t", 3), 2);
    assert!(feature::feature("min.insync.replicas").is_none());
}

#[test]
fn a_min_isr_that_was_recorded_with_blanks_holds_from_the_next_controller_on() {
    let mut cluster = Cluster::of(3);
    cluster.create("t", &[&[1, 2, 3]]);
    cluster.set_min_isr("t", " 3");
    let min_isr = |cluster: &Cluster| cluster.image.min_insync_replicas("t", 3);
    assert_eq!(min_isr(&cluster), 2, "every version derives that");
    for record_count in [2, 1] {
        let (image, settings) = (&cluster.image, &cluster.settings);
        let decision = activate(image, settings, &mut random(), CONTROLLER, None);
        let records = decision.expect("a higher epoch").records;
        assert_eq!(records.len(), record_count);
        cluster.commit(&records);
        assert_eq!(min_isr(&cluster), 3);
    }
}

#[test]
fn producer_ids_are_given_out_once() {
    let mut cluster = Cluster::of(2);
    let mut allocate = |broker| {
        let broker = NodeId(broker);
        let epoch = cluster.epoch(broker);
        let decision = allocate_producer_ids(&cluster.image, &mut cluster.random, broker, epoch);
        let decision = decision.expect("registered");
        cluster.commit(&decision.records);
        (decision.response.first, decision.response.count)
    };
    let blocks = [allocate(1), allocate(2), allocate(1)];
    let ProducerId(base) = blocks[0].0;
    let first = |n: i64| (ProducerId(base + n * i64::from(BLOCK_LEN)), BLOCK_LEN);
    assert_eq!(blocks, [first(0), first(1), first(2)]);
    assert_eq!(cluster.image.next_producer_id(), base + 3000);
}

#[test]
fn clusters_with_the_same_history_give_out_different_producer_ids() {
    let restored = 1_800_000_000_000_000;
    for next_producer_id in [0, 5000, restored] {
        let mut cluster = Cluster::of(1);
        if next_producer_id > 0 {
            let earlier = v1::ProducerIdBlock {
                next_producer_id,
                ..v1::ProducerIdBlock::default()
            };
            cluster.commit(&[earlier.into()]);
        }
        let (broker, epoch) = (NodeId(1), cluster.epoch(NodeId(1)));
        let firsts = [1, 2].map(|seed| {
            let random = &mut StdRng::from_seed([seed; 32]);
            let decision = allocate_producer_ids(&cluster.image, random, broker, epoch);
            decision.expect("registered").response.first.0
        });
        if next_producer_id == restored {
            assert_eq!(firsts, [restored; 2]);
        } else {
            assert!(firsts[0].abs_diff(firsts[1]) > 1 << 32, "{firsts:?}");
            assert!(firsts.iter().all(|id| (1 << 40..restored).contains(id)));
        }
    }
}

#[test]
fn producer_ids_are_for_registered_brokers() {
    let cluster = Cluster::of(1);
    let ask = |id, epoch| {
        allocate_producer_ids(
            &cluster.image,
            &mut random(),
            NodeId(id),
            BrokerEpoch(epoch),
        )
    };
    assert_eq!(
        ask(7, 1),
        Err(BrokerHeartbeatError::NotRegistered(NodeId(7)))
    );
    assert!(matches!(
        ask(1, 999),
        Err(BrokerHeartbeatError::StaleEpoch { .. })
    ));
}
