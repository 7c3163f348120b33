//! Settings of producers and consumers, by which Kafka's tools hand them on to their client.

use std::path::{Path, PathBuf};

use client::{Security, Settings};
use config::security_keys::{client_may_ignore, is_about_security};

use crate::failure::{CommandFailure, Result};
use crate::flags::GlobalArgs;
use crate::local_system::client_properties;
use crate::output::{OutputFormat, note};
use crate::topics::property;

/// The global options with these client configs: `KEY=VALUE` as typed, then a key for each option. A config that kcli's
/// client lacks is reported and left out, as Kafka's client does with unknown keys.
///
/// # Errors
/// A config without `=`.
pub(super) fn global_args(
    bootstrap_server: Option<String>,
    command_config: Option<PathBuf>,
    typed: &[String],
    options: &[(&str, Option<String>)],
) -> Result<GlobalArgs> {
    let mut settings = typed
        .iter()
        .map(|text| pair(text))
        .collect::<Result<Vec<_>>>()?;
    // Later ones hold.
    settings.extend(
        options
            .iter()
            .filter_map(|(key, value)| Some(((*key).to_owned(), value.clone()?))),
    );
    let mut global = GlobalArgs {
        bootstrap_server,
        command_config,
        output: Some(OutputFormat::Table),
        ..GlobalArgs::default()
    };
    for (key, value) in settings {
        let mut known = Settings::KEYS.iter().chain(Security::KEYS);
        if known.any(|known| *known == key) || key.starts_with("ssl.") || key.starts_with("sasl.") {
            global.settings.push(format!("{key}={value}"));
        } else {
            note(&format!(
                "note: {key} is ignored: kcli's client has no such setting"
            ));
        }
    }
    Ok(global)
}

fn pair(text: &str) -> Result<(String, String)> {
    property(text).map_err(|error| CommandFailure::usage(format!("{text}: {error}")))
}

/// The properties of a line reader or a formatter: those in a file, then those of `option`. Kafka's tools ignore unknown
/// keys silently, whereas this reports them.
///
/// # Errors
/// The file cannot be read, or a known property has no `=`.
pub(super) fn line_properties(
    option: &str,
    file: Option<&Path>,
    typed: &[String],
    keys: &[&str],
) -> Result<Vec<(String, String)>> {
    let mut properties = Vec::new();
    for text in of_file(file)?.iter().chain(typed) {
        let key = text.split('=').next().unwrap_or_default().trim();
        if keys.contains(&key) {
            properties.push(pair(text)?);
        } else {
            note(&format!(
                "note: --{option} {key} is ignored; available: {}",
                keys.join(", ")
            ));
        }
    }
    Ok(properties)
}

/// `KEY=VALUE` from a properties file, if one is given.
///
/// # Errors
/// The file cannot be read.
pub(super) fn of_file(path: Option<&Path>) -> Result<Vec<String>> {
    let Some(path) = path else {
        return Ok(Vec::new());
    };
    Ok(client_properties(path)?
        .iter()
        .filter(|(key, value)| !key.starts_with("config.providers") && !is_inert(key, value))
        .map(|(key, value)| format!("{key}={value}"))
        .collect())
}

/// Whether this is a security key that the client lacks, and whose absence changes nothing.
fn is_inert(key: &str, value: &str) -> bool {
    is_about_security(key) && !Security::KEYS.contains(&key) && client_may_ignore(key, value)
}
