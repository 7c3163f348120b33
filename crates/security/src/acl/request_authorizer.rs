//! Authorizes the operations of one request.

use std::net::IpAddr;

use super::{AclSet, AuthorizationAction, AuthorizerConfig, Operation, ResourceKind};
use crate::Principal;

/// Authorizes operations for one client. If authorization is disabled, it allows everything.
#[derive(Clone, Copy, Debug)]
pub struct Authorizer<'a>(Option<AuthorizationContext<'a>>);

/// A client, with the ACLs and the configuration by which it is authorized.
#[derive(Clone, Copy, Debug)]
pub struct AuthorizationContext<'a> {
    /// The cluster's ACLs.
    pub acls: &'a AclSet,
    /// The node's authorizer configuration.
    pub policy: &'a AuthorizerConfig,
    /// The client's principal.
    pub principal: &'a Principal,
    /// The client's address.
    pub host: IpAddr,
}

impl<'a> Authorizer<'a> {
    /// Lets everyone do everything: there is no authorizer.
    pub const OPEN: Self = Self(None);

    /// Decides about this caller.
    #[must_use]
    pub const fn of(caller: AuthorizationContext<'a>) -> Self {
        Self(Some(caller))
    }

    /// Whether there is no authorizer.
    #[must_use]
    pub const fn is_disabled(self) -> bool {
        self.0.is_none()
    }

    /// The caller's principal, or `None` without an authorizer.
    #[must_use]
    pub fn principal(self) -> Option<&'a Principal> {
        self.0.map(|caller| caller.principal)
    }

    /// Whether they may do this.
    #[must_use]
    pub fn authorize(self, operation: Operation, resource: ResourceKind, name: &str) -> bool {
        let Some(caller) = self.0 else {
            return true;
        };
        let action = AuthorizationAction {
            principal: caller.principal,
            host: caller.host,
            operation,
            resource,
            name,
        };
        caller.acls.decide(caller.policy, &action).is_allowed
    }

    /// Whether they may do this with anything of that kind.
    #[must_use]
    pub fn authorize_by_resource_type(self, operation: Operation, resource: ResourceKind) -> bool {
        self.0.is_none_or(|caller| {
            let AuthorizationContext {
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
    pub fn authorized_operations(self, among: i32, resource: ResourceKind, name: &str) -> i32 {
        if self.is_disabled() {
            return among;
        }
        let operations = Operation::ALL.iter().copied();
        let bits = operations.map(|it| (1 << it.to_wire(), it));
        let asked = bits.filter(|(bit, _)| among & bit != 0);
        asked
            .filter(|(_, operation)| self.authorize(*operation, resource, name))
            .fold(0, |field, (bit, _)| field | bit)
    }
}
