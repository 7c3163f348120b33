//! Limits repeated log lines about an unreachable node, which is retried several times a second.

use std::collections::HashMap;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::Instant;

/// How long the same failure of the same node is no news.
const KNOWN_FOR: Duration = Duration::from_secs(60);
/// Failures remembered at most. Beyond that they are all forgotten, and logged once more.
const KNOWN_MAX: usize = 1024;

/// Of the whole process, as its log is.
static KNOWN: Mutex<Option<HashMap<(String, String), Instant>>> = Mutex::new(None);

/// Whether this was not said of the other end within the last minute, so that it belongs in the log. It counts as said
/// from now on.
#[must_use]
pub fn should_log(other_end: &str, reason: &str) -> bool {
    let now = Instant::now();
    let mut known = KNOWN.lock();
    let known = known.get_or_insert_default();
    let key = (other_end.to_owned(), reason.to_owned());
    if known
        .get(&key)
        .is_some_and(|said| now.duration_since(*said) < KNOWN_FOR)
    {
        return false;
    }
    if known.len() >= KNOWN_MAX {
        known.clear();
    }
    known.insert(key, now);
    true
}

/// Logs why a node cannot be called, if that is news.
pub(super) fn warn_unreachable(address: &str, reason: &str) {
    if should_log(address, reason) {
        tracing::warn!(address, reason, "cannot connect to another node");
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_failure_is_news_once_for_each_node_and_reason() {
        assert!(should_log("news-1:9093", "it speaks TLS"));
        assert!(!should_log("news-1:9093", "it speaks TLS"));
        assert!(should_log("news-1:9093", "its certificate has expired"));
        assert!(should_log("news-2:9093", "it speaks TLS"));
    }
}
