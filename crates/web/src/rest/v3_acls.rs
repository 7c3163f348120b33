//! Version 3: searches, creates and deletes ACLs.

use axum::Json;
use axum::extract::{Query, Request};
use axum::http::StatusCode;
use axum::http::header::LOCATION;
use axum::response::IntoResponse;
use client::Admin;
use client::admin::AclFilter;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use security::Principal;
use security::acl::{
    Acl, AclBindingFilter, AclSet, CLUSTER, Host, Operation, PatternKind, PatternTypeFilter,
    Permission, ResourceKind,
};
use serde::Deserialize;
use serde_json::{Value, json};
use utoipa::{IntoParams, ToSchema};
use utoipa_axum::router::OpenApiRouter;

use super::v3::{RestCluster, read_body};
use crate::AppState;
use crate::changes::carry_out;
use crate::json_body::at_most;
use crate::routing::routes;
use crate::service::{RestError, Result};

/// Of one `CreateAcls` or `DeleteAcls` request. A larger one would delay the controller's other work.
const ACLS_PER_REQUEST: usize = 1000;
const ESCAPED: &AsciiSet = &NON_ALPHANUMERIC
    .remove(b'-')
    .remove(b'_')
    .remove(b'.')
    .remove(b'*');

pub(super) fn routes() -> OpenApiRouter<AppState> {
    OpenApiRouter::new()
        .routes(routes!(search_acls, create_acl, delete_acls))
        .routes(routes!(create_acls))
}

/// An ACL to create.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct AclToCreate {
    /// `TOPIC`, `GROUP`, `CLUSTER`, `TRANSACTIONAL_ID`, `DELEGATION_TOKEN` or `USER`.
    resource_type: String,
    resource_name: String,
    /// `LITERAL` or `PREFIXED`.
    pattern_type: String,
    /// As in `User:ana`.
    principal: String,
    /// An address, or `*`.
    host: String,
    /// As in `READ` or `ALL`.
    operation: String,
    /// `ALLOW` or `DENY`.
    permission: String,
}

/// Several ACLs to create.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct AclBatch {
    /// At most 1,000.
    #[serde(deserialize_with = "at_most::<_, _, ACLS_PER_REQUEST>")]
    data: Vec<AclToCreate>,
}

/// Selects ACLs. An unknown parameter is rejected, because a misspelled one would widen a deletion.
#[derive(Debug, Default, Deserialize, IntoParams)]
#[serde(default, deny_unknown_fields)]
#[into_params(parameter_in = Query)]
struct AclQuery {
    /// A resource type, or `ANY`.
    resource_type: String,
    /// Empty for any name.
    resource_name: String,
    /// `LITERAL`, `PREFIXED`, `ANY`, or `MATCH` for all ACLs that apply to the named resource.
    pattern_type: String,
    /// Empty for any principal.
    principal: String,
    /// Empty for any host.
    host: String,
    /// An operation, or `ANY`.
    operation: String,
    /// `ALLOW`, `DENY` or `ANY`.
    permission: String,
}

fn required<T>(field: &str, text: &str, parse: fn(&str) -> Option<T>) -> Result<T> {
    parse(text).ok_or_else(|| RestError::new(400, format_args!("`{field}` cannot be {text:?}")))
}

fn optional<T>(field: &str, text: &str, parse: fn(&str) -> Option<T>) -> Result<Option<T>> {
    let is_any = text.is_empty() || text.eq_ignore_ascii_case("ANY");
    (!is_any).then(|| required(field, text, parse)).transpose()
}

fn non_empty(text: &str) -> Option<&str> {
    (!text.is_empty()).then_some(text)
}

impl AclToCreate {
    fn into_acl(self) -> Result<Acl> {
        Ok(Acl {
            resource: required("resource_type", &self.resource_type, ResourceKind::parse)?,
            pattern: required("pattern_type", &self.pattern_type, PatternKind::parse)?,
            name: self.resource_name.into(),
            principal: required("principal", &self.principal, Principal::parse)?,
            host: Host::new(&self.host),
            operation: required("operation", &self.operation, Operation::parse)?,
            permission: required("permission", &self.permission, Permission::parse)?,
        })
    }
}

impl AclQuery {
    fn filter(&self) -> Result<AclBindingFilter<'_>> {
        let pattern = if self.pattern_type.eq_ignore_ascii_case("MATCH") {
            PatternTypeFilter::About
        } else {
            optional("pattern_type", &self.pattern_type, PatternKind::parse)?
                .map_or(PatternTypeFilter::Any, PatternTypeFilter::Of)
        };
        Ok(AclBindingFilter {
            resource: optional("resource_type", &self.resource_type, ResourceKind::parse)?,
            pattern,
            name: non_empty(&self.resource_name),
            principal: non_empty(&self.principal),
            host: non_empty(&self.host),
            operation: optional("operation", &self.operation, Operation::parse)?,
            permission: optional("permission", &self.permission, Permission::parse)?,
        })
    }

    /// The client's filter has fewer fields, so the brokers return a superset, which is narrowed here.
    async fn search(&self, cluster: &RestCluster) -> Result<Vec<Acl>> {
        let filter = self.filter()?;
        let superset = AclFilter {
            resource: filter.resource,
            name: filter.name.map(str::to_owned),
            principal: filter.principal.and_then(Principal::parse),
        };
        let listing = cluster.user.admin().describe_acls(&superset).await?;
        let candidates = AclSet::from_iter(listing.acls);
        let mut acls: Vec<_> = candidates.matching(filter).cloned().collect();
        acls.sort();
        Ok(acls)
    }
}

fn fields(acl: &Acl) -> [(&'static str, &str); 7] {
    [
        ("resource_type", acl.resource.word()),
        ("resource_name", &acl.name),
        ("pattern_type", acl.pattern.word()),
        ("principal", acl.principal.as_str()),
        ("host", acl.host.as_str()),
        ("operation", acl.operation.word()),
        ("permission", acl.permission.word()),
    ]
}

/// The search that finds this ACL alone.
fn link(cluster: &RestCluster, acl: &Acl) -> String {
    let pairs =
        fields(acl).map(|(name, value)| format!("{name}={}", utf8_percent_encode(value, ESCAPED)));
    format!("{}?{}", cluster.link(&["acls"]), pairs.join("&"))
}

fn acl_json(cluster: &RestCluster, acl: &Acl) -> Value {
    let metadata = json!({ "self": link(cluster, acl) });
    let mut shown = json!({ "kind": "KafkaAcl", "metadata": metadata, "cluster_id": cluster.id });
    for (name, value) in fields(acl) {
        shown[name] = value.into();
    }
    shown
}

fn authorize_change(cluster: &RestCluster) -> Result<()> {
    let rights = cluster.user.rights()?;
    Ok(rights.authorize(Operation::Alter, ResourceKind::Cluster, CLUSTER)?)
}

async fn create(cluster: &RestCluster, acls: &[Acl]) -> Result<()> {
    let change = async |admin: Admin| admin.create_acls(acls).await;
    let results = carry_out(&cluster.user, change).await?;
    Ok(results.into_iter().collect::<client::Result<()>>()?)
}

/// Lists the ACLs that match a filter.
#[utoipa::path(get, path = "/v3/clusters/{cluster}/acls", params(("cluster" = String, Path), AclQuery),
    responses((status = OK, body = Object)))]
async fn search_acls(cluster: RestCluster, Query(query): Query<AclQuery>) -> Result<Json<Value>> {
    let acls = query.search(&cluster).await?;
    let shown = acls.iter().map(|acl| acl_json(&cluster, acl));
    Ok(cluster.list("KafkaAclList", &["acls"], shown))
}

/// Creates an ACL.
#[utoipa::path(post, path = "/v3/clusters/{cluster}/acls", params(("cluster" = String, Path)),
    request_body = AclToCreate, responses((status = CREATED)))]
async fn create_acl(cluster: RestCluster, request: Request) -> Result<impl IntoResponse> {
    authorize_change(&cluster)?;
    let (new, _reservation) = read_body::<AclToCreate>(request).await?;
    let acl = new.into_acl()?;
    create(&cluster, std::slice::from_ref(&acl)).await?;
    Ok((StatusCode::CREATED, [(LOCATION, link(&cluster, &acl))]))
}

/// Creates several ACLs. If the controller rejects one, the others are still created.
#[utoipa::path(post, path = "/v3/clusters/{cluster}/acls:batch", params(("cluster" = String, Path)),
    request_body = AclBatch, responses((status = NO_CONTENT)))]
async fn create_acls(cluster: RestCluster, request: Request) -> Result<StatusCode> {
    authorize_change(&cluster)?;
    let (batch, _reservation) = read_body::<AclBatch>(request).await?;
    let acls = batch.data.into_iter().map(AclToCreate::into_acl);
    create(&cluster, &acls.collect::<Result<Vec<_>>>()?).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Deletes the ACLs that match a filter, and returns them. `resource_type`, `pattern_type`, `operation` and `permission`
/// are required.
#[utoipa::path(delete, path = "/v3/clusters/{cluster}/acls", params(("cluster" = String, Path), AclQuery),
    responses((status = OK, body = Object)))]
async fn delete_acls(cluster: RestCluster, Query(query): Query<AclQuery>) -> Result<Json<Value>> {
    authorize_change(&cluster)?;
    for (field, text) in [
        ("resource_type", &query.resource_type),
        ("pattern_type", &query.pattern_type),
        ("operation", &query.operation),
        ("permission", &query.permission),
    ] {
        if text.is_empty() {
            let message = format!("A deletion needs `{field}`. Use ANY to match every value");
            return Err(RestError::new(400, message));
        }
    }
    let acls = query.search(&cluster).await?;
    let change = async |admin: Admin| {
        let mut results = Vec::with_capacity(acls.len());
        for chunk in acls.chunks(ACLS_PER_REQUEST) {
            results.extend(admin.delete_acls(chunk).await?);
        }
        Ok(results)
    };
    let results = carry_out(&cluster.user, change).await?;
    let mut deleted = Vec::new();
    for (acl, was_deleted) in acls.iter().zip(results) {
        if was_deleted? {
            deleted.push(acl_json(&cluster, acl));
        }
    }
    Ok(Json(json!({ "data": deleted })))
}
