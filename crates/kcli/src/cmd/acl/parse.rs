//! Parses the parts of an ACL from the command line.

use clap::Args;
use clap_complete::ArgValueCompleter;
use security::Principal;
use security::acl::{CLUSTER, Operation, ResourceKind};

use crate::complete;
use crate::enum_names::word;
use crate::failure::{CommandFailure, Result};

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
    /// Its name, which a cluster does not need.
    pub(super) fn name(&self) -> Result<&str> {
        match (self.kind, self.name.as_deref()) {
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
}

/// Parses a user's name, or `TYPE:NAME`. `*` is everybody.
pub(super) fn principal(text: &str) -> Result<Principal, String> {
    let is_type = |kind: &str| !kind.is_empty() && kind.chars().all(char::is_alphanumeric);
    match text.split_once(':') {
        _ if text.is_empty() => Err("specify a user name, or '*' for all users".to_owned()),
        // `kcli acl delete` takes this word for the rules of all users.
        None if text.eq_ignore_ascii_case("any") => Err(format!(
            "specify '*' for all users, or User:{text} for the user with that name"
        )),
        Some((kind, _name)) if is_type(kind) => {
            Principal::parse(text).ok_or_else(|| "expected TYPE:NAME".to_owned())
        }
        _ => Ok(Principal::user(text)),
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

/// Refuses an operation that brokers never ask about for this kind of resource: such a rule has no effect.
pub(crate) fn check(operation: Operation, kind: ResourceKind) -> Result {
    let known = operations_of(kind);
    if operation == Operation::All || known.contains(&operation) {
        return Ok(());
    }
    let known: Vec<_> = known.iter().map(|it| word(it.word())).collect();
    let message = format!(
        "the operation {} does not apply to a {}",
        word(operation.word()),
        word(kind.word())
    );
    Err(CommandFailure::usage(message).hint(format!("valid operations: {}, all", known.join(", "))))
}

fn operations_of(kind: ResourceKind) -> &'static [Operation] {
    use Operation as O;
    match kind {
        ResourceKind::Topic => &[
            O::Read,
            O::Write,
            O::Create,
            O::Delete,
            O::Alter,
            O::Describe,
            O::DescribeConfigs,
            O::AlterConfigs,
        ],
        ResourceKind::Group => &[
            O::Read,
            O::Delete,
            O::Describe,
            O::DescribeConfigs,
            O::AlterConfigs,
        ],
        ResourceKind::Cluster => &[
            O::Create,
            O::Alter,
            O::Describe,
            O::ClusterAction,
            O::DescribeConfigs,
            O::AlterConfigs,
            O::IdempotentWrite,
        ],
        ResourceKind::TransactionalId => &[O::Write, O::Describe, O::TwoPhaseCommit],
        ResourceKind::DelegationToken => &[O::Describe],
        ResourceKind::User => &[O::CreateTokens, O::DescribeTokens],
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_principal_is_a_user_unless_it_has_a_type() {
        let read = |text: &str| principal(text).map(|it| it.as_str().to_owned());
        for (text, expected) in [
            ("alice", "User:alice"),
            ("User:alice", "User:alice"),
            ("*", "User:*"),
            ("CN=a:b,O=c", "User:CN=a:b,O=c"),
            ("Team:red", "Team:red"),
        ] {
            assert_eq!(read(text).as_deref(), Ok(expected));
        }
        assert!(principal("").is_err());
        assert!(principal("any").is_err_and(|why| why.contains("'*'")));
        assert_eq!(read("User:any").as_deref(), Ok("User:any"));
    }

    #[test]
    fn a_rule_without_effect_is_refused_with_those_that_have_one() {
        let refused = check(Operation::Write, ResourceKind::Group).expect_err("refused");
        assert_eq!(
            refused.message,
            "the operation write does not apply to a group"
        );
        assert!(refused.hints[0].starts_with("valid operations: read, delete,"));
        assert!(check(Operation::All, ResourceKind::Group).is_ok());
    }
}
