//! What one caller may do: the questions of a request in short.

use std::net::IpAddr;

use super::{Acls, Operation, Policy, Question, ResourceKind};
use crate::Principal;

/// Answers questions about one caller.
#[derive(Clone, Copy, Debug)]
pub struct Guard<'a>(Option<Caller<'a>>);

/// A caller, and what decides about them.
#[derive(Clone, Copy, Debug)]
pub struct Caller<'a> {
    /// The rules.
    pub acls: &'a Acls,
    /// What the node's configuration says.
    pub policy: &'a Policy,
    /// Who.
    pub principal: &'a Principal,
    /// From where.
    pub host: IpAddr,
}

impl<'a> Guard<'a> {
    /// Lets everyone do everything: there is no authorizer.
    pub const OPEN: Self = Self(None);

    /// Decides about this caller.
    #[must_use]
    pub const fn of(caller: Caller<'a>) -> Self {
        Self(Some(caller))
    }

    /// Whether there is no authorizer.
    #[must_use]
    pub const fn is_open(self) -> bool {
        self.0.is_none()
    }

    /// The caller's principal, or `None` without an authorizer.
    #[must_use]
    pub fn principal(self) -> Option<&'a Principal> {
        self.0.map(|caller| caller.principal)
    }

    /// Whether they may do this.
    #[must_use]
    pub fn may(self, operation: Operation, resource: ResourceKind, name: &str) -> bool {
        let Some(caller) = self.0 else {
            return true;
        };
        let question = Question {
            principal: caller.principal,
            host: caller.host,
            operation,
            resource,
            name,
        };
        caller.acls.decide(caller.policy, &question).is_allowed
    }

    /// Whether they may do this with anything of that kind.
    #[must_use]
    pub fn may_with_any(self, operation: Operation, resource: ResourceKind) -> bool {
        self.0.is_none_or(|caller| {
            let Caller {
                policy,
                principal,
                host,
                ..
            } = caller;
            let acls = caller.acls;
            acls.allows_any(policy, principal, host, operation, resource)
        })
    }

    /// Which of these operations they may do, as Kafka's bit field.
    #[must_use]
    pub fn allowed(self, among: i32, resource: ResourceKind, name: &str) -> i32 {
        if self.is_open() {
            return among;
        }
        let operations = Operation::ALL.iter().copied();
        let bits = operations.map(|it| (1 << it.to_wire(), it));
        let asked = bits.filter(|(bit, _)| among & bit != 0);
        asked
            .filter(|(_, operation)| self.may(*operation, resource, name))
            .fold(0, |field, (bit, _)| field | bit)
    }
}
