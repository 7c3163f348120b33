//! Sends requests as bytes and checks the responses. The codes, and the messages that clients show to users, are
//! those with which Apache Kafka 4.3.1 answers the same requests, unless a test says otherwise.

mod access;
mod config_values;
mod configs;
mod create_partitions;
mod create_topics;
mod delete_topics;
mod elections;
mod features;
mod matrix;
mod mirror_source;
mod quotas;
mod reassignments;
mod subscriptions;
mod tiered_configs;
mod tokens;
mod topic_policy;

use protocol::frame::{decode_body, encode_body};
use protocol::{Request, Str};
use security::Principal;
use types::ErrorCode;

use super::{
    AdminRequestContext, ControllerMutationQuota, Error, EvaluatedRequest, evaluate, refuse,
};
use crate::decide::DamagedReplicas;
use crate::decide::testing::{CONTROLLER, Cluster};

/// The error code and message of one result.
type Answer = (i16, Option<String>);

fn answer(code: i16, text: Option<&Str>) -> Answer {
    (code, text.map(ToString::to_string))
}

fn error(code: ErrorCode, text: &str) -> Answer {
    (code.to_wire(), Some(text.to_owned()))
}

/// When requests are decided.
const NOW_MS: i64 = 1_000_000;

const OK: Answer = (0, None);

impl Cluster {
    fn evaluate<R: Request>(&self, version: i16, request: &R) -> EvaluatedRequest {
        self.evaluate_with(version, request, None)
    }

    fn evaluate_with<R: Request>(
        &self,
        version: i16,
        request: &R,
        mutation_quota: Option<ControllerMutationQuota>,
    ) -> EvaluatedRequest {
        // A new seed for each entry. The same image always has the same seed.
        let seed = [u8::try_from(self.image.offset() % 256).expect("a byte"); 32];
        let context = AdminRequestContext {
            settings: &self.settings,
            controller: CONTROLLER,
            quorum: &self.quorum,
            reports: &self.reports,
            damaged: DamagedReplicas::default(),
            via: self.via,
            seed,
            principal: &Principal::user("alice"),
            now_ms: NOW_MS,
            mutation_quota,
        };
        let body = encode_body(request, version).expect("a request that fits its version");
        let evaluated = evaluate(&self.image, &context, R::KEY, version, body);
        evaluated.expect("a request that can be answered")
    }

    /// Evaluates a request without committing its records.
    fn ask<R: Request>(&self, version: i16, request: &R) -> R::Response {
        decode_body(self.evaluate(version, request).response, version).expect("a good answer")
    }

    /// Evaluates a request and commits its records.
    fn tell<R: Request>(&mut self, version: i16, request: &R) -> R::Response {
        let evaluated = self.evaluate(version, request);
        self.commit(&evaluated.records);
        decode_body(evaluated.response, version).expect("a good answer")
    }
}

#[test]
fn malformed_bodies_and_other_apis_are_errors() {
    use bytes::Bytes;
    use protocol::ApiKey;
    let cluster = Cluster::of(1);
    let context = AdminRequestContext {
        settings: &cluster.settings,
        controller: CONTROLLER,
        quorum: &[],
        reports: &cluster.reports,
        damaged: DamagedReplicas::default(),
        via: None,
        seed: [3; 32],
        principal: &Principal::user("alice"),
        now_ms: NOW_MS,
        mutation_quota: None,
    };
    let evaluate =
        |key, version, body| evaluate(&cluster.image, &context, key, version, body).err();
    let junk = Bytes::from_static(b"\x7f\xff\xff\xff");
    assert!(matches!(
        evaluate(ApiKey::CreateTopics, 7, junk.clone()),
        Some(Error::Malformed { .. })
    ));
    assert!(matches!(
        evaluate(ApiKey::CreateTopics, 99, junk.clone()),
        Some(Error::UnsupportedVersion { .. })
    ));
    assert_eq!(
        evaluate(ApiKey::Produce, 9, junk.clone()),
        Some(Error::NotAnAdminApi(ApiKey::Produce))
    );
    assert!(refuse(ApiKey::CreateTopics, 7, junk, ErrorCode::NotController).is_err());
}
