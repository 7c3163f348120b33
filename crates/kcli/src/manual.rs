//! `docs/kcli.md` lists the commands and exit codes that there are.
//!
//! What stands there between two marks is written by `KCLI_MANUAL=write cargo test -p kcli manual`.

use std::fmt::Write as _;
use std::path::Path;

use clap::CommandFactory as _;

use crate::cli::KcliArgs;
use crate::exit::ExitReason;

const BEGIN: &str = "<!-- written by crates/kcli/src/manual.rs -->\n";
const END: &str = "<!-- end -->\n";

/// A table for each noun.
fn commands() -> String {
    let mut text = String::new();
    let root = KcliArgs::command();
    let (nouns, verbs): (Vec<_>, Vec<_>) = root
        .get_subcommands()
        .filter(|command| !command.is_hide_set())
        .partition(|command| command.has_subcommands());
    let mut table = |title: &str, rows: &[(String, &clap::Command)]| {
        write!(text, "\n**{title}**\n\n| | |\n|---|---|\n").expect("text takes everything");
        for (name, command) in rows {
            let about = command.get_about().map(ToString::to_string);
            let about = about.unwrap_or_default();
            writeln!(text, "| `kcli {name}` | {about} |").expect("text takes everything");
        }
    };
    let alone: Vec<_> = verbs
        .into_iter()
        .map(|verb| (verb.get_name().to_owned(), verb))
        .collect();
    table("Commands of one word", &alone);
    for noun in nouns {
        let about = noun.get_about().map(ToString::to_string);
        let rows: Vec<_> = noun
            .get_subcommands()
            .filter(|verb| !verb.is_hide_set())
            .map(|verb| (format!("{} {}", noun.get_name(), verb.get_name()), verb))
            .collect();
        table(&about.unwrap_or_default(), &rows);
    }
    text
}

fn exit_codes() -> String {
    let page = ExitReason::PAGE.trim_start_matches("EXIT CODES\n\n");
    format!("\n```text\n{page}```\n")
}

#[test]
fn the_manual_has_the_commands_and_exit_codes_that_there_are() {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../docs/kcli.md");
    let page = std::fs::read_to_string(&path).expect("the page");
    let mut written = String::new();
    let mut rest = page.as_str();
    for block in [exit_codes(), commands()] {
        let (before, after) = rest.split_once(BEGIN).expect("a mark");
        let (_, after) = after.split_once(END).expect("its end");
        written += &format!("{before}{BEGIN}{block}\n{END}");
        rest = after;
    }
    written += rest;
    if std::env::var_os("KCLI_MANUAL").is_some() {
        std::fs::write(&path, &written).expect("written");
    }
    assert!(
        written == page || std::env::var_os("KCLI_MANUAL").is_some(),
        "docs/kcli.md is old; run: KCLI_MANUAL=write cargo test -p kcli manual"
    );
}
