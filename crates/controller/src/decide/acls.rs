//! `CreateAcls` and `DeleteAcls`.

use std::collections::BTreeSet;

use metadata::{MetadataImage, MetadataRecord, v1};
use protocol::Str;
use protocol::messages::create_acls::AclCreation;
use protocol::messages::delete_acls::DeleteAclsFilter;
use security::Principal;
use security::acl::{
    Acl, AclBindingFilter, AclFilterError, CLUSTER, Host, Operation, PatternKind, Permission,
    ResourceKind,
};

use super::ControllerResult;

/// How many rules one request can make, or remove.
const ACLS_MAX: usize = 10_000;
/// How many rules one request can name, with those that are there already.
const NAMED_MAX: usize = 100_000;
/// How many rules are looked at for one request. More would take so long that brokers wait for the controller.
const ACL_COMPARISONS_MAX: usize = 10_000_000;

/// Why an ACL is not created, or a deletion filter is rejected.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum AclChangeError {
    /// The request would create too many ACLs.
    #[error("Cannot create more than {ACLS_MAX} ACLs in a single request. Split the request.")]
    TooMany,
    /// The request would remove too many ACLs.
    #[error("Cannot remove more than {ACLS_MAX} ACLs in a single request. Use narrower filters.")]
    TooManyRemoved,
    /// The request has too many filters for the number of ACLs.
    #[error(
        "Too many filters for the number of ACLs in the cluster. Split the request, or name the \
         resources."
    )]
    TooSlow,
    /// A code is unknown, or is valid only in filters.
    #[error("Invalid {field} {}", word(*.number))]
    Word {
        /// Kafka's name of the field.
        field: &'static str,
        /// The invalid code.
        number: i8,
    },
    /// The resource name is empty.
    #[error("Invalid empty resource name")]
    NoName,
    /// The cluster resource has the wrong name.
    #[error("The only valid name for the CLUSTER resource is {CLUSTER}")]
    ClusterName,
    /// The principal does not have the form `User:alice`.
    #[error(
        "Could not parse principal from `{0}`: write a type, a colon and a name, such as User:alice"
    )]
    Principal(Str),
    /// The host is empty. An ACL for all hosts uses `*`.
    #[error("Host pattern cannot be null or empty: write * for every host")]
    NoHost,
    /// The address range is invalid.
    #[error("Invalid CIDR notation '{0}': write a range such as 10.0.0.0/8 or fd00::/8")]
    Range(Str),
    /// A filter with an unknown number.
    #[error(transparent)]
    Filter(#[from] AclFilterError),
}

/// Kafka's words for numbers that rules cannot have.
const fn word(number: i8) -> &'static str {
    match number {
        1 => "ANY",
        2 => "MATCH",
        _ => "UNKNOWN",
    }
}

/// Decides a `CreateAcls` request, with a result for each rule. A rule that is there already counts as made.
#[must_use]
pub fn create_acls(
    image: &MetadataImage,
    creations: &[AclCreation],
) -> ControllerResult<Vec<Result<(), AclChangeError>>> {
    let all = |error| ControllerResult::only(vec![Err(error); creations.len()]);
    if creations.len() > NAMED_MAX {
        return all(AclChangeError::TooMany);
    }
    let acls: Vec<Result<Acl, AclChangeError>> = creations.iter().map(parse_acl).collect();
    let valid = acls.iter().filter_map(|acl| acl.as_ref().ok());
    let new: BTreeSet<&Acl> = valid.filter(|acl| !image.acls().contains(acl)).collect();
    if new.len() > ACLS_MAX {
        return all(AclChangeError::TooMany);
    }
    ControllerResult {
        records: new
            .into_iter()
            .map(|acl| v1::Acl::from(acl).into())
            .collect(),
        response: acls.into_iter().map(|acl| acl.map(drop)).collect(),
    }
}

fn parse_acl(creation: &AclCreation) -> Result<Acl, AclChangeError> {
    let resource = known(
        "resourceType",
        creation.resource_type,
        ResourceKind::from_wire,
    )?;
    let name = &creation.resource_name;
    if name.is_empty() {
        return Err(AclChangeError::NoName);
    }
    if resource == ResourceKind::Cluster && &**name != CLUSTER {
        return Err(AclChangeError::ClusterName);
    }
    let host = Host::new(&creation.host);
    if creation.host.is_empty() {
        return Err(AclChangeError::NoHost);
    }
    // Anything else that is no address is accepted, as in Kafka, and never fits.
    if host.is_range() && host.is_nowhere() {
        return Err(AclChangeError::Range(creation.host.clone()));
    }
    let principal = Principal::parse(&creation.principal);
    Ok(Acl {
        resource,
        pattern: known(
            "patternType",
            creation.resource_pattern_type,
            PatternKind::from_wire,
        )?,
        name: (&**name).into(),
        principal: principal
            .ok_or_else(|| AclChangeError::Principal(creation.principal.clone()))?,
        host,
        operation: known("operation", creation.operation, Operation::from_wire)?,
        permission: known(
            "permissionType",
            creation.permission_type,
            Permission::from_wire,
        )?,
    })
}

fn known<T>(
    field: &'static str,
    number: i8,
    from_wire: fn(i8) -> Option<T>,
) -> Result<T, AclChangeError> {
    from_wire(number).ok_or(AclChangeError::Word { field, number })
}

/// Decides a `DeleteAcls` request. The result of each filter has all rules that it means, also those that another one
/// means too.
#[must_use]
pub fn delete_acls<'a>(
    image: &'a MetadataImage,
    filters: &'a [DeleteAclsFilter],
) -> ControllerResult<Vec<Result<Vec<&'a Acl>, AclChangeError>>> {
    let all = |error| ControllerResult::only(vec![Err(error); filters.len()]);
    let (mut looks, mut found) = (0, 0);
    let mut results = Vec::with_capacity(filters.len());
    for wanted in filters {
        let filter = match filter(wanted) {
            Ok(filter) => filter,
            Err(unknown) => {
                results.push(Err(unknown.into()));
                continue;
            }
        };
        let mut acls = Vec::new();
        for acl in image.acls().candidates(filter) {
            looks += 1;
            if looks > ACL_COMPARISONS_MAX {
                return all(AclChangeError::TooSlow);
            }
            if filter.has(acl) {
                acls.push(acl);
            }
        }
        found += acls.len();
        if found > ACLS_MAX {
            return all(AclChangeError::TooManyRemoved);
        }
        results.push(Ok(acls));
    }
    let removed: BTreeSet<&Acl> = results.iter().flatten().flatten().copied().collect();
    ControllerResult {
        records: removed.into_iter().map(removal).collect(),
        response: results,
    }
}

fn filter(wanted: &DeleteAclsFilter) -> Result<AclBindingFilter<'_>, AclFilterError> {
    let (resource, pattern) = (wanted.resource_type_filter, wanted.pattern_type_filter);
    Ok(AclBindingFilter {
        name: wanted.resource_name_filter.as_deref(),
        principal: wanted.principal_filter.as_deref(),
        host: wanted.host_filter.as_deref(),
        ..AclBindingFilter::of_wire(resource, pattern, wanted.operation, wanted.permission_type)?
    })
}

fn removal(rule: &Acl) -> MetadataRecord {
    let acl = Some(v1::Acl::from(rule));
    v1::RemoveAcl { acl }.into()
}
