//! Remembers the names of the clients that have been seen last.

use std::collections::BTreeMap;
use std::time::Duration;

use parking_lot::Mutex;

/// Client IDs can differ for each instance of an application.
const NAMES_MAX: usize = 20;

/// Names, each with the monotonic time at which it was last seen.
#[derive(Debug, Default)]
pub(crate) struct RecentClientNames(Mutex<BTreeMap<String, Duration>>);

impl RecentClientNames {
    pub(super) fn add(&self, name: String, now: Duration) {
        let mut names = self.0.lock();
        names.insert(name, now);
        if names.len() > NAMES_MAX {
            let oldest = names.iter().min_by_key(|(_, seen_at)| **seen_at);
            if let Some(name) = oldest.map(|(name, _)| name.clone()) {
                names.remove(&name);
            }
        }
    }

    pub(crate) fn seen_since(&self, start: Duration) -> Vec<String> {
        let names = self.0.lock();
        let recent = names.iter().filter(|(_, seen_at)| **seen_at >= start);
        recent.map(|(name, _)| name.clone()).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_name_that_was_seen_longest_ago_is_forgotten_first() {
        let names = RecentClientNames::default();
        for second in 0..100 {
            names.add(format!("pod-{second}"), Duration::from_secs(second));
            names.add("kafkajs".to_owned(), Duration::from_secs(second));
        }
        assert_eq!(names.seen_since(Duration::ZERO).len(), NAMES_MAX);
        assert_eq!(
            names.seen_since(Duration::from_secs(98)),
            ["kafkajs", "pod-98", "pod-99"]
        );
    }
}
