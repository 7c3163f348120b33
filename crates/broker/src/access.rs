//! Who asks, what they may do, and what is written down of it.

use std::net::IpAddr;
use std::sync::{Arc, LazyLock};
use std::time::Duration;

use metadata::MetadataImage;
use metrics::Counter;
use net::server::ConnectionContext;
use parking_lot::Mutex;
use protocol::ApiKey;
use security::Principal;
use security::acl::{Caller, Guard, Operation, ResourceKind};
use tracing::info;

use crate::state::BrokerState;

/// Lines about access within a second. Those who are denied could otherwise fill the disk.
const LINES_MAX: u32 = 20;

static ANONYMOUS: LazyLock<Principal> = LazyLock::new(Principal::anonymous);

/// Who asks, kept for an answer that comes later.
#[derive(Clone, Debug)]
pub(crate) struct Asker {
    principal: Option<Arc<Principal>>,
    host: IpAddr,
}

impl Asker {
    pub(crate) fn of(connection: &ConnectionContext) -> Self {
        Self {
            principal: connection.principal.clone(),
            host: connection.peer.ip(),
        }
    }

    pub(crate) fn new(principal: Principal, host: IpAddr) -> Self {
        let principal = Some(Arc::new(principal));
        Self { principal, host }
    }

    /// Who, and from where.
    pub(crate) fn named(&self) -> (&Principal, IpAddr) {
        (self.principal.as_deref().unwrap_or(&ANONYMOUS), self.host)
    }

    /// What they may do at that image.
    pub(crate) fn guard<'a>(
        &'a self,
        state: &'a BrokerState,
        image: &'a MetadataImage,
    ) -> Guard<'a> {
        guard(state, image, self.principal.as_deref(), self.host)
    }
}

/// The name of the client's user.
pub(crate) fn name_of(principal: Option<&Principal>) -> &str {
    principal.unwrap_or(&ANONYMOUS).name()
}

/// Who the client of a connection is.
pub(crate) fn principal(connection: &ConnectionContext) -> &Principal {
    connection.principal.as_deref().unwrap_or(&ANONYMOUS)
}

/// What the client of a connection may do at that image.
pub(crate) fn guard_of<'a>(
    state: &'a BrokerState,
    image: &'a MetadataImage,
    connection: &'a ConnectionContext,
) -> Guard<'a> {
    let principal = connection.principal.as_deref();
    guard(state, image, principal, connection.peer.ip())
}

fn guard<'a>(
    state: &'a BrokerState,
    image: &'a MetadataImage,
    principal: Option<&'a Principal>,
    host: IpAddr,
) -> Guard<'a> {
    match &state.config.access {
        None => Guard::OPEN,
        Some(policy) => Guard::of(Caller {
            acls: image.acls(),
            policy,
            principal: principal.unwrap_or(&ANONYMOUS),
            host,
        }),
    }
}

/// The lines about access, at most a few in a second.
#[derive(Debug, Default)]
pub(crate) struct Audit {
    lines: Mutex<Lines>,
    denied: Counter,
}

#[derive(Debug, Default)]
struct Lines {
    /// The second in which they were written.
    second: u64,
    count: u32,
}

impl Audit {
    /// Whether another line may be written; how many were left out before it.
    fn take(&self, now: Duration) -> Option<u32> {
        let mut lines = self.lines.lock();
        let mut left_out = 0;
        if lines.second != now.as_secs() {
            left_out = lines.count.saturating_sub(LINES_MAX);
            *lines = Lines {
                second: now.as_secs(),
                count: 0,
            };
        }
        lines.count = lines.count.saturating_add(1);
        (lines.count <= LINES_MAX).then_some(left_out)
    }

    /// A client may not do what it asked for.
    pub(crate) fn denied(
        &self,
        now: Duration,
        (principal, host): (&Principal, IpAddr),
        api: ApiKey,
        (operation, resource, name): (Operation, ResourceKind, &str),
    ) {
        self.denied.increment();
        if let Some(left_out) = self.take(now) {
            info!(
                target: "audit",
                principal = ?principal.as_str(),
                %host,
                %api,
                %operation,
                %resource,
                ?name,
                left_out,
                "denied"
            );
        }
    }

    /// How many operations were denied, also those without a line.
    pub(crate) fn denied_count(&self) -> u64 {
        self.denied.get()
    }

    /// A client asks the controllers for something.
    pub(crate) fn asked(&self, now: Duration, connection: &ConnectionContext, api: ApiKey) {
        if let Some(left_out) = self.take(now) {
            info!(
                target: "audit",
                principal = ?principal(connection).as_str(),
                host = %connection.peer.ip(),
                %api,
                left_out,
                "asked the controller"
            );
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_left_out_is_counted_in_the_next_second() {
        let audit = Audit::default();
        let second = Duration::from_secs(7);
        let written = (0..50).filter(|_| audit.take(second).is_some()).count();
        assert_eq!(written, 20);
        assert_eq!(audit.take(second + Duration::from_secs(1)), Some(30));
        assert_eq!(audit.take(second + Duration::from_secs(1)), Some(0));
    }
}
