//! `DescribeUserScramCredentials` and `AlterUserScramCredentials`. The image has the users, and the active controller
//! changes them.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use metadata::MetadataImage;
use net::server::ServiceReply;
use protocol::Str;
use protocol::frame::decode_body;
use protocol::messages::alter_user_scram_credentials::{
    AlterUserScramCredentialsRequest, AlterUserScramCredentialsResponse,
    AlterUserScramCredentialsResult,
};
use protocol::messages::describe_user_scram_credentials::{
    CredentialInfo, DescribeUserScramCredentialsRequest, DescribeUserScramCredentialsResponse,
    DescribeUserScramCredentialsResult,
};
use security::acl::Operation;
use types::ErrorCode;

use super::cluster_wide::{WHY, access_refusal};
use super::{RequestContext, forward};

pub(crate) fn describe(
    ctx: &RequestContext<'_>,
    request: DescribeUserScramCredentialsRequest,
) -> ServiceReply {
    if !ctx.authorize_cluster(Operation::Describe) {
        return ctx.respond(&DescribeUserScramCredentialsResponse {
            error_code: ErrorCode::ClusterAuthorizationFailed.to_wire(),
            error_message: Some(WHY),
            ..DescribeUserScramCredentialsResponse::default()
        });
    }
    let names = request.users.into_iter().flatten().map(|user| user.name);
    ctx.respond(&DescribeUserScramCredentialsResponse {
        error_message: Some(Str::new()),
        results: described(&ctx.image(), names.collect()),
        ..DescribeUserScramCredentialsResponse::default()
    })
}

/// The users of these names; without any, all that there are.
fn described(image: &MetadataImage, names: Vec<Str>) -> Vec<DescribeUserScramCredentialsResult> {
    let mut found: BTreeMap<&str, Vec<CredentialInfo>> = BTreeMap::new();
    for (user, hash, credential) in image.scram_credentials() {
        found.entry(user).or_default().push(CredentialInfo {
            mechanism: hash.to_wire(),
            iterations: i32::try_from(credential.iterations).unwrap_or(i32::MAX),
        });
    }
    if names.is_empty() {
        let all = found.into_iter();
        return all
            .map(|(user, infos)| result(user.into(), Ok(infos)))
            .collect();
    }
    let mut asked: BTreeMap<Str, bool> = BTreeMap::new();
    for name in names {
        let is_repeated = asked.contains_key(&name);
        asked.insert(name, is_repeated);
    }
    let results = asked.into_iter().map(|(user, is_repeated)| {
        let infos = match found.remove(&*user) {
            _ if is_repeated => Err((
                ErrorCode::DuplicateResource,
                "Cannot describe SCRAM credentials for the same user twice in a single request",
            )),
            Some(infos) => Ok(infos),
            None => Err((
                ErrorCode::ResourceNotFound,
                "Attempt to describe a user credential that does not exist",
            )),
        };
        result(user, infos)
    });
    results.collect()
}

fn result(
    user: Str,
    infos: Result<Vec<CredentialInfo>, (ErrorCode, &str)>,
) -> DescribeUserScramCredentialsResult {
    let (code, text, credential_infos) = match infos {
        // As in Kafka, an empty text where all is well.
        Ok(infos) => (ErrorCode::None, Str::new(), infos),
        Err((code, text)) => (code, format!("{text}: {user}").into(), Vec::new()),
    };
    DescribeUserScramCredentialsResult {
        user,
        error_code: code.to_wire(),
        error_message: Some(text),
        credential_infos,
    }
}

pub(crate) fn alter(ctx: &RequestContext<'_>, body: Bytes) -> ServiceReply {
    let Some((code, text)) = access_refusal(ctx) else {
        return forward::handle(ctx, body);
    };
    let version = ctx.version();
    let Ok(request) = decode_body::<AlterUserScramCredentialsRequest>(body, version) else {
        return ServiceReply::Close("malformed request");
    };
    let deleted = request.deletions.into_iter().map(|it| it.name);
    let users = deleted.chain(request.upsertions.into_iter().map(|it| it.name));
    let users: BTreeSet<Str> = users.collect();
    let results = users
        .into_iter()
        .map(|user| AlterUserScramCredentialsResult {
            user,
            error_code: code.to_wire(),
            error_message: Some(text.clone()),
        });
    ctx.respond(&AlterUserScramCredentialsResponse {
        results: results.collect(),
        ..AlterUserScramCredentialsResponse::default()
    })
}
