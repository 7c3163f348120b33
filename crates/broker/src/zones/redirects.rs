//! Detects consumers that cannot read from the follower in their inferred rack.
//!
//! A follower can be in sync, and yet unreachable for a consumer. The consumer then returns to the leader, and would never get
//! a record if it were redirected each time.

use std::collections::HashMap;
use std::time::Duration;

use parking_lot::Mutex;
use replication::PartitionKey;
use types::Offset;

/// After one to two times this, a consumer that has failed is redirected again.
const MEMORY_TIME: Duration = Duration::from_mins(10);
/// Beyond this, the leader serves further consumers itself.
const ENTRIES_MAX: usize = 200_000;

/// A connection ID with a partition.
type RedirectKey = (u64, PartitionKey);

/// The recent redirects of consumers whose rack was inferred.
#[derive(Debug, Default)]
pub(crate) struct InferredRedirects(Mutex<RedirectTable>);

#[derive(Debug, Default)]
struct RedirectTable {
    entries: HashMap<RedirectKey, Redirect>,
    expire_at: Duration,
}

#[derive(Debug)]
struct Redirect {
    offset: Offset,
    has_failed: bool,
    is_fresh: bool,
}

impl InferredRedirects {
    /// Whether a fetch at this offset may be sent to a follower.
    pub(crate) fn allows(&self, key: RedirectKey, offset: Offset) -> bool {
        let entries = &mut self.0.lock().entries;
        let Some(last) = entries.get_mut(&key) else {
            return entries.len() < ENTRIES_MAX;
        };
        last.has_failed |= last.offset == offset;
        !last.has_failed
    }

    /// A response names a follower.
    pub(crate) fn on_redirected(&self, key: RedirectKey, offset: Offset) {
        let redirect = Redirect {
            offset,
            has_failed: false,
            is_fresh: true,
        };
        self.0.lock().entries.insert(key, redirect);
    }

    /// `now` is monotonic.
    pub(crate) fn expire(&self, now: Duration) {
        let mut table = self.0.lock();
        if now >= table.expire_at {
            table.expire_at = now + MEMORY_TIME;
            (table.entries).retain(|_, last| std::mem::take(&mut last.is_fresh));
        }
    }
}

#[cfg(test)]
mod tests {
    use types::{TopicId, Uuid};

    use super::*;

    #[test]
    fn only_a_consumer_that_returns_without_progress_stays_at_the_leader_for_a_while() {
        let redirects = InferredRedirects::default();
        let fetch = |connection, offset| {
            let key = (connection, (TopicId(Uuid::ONE), 0));
            let is_redirected = redirects.allows(key, offset);
            if is_redirected {
                redirects.on_redirected(key, offset);
            }
            is_redirected
        };
        assert!([0, 5, 9].iter().all(|&offset| fetch(1, offset)));
        assert_eq!(
            [0, 0, 0, 7].map(|offset| fetch(2, offset)),
            [true, false, false, false]
        );
        redirects.expire(MEMORY_TIME);
        assert!(!fetch(2, 8));
        redirects.expire(MEMORY_TIME * 2);
        assert!(fetch(2, 9));
    }
}
