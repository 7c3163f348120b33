//! Replays records about who may log in, and who may do what.

use std::sync::Arc;

use security::Principal;
use security::acl::{Acl, Host, Operation, PatternKind, Permission, ResourceKind};
use security::sasl::Hash;
use security::sasl::scram::StoredScramCredential;

use super::convert::illegal;
use super::{Replay, ReplayErrorKind};
use crate::v1;

impl Replay {
    pub(super) fn on_acl(&mut self, body: &v1::Acl) -> Result<(), ReplayErrorKind> {
        self.delta.acls |= self.image.acls.insert(decode_acl(body)?);
        Ok(())
    }

    pub(super) fn on_remove_acl(&mut self, body: &v1::RemoveAcl) -> Result<(), ReplayErrorKind> {
        let acl = body.acl.as_ref();
        let rule = decode_acl(acl.ok_or_else(|| illegal("acl", &"nothing"))?)?;
        self.delta.acls |= self.image.acls.remove(&rule);
        Ok(())
    }

    pub(super) fn on_scram_credential(
        &mut self,
        body: &v1::ScramCredential,
    ) -> Result<(), ReplayErrorKind> {
        let hash = mechanism(body.mechanism)?;
        if body.user.is_empty() {
            return Err(illegal("user", &"\"\""));
        }
        let credential = Arc::new(StoredScramCredential {
            salt: body.salt.to_vec(),
            iterations: body.iterations,
            stored_key: body.stored_key.to_vec(),
            server_key: body.server_key.to_vec(),
        });
        if self.image.scram_credential(hash, &body.user) == Some(&credential) {
            return Ok(());
        }
        let user: Arc<str> = body.user.as_str().into();
        let mut own = self.image.scram.get(&user).cloned().unwrap_or_default();
        own.insert(hash, credential);
        self.image.scram.insert(Arc::clone(&user), own);
        self.delta.scram_users.insert(user);
        Ok(())
    }

    pub(super) fn on_remove_scram_credential(
        &mut self,
        body: &v1::RemoveScramCredential,
    ) -> Result<(), ReplayErrorKind> {
        let hash = mechanism(body.mechanism)?;
        let Some(mut own) = self.image.scram.get(body.user.as_str()).cloned() else {
            return Ok(());
        };
        if own.remove(&hash).is_none() {
            return Ok(());
        }
        let user: Arc<str> = body.user.as_str().into();
        // A user without any is removed, so that images with equal content are equal.
        match own.is_empty() {
            true => self.image.scram.remove(&user),
            false => self.image.scram.insert(Arc::clone(&user), own),
        };
        self.delta.scram_users.insert(user);
        Ok(())
    }
}

fn decode_acl(body: &v1::Acl) -> Result<Acl, ReplayErrorKind> {
    if body.resource_name.is_empty() {
        return Err(illegal("resource_name", &"\"\""));
    }
    let principal = Principal::parse(&body.principal);
    Ok(Acl {
        resource: word("resource_type", body.resource_type, ResourceKind::from_wire)?,
        pattern: word("pattern_type", body.pattern_type, PatternKind::from_wire)?,
        name: body.resource_name.as_str().into(),
        principal: principal.ok_or_else(|| illegal("principal", &body.principal))?,
        host: Host::new(&body.host),
        operation: word("operation", body.operation, Operation::from_wire)?,
        permission: word(
            "permission_type",
            body.permission_type,
            Permission::from_wire,
        )?,
    })
}

fn mechanism(number: i32) -> Result<Hash, ReplayErrorKind> {
    word("mechanism", number, Hash::from_wire)
}

/// The word of a number of Kafka's.
fn word<T>(
    field: &'static str,
    number: i32,
    known: fn(i8) -> Option<T>,
) -> Result<T, ReplayErrorKind> {
    let word = i8::try_from(number).ok().and_then(known);
    word.ok_or_else(|| illegal(field, &number))
}
