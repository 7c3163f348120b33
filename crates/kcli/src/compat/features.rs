//! `kafka-features`.

use std::collections::BTreeMap;
use std::ffi::OsString;

use clap::{Args, Parser, Subcommand};
use client::{Admin, Error};
use protocol::Str;
use protocol::messages::update_features::{FeatureUpdateKey, UpdateFeaturesRequest};

use super::cluster::CompatBootstrapArgs;
use super::feature_levels::{self, METADATA_VERSION};
use super::{message, options};
use crate::failure::{CommandFailure, Result};
use crate::output::print_text;

/// The upgrade types of `UpdateFeatures`.
const UPGRADE: i8 = 1;
const SAFE_DOWNGRADE: i8 = 2;
const UNSAFE_DOWNGRADE: i8 = 3;

/// Show and change the cluster's feature levels.
#[derive(Debug, Parser)]
#[command(name = "kafka-features")]
struct Options {
    #[command(flatten)]
    bootstrap: CompatBootstrapArgs,
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Show the supported and the finalized levels
    Describe {
        /// The node to query
        #[arg(long, value_name = "ID")]
        node_id: Option<i32>,
    },
    /// Raise feature levels
    Upgrade(TargetLevels),
    /// Lower feature levels
    Downgrade {
        #[command(flatten)]
        levels: TargetLevels,
        /// Downgrade even if metadata is lost
        #[arg(long = "unsafe")]
        is_unsafe: bool,
    },
    /// Set features to level 0
    Disable {
        /// A feature; may be repeated
        #[arg(long, value_name = "NAME")]
        feature: Vec<String>,
        /// Disable even if metadata is lost
        #[arg(long = "unsafe")]
        is_unsafe: bool,
        /// Validate the change without applying it
        #[arg(long)]
        dry_run: bool,
    },
    /// Show the feature levels of a Kafka release
    VersionMapping(VersionMapping),
}

#[derive(Debug, Parser)]
#[command(name = "version-mapping")]
struct VersionMapping {
    /// A release, such as 4.0 or 4.0-IV1
    #[arg(long, value_name = "VERSION", default_value = feature_levels::LATEST)]
    release_version: String,
}

#[derive(Debug, Args)]
struct TargetLevels {
    /// A feature and its level; may be repeated
    #[arg(long, value_name = "NAME=LEVEL")]
    feature: Vec<String>,
    /// The level of metadata.version, such as 4.0-IV1
    #[arg(long, value_name = "VERSION")]
    metadata: Option<String>,
    /// The levels of all features in this Kafka release
    #[arg(long, value_name = "VERSION", conflicts_with_all = ["feature", "metadata"])]
    release_version: Option<String>,
    /// Validate the change without applying it
    #[arg(long)]
    dry_run: bool,
}

/// One `UpdateFeatures` request.
#[derive(Debug)]
struct FeatureChange {
    verb: &'static str,
    upgrade_type: i8,
    levels: BTreeMap<String, i16>,
    is_dry_run: bool,
}

/// Runs the tool.
pub(super) fn run(words: &[OsString]) -> Result {
    // This command needs no cluster.
    if let [command, rest @ ..] = words
        && command == "version-mapping"
    {
        return print_mapping(&options::parse_plain(rest)?);
    }
    let Options { bootstrap, command } = options::parse_plain(words)?;
    let downgrade = |is_unsafe| {
        if is_unsafe {
            UNSAFE_DOWNGRADE
        } else {
            SAFE_DOWNGRADE
        }
    };
    let change = match command {
        Command::Describe { node_id } => {
            return bootstrap.work(async |admin| describe(admin, node_id).await);
        }
        Command::VersionMapping(mapping) => return print_mapping(&mapping),
        Command::Upgrade(levels) => levels.change("upgrade", UPGRADE)?,
        Command::Downgrade { levels, is_unsafe } => {
            levels.change("downgrade", downgrade(is_unsafe))?
        }
        Command::Disable {
            feature,
            is_unsafe,
            dry_run,
        } => {
            let levels = feature.into_iter().map(|name| (name, 0)).collect();
            FeatureChange::new("disable", downgrade(is_unsafe), levels, dry_run)?
        }
    };
    bootstrap.work(async |admin| change.apply(admin).await)
}

async fn describe(admin: &Admin, node_id: Option<i32>) -> Result {
    let versions = admin.api_versions(node_id).await?;
    let epoch = Some(versions.finalized_features_epoch).filter(|epoch| *epoch >= 0);
    let epoch = super::columns::or_dash(epoch);
    let lines = versions.supported_features.iter().map(|(name, (min, max))| {
        let finalized = versions.finalized_features.get(name).unwrap_or(&0);
        let [min, max, finalized] = [min, max, finalized].map(|level| feature_levels::text(name, *level));
        format!(
            "Feature: {name:<40}  SupportedMinVersion: {min:<15}  SupportedMaxVersion: {max:<15}  \
             FinalizedVersionLevel: {finalized:<15}  Epoch: {epoch}\n"
        )
    });
    print_text(&lines.collect::<String>())
}

fn print_mapping(mapping: &VersionMapping) -> Result {
    let release = &mapping.release_version;
    let level = feature_levels::metadata_level(release)?;
    let others = feature_levels::defaults(level).map(|(name, level)| format!("{name}={level}\n"));
    print_text(&format!(
        "{METADATA_VERSION}={level} ({release})\n{}",
        others.concat()
    ))
}

impl TargetLevels {
    fn change(self, verb: &'static str, upgrade_type: i8) -> Result<FeatureChange> {
        let mut levels = Vec::new();
        for pair in &self.feature {
            let parsed = pair.split_once('=').and_then(|(name, level)| {
                Some((name.trim().to_owned(), level.trim().parse().ok()?))
            });
            levels.push(parsed.ok_or_else(|| {
                CommandFailure::usage(format!(
                    "--feature {pair}: expected NAME=LEVEL, such as transaction.version=2"
                ))
            })?);
        }
        if let Some(version) = self.metadata.as_ref().or(self.release_version.as_ref()) {
            let level = feature_levels::metadata_level(version)?;
            levels.push((METADATA_VERSION.to_owned(), level));
            if self.release_version.is_some() {
                let others = feature_levels::defaults(level).into_iter();
                let others = others.filter(|(_, level)| upgrade_type != UPGRADE || *level > 0);
                levels.extend(others.map(|(name, level)| (name.to_owned(), level)));
            }
        }
        FeatureChange::new(verb, upgrade_type, levels, self.dry_run)
    }
}

impl FeatureChange {
    fn new(
        verb: &'static str,
        upgrade_type: i8,
        named: Vec<(String, i16)>,
        is_dry_run: bool,
    ) -> Result<Self> {
        let mut levels = BTreeMap::new();
        for (name, level) in named {
            if levels.insert(name.clone(), level).is_some() {
                return Err(CommandFailure::usage(format!(
                    "Feature {name} was specified more than once."
                )));
            }
        }
        if levels.is_empty() {
            return Err(CommandFailure::usage(format!(
                "You must specify at least one feature to {verb}"
            )));
        }
        Ok(Self {
            verb,
            upgrade_type,
            levels,
            is_dry_run,
        })
    }

    async fn apply(&self, admin: &Admin) -> Result {
        let updates = self.levels.iter().map(|(name, level)| FeatureUpdateKey {
            feature: Str::from(name.as_str()),
            max_version_level: *level,
            upgrade_type: self.upgrade_type,
            ..FeatureUpdateKey::default()
        });
        let request = UpdateFeaturesRequest {
            feature_updates: updates.collect(),
            validate_only: self.is_dry_run,
            ..UpdateFeaturesRequest::default()
        };
        let response = admin.raw(None, &request).await?;
        let mut failed = 0;
        for (name, level) in &self.levels {
            // Before version 2 of the request, each feature has a result of its own.
            let own = response
                .results
                .iter()
                .find(|result| *result.feature == **name);
            let (code, reason) = match own {
                Some(own) if response.error_code == 0 => (own.error_code, &own.error_message),
                _ => (response.error_code, &response.error_message),
            };
            let outcome = Error::check(code, reason.as_deref(), || format!("{} {name}", self.verb));
            failed += usize::from(outcome.is_err());
            print_text(&self.line(name, *level, outcome.err().as_ref()))?;
        }
        if failed > 0 {
            return Err(CommandFailure::failed(format!(
                "{failed} out of {} operation(s) failed.",
                self.levels.len()
            )));
        }
        Ok(())
    }

    fn line(&self, name: &str, level: i16, error: Option<&Error>) -> String {
        let verb = self.verb;
        let target = if verb == "disable" {
            String::new()
        } else {
            format!(" to {level}")
        };
        let (succeeded, failed) = if self.is_dry_run {
            ("can be", "Can not")
        } else {
            ("was", "Could not")
        };
        match error {
            None => format!("{name} {succeeded} {verb}d{target}.\n"),
            Some(error) => format!("{failed} {verb} {name}{target}. {}\n", message::of(error)),
        }
    }
}
