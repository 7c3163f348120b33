use metadata::SupportedLevels;
use metadata::feature::{self, RAUDAL_VERSION, SHARE_VERSION};
use protocol::Str;
use protocol::messages::unregister_broker::UnregisterBrokerRequest;
use protocol::messages::update_features::{
    FeatureUpdateKey, UpdateFeaturesRequest, UpdateFeaturesResponse,
};
use rpc::RegistrationParams;
use types::{ErrorCode, NodeId, Uuid};

use super::{Answer, OK, answer, error};
use crate::decide::testing::{Cluster, registration};
use crate::decide::{QuorumMember, register_broker};

const UPGRADE: i8 = 1;
const SAFE_DOWNGRADE: i8 = 2;
const UNSAFE_DOWNGRADE: i8 = 3;

fn request(updates: &[(&str, i16, i8)]) -> UpdateFeaturesRequest {
    let updates = updates.iter().map(|(name, level, kind)| FeatureUpdateKey {
        feature: Str::from(*name),
        max_version_level: *level,
        upgrade_type: *kind,
        ..FeatureUpdateKey::default()
    });
    UpdateFeaturesRequest {
        feature_updates: updates.collect(),
        ..UpdateFeaturesRequest::default()
    }
}

fn words(response: &UpdateFeaturesResponse) -> Answer {
    answer(response.error_code, response.error_message.as_ref())
}

fn refused(cluster: &Cluster, update: (&str, i16, i8), reason: &str) {
    let (name, level, _) = update;
    let text = format!(
        "The update failed for all features since the following feature had an error: Invalid update \
         version {level} for feature {name}. {reason}"
    );
    let response = cluster.ask(2, &request(&[update]));
    assert_eq!(
        words(&response),
        error(ErrorCode::InvalidUpdateVersion, &text)
    );
}

#[test]
fn levels_that_are_not_served_are_refused() {
    let cluster = Cluster::of(1);
    for level in [34, 29, 0] {
        refused(
            &cluster,
            ("metadata.version", level, UNSAFE_DOWNGRADE),
            "Local controller 100 only supports versions 30-33",
        );
    }
    refused(
        &cluster,
        ("eligible.leader.replicas.version", -1, UPGRADE),
        "A feature version cannot be less than 0.",
    );
    refused(
        &cluster,
        ("no.such", 1, UPGRADE),
        "Local controller 100 does not support this feature.",
    );
}

#[test]
fn a_level_goes_down_only_when_asked_to() {
    let mut cluster = Cluster::of(1);
    let elr = feature::ELIGIBLE_LEADER_REPLICAS;
    refused(
        &cluster,
        (elr, 0, UPGRADE),
        "Can't downgrade the version of this feature without setting the upgrade type to either safe \
         or unsafe downgrade.",
    );
    for kind in [0, 9, -1] {
        refused(
            &cluster,
            (elr, 0, kind),
            "The controller does not support the given upgrade type.",
        );
    }
    let response = cluster.tell(2, &request(&[(elr, 0, SAFE_DOWNGRADE)]));
    assert_eq!(words(&response), OK);
    assert_eq!(cluster.image.feature_level(elr), 0);
    let response = cluster.tell(2, &request(&[(elr, 1, UPGRADE)]));
    assert_eq!(words(&response), OK);
    assert_eq!(cluster.image.feature_level(elr), 1);
}

#[test]
fn the_oldest_version_says_yes_or_no_to_downgrades() {
    let cluster = Cluster::of(1);
    let mut request = request(&[(feature::ELIGIBLE_LEADER_REPLICAS, 0, UPGRADE)]);
    assert_eq!(cluster.ask(0, &request).error_code, 95);
    request.feature_updates[0].allow_downgrade = true;
    let response = cluster.ask(0, &request);
    assert_eq!(words(&response), OK);
    assert_eq!(response.results.len(), 1);
    assert_eq!(response.results[0].error_code, 0);
}

#[test]
fn one_wrong_update_fails_all_of_them() {
    let cluster = Cluster::of(1);
    let updates = [
        (feature::ELIGIBLE_LEADER_REPLICAS, 0, SAFE_DOWNGRADE),
        ("no.such", 1, UPGRADE),
    ];
    assert_eq!(cluster.evaluate(1, &request(&updates)).records, []);
    assert_eq!(cluster.ask(1, &request(&updates)).results, []);
    let twice = [
        (feature::METADATA_VERSION, 33, UPGRADE),
        (feature::METADATA_VERSION, 33, UPGRADE),
    ];
    assert_eq!(cluster.ask(1, &request(&twice)).error_code, 95);
}

#[test]
fn levels_that_a_broker_does_not_serve_are_refused() {
    let mut cluster = Cluster::of(1);
    let elr = feature::ELIGIBLE_LEADER_REPLICAS;
    cluster.tell(2, &request(&[(elr, 0, SAFE_DOWNGRADE)]));
    let mut old = registration(2);
    old.features.remove(elr);
    cluster.join(&old);
    refused(
        &cluster,
        (elr, 1, UPGRADE),
        "Broker 2 does not support this version; upgrade it first.",
    );
}

/// A controller of this version, or one that does not respond.
fn member(id: i32, says: bool) -> QuorumMember {
    let levels = |it: &feature::FeatureDefinition| SupportedLevels {
        min: it.min_level,
        max: it.max_level,
    };
    let features = feature::FEATURES.iter().filter(|_| says);
    QuorumMember {
        id: NodeId(id),
        features: features
            .map(|it| (it.name.to_owned(), levels(it)))
            .collect(),
    }
}

#[test]
fn a_level_is_raised_when_every_broker_and_every_controller_serves_it() {
    let mut cluster = Cluster::of(2);
    cluster.tell(2, &request(&[(SHARE_VERSION, 0, SAFE_DOWNGRADE)]));
    let mut without = registration(3);
    without.features.remove(SHARE_VERSION);
    cluster.join(&without);
    cluster.quorum = vec![member(1, true), member(2, false), member(7, false)];
    let switch = (SHARE_VERSION, 2, UPGRADE);
    refused(
        &cluster,
        switch,
        "Not all nodes have reported support for this version; upgrade and start these first: broker 3, \
         controller 2, controller 7.",
    );
    cluster.quorum = vec![member(1, true), member(2, true), member(7, true)];
    cluster.join(&RegistrationParams {
        incarnation_id: Uuid::from_bytes([9; 16]),
        ..registration(3)
    });
    assert_eq!(words(&cluster.tell(2, &request(&[switch]))), OK);
    assert_eq!(cluster.image.feature_level(SHARE_VERSION), 2);
}

#[test]
fn a_level_of_our_own_never_goes_down_and_keeps_former_brokers_out() {
    let cluster = Cluster::of(1);
    for kind in [UPGRADE, SAFE_DOWNGRADE, UNSAFE_DOWNGRADE] {
        refused(
            &cluster,
            (RAUDAL_VERSION, 13, kind),
            "The cluster is at version 15 of this feature, which cannot be downgraded.",
        );
    }
    let mut former = registration(4);
    let level_1 = SupportedLevels { min: 1, max: 1 };
    former.features.insert(RAUDAL_VERSION.into(), level_1);
    let error = register_broker(&cluster.image, &former, false).expect_err("too old");
    assert_eq!(
        error.to_string(),
        "Unable to register because the broker does not support finalized version 15 of raudal.version. \
         The broker wants a version between 1 and 1, inclusive."
    );
}

#[test]
fn a_dry_run_and_no_change_at_all_record_nothing() {
    let cluster = Cluster::of(1);
    let mut dry = request(&[(feature::ELIGIBLE_LEADER_REPLICAS, 0, SAFE_DOWNGRADE)]);
    dry.validate_only = true;
    assert_eq!(cluster.evaluate(2, &dry).records, []);
    assert_eq!(words(&cluster.ask(2, &dry)), OK);
    let same = request(&[(feature::METADATA_VERSION, 33, UPGRADE)]);
    assert_eq!(cluster.evaluate(2, &same).records, []);
    assert_eq!(words(&cluster.ask(2, &request(&[]))), OK);
}

#[test]
fn a_broker_is_forgotten_and_an_unknown_one_is_not() {
    let mut cluster = Cluster::of(2);
    let unregister = |broker_id| UnregisterBrokerRequest { broker_id };
    for unknown in [7, -1] {
        let response = cluster.tell(0, &unregister(unknown));
        assert_eq!(
            answer(response.error_code, response.error_message.as_ref()),
            error(
                ErrorCode::BrokerIdNotRegistered,
                &format!("Broker ID {unknown} is not currently registered")
            )
        );
    }
    assert_eq!(cluster.tell(0, &unregister(2)).error_code, 0);
    assert!(cluster.image.broker(NodeId(2)).is_none());
}
