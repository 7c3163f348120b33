//! Kafka's admin requests: takes the bytes of a request, returns records and the bytes of the response.
//!
//! ```text
//! body bytes ─▶ decode ─▶ decide ─▶ records ──▶ proposed by the single writer
//!                            └────▶ answer ──▶ error codes ─▶ encode ─▶ sent after the commit
//! ```
//!
//! Each API has a file, which is the only place that maps its refusals to error codes.

mod admin_api;
mod alter_client_quotas;
mod alter_configs;
mod alter_partition_reassignments;
mod alter_user_scram_credentials;
mod config_api;
mod create_acls;
mod create_partitions;
mod create_topics;
mod delegation_tokens;
mod delete_acls;
mod delete_topics;
mod elect_leaders;
mod incremental_alter_configs;
mod list_partition_reassignments;
mod mutation_quota;
mod unregister_broker;
mod update_features;

use std::time::Duration;

use bytes::Bytes;
use metadata::{MetadataImage, MetadataRecord};
use protocol::frame::{decode_body, encode_response_body};
use protocol::wire::{DecodeError, EncodeError};
use protocol::{ApiKey, Message, Request};
use types::ErrorCode;

use crate::decide::ControllerResult;

use admin_api::AdminApi;

pub use admin_api::AdminRequestContext;
pub use mutation_quota::ControllerMutationQuota;

/// The largest size of the records of one request. They are committed as one entry, which must fit into a message
/// between controllers: an entry that no follower can take would stop the cluster.
const RECORDS_BYTES_MAX: usize = 16 << 20;

/// The result of a request.
#[derive(Clone, Debug, PartialEq)]
pub struct EvaluatedRequest {
    /// The records to propose; they replay onto the image of the evaluation. Empty if the request changes nothing:
    /// then the response can be sent once that image is committed.
    pub records: Vec<MetadataRecord>,
    /// The body of the response, valid once the records are committed.
    pub response: Bytes,
    /// The client's controller mutation quota after the request, if it has one.
    pub mutation_quota: Option<ControllerMutationQuota>,
}

/// Why a request has no response. Its connection should be closed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Error {
    /// The controller does not handle this API.
    #[error("{0} requests are not handled by the controller")]
    NotAnAdminApi(ApiKey),
    /// The API does not have this version.
    #[error("unsupported {key} version {version}")]
    UnsupportedVersion {
        /// The API.
        key: ApiKey,
        /// The version of the request.
        version: i16,
    },
    /// The body cannot be decoded.
    #[error("malformed {key} request of version {version}: {source}")]
    Malformed {
        /// The API.
        key: ApiKey,
        /// The version.
        version: i16,
        /// What is wrong.
        source: DecodeError,
    },
    /// The response cannot be encoded, which is a mistake of the controller.
    #[error("cannot encode the response to a {key} request of version {version}: {source}")]
    Answer {
        /// The API.
        key: ApiKey,
        /// The version.
        version: i16,
        /// What is wrong.
        source: EncodeError,
    },
}

macro_rules! apis {
    ($($variant:ident => $api:ty,)*) => {
        /// The APIs that [`evaluate`] knows.
        pub const APIS: &[ApiKey] = &[$(ApiKey::$variant,)*];

        /// Evaluates an admin request on the newest image, which may contain records that are not committed yet.
        /// Pure: nothing changes until the records are committed.
        ///
        /// # Errors
        /// The request has no response at all. A refusal is a response.
        pub fn evaluate(
            image: &MetadataImage,
            context: &AdminRequestContext<'_>,
            key: ApiKey,
            version: i16,
            body: Bytes,
        ) -> Result<EvaluatedRequest, Error> {
            match key {
                $(ApiKey::$variant => run::<$api>(image, context, version, body),)*
                _ => Err(Error::NotAnAdminApi(key)),
            }
        }

        /// The response to a request that was not carried out: each of its items gets the code.
        ///
        /// Used if the records were not committed, or not in time.
        ///
        /// # Errors
        /// The request has no response at all.
        pub fn refuse(
            key: ApiKey,
            version: i16,
            body: Bytes,
            code: ErrorCode,
        ) -> Result<Bytes, Error> {
            match key {
                $(ApiKey::$variant => run_refusal::<$api>(version, body, code),)*
                _ => Err(Error::NotAnAdminApi(key)),
            }
        }
    };
}

apis! {
    CreateTopics => create_topics::CreateTopicsApi,
    DeleteTopics => delete_topics::DeleteTopicsApi,
    CreatePartitions => create_partitions::CreatePartitionsApi,
    AlterConfigs => alter_configs::AlterConfigsApi,
    IncrementalAlterConfigs => incremental_alter_configs::IncrementalAlterConfigsApi,
    ElectLeaders => elect_leaders::ElectLeadersApi,
    AlterPartitionReassignments => alter_partition_reassignments::AlterReassignmentsApi,
    ListPartitionReassignments => list_partition_reassignments::ListReassignmentsApi,
    UpdateFeatures => update_features::UpdateFeaturesApi,
    UnregisterBroker => unregister_broker::UnregisterBrokerApi,
    CreateAcls => create_acls::CreateAclsApi,
    DeleteAcls => delete_acls::DeleteAclsApi,
    AlterUserScramCredentials => alter_user_scram_credentials::AlterScramCredentialsApi,
    AlterClientQuotas => alter_client_quotas::AlterClientQuotasApi,
    CreateDelegationToken => delegation_tokens::CreateDelegationTokenApi,
    RenewDelegationToken => delegation_tokens::RenewDelegationTokenApi,
    ExpireDelegationToken => delegation_tokens::ExpireDelegationTokenApi,
}

fn run<A: AdminApi>(
    image: &MetadataImage,
    context: &AdminRequestContext<'_>,
    version: i16,
    body: Bytes,
) -> Result<EvaluatedRequest, Error> {
    let request = decode::<A>(version, body)?;
    let refuse = |code| ControllerResult::only(A::refuse(version, &request, code));
    let mut mutation_quota = context.mutation_quota.filter(|_| A::REFUSES_FROM.is_some());
    let is_strict = A::REFUSES_FROM.is_some_and(|from| version >= from);
    let mut pause = mutation_quota
        .as_mut()
        .map_or(Duration::ZERO, ControllerMutationQuota::pause);
    let mut decision = match A::timeout_ms(&request) {
        // Kafka answers the same way: the deadline has passed before the request is looked at.
        Some(..=0) => refuse(ErrorCode::RequestTimedOut),
        _ if is_strict && !pause.is_zero() => refuse(ErrorCode::ThrottlingQuotaExceeded),
        Some(_) | None => A::evaluate(image, context, version, &request),
    };
    if bytes(&decision.records) > RECORDS_BYTES_MAX {
        decision = refuse(ErrorCode::PolicyViolation);
    }
    if let Some(mutation_quota) = &mut mutation_quota {
        if !is_strict {
            pause = mutation_quota.take(mutation_quota::mutations(image, &decision.records));
        } else if let Some(kept) = mutation_quota.take_by_topic(image, &mut decision.records) {
            A::throttle_after(version, &mut decision.response, kept);
            pause = mutation_quota.pause();
        }
        decision.response.set_pause(pause);
    }
    Ok(EvaluatedRequest {
        records: decision.records,
        response: encode::<A>(version, &decision.response)?,
        mutation_quota,
    })
}

/// The size of records in an entry.
pub(crate) fn bytes(records: &[MetadataRecord]) -> usize {
    records.iter().map(rpc::batch::encoded_len).sum()
}

fn run_refusal<A: AdminApi>(version: i16, body: Bytes, code: ErrorCode) -> Result<Bytes, Error> {
    let request = decode::<A>(version, body)?;
    encode::<A>(version, &A::refuse(version, &request, code))
}

fn decode<A: AdminApi>(version: i16, body: Bytes) -> Result<A::Request, Error> {
    let key = A::Request::KEY;
    if !key.versions().contains(&version) {
        return Err(Error::UnsupportedVersion { key, version });
    }
    decode_body(body, version).map_err(|source| Error::Malformed {
        key,
        version,
        source,
    })
}

fn encode<A: AdminApi>(version: i16, response: &A::Response) -> Result<Bytes, Error> {
    let key = A::Request::KEY;
    let body = encode_response_body(response, version).map_err(|source| Error::Answer {
        key,
        version,
        source,
    })?;
    if body.left_out() > 0 {
        tracing::warn!(
            api = %key,
            left_out = body.left_out(),
            "a response exceeds the size that clients accept and was truncated"
        );
    }
    Ok(body.to_bytes())
}

#[cfg(test)]
mod tests;
