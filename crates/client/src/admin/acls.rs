//! Access control lists: who may do what.

use protocol::Str;
use protocol::messages::create_acls::{AclCreation, CreateAclsRequest};
use protocol::messages::delete_acls::{DeleteAclsFilter, DeleteAclsRequest};
use protocol::messages::describe_acls::{
    AclDescription, DescribeAclsRequest, DescribeAclsResource, DescribeAclsResponse,
};
use security::Principal;
use security::acl::{Acl, Host, Operation, PatternKind, Permission, ResourceKind};

use super::{Admin, text};
use crate::{Error, Result};

/// Matches everything in a filter.
const ANY: i8 = 1;
/// Matches all patterns that are about the named resource.
const MATCH: i8 = 2;

/// Which rules to show. Fields that are `None` match all.
#[derive(Debug, Clone, Default)]
pub struct AclFilter {
    /// About this kind of resource.
    pub resource: Option<ResourceKind>,
    /// About the resource of this name: also rules about the beginning of its name, and about all.
    pub name: Option<String>,
    /// About this principal, as the rule has it.
    pub principal: Option<Principal>,
}

/// The rules that match a filter.
#[derive(Debug, Clone, Default)]
pub struct AclListing {
    /// The rules in their order.
    pub acls: Vec<Acl>,
    /// How many more there are, with words that this version does not know.
    pub unknown_count: usize,
}

impl Admin {
    /// The rules that match.
    ///
    /// # Errors
    /// The request failed: `SECURITY_DISABLED` if the brokers have no authorizer.
    pub async fn describe_acls(&self, filter: &AclFilter) -> Result<AclListing> {
        let request = DescribeAclsRequest {
            resource_type_filter: filter.resource.map_or(ANY, ResourceKind::to_wire),
            resource_name_filter: filter.name.as_deref().map(Str::from),
            pattern_type_filter: filter.name.as_ref().map_or(ANY, |_name| MATCH),
            principal_filter: filter.principal.as_ref().map(|it| Str::from(it.as_str())),
            host_filter: None,
            operation: ANY,
            permission_type: ANY,
        };
        let check = |response: &DescribeAclsResponse| {
            let message = text(response.error_message.as_ref());
            Error::check(response.error_code, message.as_deref(), || {
                "describe ACLs".to_owned()
            })
        };
        let response = self.query(request, check).await?;
        check(&response)?;
        let mut listing = AclListing::default();
        for resource in &response.resources {
            for rule in &resource.acls {
                match acl(resource, rule) {
                    Some(acl) => listing.acls.push(acl),
                    None => listing.unknown_count += 1,
                }
            }
        }
        listing.acls.sort();
        Ok(listing)
    }

    /// Adds rules, with a result for each, in their order. One that exists stays as it is.
    ///
    /// # Errors
    /// The request as a whole failed.
    pub async fn create_acls(&self, acls: &[Acl]) -> Result<Vec<Result<()>>> {
        let creation = |acl: &Acl| AclCreation {
            resource_type: acl.resource.to_wire(),
            resource_name: Str::from(&*acl.name),
            resource_pattern_type: acl.pattern.to_wire(),
            principal: Str::from(acl.principal.as_str()),
            host: Str::from(acl.host.as_str()),
            operation: acl.operation.to_wire(),
            permission_type: acl.permission.to_wire(),
        };
        let request = CreateAclsRequest {
            creations: acls.iter().map(creation).collect(),
        };
        let response = self.order(request, |_response| Ok(())).await?.response;
        let results = response.results.iter().zip(acls);
        let checked = results.map(|(result, acl)| {
            let message = text(result.error_message.as_ref());
            Error::check(result.error_code, message.as_deref(), || acl.to_string())
        });
        Ok(checked.collect())
    }

    /// Deletes exactly these rules. Returns for each, in their order, whether it was there.
    ///
    /// # Errors
    /// The request as a whole failed.
    pub async fn delete_acls(&self, acls: &[Acl]) -> Result<Vec<Result<bool>>> {
        let filter = |acl: &Acl| DeleteAclsFilter {
            resource_type_filter: acl.resource.to_wire(),
            resource_name_filter: Some(Str::from(&*acl.name)),
            pattern_type_filter: acl.pattern.to_wire(),
            principal_filter: Some(Str::from(acl.principal.as_str())),
            host_filter: Some(Str::from(acl.host.as_str())),
            operation: acl.operation.to_wire(),
            permission_type: acl.permission.to_wire(),
        };
        let request = DeleteAclsRequest {
            filters: acls.iter().map(filter).collect(),
        };
        let response = self.order(request, |_response| Ok(())).await?.response;
        let results = response.filter_results.iter().zip(acls);
        let checked = results.map(|(result, acl)| {
            let of_filter = (result.error_code, result.error_message.as_ref());
            let of_rules = result.matching_acls.iter();
            let of_rules = of_rules.map(|rule| (rule.error_code, rule.error_message.as_ref()));
            let mut all = [of_filter].into_iter().chain(of_rules);
            let checked = all.try_for_each(|(code, message)| {
                Error::check(code, text(message).as_deref(), || acl.to_string())
            });
            checked.map(|()| !result.matching_acls.is_empty())
        });
        Ok(checked.collect())
    }
}

fn acl(resource: &DescribeAclsResource, rule: &AclDescription) -> Option<Acl> {
    Some(Acl {
        resource: ResourceKind::from_wire(resource.resource_type)?,
        pattern: PatternKind::from_wire(resource.pattern_type)?,
        name: (&*resource.resource_name).into(),
        principal: Principal::parse(&rule.principal)?,
        host: Host::new(&rule.host),
        operation: Operation::from_wire(rule.operation)?,
        permission: Permission::from_wire(rule.permission_type)?,
    })
}
