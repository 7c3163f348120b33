//! The flags that every command takes.

use std::ffi::{OsStr, OsString};
use std::path::PathBuf;
use std::time::Duration;

use clap::Args;
use clap_complete::ArgValueCompleter;

use crate::output::{ColorChoice, OutputFormat};
use crate::{complete, time_spec};

/// Flags that are accepted anywhere on the command line.
#[derive(Debug, Clone, Default, Args)]
#[command(next_help_heading = "Global options")]
pub(crate) struct GlobalArgs {
    /// The bootstrap servers, as a comma-separated list of host:port
    #[arg(
        short = 'b',
        long = "bootstrap-server",
        visible_alias = "bootstrap-servers",
        value_name = "HOST:PORT",
        global = true
    )]
    pub(crate) bootstrap_server: Option<String>,

    /// Whether `bootstrap_server` names controllers. Set by the tools that have `--bootstrap-controller`.
    #[arg(skip)]
    pub(crate) is_to_controllers: bool,

    /// Use the cluster and the settings of this profile; see `kcli profile`
    #[arg(
        long,
        value_name = "NAME",
        add = ArgValueCompleter::new(complete::profiles),
        global = true
    )]
    pub(crate) profile: Option<String>,

    /// Whether no profile is loaded. Set for the commands that must work while a profile is missing or invalid.
    #[arg(skip)]
    pub(crate) skips_profile: bool,

    /// Whether the client configs of all sources are ignored. Set for a command that only connects to its own cluster.
    #[arg(skip)]
    pub(crate) skips_client_configs: bool,

    /// Kafka's former name for --bootstrap-server
    #[arg(long, value_name = "HOST:PORT", global = true, hide = true)]
    pub(crate) broker_list: Option<String>,

    /// Removed in Kafka 4; rejected with a hint
    #[arg(long, value_name = "HOST:PORT", global = true, hide = true)]
    pub(crate) zookeeper: Option<String>,

    /// Read client configs from this Java client properties file
    #[arg(
        long,
        visible_aliases = ["consumer.config", "producer.config"],
        value_name = "FILE",
        global = true
    )]
    pub(crate) command_config: Option<PathBuf>,

    /// Set a client config by its Kafka name; may be repeated
    #[arg(
        short = 'X',
        long = "command-property",
        aliases = ["producer-property", "consumer-property"],
        value_name = "KEY=VALUE",
        global = true
    )]
    pub(crate) settings: Vec<String>,

    /// The output format: table, wide, json, jsonl, yaml, csv or name
    #[arg(
        short = 'o',
        long,
        value_name = "FORM",
        value_parser = parse_format,
        allow_hyphen_values = true,
        add = ArgValueCompleter::new(complete::formats),
        global = true
    )]
    pub(crate) output: Option<OutputFormat>,

    /// Print only these comma-separated columns
    #[arg(long, value_name = "NAMES", value_delimiter = ',', global = true)]
    pub(crate) columns: Option<Vec<String>>,

    /// Omit the header row
    #[arg(long, global = true)]
    pub(crate) no_header: bool,

    /// When to use colours
    #[arg(
        long,
        value_enum,
        value_name = "WHEN",
        default_value = "auto",
        global = true
    )]
    pub(crate) color: ColorChoice,

    /// Answer yes to every confirmation prompt
    #[arg(short = 'y', long, global = true)]
    pub(crate) yes: bool,

    /// Show what the command would do, and change nothing; a command without a preview rejects it, unless it only reads
    #[arg(long, global = true)]
    pub(crate) dry_run: bool,

    /// The timeout for the command, such as 500ms, 5s or 2m [default: 30s]
    #[arg(long, value_name = "TIME", value_parser = time_spec::duration, global = true)]
    pub(crate) timeout: Option<Duration>,

    /// Print less on standard error
    #[arg(short = 'q', long, global = true, conflicts_with = "verbose")]
    pub(crate) quiet: bool,

    /// Print more on standard error; give it twice to include the client's log
    #[arg(short = 'v', long, action = clap::ArgAction::Count, global = true)]
    pub(crate) verbose: u8,
}

impl GlobalArgs {
    /// The options that say which cluster it is and how to log in.
    pub(crate) fn connection_arguments(&self) -> Vec<OsString> {
        let mut arguments = Vec::new();
        let mut add = |option: &str, value: &OsStr| {
            arguments.extend([OsString::from(option), value.to_owned()]);
        };
        if let Some(name) = &self.profile {
            add("--profile", name.as_ref());
        }
        if let Some(servers) = &self.bootstrap_server {
            add("--bootstrap-server", servers.as_ref());
        }
        if let Some(file) = &self.command_config {
            add("--command-config", file.as_ref());
        }
        for setting in &self.settings {
            add("-X", setting.as_ref());
        }
        arguments
    }
}

/// Parses `-o`. A value that looks like an offset gets a hint, since `-o` is the offset in kcat and rpk.
pub(crate) fn parse_format(text: &str) -> Result<OutputFormat, String> {
    Ok(match text {
        "table" => OutputFormat::Table,
        "wide" => OutputFormat::Wide,
        "json" => OutputFormat::Json,
        "jsonl" | "ndjson" => OutputFormat::Jsonl,
        "yaml" => OutputFormat::Yaml,
        "csv" => OutputFormat::Csv,
        "name" => OutputFormat::Name,
        other if looks_like_offset(other) => {
            return Err(format!(
                "-o is --output here. Did you mean --offset {other}?"
            ));
        }
        _ => return Err("expected table, wide, json, jsonl, yaml, csv or name".to_owned()),
    })
}

fn looks_like_offset(text: &str) -> bool {
    let digits = text.trim_start_matches(['-', '+']);
    let is_number = !digits.is_empty() && digits.bytes().all(|b| b.is_ascii_digit() || b == b':');
    is_number
        || text.starts_with('@')
        || matches!(
            text,
            "start" | "end" | "beginning" | "stored" | "earliest" | "latest"
        )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_offset_given_to_o_is_answered_with_a_hint() {
        for offset in ["-10", "start", "@-1h", "5:10"] {
            let refused = parse_format(offset).expect_err(offset);
            assert_eq!(
                refused,
                format!("-o is --output here. Did you mean --offset {offset}?")
            );
        }
        assert_eq!(parse_format("json"), Ok(OutputFormat::Json));
        assert!(parse_format("xml").is_err());
    }
}
