//! The file of a mirror, and the flows of it that a command is about.

use std::path::PathBuf;

use clap::Args;
use mirror::settings::{FlowConfig, MirrorSettings};

use crate::context::CommandContext;
use crate::failure::{CommandFailure, Result};
use crate::local_system::LocalSystem;

/// A file, and some of its flows.
#[derive(Debug, Args)]
pub(crate) struct MirrorFlowArgs {
    /// A MirrorMaker 2 properties file, or a server.properties with raudal.mirror.* keys
    #[arg(value_name = "FILE")]
    file: PathBuf,
    /// Select only flows from the cluster with this alias
    #[arg(long, value_name = "ALIAS")]
    pub(super) from: Option<String>,
    /// Select only flows to the cluster with this alias
    #[arg(long, value_name = "ALIAS")]
    pub(super) to: Option<String>,
}

impl MirrorFlowArgs {
    /// All flows of the file, enabled or not.
    pub(super) fn read(&self, context: &CommandContext) -> Result<MirrorSettings> {
        let settings = MirrorSettings::of_file(&self.file, &LocalSystem);
        let mut settings = settings.map_err(|wrong| CommandFailure::usage(wrong.to_string()))?;
        let mut aliases: Vec<&str> = settings.flows.iter().map(|it| &*it.source.alias).collect();
        aliases.dedup();
        let mut named = [&self.from, &self.to].into_iter().flatten();
        if let Some(unknown) = named.find(|alias| !aliases.contains(&alias.as_str())) {
            let failure = CommandFailure::usage(format!(
                "{}: cluster {unknown} is not defined",
                self.file.display()
            ));
            return Err(failure.hint(format!("the file defines {}", aliases.join(", "))));
        }
        if let Some(timeout) = context.timeout_given {
            let flows = settings.flows.iter_mut();
            for site in flows.flat_map(|flow| [&mut flow.source, &mut flow.target]) {
                site.config.api_timeout = timeout;
                site.config.request_timeout = timeout.min(site.config.request_timeout);
                site.config.connect_timeout = timeout.min(site.config.connect_timeout);
            }
        }
        Ok(settings)
    }

    /// Whether the options ask for this flow.
    pub(super) fn has(&self, flow: &FlowConfig) -> bool {
        let is =
            |wanted: &Option<String>, alias: &str| wanted.as_deref().is_none_or(|it| it == alias);
        is(&self.from, &flow.source.alias) && is(&self.to, &flow.target.alias)
    }

    /// The one enabled flow that the options ask for.
    pub(super) fn single<'s>(&self, settings: &'s MirrorSettings) -> Result<&'s FlowConfig> {
        match self.enabled(settings)?[..] {
            [flow] => Ok(flow),
            _ => Err(CommandFailure::usage("the file has several flows")
                .hint("choose one with --from ALIAS --to ALIAS")),
        }
    }

    /// The enabled flows that the options ask for; at least one.
    pub(super) fn enabled<'s>(&self, settings: &'s MirrorSettings) -> Result<Vec<&'s FlowConfig>> {
        let enabled = || settings.flows.iter().filter(|flow| flow.is_enabled);
        let chosen: Vec<&FlowConfig> = enabled().filter(|flow| self.has(flow)).collect();
        if chosen.is_empty() {
            let names: Vec<String> = enabled().map(FlowConfig::name).collect();
            let failure = CommandFailure::usage("no such flow is enabled");
            return Err(failure.hint(format!("enabled: {}", names.join(", "))));
        }
        Ok(chosen)
    }
}
