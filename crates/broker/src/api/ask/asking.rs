//! What a subject sees of its question's surroundings, and how it refuses.

use std::sync::Arc;

use security::acl::{Guard, Operation, ResourceKind};
use types::ErrorCode;

use crate::access::ClientIdentity;
use crate::state::BrokerState;

/// The broker, and who asks it.
#[derive(Clone, Debug)]
pub(super) struct Asking {
    pub(super) state: Arc<BrokerState>,
    pub(super) identity: ClientIdentity,
}

impl Asking {
    /// Looks at what the client may do now. For answers that leave out what the client may not see.
    pub(super) fn with_guard<T>(&self, look: impl FnOnce(Guard<'_>) -> T) -> T {
        let image = Arc::clone(&self.state.image());
        look(self.identity.guard(&self.state, &image))
    }

    /// Checks that the client may do this.
    ///
    /// # Errors
    /// Kafka's code for that kind of resource.
    pub(super) fn require(
        &self,
        operation: Operation,
        resource: ResourceKind,
        name: &str,
    ) -> Result<(), Refused> {
        if self.with_guard(|guard| guard.may(operation, resource, name)) {
            return Ok(());
        }
        let code = match resource {
            ResourceKind::Topic => ErrorCode::TopicAuthorizationFailed,
            ResourceKind::Group => ErrorCode::GroupAuthorizationFailed,
            _ => ErrorCode::ClusterAuthorizationFailed,
        };
        let message = format!("this needs the permission {operation} on the {resource}");
        Err(Refused::new(code, message))
    }
}

/// Why a question is not answered.
#[derive(Debug)]
pub(super) struct Refused {
    pub(super) code: ErrorCode,
    pub(super) message: String,
}

impl Refused {
    pub(super) fn new(code: ErrorCode, message: impl Into<String>) -> Self {
        let message = message.into();
        Self { code, message }
    }
}
