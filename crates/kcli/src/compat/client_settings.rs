//! Settings of producers and consumers, by which Kafka's tools hand them on to their client.

use std::ffi::OsString;
use std::path::{Path, PathBuf};

use clap::{Args, Parser};
use client::{Security, Settings};
use config::security_keys::{is_about_security, may_be_ignored};

use crate::failure::{CommandFailure, Result};
use crate::flags::GlobalArgs;
use crate::local_system::client_properties;
use crate::output::note;
use crate::topics::property;

/// The words by which kcli's own commands take these settings: `KEY=VALUE` as typed, then a key for each option. What
/// kcli's client has no use for is told and left out, as Kafka's client does with unknown keys.
///
/// # Errors
/// A setting without `=`.
pub(super) fn words(typed: &[String], options: &[(&str, Option<String>)]) -> Result<Vec<OsString>> {
    let pair = |pair: &String| {
        property(pair).map_err(|error| CommandFailure::usage(format!("{pair}: {error}")))
    };
    let mut settings = typed.iter().map(pair).collect::<Result<Vec<_>>>()?;
    // Later ones hold.
    settings.extend(
        options
            .iter()
            .filter_map(|(key, value)| Some(((*key).to_owned(), value.clone()?))),
    );
    let mut words = Vec::new();
    for (key, value) in settings {
        let mut known = Settings::KEYS.iter().chain(Security::KEYS);
        if known.any(|known| *known == key) || key.starts_with("ssl.") || key.starts_with("sasl.") {
            words.push(format!("--command-property={key}={value}").into());
        } else {
            note(&format!(
                "note: {key} is ignored: kcli's client has no such setting"
            ));
        }
    }
    Ok(words)
}

/// The word for a property of the lines that are read or printed. Kafka's tools pass over what they do not know, which is
/// told here.
pub(super) fn known(option: &str, property: &str, keys: &[&str]) -> Option<OsString> {
    let key = property.split('=').next().unwrap_or_default().trim();
    if keys.contains(&key) {
        return Some(format!("--{option}={property}").into());
    }
    note(&format!(
        "note: --{option} {key} is ignored; available: {}",
        keys.join(", ")
    ));
    None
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
    is_about_security(key) && !Security::KEYS.contains(&key) && may_be_ignored(key, value)
}

/// The words by which kcli's own commands are told where the cluster is.
pub(super) fn connection_args(
    bootstrap_server: &str,
    command_config: Option<&PathBuf>,
) -> Vec<OsString> {
    let mut words = vec![
        format!("--bootstrap-server={bootstrap_server}").into(),
        "--output=table".into(),
    ];
    if let Some(file) = command_config {
        words.extend(["--command-config".into(), file.into()]);
    }
    words
}

/// A kcli command together with the global options.
#[derive(Debug, Parser)]
pub(super) struct NativeCommandArgs<T: Args> {
    #[command(flatten)]
    pub(super) global: GlobalArgs,
    #[command(flatten)]
    pub(super) command: T,
}

/// Parses the options and arguments of one of kcli's own commands.
///
/// # Errors
/// A value that the command refuses.
pub(super) fn own<T: Args>(words: Vec<OsString>) -> Result<NativeCommandArgs<T>> {
    let words = [OsString::from("kcli")].into_iter().chain(words);
    NativeCommandArgs::try_parse_from(words).map_err(|error| {
        let text = error.render().to_string();
        let message = text.lines().next().unwrap_or_default();
        CommandFailure::usage(message.trim_start_matches("error: "))
    })
}
