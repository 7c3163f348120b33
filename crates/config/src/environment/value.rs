//! The values of variables. Compose files, env files and shells treat quotes, empty values and line ends each in their
//! own way, so that a value may carry what was only meant to enclose it.

use security::jaas::JaasEntry;

use super::KeyAssignment;
use crate::ConfigType;
use crate::key::ConfigKeyScope;
use crate::server::StartupWarning;
use crate::{listener_keys, properties, table};

/// Kafka counts this one among the passwords, since it may have one.
const LOGIN: &str = "sasl.jaas.config";

/// The value that is meant; `None` if the variable says nothing.
pub(super) fn clean<'v>(
    key: &str,
    given: KeyAssignment<'v>,
    warnings: &mut Vec<StartupWarning>,
) -> Option<&'v str> {
    let known =
        listener_keys::known_in_file(key).or_else(|| table::key(ConfigKeyScope::Broker, key));
    // A line that Windows has ended.
    let written = given.value.trim_end_matches(['\r', '\n']);
    // Blanks and quotes may be a part of a password.
    if known.is_some_and(|known| known.kind() == ConfigType::Password && known.name() != LOGIN) {
        return Some(written);
    }
    let written = written.trim();
    let value = enclosed(written).map_or(written, str::trim);
    if value.len() < written.len() {
        let message = "the quotes around the value are ignored; remove them";
        warnings.push(StartupWarning::new(given.variable, message));
    }
    // Some keys have a meaning when they are empty, and log.dirs is refused then: the data belong somewhere.
    if value.is_empty() && known.is_some_and(|key| key.validate(value).is_err()) {
        let message = "is empty, so the default applies";
        warnings.push(StartupWarning::new(given.variable, message));
        return None;
    }
    Some(value)
}

/// Applies the escapes of a properties file, into which Kafka's images write each value as it is.
pub(super) fn unescaped(
    key: &str,
    given: KeyAssignment<'_>,
    warnings: &mut Vec<StartupWarning>,
) -> String {
    let written = given.value;
    let Some(value) = properties::unescape_value(written).filter(|value| value != written) else {
        return written.to_owned();
    };
    if key.ends_with(LOGIN) {
        // Here `\"` may be meant for JAAS, and not for the properties file.
        match (JaasEntry::parse(&value), JaasEntry::parse(written)) {
            (Err(_), Ok(_)) => return written.to_owned(),
            (Ok(unescaped), Ok(as_written)) if unescaped != as_written => {}
            _ => return value,
        }
    }
    let message = "a backslash in the value is an escape character, as in a properties file; \
         write two for a literal backslash";
    warnings.push(StartupWarning::new(given.variable, message));
    value
}

/// What stands between quotes that enclose the whole text.
fn enclosed(text: &str) -> Option<&str> {
    ['"', '\''].into_iter().find_map(|quote| {
        let inner = text.strip_prefix(quote)?.strip_suffix(quote)?;
        (!inner.contains(quote)).then_some(inner)
    })
}
