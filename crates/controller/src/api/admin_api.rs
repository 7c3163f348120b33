//! The trait that each admin API implements to evaluate or reject requests.

use metadata::MetadataImage;
use protocol::{Message, Request, Str};
use rand::SeedableRng;
use rand::rngs::StdRng;
use security::Principal;
use types::{ErrorCode, NodeId, TimestampMs};

use super::mutation_quota::ControllerMutationQuota;
use crate::decide::{
    ControllerResult, ControllerSettings, DamagedReplicas, LogReports, QuorumMember,
};

/// What the evaluation of a request needs besides the image.
#[derive(Clone, Debug)]
pub struct AdminRequestContext<'a> {
    /// The controller's own configuration.
    pub settings: &'a ControllerSettings,
    /// This node's id.
    pub controller: NodeId,
    /// All controllers. Only `UpdateFeatures` needs them.
    pub quorum: &'a [QuorumMember],
    /// The brokers' reports about their logs. Only `ElectLeaders` needs them.
    pub reports: &'a LogReports,
    /// The replicas that wait for a repair. Only `AlterPartitionReassignments` needs them.
    pub damaged: DamagedReplicas<'a>,
    /// The broker that forwarded the request, if any.
    pub via: Option<NodeId>,
    /// The client's user.
    pub principal: &'a Principal,
    /// The wall-clock time. Only delegation tokens and `DeleteTopics` need it.
    pub now_ms: TimestampMs,
    /// The client's controller mutation quota, if it has one.
    pub mutation_quota: Option<ControllerMutationQuota>,
    /// Fresh random bytes. The same bytes give the same records.
    pub seed: [u8; 32],
}

impl AdminRequestContext<'_> {
    /// Random numbers that follow from the seed.
    pub(super) fn random(&self) -> StdRng {
        StdRng::from_seed(self.seed)
    }
}

/// One admin API.
pub(super) trait AdminApi {
    type Request: Request<Response = Self::Response>;
    type Response: Message;

    /// How long the client waits, if the request says so. A request with a timeout of 0 is not carried out.
    fn timeout_ms(_request: &Self::Request) -> Option<i32> {
        None
    }

    /// Since which version a client is refused that has used up its quota for changes of the cluster. Before, it is told
    /// to pause afterwards. `None`: the quota does not count.
    const REFUSES_FROM: Option<i16> = None;

    /// Turns all successful results but the first `kept` into `THROTTLING_QUOTA_EXCEEDED`. Needed with `REFUSES_FROM`.
    fn throttle_after(_version: i16, _response: &mut Self::Response, _kept: usize) {}

    /// Decides the request and builds the response.
    fn evaluate(
        image: &MetadataImage,
        context: &AdminRequestContext<'_>,
        version: i16,
        request: &Self::Request,
    ) -> ControllerResult<Self::Response>;

    /// The response in which each item of the request has the same code.
    fn refuse(version: i16, request: &Self::Request, code: ErrorCode) -> Self::Response;
}

/// The error code and message of a result, for the two fields that every response has.
pub(super) fn error_fields<T, E: std::error::Error>(
    result: &Result<T, E>,
    code: impl Fn(&E) -> ErrorCode,
) -> (i16, Option<Str>) {
    match result {
        Ok(_) => (ErrorCode::None.to_wire(), None),
        Err(error) => (code(error).to_wire(), Some(Str::from(error.to_string()))),
    }
}
