//! Configures a node by environment variables, as the container images of Kafka do, so that a Compose file that was
//! written for one of them works here: `KAFKA_`, then the key in upper case, with `_` for a dot, `__` for an underscore
//! and `___` for a dash. Some images put `CFG_` between.
//!
//! Other programs set variables that begin in the same way. Kubernetes sets some for every service, and a service is
//! often called `kafka`.

mod addresses;
mod image_logins;
mod names;
mod value;
mod zookeeper;

use std::collections::BTreeMap;

use crate::properties::Properties;
use crate::server::StartupWarning;
use names::VariableMeaning;

/// The keys that environment variables set, before validation.
type EnvironmentKeys<'v> = BTreeMap<String, KeyAssignment<'v>>;

/// The variable that sets a key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct KeyAssignment<'v> {
    variable: &'v str,
    value: &'v str,
}

impl Properties {
    /// Sets keys from environment variables. Returns warnings about variables that are ignored or read in another way
    /// than they are written.
    pub fn set_environment<'v>(
        &mut self,
        variables: impl IntoIterator<Item = (&'v str, &'v str)>,
    ) -> Vec<StartupWarning> {
        let mut warnings = Vec::new();
        let mut keys = read(variables, &mut warnings);
        zookeeper::leave_out(&mut keys, self, &mut warnings);
        let addresses = addresses::of_older_keys(&mut keys, self);
        for (key, KeyAssignment { variable, value }) in keys {
            let value = value::unescaped(&key, KeyAssignment { variable, value }, &mut warnings);
            self.set_from_variable(key, &value, variable);
        }
        for (key, value, variable) in addresses {
            self.set_from_variable(key.to_owned(), &value, variable);
        }
        warnings
    }
}

fn read<'v>(
    variables: impl IntoIterator<Item = (&'v str, &'v str)>,
    warnings: &mut Vec<StartupWarning>,
) -> EnvironmentKeys<'v> {
    let mut others: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
    let mut found: Vec<(VariableMeaning<'_>, KeyAssignment<'v>)> = Vec::new();
    for (variable, text) in variables {
        match names::of(variable, text) {
            None => {}
            Some(VariableMeaning::Foreign(prefix)) => {
                others.entry(prefix).or_default().push(variable);
            }
            Some(name) => {
                let given = KeyAssignment {
                    variable,
                    value: text,
                };
                found.push((name, given));
            }
        }
    }
    // The plain names go first, and what stands first counts.
    found.sort_by(|(one, _), (other, _)| one.cmp(other));
    let mut keys = EnvironmentKeys::new();
    for (name, given) in found {
        let (VariableMeaning::Plain(key)
        | VariableMeaning::Prefixed(key)
        | VariableMeaning::LowerCase(key)) = name
        else {
            continue;
        };
        let Some(value) = value::clean(&key, given, warnings) else {
            continue;
        };
        let given = KeyAssignment { value, ..given };
        let former = *keys.entry(key).or_insert(given);
        if former.value != value {
            let message = format!(
                "is ignored: {} sets the same key to a different value",
                former.variable
            );
            warnings.push(StartupWarning::new(given.variable, message));
        }
    }
    for (prefix, variables) in others {
        warnings.push(names::foreign(prefix, variables));
    }
    keys
}

#[cfg(test)]
mod tests;
