//! Attributes requests to their clients, in the audit log and in cluster events.

use metadata::v1;
use protocol::ApiKey;
use security::acl::{Operation, ResourceKind};
use types::ErrorCode;

use super::{Asking, Refused};

/// The longest valid topic name. It bounds the lines of the audit log.
const NAME_BYTES_MAX: usize = 249;

pub(super) fn check_topic_name_length(name: &str) -> Result<(), Refused> {
    if name.len() > NAME_BYTES_MAX {
        let message = format!("a topic name has at most {NAME_BYTES_MAX} characters");
        return Err(Refused::new(ErrorCode::InvalidTopicException, message));
    }
    Ok(())
}

/// Checks a permission, and logs a denial under the Kafka API that is closest to the request.
pub(super) fn require(
    asking: &Asking,
    api: ApiKey,
    permission: (Operation, ResourceKind, &str),
) -> Result<(), Refused> {
    let (state, (operation, resource, name)) = (&asking.state, permission);
    asking.require(operation, resource, name).map_err(|denied| {
        state.audit.denied(
            state.core.clock.monotonic(),
            asking.identity.named(),
            api,
            permission,
        );
        Refused::new(denied.code, format!("{} '{name}'", denied.message))
    })
}

pub(super) fn audit(asking: &Asking, api: ApiKey, resources: &[&str], message: &str) {
    let state = &asking.state;
    if state.core.config.access.is_some() {
        state.audit.changed(
            state.core.clock.monotonic(),
            asking.identity.named(),
            api,
            &resources,
            message,
        );
    }
}

pub(super) fn cause(asking: &Asking) -> v1::Cause {
    let (principal, host) = asking.identity.named();
    v1::Cause {
        principal: principal.to_string(),
        client_host: host.to_string(),
        ..v1::Cause::default()
    }
}
