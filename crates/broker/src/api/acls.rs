//! `DescribeAcls`, `CreateAcls` and `DeleteAcls`. The image has the lists, and the active controller changes them.

use bytes::Bytes;
use metadata::MetadataImage;
use net::server::ServiceReply;
use protocol::Str;
use protocol::frame::decode_body;
use protocol::messages::create_acls::{AclCreationResult, CreateAclsRequest, CreateAclsResponse};
use protocol::messages::delete_acls::{
    DeleteAclsFilterResult, DeleteAclsRequest, DeleteAclsResponse,
};
use protocol::messages::describe_acls::{
    AclDescription, DescribeAclsRequest, DescribeAclsResource, DescribeAclsResponse,
};
use security::acl::{Acl, AclBindingFilter, AclFilterError, Operation};
use types::ErrorCode;

use super::cluster_wide::{WHY, access_refusal};
use super::{RequestContext, forward};

pub(super) const NO_AUTHORIZER: (ErrorCode, Str) = (
    ErrorCode::SecurityDisabled,
    Str::from_static("No Authorizer is configured."),
);

pub(crate) fn describe(ctx: &RequestContext<'_>, request: DescribeAclsRequest) -> ServiceReply {
    ctx.respond(&match &ctx.state.core.config.access {
        None => refused_description(NO_AUTHORIZER),
        Some(_) if !ctx.authorize_cluster(Operation::Describe) => {
            refused_description((ErrorCode::ClusterAuthorizationFailed, WHY))
        }
        Some(_) => description(&ctx.image(), &request),
    })
}

pub(super) fn refused_description((code, text): (ErrorCode, Str)) -> DescribeAclsResponse {
    DescribeAclsResponse {
        error_code: code.to_wire(),
        error_message: Some(text),
        ..DescribeAclsResponse::default()
    }
}

/// The response to an authorized client.
pub(super) fn description(
    image: &MetadataImage,
    request: &DescribeAclsRequest,
) -> DescribeAclsResponse {
    described(image, request).unwrap_or_else(|unknown| {
        refused_description((ErrorCode::InvalidRequest, unknown.to_string().into()))
    })
}

fn described(
    image: &MetadataImage,
    request: &DescribeAclsRequest,
) -> Result<DescribeAclsResponse, AclFilterError> {
    let (resource, pattern) = (request.resource_type_filter, request.pattern_type_filter);
    let filter = AclBindingFilter {
        name: request.resource_name_filter.as_deref(),
        principal: request.principal_filter.as_deref(),
        host: request.host_filter.as_deref(),
        ..AclBindingFilter::of_wire(
            resource,
            pattern,
            request.operation,
            request.permission_type,
        )?
    };
    let mut resources: Vec<DescribeAclsResource> = Vec::new();
    let mut former: Option<&Acl> = None;
    for acl in image.acls().matching(filter) {
        // Rules about the same thing come one after the other.
        let about = |acl: &Acl| (acl.resource, acl.pattern, acl.name.clone());
        if former.is_none_or(|former| about(former) != about(acl)) {
            resources.push(DescribeAclsResource {
                resource_type: acl.resource.to_wire(),
                resource_name: acl.name.as_ref().into(),
                pattern_type: acl.pattern.to_wire(),
                acls: Vec::new(),
            });
        }
        former = Some(acl);
        if let Some(resource) = resources.last_mut() {
            resource.acls.push(AclDescription {
                principal: acl.principal.as_str().into(),
                host: acl.host.as_str().into(),
                operation: acl.operation.to_wire(),
                permission_type: acl.permission.to_wire(),
            });
        }
    }
    Ok(DescribeAclsResponse {
        // As in Kafka, an empty text where all is well.
        error_message: Some(Str::new()),
        resources,
        ..DescribeAclsResponse::default()
    })
}

pub(crate) fn create(ctx: &RequestContext<'_>, body: Bytes) -> ServiceReply {
    let Some(error) = error(ctx) else {
        return forward::handle(ctx, body);
    };
    let Ok(request) = decode_body(body, ctx.version()) else {
        return ServiceReply::Close("malformed request");
    };
    ctx.respond(&refused_creation(&request, error))
}

pub(super) fn refused_creation(
    request: &CreateAclsRequest,
    (code, text): (ErrorCode, Str),
) -> CreateAclsResponse {
    let refused = AclCreationResult {
        error_code: code.to_wire(),
        error_message: Some(text),
    };
    CreateAclsResponse {
        results: vec![refused; request.creations.len()],
        ..CreateAclsResponse::default()
    }
}

pub(crate) fn delete(ctx: &RequestContext<'_>, body: Bytes) -> ServiceReply {
    let Some(error) = error(ctx) else {
        return forward::handle(ctx, body);
    };
    let Ok(request) = decode_body(body, ctx.version()) else {
        return ServiceReply::Close("malformed request");
    };
    ctx.respond(&refused_deletion(&request, error))
}

pub(super) fn refused_deletion(
    request: &DeleteAclsRequest,
    (code, text): (ErrorCode, Str),
) -> DeleteAclsResponse {
    let refused = DeleteAclsFilterResult {
        error_code: code.to_wire(),
        error_message: Some(text),
        ..DeleteAclsFilterResult::default()
    };
    DeleteAclsResponse {
        filter_results: vec![refused; request.filters.len()],
        ..DeleteAclsResponse::default()
    }
}

/// Why the client cannot change the lists.
fn error(ctx: &RequestContext<'_>) -> Option<(ErrorCode, Str)> {
    match ctx.state.core.config.access {
        None => Some(NO_AUTHORIZER),
        Some(_) => access_refusal(ctx),
    }
}
