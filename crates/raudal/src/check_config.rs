//! `raudal check-config`: checks a configuration without starting the node.

use std::collections::BTreeMap;

use config::server::{ServerConfig, quorum_lines};

use crate::args::CheckConfigArgs;
use crate::failure::FatalError;
use crate::output::say;
use crate::settings;

/// Reads the configuration and prints the warnings that a start would log.
pub(crate) fn run(args: &CheckConfigArgs) -> Result<(), FatalError> {
    let config = settings::load_for_check(&args.file, &args.overrides.overrides)?;
    if args.strict {
        reject_invalid_settings(&config)?;
    }
    settings::check_certificates(&config)?;
    crate::otel::receiver(&config)?;
    let mirror = crate::embedded_mirror::settings(&config)?;
    for note in mirror.iter().flat_map(|it| &it.notes) {
        say(&format!("note: mirror: {note}"));
    }
    for warning in &config.warnings {
        say(&format!("warning: {warning}"));
    }
    let mut by_reason: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
    for (name, why) in settings::without_effect(&config) {
        by_reason.entry(why).or_default().push(name);
    }
    for (why, names) in by_reason {
        say(&format!("note: {}: {why}", names.join(", ")));
    }
    let file = args.file.display();
    let Some(key) = config.sign_of_several_brokers else {
        say(&format!("{file}: fine"));
        return Ok(());
    };
    let verdict = format!(
        "{file}: configures one of several brokers, but no controller quorum. For a cluster, add \
         these lines on three of its nodes before their first start, each with its own node.id:{}",
        quorum_lines(&config.properties)
    );
    // The other signs do no harm on a node that is meant to be alone.
    if key == "default.replication.factor" {
        return Err(FatalError::Config(format!(
            "{verdict}\nFor a single node, remove {key}: topics that use it cannot be created there"
        )));
    }
    say(&verdict);
    Ok(())
}

fn reject_invalid_settings(config: &ServerConfig) -> Result<(), FatalError> {
    let invalid: Vec<String> = config
        .invalid_settings()
        .iter()
        .map(ToString::to_string)
        .collect();
    if invalid.is_empty() {
        return Ok(());
    }
    Err(FatalError::Config(format!(
        "{}\n--strict rejects these settings: correct or remove them",
        invalid.join("\n")
    )))
}
