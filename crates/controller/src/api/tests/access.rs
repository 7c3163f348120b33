//! Access control lists and SCRAM users.

use protocol::messages::alter_user_scram_credentials::{
    AlterUserScramCredentialsRequest, ScramCredentialDeletion, ScramCredentialUpsertion,
};
use protocol::messages::create_acls::{AclCreation, CreateAclsRequest};
use protocol::messages::delete_acls::{DeleteAclsFilter, DeleteAclsRequest};
use security::sasl::Hash;
use security::sasl::scram::StoredScramCredential;

use super::*;

/// Lets alice read a topic.
fn reads(topic: &str) -> AclCreation {
    AclCreation {
        resource_type: 2,
        resource_name: topic.into(),
        resource_pattern_type: 3,
        principal: "User:alice".into(),
        host: "*".into(),
        operation: 3,
        permission_type: 3,
    }
}

/// Every rule.
fn all() -> DeleteAclsFilter {
    DeleteAclsFilter {
        resource_type_filter: 1,
        resource_name_filter: None,
        pattern_type_filter: 1,
        principal_filter: None,
        host_filter: None,
        operation: 1,
        permission_type: 1,
    }
}

fn named(name: &str) -> DeleteAclsFilter {
    DeleteAclsFilter {
        resource_name_filter: Some(name.into()),
        ..all()
    }
}

impl Cluster {
    fn create_acls(&mut self, creations: Vec<AclCreation>) -> Vec<Answer> {
        let results = self.tell(3, &CreateAclsRequest { creations }).results;
        let answers = results.iter();
        let answers = answers.map(|it| answer(it.error_code, it.error_message.as_ref()));
        answers.collect()
    }

    /// The answer to each filter, and how many rules it meant.
    fn delete_acls(&mut self, filters: Vec<DeleteAclsFilter>) -> Vec<(Answer, usize)> {
        let results = self.tell(3, &DeleteAclsRequest { filters }).filter_results;
        let answers = results.iter().map(|it| {
            let answer = answer(it.error_code, it.error_message.as_ref());
            (answer, it.matching_acls.len())
        });
        answers.collect()
    }

    fn alter_scram(
        &mut self,
        deletions: &[(&str, i8)],
        upsertions: &[(&str, i8, i32)],
    ) -> Vec<(String, Answer)> {
        let deletions = deletions
            .iter()
            .map(|(name, mechanism)| ScramCredentialDeletion {
                name: (*name).into(),
                mechanism: *mechanism,
            });
        let upsertions = upsertions.iter();
        let upsertions = upsertions.map(|(name, mechanism, iterations)| ScramCredentialUpsertion {
            name: (*name).into(),
            mechanism: *mechanism,
            iterations: *iterations,
            salt: b"salt".as_slice().into(),
            salted_password: Hash::Sha256.salted_password("secret", b"salt", 4096).into(),
        });
        let request = AlterUserScramCredentialsRequest {
            deletions: deletions.collect(),
            upsertions: upsertions.collect(),
        };
        let results = self.tell(0, &request).results;
        let answers = results.iter().map(|it| {
            let answer = answer(it.error_code, it.error_message.as_ref());
            (it.user.to_string(), answer)
        });
        answers.collect()
    }
}

fn invalid(text: &str) -> Answer {
    error(ErrorCode::InvalidRequest, text)
}

#[test]
fn rules_are_made_once_and_removed_by_what_they_say() {
    let mut cluster = Cluster::of(1);
    let fine = error(ErrorCode::None, "");
    let creations = vec![reads("a"), reads("b"), reads("a")];
    assert_eq!(cluster.create_acls(creations), vec![fine.clone(); 3]);
    assert_eq!(cluster.image.acls().len(), 2);
    assert_eq!(cluster.create_acls(vec![reads("a")]), [fine]);
    assert_eq!(cluster.image.acls().len(), 2);
    let removed = cluster.delete_acls(vec![named("a"), named("a"), named("x")]);
    assert_eq!(removed, [(OK, 1), (OK, 1), (OK, 0)]);
    assert_eq!(cluster.delete_acls(vec![all()]), [(OK, 1)]);
    assert!(cluster.image.acls().is_empty());
}

#[test]
fn a_rule_that_makes_no_sense_is_refused_and_the_others_are_made() {
    let mut cluster = Cluster::of(1);
    let wrong = |edit: fn(&mut AclCreation)| {
        let mut creation = reads("t");
        edit(&mut creation);
        creation
    };
    let cases = [
        (
            wrong(|it| it.resource_type = 9),
            "Invalid resourceType UNKNOWN",
        ),
        (
            wrong(|it| it.resource_pattern_type = 2),
            "Invalid patternType MATCH",
        ),
        (wrong(|it| it.operation = 1), "Invalid operation ANY"),
        (
            wrong(|it| it.permission_type = 0),
            "Invalid permissionType UNKNOWN",
        ),
        (
            wrong(|it| it.resource_name = Str::new()),
            "Invalid empty resource name",
        ),
        (
            wrong(|it| it.resource_type = 4),
            "The only valid name for the CLUSTER resource is kafka-cluster",
        ),
        (
            wrong(|it| it.principal = "alice".into()),
            "Could not parse principal from `alice`: write a type, a colon and a name, such as User:alice",
        ),
        (
            wrong(|it| it.host = Str::new()),
            "Host pattern cannot be null or empty: write * for every host",
        ),
        (
            wrong(|it| it.host = "10.0.0.0/33".into()),
            "Invalid CIDR notation '10.0.0.0/33': write a range such as 10.0.0.0/8 or fd00::/8",
        ),
    ];
    let (mut creations, texts): (Vec<_>, Vec<_>) = cases.into_iter().unzip();
    creations.push(wrong(|it| it.host = "host.example".into()));
    let answers = cluster.create_acls(creations);
    let mut expected: Vec<Answer> = texts.into_iter().map(invalid).collect();
    expected.push(error(ErrorCode::None, ""));
    assert_eq!(answers, expected);
    assert_eq!(cluster.image.acls().len(), 1);
    let unknown = DeleteAclsFilter {
        operation: 99,
        ..all()
    };
    let answers = cluster.delete_acls(vec![unknown, all()]);
    assert_eq!(answers, [(invalid("Unknown entryFilter."), 0), (OK, 1)]);
}

#[test]
fn ten_thousand_rules_fit_into_a_request_and_one_more_does_not() {
    let mut cluster = Cluster::of(1);
    let rules = |count: u32| (0..count).map(|n| reads(&format!("topic-{n}"))).collect();
    let refused = cluster.create_acls(rules(10_001));
    let text = "Cannot create more than 10000 ACLs in a single request. Split the request.";
    assert_eq!(
        refused,
        vec![error(ErrorCode::PolicyViolation, text); 10_001]
    );
    assert!(cluster.image.acls().is_empty());
    cluster.create_acls(rules(10_000));
    cluster.create_acls(vec![reads("one more")]);
    assert_eq!(cluster.image.acls().len(), 10_001);
    let text = "Cannot remove more than 10000 ACLs in a single request. Use narrower filters.";
    assert_eq!(cluster.delete_acls(vec![all()]), [(invalid(text), 0)]);
    let wide = DeleteAclsFilter {
        principal_filter: Some("User:bob".into()),
        ..all()
    };
    let refused = cluster.delete_acls(vec![wide; 1000]);
    assert!(refused.iter().all(|(answer, _)| *answer != OK));
    let each = (0..10_000).map(|n| named(&format!("topic-{n}")));
    assert_eq!(cluster.delete_acls(each.collect()), vec![(OK, 1); 10_000]);
    assert_eq!(cluster.image.acls().len(), 1);
}

#[test]
fn users_get_and_lose_passwords() {
    let mut cluster = Cluster::of(1);
    let text = |text: &str| text.to_owned();
    let made = cluster.alter_scram(&[], &[("bob", 1, 4096), ("alice", 1, 4096)]);
    assert_eq!(made, [(text("alice"), OK), (text("bob"), OK)]);
    let kept = cluster
        .image
        .scram_credential(Hash::Sha256, "alice")
        .expect("kept");
    let expected = StoredScramCredential::new(Hash::Sha256, "secret", b"salt".to_vec(), 4096);
    assert!(**kept == expected);

    let refused = cluster.alter_scram(
        &[("bob", 2), ("carol", 0), ("", 1), ("alice", 1)],
        &[
            ("alice", 2, 4096),
            ("few", 1, 4095),
            ("many", 1, 16_385),
            ("dave", 1, 4096),
            ("dave", 2, 1),
        ],
    );
    let twice = "A user credential cannot be altered twice in the same request";
    let missing = "Attempt to delete a user credential that does not exist";
    let expected = [
        (
            "",
            ErrorCode::UnacceptableCredential,
            "Username must not be empty",
        ),
        ("alice", ErrorCode::DuplicateResource, twice),
        ("bob", ErrorCode::ResourceNotFound, missing),
        (
            "carol",
            ErrorCode::UnsupportedSaslMechanism,
            "Unknown SCRAM mechanism",
        ),
        ("dave", ErrorCode::DuplicateResource, twice),
        (
            "few",
            ErrorCode::UnacceptableCredential,
            "Too few iterations",
        ),
        (
            "many",
            ErrorCode::UnacceptableCredential,
            "Too many iterations",
        ),
    ];
    let expected = expected.map(|(user, code, why)| (text(user), error(code, why)));
    assert_eq!(refused, expected);
    assert_eq!(cluster.image.scram_credentials().count(), 2);
    assert_eq!(
        cluster.alter_scram(&[("alice", 1)], &[]),
        [(text("alice"), OK)]
    );
    assert_eq!(cluster.image.scram_credentials().count(), 1);
}
