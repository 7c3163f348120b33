//! `DeleteGroups` (42): ends groups without members, with their offsets.

use coordinator::{GroupRequest, GroupResponse};
use net::server::ServiceReply;
use protocol::messages::delete_groups::{
    DeletableGroupResult, DeleteGroupsRequest, DeleteGroupsResponse,
};
use types::ErrorCode;

use super::respond_all;
use crate::api::RequestContext;

pub(crate) fn handle(ctx: &RequestContext<'_>, request: DeleteGroupsRequest) -> ServiceReply {
    let names = request.groups_names;
    let requests: Vec<GroupRequest> = names.iter().cloned().map(GroupRequest::Delete).collect();
    let audit = ctx.auditor("deleted groups");
    respond_all(ctx, requests.into_iter(), move |answers| {
        let deleted = names
            .iter()
            .zip(&answers)
            .filter(|(_, answer)| matches!(answer, GroupResponse::Delete(ErrorCode::None)));
        let deleted: Vec<&str> = deleted.map(|(name, _)| &**name).collect();
        if !deleted.is_empty() {
            audit(&deleted);
        }
        DeleteGroupsResponse {
            results: names
                .into_iter()
                .zip(answers)
                .filter_map(|(group_id, answer)| match answer {
                    GroupResponse::Delete(code) => Some(DeletableGroupResult {
                        group_id,
                        error_code: code.to_wire(),
                        error_message: None,
                    }),
                    _ => None,
                })
                .collect(),
            ..DeleteGroupsResponse::default()
        }
    })
}
