use types::ErrorCode;

use super::configs::{DELETE, Edit, SET, SUBSCRIPTION, cluster, tell, tell_one};
use super::{Answer, OK, error};
use crate::decide::testing::Cluster;

const VALID: Edit<'_> = ("match", SET, Some("client_id=a"));

fn too_many() -> Answer {
    let message = "A cluster can have at most 64 client metrics subscriptions, and the \
    same limit applies to a request.";
    error(ErrorCode::InvalidRequest, message)
}

/// One request with that edit for each of the subscriptions.
fn tell_each(cluster: &mut Cluster, numbers: std::ops::Range<u8>, edit: Edit<'_>) -> Vec<Answer> {
    let (names, edits): (Vec<_>, _) = (numbers.map(|it| it.to_string()).collect(), [edit]);
    let resources = names.iter().map(|it| (SUBSCRIPTION, &**it, &edits[..]));
    tell(cluster, &resources.collect::<Vec<_>>())
}

#[test]
fn a_cluster_has_at_most_64_subscriptions() {
    let mut cluster = cluster();
    assert_eq!(tell_each(&mut cluster, 0..63, VALID), vec![OK; 63]);
    assert_eq!(tell_each(&mut cluster, 63..65, VALID), [OK, too_many()]);
    for edit in [("match", SET, Some("client_id=b")), ("match", DELETE, None)] {
        assert_eq!(tell_one(&mut cluster, SUBSCRIPTION, "0", edit), OK);
    }
    assert_eq!(tell_one(&mut cluster, SUBSCRIPTION, "64", VALID), OK);
}

#[test]
fn patterns_beyond_64_subscriptions_of_a_request_are_not_compiled() {
    let invalid = ("match", SET, Some("client_id=("));
    let answers = tell_each(&mut cluster(), 0..65, invalid);
    let illegal = "Illegal client matching pattern: client_id=(";
    assert_eq!(
        answers[63..],
        [error(ErrorCode::InvalidConfig, illegal), too_many()]
    );
}
