//! The ACLs of a cluster, indexed by resource.

use std::ops::Bound;
use std::sync::Arc;

use imbl::{OrdMap, OrdSet};

use super::{ANY, Acl, Host, Operation, PatternKind, Permission, ResourceKind};
use crate::Principal;

/// The rules of one kind of resource and pattern, by name.
type ByName = OrdMap<Arc<str>, OrdSet<Acl>>;

/// A set of ACLs. Cheap to clone.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct AclSet {
    by_resource: OrdMap<(ResourceKind, PatternKind), ByName>,
    count: usize,
}

impl AclSet {
    /// Adds a rule. Returns whether it was not there.
    pub fn insert(&mut self, acl: Acl) -> bool {
        let names = self
            .by_resource
            .entry((acl.resource, acl.pattern))
            .or_default();
        let acls = names.entry(Arc::clone(&acl.name)).or_default();
        let is_new = acls.insert(acl).is_none();
        self.count += usize::from(is_new);
        is_new
    }

    /// Removes a rule. Returns whether it was there.
    pub fn remove(&mut self, acl: &Acl) -> bool {
        let key = (acl.resource, acl.pattern);
        let Some(names) = self.by_resource.get_mut(&key) else {
            return false;
        };
        let Some(acls) = names.get_mut(&acl.name) else {
            return false;
        };
        let was_there = acls.remove(acl).is_some();
        if acls.is_empty() {
            names.remove(&acl.name);
        }
        if names.is_empty() {
            self.by_resource.remove(&key);
        }
        self.count -= usize::from(was_there);
        was_there
    }

    /// Whether this rule is there.
    #[must_use]
    pub fn contains(&self, acl: &Acl) -> bool {
        let names = self.by_resource.get(&(acl.resource, acl.pattern));
        let acls = names.and_then(|names| names.get(&acl.name));
        acls.is_some_and(|acls| acls.contains(acl))
    }

    /// All rules, in their order.
    pub fn iter(&self) -> impl Iterator<Item = &Acl> {
        let names = self.by_resource.values().flat_map(OrdMap::values);
        names.flatten()
    }

    /// How many there are.
    #[must_use]
    pub const fn len(&self) -> usize {
        self.count
    }

    /// Whether there are none.
    #[must_use]
    pub const fn is_empty(&self) -> bool {
        self.count == 0
    }

    /// The rules about resources of that kind, in their order.
    pub(super) fn of_kind(&self, kind: ResourceKind) -> impl Iterator<Item = &Acl> {
        let patterns = PatternKind::ALL.iter();
        patterns.flat_map(move |pattern| self.of_pattern(kind, *pattern))
    }

    /// The rules about resources of that kind whose name is meant in that way.
    pub(super) fn of_pattern(
        &self,
        kind: ResourceKind,
        pattern: PatternKind,
    ) -> impl Iterator<Item = &Acl> {
        let names = self.by_resource.get(&(kind, pattern)).into_iter();
        names.flat_map(OrdMap::values).flatten()
    }

    /// The rules that have exactly this name and, if one is given, this principal.
    pub(super) fn named<'a>(
        &'a self,
        kind: ResourceKind,
        pattern: PatternKind,
        name: &str,
        principal: Option<Principal>,
    ) -> impl Iterator<Item = &'a Acl> + use<'a> {
        let names = self.by_resource.get(&(kind, pattern));
        let acls = names.and_then(|names| names.get_key_value(name));
        let found = acls.map(|(name, acls)| {
            // Sorts before all other rules of the principal.
            let first = principal.clone().map(|principal| Acl {
                resource: kind,
                pattern,
                name: Arc::clone(name),
                principal,
                host: Host::new(""),
                operation: Operation::ALL[0],
                permission: Permission::ALL[0],
            });
            let from = first.map_or(Bound::Unbounded, Bound::Included);
            let acls = acls.range((from, Bound::Unbounded));
            acls.take_while(move |acl| principal.as_ref().is_none_or(|it| *it == acl.principal))
        });
        found.into_iter().flatten()
    }

    /// The rules that are about this resource: by its name, by the beginning of its name, or about all.
    pub(super) fn about<'a>(
        &'a self,
        kind: ResourceKind,
        name: &'a str,
    ) -> impl Iterator<Item = &'a Acl> {
        let literal = self.by_resource.get(&(kind, PatternKind::Literal));
        let same = literal.and_then(|names| names.get(name));
        let any = literal.filter(|_| name != ANY);
        let any = any.and_then(|names| names.get(ANY));
        let prefixes = self.by_resource.get(&(kind, PatternKind::Prefixed));
        let prefixed = prefixes.into_iter().flat_map(|names| Prefixes {
            names,
            name,
            rest: Some(name),
        });
        same.into_iter().chain(any).chain(prefixed).flatten()
    }
}

impl FromIterator<Acl> for AclSet {
    fn from_iter<I: IntoIterator<Item = Acl>>(acls: I) -> Self {
        let mut all = Self::default();
        for acl in acls {
            all.insert(acl);
        }
        all
    }
}

/// Finds all prefixes of a name, from the longest to the shortest. Instead of trying each length, it steps from one
/// entry to the next that can match.
struct Prefixes<'a> {
    names: &'a ByName,
    name: &'a str,
    /// Matches are this text or sort before it.
    rest: Option<&'a str>,
}

impl<'a> Iterator for Prefixes<'a> {
    type Item = &'a OrdSet<Acl>;

    fn next(&mut self) -> Option<Self::Item> {
        loop {
            let rest = self.rest?;
            let upto = (Bound::Unbounded, Bound::Included(rest));
            let (prefix, acls) = self.names.range::<_, str>(upto).next_back()?;
            let common = common_len(self.name, prefix);
            if common == prefix.len() {
                // Nothing begins with less than one character.
                self.rest = shortened(&self.name[..common]);
                return Some(acls);
            }
            self.rest = Some(&self.name[..common]).filter(|rest| !rest.is_empty());
        }
    }
}

/// How many bytes two texts have in common at their beginnings, in whole characters.
fn common_len(one: &str, other: &str) -> usize {
    let pairs = one.chars().zip(other.chars());
    let same = pairs.take_while(|(one, other)| one == other);
    same.map(|(c, _)| c.len_utf8()).sum()
}

/// The text without its last character; `None` if nothing is left.
fn shortened(text: &str) -> Option<&str> {
    let (last, _) = text.char_indices().next_back()?;
    Some(&text[..last]).filter(|rest| !rest.is_empty())
}
