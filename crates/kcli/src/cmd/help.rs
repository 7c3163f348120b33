//! `kcli help`: the help of a command, or a page on exit codes, formats or offsets.

use clap::Args;

use crate::exit::ExitReason;
use crate::failure::{CommandFailure, Result};
use crate::nearest::did_you_mean;
use crate::output::write_stdout;
use crate::{offset_spec, template};

/// Show the help of a command, or a help page: exit-codes, format or offsets.
#[derive(Debug, Args)]
pub(crate) struct HelpArgs {
    /// A help page, or a command such as `topic create`
    #[arg(value_name = "PAGE | COMMAND")]
    words: Vec<String>,
}

/// Prints the help.
pub(crate) fn run(help: &HelpArgs, tree: clap::Command) -> Result {
    let words: Vec<&str> = help.words.iter().map(String::as_str).collect();
    let page = match words.as_slice() {
        ["exit-codes"] => ExitReason::PAGE,
        ["format"] => template::PAGE,
        ["offsets"] => offset_spec::PAGE,
        words => return write_stdout(command_help(words, tree)?.as_bytes()),
    };
    write_stdout(page.as_bytes())
}

fn command_help(words: &[&str], mut tree: clap::Command) -> Result<String> {
    let mut command = &mut tree;
    for word in words {
        let known: Vec<String> = command
            .get_subcommands()
            .map(|c| c.get_name().to_owned())
            .collect();
        let found = command.find_subcommand_mut(word);
        command = found.ok_or_else(|| {
            let pages = ["exit-codes", "format", "offsets"];
            let known = known.iter().map(String::as_str).chain(pages);
            CommandFailure::usage(format!("there is no command or help page {word:?}"))
                .hint_if(did_you_mean(word, known))
        })?;
    }
    Ok(command.render_long_help().to_string())
}
