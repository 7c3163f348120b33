//! Parses the parts of an ACL from the command line.

use clap::Args;
use clap_complete::ArgValueCompleter;
use inspect::access::AccessInputError;
use inspect::access::acls::check_operation;
use security::acl::{CLUSTER, Operation, ResourceKind};

use crate::complete;
use crate::enum_names::word;
use crate::failure::{CommandFailure, Result};

pub(super) use inspect::access::acls::parse_principal as principal;

/// The resource that an ACL applies to.
#[derive(Debug, Args)]
pub(super) struct AclResourceArgs {
    /// The resource type: topic, group, cluster, transactional-id, delegation-token or user
    #[arg(value_name = "KIND", value_parser = kind, add = ArgValueCompleter::new(complete::acl_kinds))]
    pub(super) kind: ResourceKind,
    /// The resource name, or '*' for all resources of the type. Omit it for cluster
    #[arg(value_name = "NAME", add = ArgValueCompleter::new(complete::topics))]
    name: Option<String>,
}

impl AclResourceArgs {
    pub(super) fn name(&self) -> Result<&str> {
        resource_name(self.kind, self.name.as_deref())
    }
}

/// The name of a resource, which is omitted for the cluster.
pub(super) fn resource_name(kind: ResourceKind, name: Option<&str>) -> Result<&str> {
    match (kind, name) {
        (ResourceKind::Cluster, None | Some(CLUSTER)) => Ok(CLUSTER),
        (ResourceKind::Cluster, Some(_)) => {
            Err(CommandFailure::usage("the cluster resource takes no name")
                .hint("omit the name: the ACLs apply to the cluster that kcli connects to"))
        }
        (_, Some(name)) if !name.is_empty() => Ok(name),
        (kind, _) => Err(CommandFailure::usage(format!(
            "the {} name is missing",
            word(kind.word())
        ))
        .hint("specify the name after the resource type, or '*' for all")),
    }
}

/// Parses a kind of resource in any spelling.
pub(super) fn kind(text: &str) -> Result<ResourceKind, String> {
    ResourceKind::parse(text).ok_or_else(|| {
        let all = ResourceKind::ALL.iter().map(|kind| word(kind.word()));
        format!("expected one of: {}", all.collect::<Vec<_>>().join(", "))
    })
}

/// A comma-separated list of ACL operations.
#[derive(Debug, Clone)]
pub(super) struct AclOperationList(pub(super) Vec<Operation>);

/// Parses operations in any spelling.
pub(super) fn operations(text: &str) -> Result<AclOperationList, String> {
    let all = text.split(',').map(operation);
    all.collect::<Result<_, _>>().map(AclOperationList)
}

/// Parses an operation in any spelling.
pub(super) fn operation(text: &str) -> Result<Operation, String> {
    Operation::parse(text).ok_or_else(|| {
        let all = Operation::ALL
            .iter()
            .map(|operation| word(operation.word()));
        format!("expected one of: {}", all.collect::<Vec<_>>().join(", "))
    })
}

/// Rejects an operation that does not apply to a resource type.
pub(crate) fn check(operation: Operation, kind: ResourceKind) -> Result {
    Ok(check_operation(operation, kind)?)
}

impl From<AccessInputError> for CommandFailure {
    fn from(error: AccessInputError) -> Self {
        Self::usage(error.message).hint(error.hint)
    }
}
