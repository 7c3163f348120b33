//! What `--alter` shall change: `key=value,other=[a,b]`, a file, and keys to be deleted.

use std::path::PathBuf;

use clap::Args;
use client::admin::AlterOp;

use crate::compat::client_settings;
use crate::failure::{CommandFailure, Result};
use crate::topics::key_value;

/// A config key and the operation on its value.
pub(super) type ConfigKeyChange = (String, AlterOp);

/// The options that say what is changed.
#[derive(Debug, Args)]
pub(super) struct CompatAlterConfigArgs {
    /// The configs to set: `key=value,other=[a,b]`
    #[arg(long, value_name = "CONFIGS", requires = "alter")]
    add_config: Option<String>,
    /// A properties file with the configs to set
    #[arg(
        long,
        value_name = "FILE",
        requires = "alter",
        conflicts_with = "add_config"
    )]
    add_config_file: Option<PathBuf>,
    /// The configs to delete, separated by commas
    #[arg(long, value_name = "KEYS", requires = "alter", value_delimiter = ',')]
    delete_config: Vec<String>,
}

impl CompatAlterConfigArgs {
    /// All changes.
    ///
    /// # Errors
    /// There are none, or one of them lacks its `=`.
    pub(super) fn all(&self) -> Result<Vec<ConfigKeyChange>> {
        let mut pairs = client_settings::of_file(self.add_config_file.as_deref())?;
        pairs.extend(split(self.add_config.as_deref().unwrap_or_default()));
        let set = pairs.iter().map(|pair| {
            let (key, value) = key_value(pair).map_err(|_e| {
                CommandFailure::usage(format!(
                    "{pair}: all configs to be added must be in the format \"key=val\"."
                ))
            })?;
            Ok((key, AlterOp::Set(value.trim_matches(['[', ']']).to_owned())))
        });
        let mut changes = set.collect::<Result<Vec<_>>>()?;
        changes.extend(
            self.delete_config
                .iter()
                .map(|key| (key.trim().to_owned(), AlterOp::Delete)),
        );
        match changes.is_empty() {
            true => Err(CommandFailure::usage(
                "At least one of --add-config, --add-config-file, or --delete-config must be specified with --alter",
            )),
            false => Ok(changes),
        }
    }
}

/// Splits at commas that are in no brackets.
fn split(text: &str) -> Vec<String> {
    let (mut parts, mut part, mut is_inside) = (Vec::new(), String::new(), false);
    for letter in text.chars() {
        match letter {
            ',' if !is_inside => parts.push(std::mem::take(&mut part)),
            _ => {
                is_inside = letter == '[' || (is_inside && letter != ']');
                part.push(letter);
            }
        }
    }
    parts.push(part);
    parts.retain(|part| !part.trim().is_empty());
    parts
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn commas_in_brackets_belong_to_the_value() {
        assert_eq!(split("a=1,b=[x,y],c=3"), ["a=1", "b=[x,y]", "c=3"]);
        assert_eq!(
            split("SCRAM-SHA-256=[iterations=4096,password=p]"),
            ["SCRAM-SHA-256=[iterations=4096,password=p]"]
        );
        assert!(split("").is_empty());
    }
}
