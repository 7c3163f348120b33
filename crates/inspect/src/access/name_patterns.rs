//! Divides the names of a resource type into the sets that the ACLs treat alike.
//!
//! Listings silently omit what the principal may not describe. Brokers authorize a name before they look it up, so one
//! request for a sample of each set shows whether anything can be omitted.

use std::collections::BTreeSet;
use std::fmt;

use client::Admin;
use client::admin::AclFilter;
use security::acl::{ANY, PatternKind, ResourceKind};
use types::ErrorCode;

/// A set of resource names.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum AclNamePattern {
    /// One name.
    Literal(String),
    /// The names with this prefix that no narrower pattern has. The prefix may be empty.
    Prefixed(String),
}

impl AclNamePattern {
    /// A name that the authorizer treats like all names of the set.
    #[must_use]
    pub fn sample(&self) -> String {
        match self {
            Self::Literal(name) => name.clone(),
            // No topic has this suffix, and no other resource is likely to.
            Self::Prefixed(prefix) => format!("{prefix}?~?"),
        }
    }
}

impl fmt::Display for AclNamePattern {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Literal(name) => formatter.write_str(name),
            Self::Prefixed(prefix) => write!(formatter, "{prefix}*"),
        }
    }
}

/// What a principal can learn about the ACLs of a resource type.
#[derive(Debug)]
pub enum AclNamePatterns {
    /// The cluster has no authorizer, so nothing is hidden.
    Unrestricted,
    /// The principal may not list the ACLs, so any name could be hidden.
    Unknown,
    /// Every name belongs to one of these sets.
    Listed(BTreeSet<AclNamePattern>),
}

impl AclNamePatterns {
    /// Lists the ACLs of a resource type.
    ///
    /// # Errors
    /// No broker responds.
    pub async fn describe(admin: &Admin, resource: ResourceKind) -> client::Result<Self> {
        let filter = AclFilter {
            resource: Some(resource),
            ..AclFilter::default()
        };
        let acls = match admin.describe_acls(&filter).await {
            Err(error) if error.code() == Some(ErrorCode::SecurityDisabled) => {
                return Ok(Self::Unrestricted);
            }
            Err(client::Error::Refused(_) | client::Error::Unsupported { .. }) => {
                return Ok(Self::Unknown);
            }
            listing => listing?.acls,
        };
        let mut patterns = BTreeSet::from([AclNamePattern::Prefixed(String::new())]);
        for acl in acls {
            if acl.pattern == PatternKind::Prefixed {
                patterns.insert(AclNamePattern::Prefixed(acl.name.to_string()));
            } else if &*acl.name != ANY {
                patterns.insert(AclNamePattern::Literal(acl.name.to_string()));
            }
        }
        Ok(Self::Listed(patterns))
    }
}
