//! Looks up the settings of a bucket under Raudal's keys and under the plugin's.

use std::collections::{BTreeMap, BTreeSet};

use super::url::may_have_credentials;
use crate::problem::StartupProblem;
use crate::properties::Properties;

/// A value, with the key under which the operator wrote it.
pub(super) struct BucketSetting {
    pub(super) key: String,
    pub(super) value: String,
}

impl BucketSetting {
    /// A problem with a setting that is not a credential itself.
    pub(super) fn problem(&self, reason: &str, remedy: &str) -> StartupProblem {
        if may_have_credentials(&self.value) || self.key.ends_with("connection.string") {
            return self.hidden_problem(reason, remedy);
        }
        StartupProblem::new(&self.key, Some(&self.value), reason, remedy)
    }

    pub(super) fn hidden_problem(&self, reason: &str, remedy: &str) -> StartupProblem {
        StartupProblem::new(&self.key, Some("[hidden]"), reason, remedy)
    }
}

/// Records which keys were used, so that the others can be reported as having no effect.
pub(super) struct BucketKeySource<'a> {
    pub(super) properties: &'a Properties,
    fallbacks: BTreeMap<&'static str, BucketSetting>,
    used_keys: BTreeSet<String>,
}

impl<'a> BucketKeySource<'a> {
    pub(super) const fn new(properties: &'a Properties) -> Self {
        Self {
            properties,
            fallbacks: BTreeMap::new(),
            used_keys: BTreeSet::new(),
        }
    }

    /// Makes `setting` apply if `key` is not set.
    pub(super) fn add_fallback(&mut self, key: &'static str, setting: BucketSetting) {
        self.fallbacks.insert(key, setting);
    }

    /// The key's own value, which does not count as used.
    pub(super) fn peek(&self, key: &str) -> Option<BucketSetting> {
        Some(BucketSetting {
            key: key.to_owned(),
            value: non_empty(self.properties, key)?.to_owned(),
        })
    }

    /// The key's value or its fallback, which then counts as used.
    pub(super) fn take(&mut self, key: &str) -> Option<BucketSetting> {
        let setting = self.peek(key).or_else(|| self.fallbacks.remove(key))?;
        self.used_keys.insert(setting.key.clone());
        Some(setting)
    }

    pub(super) fn into_used_keys(self) -> BTreeSet<String> {
        self.used_keys
    }
}

/// The trimmed value. An empty one counts as not set, because templates often leave keys empty.
pub(super) fn non_empty<'a>(properties: &'a Properties, key: &str) -> Option<&'a str> {
    let value = properties.get(key)?.trim();
    (!value.is_empty()).then_some(value)
}
