//! The `audit` lines of the log: denied operations, and who changed or deleted which resource.
//!
//! Each kind of line has a rate limit of its own, so a client that is denied in a loop cannot hide a deletion.

use std::collections::{HashMap, HashSet};
use std::fmt::{Debug, Display};
use std::hash::BuildHasher as _;
use std::net::IpAddr;
use std::time::Duration;

use metrics::Counter;
use parking_lot::Mutex;
use protocol::ApiKey;
use security::Principal;
use security::acl::{Operation, ResourceKind};
use tracing::info;

/// The most lines about denials per second, for all principals together.
const DENIALS_MAX: u32 = 20;
/// The most lines about changes per second, for each principal and API.
const CHANGES_MAX: u32 = 200;
/// The most principals and committers that are tracked.
const REMEMBERED_MAX: usize = 10_000;

/// Writes the audit lines of one broker.
#[derive(Debug, Default)]
pub(crate) struct AuditLog {
    denials: Mutex<LineBudget>,
    denied: Counter,
    changes: Mutex<HashMap<(String, ApiKey), LineBudget>>,
    /// The current minute, and hashes of the commits that were logged in it.
    committers: Mutex<(u64, HashSet<u64>)>,
}

#[derive(Debug, Default)]
struct LineBudget {
    second: u64,
    count: u32,
}

impl LineBudget {
    /// Returns how many lines were suppressed before this one, or `None` if this one is suppressed.
    fn take(&mut self, now: Duration, max: u32) -> Option<u32> {
        let mut left_out = 0;
        if self.second != now.as_secs() {
            left_out = self.count.saturating_sub(max);
            *self = Self {
                second: now.as_secs(),
                count: 0,
            };
        }
        self.count = self.count.saturating_add(1);
        (self.count <= max).then_some(left_out)
    }
}

impl AuditLog {
    pub(crate) fn denied(
        &self,
        now: Duration,
        (principal, host): (&Principal, IpAddr),
        api: impl Display,
        (operation, resource, name): (Operation, ResourceKind, &str),
    ) {
        self.denied.increment();
        let taken = self.denials.lock().take(now, DENIALS_MAX);
        if let Some(left_out) = taken {
            let groups = principal.logged_groups().map(tracing::field::display);
            info!(target: "audit", principal = ?principal.as_str(), groups, %host, %api, %operation, %resource, ?name, left_out, "denied");
        }
    }

    /// How many operations were denied, also those without a line.
    pub(crate) fn denied_count(&self) -> u64 {
        self.denied.get()
    }

    /// Logs an authorized change. `Debug` escapes the control characters in the names of `resources`.
    pub(crate) fn changed(
        &self,
        now: Duration,
        (principal, host): (&Principal, IpAddr),
        api: ApiKey,
        resources: &dyn Debug,
        message: &str,
    ) {
        if let Some(left_out) = self.take_change(now, principal, api) {
            let groups = principal.logged_groups().map(tracing::field::display);
            info!(target: "audit", principal = ?principal.as_str(), groups, %host, %api, ?resources, left_out, "{message}");
        }
    }

    fn take_change(&self, now: Duration, principal: &Principal, api: ApiKey) -> Option<u32> {
        let mut changes = self.changes.lock();
        if changes.len() >= REMEMBERED_MAX {
            changes.clear();
        }
        changes
            .entry((principal.as_str().to_owned(), api))
            .or_default()
            .take(now, CHANGES_MAX)
    }

    /// Whether this is the first commit of that description in this minute. A reset of offsets looks like the commit
    /// of a consumer that assigns its partitions itself, and those come every few seconds.
    pub(crate) fn is_new_committer(&self, now: Duration, committer: impl std::hash::Hash) -> bool {
        let (minute, seen) = &mut *self.committers.lock();
        if *minute != now.as_secs() / 60 || seen.len() >= REMEMBERED_MAX {
            *minute = now.as_secs() / 60;
            seen.clear();
        }
        let committer = seen.hasher().hash_one(committer);
        seen.insert(committer)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn neither_denials_nor_other_principals_use_up_a_principals_lines() {
        let (audit, now) = (AuditLog::default(), Duration::from_secs(7));
        let [noisy, admin] = ["noisy", "admin"].map(Principal::user);
        for _ in 0..CHANGES_MAX + 30 {
            audit.denied(
                now,
                (&admin, [127, 0, 0, 1].into()),
                ApiKey::Produce,
                (Operation::Write, ResourceKind::Topic, "t"),
            );
            audit.take_change(now, &noisy, ApiKey::DeleteTopics);
        }
        assert_eq!(
            [&noisy, &admin].map(|principal| audit.take_change(
                now,
                principal,
                ApiKey::DeleteTopics
            )),
            [None, Some(0)]
        );
        assert_eq!(
            audit.take_change(now + Duration::from_secs(1), &noisy, ApiKey::DeleteTopics),
            Some(31)
        );
    }
}
