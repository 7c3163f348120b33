//! `kcli generate`: completions and man pages, from the command tree; dashboards and alert rules.

mod alerts;
mod dashboards;
mod grafana;
mod monitoring;

use std::path::{Path, PathBuf};

use clap::builder::Resettable;
use clap::{Subcommand, ValueEnum};
use clap_complete::env::Shells;
use clap_complete::{Shell, generate};
use clap_mangen::Man;
use clap_mangen::roff::{Roff, roman};

use crate::failure::{CommandFailure, Result};
use crate::output::write_stdout;

/// zsh reads a file `_kcli` when the first Tab is pressed, and takes it for the function that completes. The file only
/// defines that function, so this first Tab would do nothing.
const ZSH_FIRST_TAB: &[u8] =
    b"[[ $funcstack[1] != _kcli ]] || _clap_dynamic_completer_kcli \"$@\"\n";

/// What can be written.
#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// Generate a shell completion script that also completes topic names and config keys
    #[command(
        after_help = "bash:  kcli generate completions bash > /etc/bash_completion.d/kcli\n\
                      zsh:   kcli generate completions zsh > \"${fpath[1]}/_kcli\"\n\
                      fish:  kcli generate completions fish > ~/.config/fish/completions/kcli.fish"
    )]
    Completions {
        /// The shell to generate the script for
        shell: ShellName,
        /// Complete only commands and options, without running kcli while you type
        #[arg(long = "static")]
        is_static: bool,
    },
    /// Generate man pages, to standard output or as one file per command
    Man {
        /// Write the files to this directory
        #[arg(long, value_name = "DIRECTORY")]
        dir: Option<PathBuf>,
    },
    /// Generate Grafana dashboards, one to standard output or as files in a directory
    Grafana {
        /// The dashboard to generate [default: all]
        #[arg(value_parser = monitoring::board_names(), required_unless_present = "dir")]
        dashboard: Option<String>,
        /// Write the files to this directory
        #[arg(long, value_name = "DIRECTORY")]
        dir: Option<PathBuf>,
    },
    /// Generate Prometheus alerting rules to standard output
    PrometheusRules {
        /// The Prometheus jobs that scrape Raudal, one job per cluster
        #[arg(long, value_name = "REGEX", default_value = monitoring::JOBS)]
        jobs: String,
        /// The URL of Raudal's monitoring page, to which the alerts link for their runbooks
        #[arg(long, value_name = "URL", default_value = monitoring::RUNBOOKS)]
        runbooks: String,
    },
}

/// Shells with completion.
#[derive(Debug, Clone, Copy, ValueEnum)]
pub(crate) enum ShellName {
    /// GNU bash
    Bash,
    /// Z shell
    Zsh,
    /// fish
    Fish,
    /// `PowerShell`
    Powershell,
    /// Elvish
    Elvish,
}

impl ShellName {
    fn name(self) -> &'static str {
        match self {
            Self::Bash => "bash",
            Self::Zsh => "zsh",
            Self::Fish => "fish",
            Self::Powershell => "powershell",
            Self::Elvish => "elvish",
        }
    }

    fn for_static(self) -> Shell {
        match self {
            Self::Bash => Shell::Bash,
            Self::Zsh => Shell::Zsh,
            Self::Fish => Shell::Fish,
            Self::Powershell => Shell::PowerShell,
            Self::Elvish => Shell::Elvish,
        }
    }
}

/// Writes them to standard output or to files.
pub(crate) fn run(command: &Command, tree: clap::Command) -> Result {
    match command {
        Command::Completions { shell, is_static } => completions(*shell, *is_static, tree),
        Command::Man { dir: None } => man_page(tree),
        Command::Man { dir: Some(dir) } => man_pages(dir, tree),
        Command::Grafana { dashboard, dir } => {
            monitoring::dashboards(dashboard.as_deref(), dir.as_deref())
        }
        Command::PrometheusRules { jobs, runbooks } => monitoring::rules(jobs, runbooks),
    }
}

fn completions(shell: ShellName, is_static: bool, mut tree: clap::Command) -> Result {
    let mut script = Vec::new();
    if is_static {
        generate(shell.for_static(), &mut tree, "kcli", &mut script);
    } else {
        let shells = Shells::builtins();
        let completer = shells.completer(shell.name());
        let completer = completer.ok_or_else(|| {
            CommandFailure::failed("completions are not available for this shell")
        })?;
        completer.write_registration("COMPLETE", "kcli", "kcli", "kcli", &mut script)?;
        if matches!(shell, ShellName::Zsh) {
            script.extend_from_slice(ZSH_FIRST_TAB);
        }
    }
    write_stdout(&script)
}

fn man_page(tree: clap::Command) -> Result {
    write_stdout(&page(tree)?)
}

fn man_pages(dir: &Path, tree: clap::Command) -> Result {
    std::fs::create_dir_all(dir)?;
    let mut tree = tree.disable_help_subcommand(true);
    // From here on commands know the whole of their names.
    tree.build();
    write_pages(dir, tree)
}

fn write_pages(dir: &Path, command: clap::Command) -> Result {
    for part in command.get_subcommands().filter(|part| !part.is_hide_set()) {
        write_pages(dir, part.clone())?;
    }
    let name = command
        .get_display_name()
        .unwrap_or_else(|| command.get_name());
    let path = dir.join(format!("{name}.1"));
    std::fs::write(path, page(command)?)?;
    Ok(())
}

/// The man page of one command. What its help says behind the options comes last, with examples line by line:
/// `clap_mangen` would fill the lines.
fn page(mut command: clap::Command) -> Result<Vec<u8>> {
    let notes = command
        .get_after_long_help()
        .or_else(|| command.get_after_help());
    let notes = notes.map(ToString::to_string);
    command = command
        .after_help(Resettable::Reset)
        .after_long_help(Resettable::Reset);
    let man = Man::new(command)
        .source(concat!("kcli ", env!("CARGO_PKG_VERSION")))
        .manual("Raudal Manual");
    let mut page = Vec::new();
    man.render(&mut page)?;
    if let Some(notes) = notes {
        behind_the_options(&notes).to_writer(&mut page)?;
    }
    Ok(page)
}

fn behind_the_options(notes: &str) -> Roff {
    let (heading, notes) = match notes.split_once('\n') {
        Some(("Example:" | "Examples:", examples)) => ("EXAMPLES", examples),
        _ => ("NOTES", notes),
    };
    let mut roff = Roff::new();
    roff.control("SH", [heading]);
    let mut is_example = false;
    for line in notes.lines() {
        if line.starts_with(' ') != is_example {
            is_example = !is_example;
            roff.control(if is_example { "nf" } else { "fi" }, []);
        }
        roff.text([roman(line)]);
    }
    roff
}
