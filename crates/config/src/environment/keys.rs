//! What the variables say, before it is checked.

use std::collections::BTreeMap;

/// The keys that variables set.
pub(super) type EnvironmentKeys<'v> = BTreeMap<String, KeyAssignment<'v>>;

/// The variable that sets a key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct KeyAssignment<'v> {
    pub(super) variable: &'v str,
    pub(super) value: &'v str,
}
