//! The subject `redrive bypasses deny`. The broker decides it, because few users may describe ACLs.

use security::acl::{Operation, ResourceKind};

use super::{Asking, Refused};

/// Whether a user who is denied writing to the source topic might be able to forge its dead letters.
pub(super) fn bypasses_deny(
    asking: &Asking,
    [source, dead_letters]: &[String; 2],
) -> Result<bool, Refused> {
    asking.require(Operation::Describe, ResourceKind::Topic, source)?;
    asking.require(Operation::Read, ResourceKind::Topic, dead_letters)?;
    let (image, policy) = (
        asking.state.core.image(),
        asking.state.core.config.access.as_ref(),
    );
    let acls = image.acls();
    let denial = policy.and_then(|policy| {
        acls.denial_bypassed_by_copy(policy, Operation::Write, source, dead_letters)
    });
    Ok(denial.is_some())
}
