//! Config providers: `${provider:path:key}` in a value is replaced by what a provider of `config.providers` finds. The
//! three providers that come with Kafka are built in, under the names of their Java classes.
//!
//! If a provider finds nothing, Kafka leaves the placeholder as it is. Here the node does not start if the key has an
//! effect, because a folder called `${env:DATA}` is always a mistake. In keys without effect the placeholder stays.

use std::path::{Path, PathBuf};

use regex::Regex;

use crate::docs::why_ignored_in_file;
use crate::key::{ConfigKey, ConfigKeyScope};
use crate::listener_keys;
use crate::properties::Properties;
use crate::server::{self, StartupProblem, StartupProblems, StartupWarning};
use crate::text::decode;
use crate::value::items;
use crate::{sasl, table, tls};

const PROVIDERS: &str = "config.providers";

/// Access to files and environment variables for the providers. This crate reads nothing itself.
pub trait ProviderEnvironment {
    /// The value of an environment variable.
    fn variable(&self, name: &str) -> Option<String>;

    /// The contents of a file.
    ///
    /// # Errors
    /// A message for the operator.
    fn file(&self, path: &Path) -> Result<Vec<u8>, String>;

    /// The path without links, `.` and `..`; `None` if it does not exist.
    fn real_path(&self, path: &Path) -> Option<PathBuf>;
}

/// A provider, with its parameters.
enum Provider {
    /// `${name:VARIABLE}`. If there is a pattern, the variable's whole name must match it.
    Environment { allowed: Option<Regex> },
    /// `${name:/file.properties:key}`.
    File { allowed: Vec<PathBuf> },
    /// `${name:/folder:file}` is the whole contents of the file.
    Directory { allowed: Vec<PathBuf> },
}

/// A placeholder in a value.
#[derive(Debug, PartialEq, Eq)]
struct Placeholder<'v> {
    provider: &'v str,
    path: &'v str,
    key: &'v str,
}

/// A provider by its name, or why it cannot be used.
type Named = (String, Result<Provider, StartupProblem>);

/// Replaces the placeholders by the values that the providers find. Placeholders in these values are not replaced.
/// Returns warnings about faulty providers that are not needed.
///
/// # Errors
/// A key that has an effect needs an unknown provider, or one that does not find the value.
pub fn resolve(
    properties: &mut Properties,
    system: &dyn ProviderEnvironment,
) -> Result<Vec<StartupWarning>, StartupProblems> {
    let mut problems: Vec<StartupProblem> = Vec::new();
    let mut providers: Vec<Named> = Vec::new();
    let names = properties.get(PROVIDERS).unwrap_or_default();
    for name in items(names) {
        let provider = read_provider(properties, system, name);
        providers.push((name.to_owned(), provider));
    }
    let has_tls = tls::is_used(properties);
    let has_sasl = sasl::is_used(properties);
    let has_authorizer = server::is_access_controlled(properties);
    let needs_value = |key: &ConfigKey, text: &str| {
        let is_idle = why_ignored_in_file(key.name()).is_some()
            || (tls::KEYS.contains(&key.name()) && !has_tls)
            || (sasl::has_key(key.name()) && !has_sasl)
            || (server::KEYS_OF_ACCESS.contains(&key.name()) && !has_authorizer);
        // An idle key may keep the placeholder, unless its type allows no such text.
        !is_idle || key.validate(text).is_err()
    };
    let mut found = Vec::new();
    for (key, text) in properties.iter().filter(|(_, text)| text.contains("${")) {
        let obstacle = match fill_in(text, &providers, system) {
            Ok(value) => {
                found.extend(value.map(|value| (key.to_owned(), value)));
                continue;
            }
            Err(obstacle) => obstacle,
        };
        // Keys of plugins keep the placeholder. Tiered storage checks those that it reads.
        let known =
            table::key(ConfigKeyScope::Broker, key).or_else(|| listener_keys::known_in_file(key));
        let Some(key) = known.filter(|key| needs_value(key, text)) else {
            continue;
        };
        let problem = match obstacle {
            Obstacle::Provider(problem) => problem,
            Obstacle::Value(complaint) => problem_of(key, text, complaint),
        };
        if !problems.contains(&problem) {
            problems.push(problem);
        }
    }
    if !problems.is_empty() {
        return Err(StartupProblems(problems));
    }
    for (key, value) in found {
        properties.put_in(&key, value);
    }
    let unusable = providers
        .into_iter()
        .filter_map(|(_, provider)| provider.err());
    let warning =
        |it: StartupProblem| StartupWarning::new(&it.key, format!("{}; {}", it.reason, it.remedy));
    Ok(unusable.map(warning).collect())
}

/// As [`resolve`] for a client's file. Without `config.providers` all values stay as they are, as in Kafka's clients.
///
/// # Errors
/// A key for which `is_used` holds has a placeholder that stands for nothing.
pub fn resolve_for_client(
    properties: &mut Properties,
    system: &dyn ProviderEnvironment,
    is_used: impl Fn(&str) -> bool,
) -> Result<(), StartupProblem> {
    let names = items(properties.get(PROVIDERS).unwrap_or_default());
    let providers: Vec<Named> = names
        .map(|name| (name.to_owned(), read_provider(properties, system, name)))
        .collect();
    let mut found = Vec::new();
    for (key, text) in properties
        .iter()
        .filter(|(key, _)| !providers.is_empty() && is_used(key))
    {
        match fill_in(text, &providers, system) {
            Ok(value) => found.extend(value.map(|value| (key.to_owned(), value))),
            Err(Obstacle::Provider(problem)) => return Err(problem),
            // Text that looks like a placeholder may be part of a secret, so the reason is not shown.
            Err(Obstacle::Value(_)) => return Err(hidden_problem(key)),
        }
    }
    for (key, value) in found {
        properties.put_in(&key, value);
    }
    Ok(())
}

fn hidden_problem(key: &str) -> StartupProblem {
    let reason = "a placeholder in the value cannot be resolved";
    let remedy = format!("correct the placeholder, or the provider in {PROVIDERS}");
    StartupProblem::new(key, Some("[hidden]"), reason, remedy)
}

fn problem_of(key: &ConfigKey, text: &str, (reason, remedy): Complaint) -> StartupProblem {
    if !key.is_sensitive() {
        return StartupProblem::new(key.name(), Some(text), reason, remedy);
    }
    // Text that looks like a placeholder may be part of the secret, so it is not shown.
    hidden_problem(key.name())
}

fn read_provider(
    properties: &Properties,
    system: &dyn ProviderEnvironment,
    name: &str,
) -> Result<Provider, StartupProblem> {
    let class_key = format!("{PROVIDERS}.{name}.class");
    let parameter = |parameter: &str| {
        let key = format!("{PROVIDERS}.{name}.param.{parameter}");
        let text = properties.get(&key).map(str::trim);
        text.filter(|text| !text.is_empty())
            .map(|text| (key, text.to_owned()))
    };
    let Some(class) = properties.get(&class_key).map(str::trim) else {
        let reason = format!("{PROVIDERS} lists {name}, but the provider has no class");
        let remedy = "set it to org.apache.kafka.common.config.provider.EnvVarConfigProvider, \
                      FileConfigProvider or DirectoryConfigProvider";
        return Err(StartupProblem::new(&class_key, None, reason, remedy));
    };
    let short = class.strip_prefix("org.apache.kafka.common.config.provider.");
    match short {
        Some("EnvVarConfigProvider") => Ok(Provider::Environment {
            allowed: parameter("allowlist.pattern")
                .map(|(key, text)| read_pattern(&key, &text))
                .transpose()?,
        }),
        Some("FileConfigProvider") => Ok(Provider::File {
            allowed: read_paths(parameter("allowed.paths"), system)?,
        }),
        Some("DirectoryConfigProvider") => Ok(Provider::Directory {
            allowed: read_paths(parameter("allowed.paths"), system)?,
        }),
        _ => Err(StartupProblem::new(
            &class_key,
            Some(class),
            "this provider is not built in, and Java classes cannot be loaded",
            "use EnvVarConfigProvider, FileConfigProvider or DirectoryConfigProvider of \
             org.apache.kafka.common.config.provider",
        )),
    }
}

fn read_pattern(key: &str, text: &str) -> Result<Regex, StartupProblem> {
    Regex::new(&format!("^(?:{text})$")).map_err(|_error| {
        let reason = "is not a supported regular expression";
        StartupProblem::new(key, Some(text), reason, "correct it, or remove it")
    })
}

fn read_paths(
    parameter: Option<(String, String)>,
    system: &dyn ProviderEnvironment,
) -> Result<Vec<PathBuf>, StartupProblem> {
    let Some((key, text)) = parameter else {
        return Ok(Vec::new());
    };
    let read = |item: &str| {
        let path = Path::new(item);
        let real = path.is_absolute().then(|| system.real_path(path));
        real.flatten().ok_or_else(|| {
            let reason = format!("{item} is not an absolute path, or does not exist");
            StartupProblem::new(&key, Some(&text), reason, "correct it, or remove it")
        })
    };
    items(&text).map(read).collect()
}

/// The reason and the remedy.
type Complaint = (String, String);

/// Why a placeholder cannot be replaced.
enum Obstacle {
    /// Its provider cannot be used.
    Provider(StartupProblem),
    /// There is no such provider, or it did not find the value.
    Value(Complaint),
}

/// The value with all placeholders replaced; `None` if it has none.
fn fill_in(
    text: &str,
    providers: &[Named],
    system: &dyn ProviderEnvironment,
) -> Result<Option<String>, Obstacle> {
    let mut value = String::new();
    let mut rest = text;
    let mut is_changed = false;
    while let Some((before, placeholder, after)) = next_placeholder(rest) {
        let provider = providers
            .iter()
            .find(|(name, _)| name == placeholder.provider);
        let Some((_, provider)) = provider else {
            let reason = format!("there is no config provider named {}", placeholder.provider);
            let remedy = format!(
                "add it to {PROVIDERS}, with {PROVIDERS}.{}.class",
                placeholder.provider
            );
            return Err(Obstacle::Value((reason, remedy)));
        };
        let provider = provider.as_ref();
        let provider = provider.map_err(|problem| Obstacle::Provider(problem.clone()))?;
        let found = provider.look_up(&placeholder, system);
        value.push_str(before);
        value.push_str(&found.map_err(Obstacle::Value)?);
        is_changed = true;
        rest = after;
    }
    value.push_str(rest);
    Ok(is_changed.then_some(value))
}

/// The first placeholder, with the text before and after it.
fn next_placeholder(text: &str) -> Option<(&str, Placeholder<'_>, &str)> {
    let mut from = 0;
    loop {
        let start = from + text.get(from..)?.find("${")?;
        let inner = text.get(start + 2..)?;
        let (inner, after) = inner.split_once('}')?;
        let Some((provider, rest)) = inner.split_once(':') else {
            from = start + 2;
            continue;
        };
        let (path, key) = rest.split_once(':').unwrap_or(("", rest));
        let placeholder = Placeholder {
            provider,
            path,
            key,
        };
        return Some((text.get(..start)?, placeholder, after));
    }
}

impl Provider {
    fn look_up(
        &self,
        placeholder: &Placeholder<'_>,
        system: &dyn ProviderEnvironment,
    ) -> Result<String, Complaint> {
        let Placeholder { path, key, .. } = placeholder;
        let no_path = |form: &str| {
            let reason = format!("{path:?} is not a valid path");
            (reason, format!("write it as {form}"))
        };
        match self {
            Self::Environment { .. } if !path.is_empty() => {
                let reason = "an environment variable placeholder cannot have a path".to_owned();
                Err((reason, "write it as ${provider:VARIABLE}".to_owned()))
            }
            Self::Environment { allowed } => {
                if allowed.as_ref().is_some_and(|it| !it.is_match(key)) {
                    return Err(not_allowed(key, "allowlist.pattern"));
                }
                system.variable(key).ok_or_else(|| {
                    let reason = format!("the environment variable {key} is not set");
                    (reason, "set it, or correct the name".to_owned())
                })
            }
            Self::File { .. } if path.is_empty() => Err(no_path("${provider:/file:key}")),
            Self::File { allowed } => {
                let bytes = read_allowed(Path::new(path), allowed, system)?;
                let cannot = |why: String| unreadable(path, &why);
                let text = decode(&bytes).map_err(|error| cannot(error.to_string()))?;
                let file = Properties::parse(&text).map_err(|error| cannot(error.to_string()))?;
                file.get(key).map(str::to_owned).ok_or_else(|| {
                    let reason = format!("{path} has no key {key}");
                    (reason, "add it there, or correct the name".to_owned())
                })
            }
            Self::Directory { .. } if path.is_empty() => Err(no_path("${provider:/folder:file}")),
            Self::Directory { .. } if Path::new(key).components().count() != 1 => {
                let reason = format!("{key:?} is not a valid file name");
                Err((reason, "name a file in the directory".to_owned()))
            }
            Self::Directory { allowed } => {
                let file = Path::new(path).join(key);
                let bytes = read_allowed(&file, allowed, system)?;
                let text = decode(&bytes);
                let text =
                    text.map_err(|error| unreadable(&file.to_string_lossy(), &error.to_string()))?;
                // The line break at the end of a file is almost never part of a secret.
                Ok(text.trim_end_matches(['\r', '\n']).to_owned())
            }
        }
    }
}

fn read_allowed(
    path: &Path,
    allowed: &[PathBuf],
    system: &dyn ProviderEnvironment,
) -> Result<Vec<u8>, Complaint> {
    let shown = path.to_string_lossy();
    let is_below = |real: &PathBuf| allowed.iter().any(|allowed| real.starts_with(allowed));
    let real = match allowed {
        [] => path.to_owned(),
        _ => match system.real_path(path) {
            Some(real) if is_below(&real) => real,
            Some(_) => return Err(not_allowed(&shown, "allowed.paths")),
            None => return Err(unreadable(&shown, "there is no such file")),
        },
    };
    system
        .file(&real)
        .map_err(|error| unreadable(&shown, &error))
}

fn unreadable(path: &str, why: &str) -> Complaint {
    let reason = format!("{path} cannot be read: {why}");
    (
        reason,
        "correct the path, or give the server's user permission to read it".to_owned(),
    )
}

fn not_allowed(what: &str, parameter: &str) -> Complaint {
    let reason = format!("the provider is not allowed to read {what}");
    (
        reason,
        format!("add it to the provider's param.{parameter}"),
    )
}

#[cfg(test)]
mod tests;
