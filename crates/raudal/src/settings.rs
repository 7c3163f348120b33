//! Reads a node's configuration from file, environment and command line.

use std::path::Path;

use config::server::{
    ServerConfig, StartupContext, StartupProblem, StartupProblems, StartupWarning,
};
use config::{Properties, jaas_file, jvm_options, providers};

use crate::default_log_dir;
use crate::failure::FatalError;
use crate::host_environment::{self, HostEnvironment};
use crate::inter_node;

/// Reads and checks the configuration of a command that uses the node's data.
pub(crate) fn load(file: Option<&Path>, overrides: &[String]) -> Result<ServerConfig, FatalError> {
    // Without a file, the operator has chosen the place by starting the node there.
    read_config(file, overrides, file.is_some())
}

/// As [`load`], but an unsafe default of `log.dirs` is only a warning, because the file may be a draft for another place.
pub(crate) fn load_for_check(
    file: &Path,
    overrides: &[String],
) -> Result<ServerConfig, FatalError> {
    read_config(Some(file), overrides, false)
}

/// A later source overrides an earlier one: file, `KAFKA_*` variables, `--override`. Then placeholders are replaced, and
/// listeners without users get those of a JAAS file or of a container's variables.
fn read_config(
    file: Option<&Path>,
    overrides: &[String],
    needs_safe_log_dir: bool,
) -> Result<ServerConfig, FatalError> {
    let mut properties = match file {
        Some(path) => read(path)?,
        None => Properties::new(),
    };
    let environment: Vec<(String, String)> = std::env::vars_os()
        .filter_map(|(name, value)| Some((name.into_string().ok()?, value.into_string().ok()?)))
        .collect();
    let pairs = environment.iter();
    let mut notes =
        properties.set_environment(pairs.map(|(name, value)| (name.as_str(), value.as_str())));
    for text in overrides {
        if let Err(text) = properties.set_override(text) {
            let message = format!("--override {text}: write it as --override key=value");
            return Err(FatalError::Config(message));
        }
    }
    let wrong = |problems: StartupProblems| FatalError::Config(problems.to_string());
    notes.extend(providers::resolve(&mut properties, &HostEnvironment).map_err(wrong)?);
    let wrong_one = |problem: StartupProblem| wrong(problem.into());
    jaas_file::apply_to_server(&mut properties, &HostEnvironment).map_err(wrong_one)?;
    let explicit = properties.clone();
    let scram_users = properties
        .set_image_logins(&HostEnvironment)
        .map_err(wrong_one)?;
    // `--override` goes before the variables of images, too.
    for (key, _) in overrides.iter().filter_map(|text| text.split_once('=')) {
        if let Some(value) = explicit
            .get(key.trim())
            .filter(|value| properties.get(key.trim()) != Some(value))
        {
            properties.set(key.trim(), value);
        }
    }
    let log_dir = default_log_dir::apply(&mut properties, file);
    let context = StartupContext {
        host_name: host_name(),
        has_file: file.is_some(),
    };
    let mut config = ServerConfig::new(properties, &context).map_err(wrong)?;
    jvm_options::check_server(&config, &HostEnvironment).map_err(wrong)?;
    broker::check_cordoned_log_dirs(&config).map_err(FatalError::Config)?;
    if let Err(reason) = log_dir {
        if needs_safe_log_dir {
            return Err(FatalError::Config(format!("log.dirs: {reason}")));
        }
        notes.push(StartupWarning::new("log.dirs", reason));
    }
    config.warnings.extend(notes);
    config.initial_scram_users = scram_users;
    Ok(config)
}

/// Reads the certificates of the listeners, so that a mistake is found before anything is started.
pub(crate) fn check_certificates(config: &ServerConfig) -> Result<(), FatalError> {
    broker::check_certificates(config).map_err(|error| FatalError::Config(error.to_string()))?;
    crate::http::check(config)?;
    inter_node::check(config)
}

/// Configured keys that have no effect, each with the reason.
pub(crate) fn without_effect(config: &ServerConfig) -> Vec<(&str, &'static str)> {
    let names = config.properties.iter().map(|(name, _)| name);
    names
        .filter_map(|name| Some((name, config.why_ignored(name)?)))
        .collect()
}

fn read(path: &Path) -> Result<Properties, FatalError> {
    let failure = |what: String| FatalError::Config(format!("{}: {what}", path.display()));
    let bytes =
        host_environment::read(path).map_err(|why| failure(format!("cannot be read: {why}")))?;
    let text =
        config::text::decode_properties(&bytes).map_err(|error| failure(error.to_string()))?;
    Properties::parse(&text).map_err(|error| failure(error.to_string()))
}

/// This machine's host name.
fn host_name() -> String {
    let name = rustix::system::uname();
    let name = name.nodename().to_string_lossy();
    if name.is_empty() {
        "localhost".to_owned()
    } else {
        name.into_owned()
    }
}
