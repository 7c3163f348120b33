//! The filters with which `DescribeAcls` and `DeleteAcls` select ACLs.

use super::{Acl, AclSet, Operation, PatternKind, Permission, ResourceKind};
use crate::Principal;

/// Kafka's number of what may be anything.
const ANY: i8 = 1;
/// Kafka's number of [`PatternTypeFilter::About`].
const MATCH: i8 = 2;

/// Selects ACLs. A field that is `None` matches any value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct AclBindingFilter<'a> {
    /// The resource type.
    pub resource: Option<ResourceKind>,
    /// How an ACL's resource pattern is compared with `name`.
    pub pattern: PatternTypeFilter,
    /// The resource name.
    pub name: Option<&'a str>,
    /// The principal with its type, as in `User:alice`.
    pub principal: Option<&'a str>,
    /// The host, as it is written in the ACL.
    pub host: Option<&'a str>,
    /// The operation.
    pub operation: Option<Operation>,
    /// Whether the ACL allows or denies.
    pub permission: Option<Permission>,
}

/// How a filter's resource name is matched.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PatternTypeFilter {
    /// ACLs with exactly this name, whether literal or prefixed.
    Any,
    /// Kafka's `MATCH`: all ACLs that apply to the named resource, including prefixed and wildcard
    /// ones.
    About,
    /// ACLs with exactly this name and this pattern type.
    Of(PatternKind),
}

/// A filter contains an unknown code.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum AclFilterError {
    /// The resource type or the pattern type is unknown.
    #[error("Unknown patternFilter.")]
    Pattern,
    /// The operation or the permission type is unknown.
    #[error("Unknown entryFilter.")]
    Entry,
}

impl<'a> AclBindingFilter<'a> {
    /// A filter of Kafka's numbers, for any name, principal and host.
    ///
    /// # Errors
    /// One of the numbers is unknown.
    pub fn of_wire(
        resource: i8,
        pattern: i8,
        operation: i8,
        permission: i8,
    ) -> Result<Self, AclFilterError> {
        Ok(Self {
            resource: word(resource, ResourceKind::from_wire, AclFilterError::Pattern)?,
            pattern: match pattern {
                MATCH => PatternTypeFilter::About,
                _ => word(pattern, PatternKind::from_wire, AclFilterError::Pattern)?
                    .map_or(PatternTypeFilter::Any, PatternTypeFilter::Of),
            },
            name: None,
            principal: None,
            host: None,
            operation: word(operation, Operation::from_wire, AclFilterError::Entry)?,
            permission: word(permission, Permission::from_wire, AclFilterError::Entry)?,
        })
    }

    /// Whether one of [`AclSet::candidates`] is meant.
    #[must_use]
    pub fn has(&self, acl: &Acl) -> bool {
        self.principal.is_none_or(|it| it == acl.principal.as_str())
            && self.host.is_none_or(|it| it == acl.host.as_str())
            && self.operation.is_none_or(|it| it == acl.operation)
            && self.permission.is_none_or(|it| it == acl.permission)
    }
}

fn word<T>(
    number: i8,
    known: fn(i8) -> Option<T>,
    unknown: AclFilterError,
) -> Result<Option<T>, AclFilterError> {
    match number {
        ANY => Ok(None),
        _ => known(number).map(Some).ok_or(unknown),
    }
}

impl AclSet {
    /// The rules that a filter means.
    pub fn matching<'a>(&'a self, filter: AclBindingFilter<'a>) -> impl Iterator<Item = &'a Acl> {
        let candidates = self.candidates(filter);
        candidates.filter(move |acl| filter.has(acl))
    }

    /// The rules to look at for a filter: all that it means, and others. With a name and a principal they are few,
    /// however many rules there are.
    pub fn candidates<'a>(&'a self, filter: AclBindingFilter<'a>) -> impl Iterator<Item = &'a Acl> {
        let kinds = ResourceKind::ALL.iter().copied();
        let kinds = kinds.filter(move |kind| filter.resource.is_none_or(|it| it == *kind));
        kinds.flat_map(move |kind| self.of_filter(kind, filter))
    }

    fn of_filter<'a>(
        &'a self,
        kind: ResourceKind,
        filter: AclBindingFilter<'a>,
    ) -> Box<dyn Iterator<Item = &'a Acl> + 'a> {
        let patterns = PatternKind::ALL.iter().copied();
        let patterns = patterns.filter(move |pattern| match filter.pattern {
            PatternTypeFilter::Of(only) => only == *pattern,
            PatternTypeFilter::Any | PatternTypeFilter::About => true,
        });
        match (filter.name, filter.pattern) {
            (None, _) => Box::new(patterns.flat_map(move |pattern| self.of_pattern(kind, pattern))),
            (Some(name), PatternTypeFilter::About) => Box::new(self.about(kind, name)),
            (Some(name), _) => {
                let principal = filter.principal.and_then(Principal::parse);
                Box::new(
                    patterns.flat_map(move |pattern| {
                        self.named(kind, pattern, name, principal.clone())
                    }),
                )
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::testing::acls;
    use super::*;

    /// The rules that a filter finds by looking at each.
    fn meant(acls: &AclSet, filter: AclBindingFilter<'_>) -> Vec<String> {
        let is_meant = |acl: &&Acl| {
            let is_named = |name: &str| match (filter.pattern, acl.pattern) {
                (PatternTypeFilter::About, PatternKind::Literal) => {
                    [name, "*"].contains(&&*acl.name)
                }
                (PatternTypeFilter::About, PatternKind::Prefixed) => name.starts_with(&*acl.name),
                _ => name == &*acl.name,
            };
            let is_of_kind = match filter.pattern {
                PatternTypeFilter::Of(pattern) => pattern == acl.pattern,
                PatternTypeFilter::Any | PatternTypeFilter::About => true,
            };
            is_of_kind
                && filter.resource.is_none_or(|it| it == acl.resource)
                && filter.name.is_none_or(is_named)
                && filter.has(acl)
        };
        acls.iter()
            .filter(is_meant)
            .map(ToString::to_string)
            .collect()
    }

    #[test]
    fn every_filter_finds_what_it_means() {
        let acls = acls(&[
            "allow alice * read topic literal a",
            "allow alice * write topic literal ab",
            "deny alice 10.0.0.0/8 read topic literal *",
            "allow bob * read topic prefixed a",
            "allow bob * all topic prefixed ab",
            "allow bob * read group literal ab",
            "allow bob * read group prefixed *",
        ]);
        let mut found = 0;
        for numbers in (0..3 * 4 * 3 * 3).map(|n| (n % 3, n / 3 % 4, n / 12 % 3, n / 36)) {
            let (resource, pattern, operation, permission) = numbers;
            let filter =
                AclBindingFilter::of_wire(resource + 1, pattern + 1, operation + 1, permission + 1);
            for name in [
                None,
                Some("a"),
                Some("abc"),
                Some("ab"),
                Some("*"),
                Some(""),
            ] {
                for principal in [None, Some("User:bob")] {
                    let filter = AclBindingFilter {
                        name,
                        principal,
                        ..filter.expect("known numbers")
                    };
                    let mut quick: Vec<_> =
                        acls.matching(filter).map(ToString::to_string).collect();
                    let mut slow = meant(&acls, filter);
                    quick.sort_unstable();
                    slow.sort_unstable();
                    assert_eq!(quick, slow, "{filter:?}");
                    found += quick.len();
                }
            }
        }
        assert!(found > 100, "{found}");
    }

    #[test]
    fn unknown_numbers_are_refused() {
        let unknown = [[0, 1, 1, 1], [1, 5, 1, 1], [1, 1, 16, 1], [1, 1, 1, -1]];
        let reasons = unknown.map(|[a, b, c, d]| AclBindingFilter::of_wire(a, b, c, d).err());
        let [pattern, entry] = [AclFilterError::Pattern, AclFilterError::Entry].map(Some);
        assert_eq!(reasons, [pattern, pattern, entry, entry]);
    }
}
