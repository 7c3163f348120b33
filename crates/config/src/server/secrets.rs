//! Replaces secrets in messages: a value that a config provider has found is shown as its placeholder.

use std::collections::{BTreeMap, BTreeSet};

use crate::problem::{StartupProblem, StartupWarning};
use crate::properties::Properties;
use crate::value::items;

/// Shorter texts are not treated as secrets, because they could occur in any sentence.
const LENGTH_MIN: usize = 4;

/// Values that providers have found, with their placeholders.
pub(super) struct ResolvedSecrets {
    /// Placeholders by key.
    by_key: BTreeMap<String, String>,
    /// Placeholders by value. If a value is a list, also by each item.
    by_value: BTreeMap<String, String>,
    /// The lengths of these values.
    lengths: BTreeSet<usize>,
}

impl ResolvedSecrets {
    pub(super) fn of(properties: &Properties) -> Self {
        let mut by_key = BTreeMap::new();
        let mut by_value = BTreeMap::new();
        for (name, placeholder) in properties.found_elsewhere() {
            by_key.insert(name.to_owned(), placeholder.to_owned());
            let value = properties.get(name).unwrap_or_default();
            let parts = std::iter::once(value.trim()).chain(items(value));
            for part in parts.filter(|part| part.len() >= LENGTH_MIN) {
                by_value.insert(part.to_owned(), placeholder.to_owned());
            }
        }
        let lengths = by_value.keys().map(String::len).collect();
        Self {
            by_key,
            by_value,
            lengths,
        }
    }

    pub(super) fn hide_in_problem(&self, problem: &mut StartupProblem) {
        problem.reason = self.without(&problem.reason);
        problem.remedy = self.without(&problem.remedy);
        let placeholder = self.by_key.get(&problem.key);
        problem.value = problem.value.as_deref().map(|value| match placeholder {
            Some(placeholder) => placeholder.clone(),
            None => self.without(value),
        });
    }

    pub(super) fn hide_in_warning(&self, warning: &mut StartupWarning) {
        warning.message = self.without(&warning.message);
    }

    /// Replaces the values by placeholders, the longest one first. The placeholders themselves are not searched again.
    fn without(&self, text: &str) -> String {
        let mut shown = String::with_capacity(text.len());
        let mut rest = text;
        while let Some(first) = rest.chars().next() {
            let found = self.lengths.iter().rev().find_map(|length| {
                let (part, after) = rest.split_at_checked(*length)?;
                Some((self.by_value.get(part)?, after))
            });
            if let Some((placeholder, after)) = found {
                shown.push_str(placeholder);
                rest = after;
            } else {
                shown.push(first);
                rest = rest.split_at(first.len_utf8()).1;
            }
        }
        shown
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn placeholders_in_a_message_are_not_replaced_again() {
        let mut properties = Properties::new();
        properties.set("num.partitions", "${file:/data/data:x}");
        properties.put_in("num.partitions", vec!["data"; 10_000].join(","));
        let secrets = ResolvedSecrets::of(&properties);
        let shown = secrets.without("data, data and more");
        assert_eq!(shown, "${file:/data/data:x}, ${file:/data/data:x} and more");
    }
}
