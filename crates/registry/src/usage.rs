//! How much of the registry's memory each principal has filled, so that one of them cannot fill it for all.
//!
//! The records of a principal that has a quota end with the field `principal`, which other registries and Raudal 0.2.0
//! ignore. A key counts for the principal that wrote it last.

use std::collections::BTreeMap;

use serde::Deserialize;
use serde_json::json;

use crate::RegistryRecord;

#[derive(Debug, Default)]
pub(crate) struct PrincipalUsage {
    /// By the key of a record: its principal and the bytes that it is charged.
    charges: BTreeMap<Box<[u8]>, (String, usize)>,
    totals: BTreeMap<String, usize>,
}

#[derive(Deserialize)]
struct ChargedValue {
    principal: String,
}

impl PrincipalUsage {
    pub(crate) fn bytes_of(&self, principal: &str) -> usize {
        self.totals.get(principal).copied().unwrap_or(0)
    }

    /// Accounts for a record that has changed the size of the state from `before` to `after` bytes.
    pub(crate) fn replay(&mut self, key: &[u8], value: Option<&[u8]>, before: usize, after: usize) {
        let mut former = 0;
        if let Some((principal, bytes)) = self.charges.remove(key) {
            former = bytes;
            match self.bytes_of(&principal) - bytes {
                0 => self.totals.remove(&principal),
                rest => self.totals.insert(principal, rest),
            };
        }
        let bytes = (former + after).saturating_sub(before);
        if let Some(value) = value.filter(|_| bytes > 0)
            && let Ok(ChargedValue { principal }) = serde_json::from_slice(value)
        {
            *self.totals.entry(principal.clone()).or_default() += bytes;
            self.charges.insert(key.into(), (principal, bytes));
        }
    }
}

/// Adds the field `principal` to the value of a record, which is a JSON object.
pub(crate) fn charge_to(principal: &str, record: &mut RegistryRecord) {
    if let Some(value) = &mut record.value {
        value.pop();
        let comma = if value.len() > 1 { "," } else { "" };
        value.extend([comma, "\"principal\":", &json!(principal).to_string(), "}"]);
    }
}
