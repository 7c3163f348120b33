//! Hints for command lines that have the right words in another order, or the words of another tool.

use std::ffi::OsString;

use clap::error::{ContextKind, ErrorKind};
use clap::{Command, CommandFactory as _};

use crate::cli::{KcliArgs, leaf_commands};

const SUGGESTIONS_MAX: usize = 3;

/// Words that people type, each with the word of kcli that they may mean.
const SYNONYMS: &[(&[&str], &str)] = &[
    (&["schema"], "subject"),
    (&["status", "check"], "health"),
    (&["purge", "truncate", "clear"], "trim"),
    (&["show", "get", "info", "status"], "describe"),
    (&["describe"], "info"),
    (&["add", "new"], "create"),
    (&["remove", "drop"], "delete"),
    (&["alter", "update", "edit"], "set"),
];

/// The hints for a command line that clap has rejected. Empty if there is no better advice than clap's own.
pub(crate) fn for_usage_error(error: &clap::Error, arguments: &[OsString]) -> Vec<String> {
    let root = KcliArgs::command();
    let words = without_options(&root, arguments);
    let (mut command, mut parent, mut path) = (&root, &root, Vec::new());
    while let Some(below) = words
        .get(path.len())
        .and_then(|word| command.find_subcommand(word))
    {
        path.push(below.get_name());
        (parent, command) = (command, below);
    }
    let unknown = match error.kind() {
        ErrorKind::InvalidSubcommand => error.get(ContextKind::InvalidSubcommand),
        ErrorKind::UnknownArgument => error.get(ContextKind::InvalidArg),
        _ => None,
    };
    let Some(unknown) = unknown.map(ToString::to_string) else {
        return Vec::new();
    };
    if !command.has_subcommands() {
        return for_argument(&unknown, &path, command, parent);
    }
    // Kafka's tools have their verbs as options: `--list`.
    let word = unknown.trim_start_matches('-');
    let meant = match (path.last(), words.get(1)) {
        (Some(noun), _) => commands_with(&root, &[*noun, word]),
        (None, _) if word != unknown => Vec::new(),
        (None, next) => next
            .map(|next| commands_with(&root, &[word, *next]))
            .filter(|meant| !meant.is_empty())
            .unwrap_or_else(|| commands_with(&root, &[word])),
    };
    match meant.as_slice() {
        [] => Vec::new(),
        [first, ..] if meant.len() > SUGGESTIONS_MAX => {
            vec![format!("name the type of object first, as in {first}")]
        }
        _ => vec![format!("did you mean {}?", meant.join(" or "))],
    }
}

/// The arguments that are neither options nor the values of global options.
fn without_options<'a>(root: &Command, arguments: &'a [OsString]) -> Vec<&'a str> {
    let takes_value = |word: &str| {
        let mut options = root.get_arguments();
        options.any(|option| {
            let short = option.get_short().map(|short| format!("-{short}"));
            let longs = option.get_long_and_visible_aliases().unwrap_or_default();
            let mut names = longs.iter().map(|long| format!("--{long}")).chain(short);
            option.get_action().takes_values() && names.any(|name| name == word)
        })
    };
    let mut words = arguments.iter().skip(1).filter_map(|word| word.to_str());
    let mut plain = Vec::new();
    while let Some(word) = words.next() {
        if takes_value(word) {
            words.next();
        } else if !word.starts_with('-') {
            plain.push(word);
        }
    }
    plain
}

/// The commands whose verb and nouns include all the typed words, in any order. Those with the fewest words are
/// preferred, and then those that need no synonym.
fn commands_with(root: &Command, typed: &[&str]) -> Vec<String> {
    let mut found = Vec::new();
    for (path, _) in leaf_commands(root) {
        let Some((verb, nouns)) = path.split_last() else {
            continue;
        };
        let as_noun = |word: &str| nouns.iter().filter_map(|noun| distance(word, noun)).min();
        let as_pair = |one: &str, other: &str| Some(distance(one, verb)? + as_noun(other)?);
        let cost = match typed {
            [one, other] => [as_pair(one, other), as_pair(other, one)],
            [word] => [(word == verb).then_some(0), None],
            _ => [None, None],
        };
        if let Some(cost) = cost.into_iter().flatten().min() {
            found.push(((path.len(), cost), format!("`kcli {}`", path.join(" "))));
        }
    }
    let best = found.iter().map(|(rank, _)| *rank).min();
    found.retain(|(rank, _)| Some(*rank) == best);
    found.into_iter().map(|(_, name)| name).collect()
}

/// 0 if the typed word is the name or its plural, and more for a synonym: the earlier in [`SYNONYMS`], the less.
fn distance(typed: &str, name: &str) -> Option<usize> {
    let is = |word: &str| typed == word || typed.strip_suffix('s') == Some(word);
    if is(name) {
        return Some(0);
    }
    let is_synonym =
        |(words, meant): &(&[&str], &str)| *meant == name && words.iter().any(|word| is(word));
    Some(SYNONYMS.iter().position(is_synonym)? + 1)
}

/// The hints for an option or a value that `command` does not take.
fn for_argument(unknown: &str, path: &[&str], command: &Command, parent: &Command) -> Vec<String> {
    let name = path.join(" ");
    let mut hints = Vec::new();
    if let Some(option) = unknown.strip_prefix("--") {
        let values = command.get_positionals().filter_map(|argument| {
            let value = argument.get_value_names()?.first()?;
            value.eq_ignore_ascii_case(option).then_some(value)
        });
        hints.extend(values.map(|value| format!("omit {unknown}: `kcli {name} {value}`")));
        if let (["group", "describe" | "lag" | "list"], "topic" | "topics") = (path, option) {
            let command = "kcli topic describe TOPIC --section groups";
            hints.push(format!("for a topic's groups and their lag: `{command}`"));
        }
    } else if let ([nouns @ .., "list"], false) = (path, unknown.starts_with('-')) {
        let mut options = command.get_arguments();
        if options.any(|option| option.get_long() == Some("regex")) {
            hints.push(format!(
                "to filter the list: `kcli {name} --regex {unknown}`"
            ));
        }
        if parent.find_subcommand("describe").is_some() {
            let nouns = nouns.join(" ");
            hints.push(format!("to show one: `kcli {nouns} describe {unknown}`"));
        }
    }
    hints
}
