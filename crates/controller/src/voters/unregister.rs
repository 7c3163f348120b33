//! `UnregisterController` (key 94).
//!
//! Controllers do not register: the quorum knows its voters and observers. So a controller without a vote is removed
//! at once, instead of after a long silence, and a voter must be removed from the voters first. A controller that is
//! still running is added again, just as it would register again with Kafka.

use protocol::Str;
use protocol::messages::unregister_controller::{
    UnregisterControllerRequest, UnregisterControllerResponse,
};
use types::NodeId;

use super::change::{Error, code, deadline, node_id};
use crate::quorum::{MembershipChangeError, QuorumNode};

pub(super) async fn answer(
    quorum: &QuorumNode,
    request: UnregisterControllerRequest,
) -> Result<UnregisterControllerResponse, Error> {
    let forgotten = match node_id(request.controller_id) {
        Some(id) => quorum.forget_observer(id, deadline(None)).await,
        None => Err(MembershipChangeError::Unknown(NodeId(
            request.controller_id,
        ))),
    };
    match forgotten {
        Ok(()) => Ok(UnregisterControllerResponse::default()),
        Err(error) => Ok(UnregisterControllerResponse {
            error_code: code(&error)?.to_wire(),
            error_message: Some(Str::from(error.to_string())),
            ..UnregisterControllerResponse::default()
        }),
    }
}
