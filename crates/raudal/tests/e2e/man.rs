//! The manual page, which packages install, says what the program's own help says.

use std::collections::BTreeSet;
use std::process::Command;

const PAGE: &str = include_str!("../../../../deploy/packages/raudal.1");

/// What `--help` prints for the program, or for one of its commands.
fn help(command: &[&str]) -> String {
    let mut raudal = Command::new(env!("CARGO_BIN_EXE_raudal"));
    let output = raudal
        .args(command)
        .arg("--help")
        .output()
        .expect("raudal starts");
    assert!(output.status.success(), "{command:?}");
    String::from_utf8(output.stdout).expect("UTF-8")
}

/// The terms that the page explains: each stands in the line after `.TP`.
fn terms() -> impl Iterator<Item = String> {
    let lines = PAGE.lines().zip(PAGE.lines().skip(1));
    let terms = lines.filter(|(before, _)| *before == ".TP");
    terms.map(|(_, term)| term.replace(['\\', '"'], ""))
}

/// The names in a line such as `-c, --config <server.properties>`.
fn options(line: &str) -> impl Iterator<Item = String> {
    let words = line
        .split([' ', ',', '='])
        .filter(|word| word.starts_with('-') && *word != "-");
    words.map(str::to_owned)
}

fn letters(text: &str) -> String {
    text.chars()
        .filter(char::is_ascii_alphanumeric)
        .collect::<String>()
        .to_lowercase()
}

#[test]
fn the_manual_page_has_the_options_of_every_command() {
    let mut offered = BTreeSet::new();
    for command in [
        &[][..],
        &["format"],
        &["adopt"],
        &["backup"],
        &["check-config"],
    ] {
        let help = help(command);
        let lines = help
            .lines()
            .filter(|line| line.trim_start().starts_with('-'));
        offered.extend(lines.flat_map(options));
    }
    let explained = terms()
        .flat_map(|term| options(term.split_once(' ').expect("a macro").1).collect::<Vec<_>>());
    assert_eq!(explained.collect::<BTreeSet<_>>(), offered);
}

#[test]
fn the_manual_page_has_every_command() {
    let help = help(&[]);
    let commands = help.lines().skip_while(|line| *line != "Commands:").skip(1);
    let commands: Vec<_> = commands
        .map_while(|line| line.split_whitespace().next())
        .collect();
    assert!(commands.contains(&"format"), "{commands:?}");
    let terms: Vec<_> = terms().collect();
    for command in commands {
        assert!(terms.contains(&format!(".B {command}")), "{command}");
    }
}

#[test]
fn the_manual_page_has_every_exit_code() {
    let help = help(&[]);
    let (_, codes) = help.split_once("Exit codes:\n").expect("exit codes");
    let (_, page) = PAGE.split_once(".SH EXIT STATUS\n").expect("a section");
    let (page, _) = page.split_once(".SH ").expect("another section");
    let page = page
        .replace(".TP\n", "")
        .replace(".BR ", "")
        .replace(".B ", "");
    assert_eq!(letters(&page), letters(codes));
}
