//! The table of mutants, and the text of a source file with them in it.

use std::cmp::Reverse;
use std::fmt;

use anyhow::{Context, Result, bail, ensure};

pub(super) const SIMULATOR: &str = "simcluster";
/// It stands in place of the invariant if a test detects the mutant.
pub(super) const TEST: &str = "test";

/// A deliberate bug in the product.
#[derive(Debug, Default)]
pub(super) struct Mutant {
    /// For example `replication::NoEpochStartRule`.
    pub(super) name: String,
    /// Empty if the table explains why no run is known.
    pub(super) runs: Vec<DetectingRun>,
    places: Vec<Place>,
}

/// A run of `simcluster` that violates an invariant with the mutant, or a test that fails with it. Both pass without it.
#[derive(Debug)]
pub(super) struct DetectingRun {
    pub(super) invariant: String,
    /// `simcluster`, or the crate of the test.
    pub(super) program: String,
    pub(super) seed: Option<u64>,
    /// All arguments except `--seed`.
    arguments: Vec<String>,
}

/// One text that differs.
#[derive(Debug, Default)]
struct Place {
    /// Relative to the workspace.
    file: String,
    original: String,
    mutated: String,
}

impl Mutant {
    /// The files that it changes.
    pub(super) fn files(&self) -> impl Iterator<Item = &str> {
        self.places.iter().map(|place| place.file.as_str())
    }

    /// The crate of the first file that it changes.
    pub(super) fn crate_name(&self) -> &str {
        self.files()
            .find_map(|file| file.split('/').nth(1))
            .unwrap_or_default()
    }
}

impl DetectingRun {
    /// Reads `INVARIANT: PROGRAM ARGUMENTS`.
    pub(super) fn parse(text: &str) -> Result<Self> {
        let (invariant, command) = text
            .trim()
            .rsplit_once(": ")
            .context("the run names no invariant")?;
        ensure!(
            !invariant.contains("panic"),
            "a panic does not count as detection"
        );
        let mut words = command.split_whitespace().map(str::to_owned);
        let program = words.next().context("the run names no program")?;
        ensure!(
            (invariant == TEST) != (program == SIMULATOR),
            "the run is neither `INVARIANT: {SIMULATOR} ...` nor `{TEST}: CRATE NAME`"
        );
        let (mut seed, mut arguments) = (None, Vec::new());
        while let Some(word) = words.next() {
            if word == "--seed" {
                seed = Some(words.next().context("--seed needs a value")?.parse()?);
            } else {
                arguments.push(word);
            }
        }
        Ok(Self {
            invariant: invariant.to_owned(),
            program,
            seed,
            arguments,
        })
    }

    pub(super) fn arguments_with(&self, seed: Option<u64>) -> String {
        let mut arguments = self.arguments.clone();
        arguments.extend(seed.map(|seed| format!("--seed {seed}")));
        arguments.join(" ")
    }
}

impl fmt::Display for DetectingRun {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let arguments = self.arguments_with(self.seed);
        write!(f, "{}: {} {arguments}", self.invariant, self.program)
    }
}

/// Reads the table, whose head explains its form.
pub(super) fn parse(text: &str) -> Result<Vec<Mutant>> {
    let blocks = text.split("\n\n").filter(|block| !block.starts_with('#'));
    blocks
        .map(|block| mutant(block).with_context(|| format!("in this entry:\n{block}")))
        .collect()
}

fn mutant(block: &str) -> Result<Mutant> {
    let mut lines = block.lines();
    let name = lines.next().context("no name")?.to_owned();
    let (mut sentence, mut file) = (String::new(), None);
    let mut places: Vec<Place> = Vec::new();
    let (mut runs, mut is_undetected) = (Vec::new(), false);
    for line in lines {
        match (line.split_at_checked(1), places.last_mut()) {
            (Some(("-", text)), Some(place))
                if place.mutated.is_empty() && file.as_ref() == Some(&place.file) =>
            {
                place.original.push_str(text);
            }
            (Some(("-", text)), _) => places.push(Place {
                file: file.clone().context("no file before the text")?,
                original: text.to_owned(),
                mutated: String::new(),
            }),
            (Some(("+", text)), Some(place)) => {
                place.mutated.push_str(text);
                place.mutated.push('\n');
            }
            (Some(("!", text)), _) => runs.push(DetectingRun::parse(text)?),
            (Some(("?", _)), _) => is_undetected = true,
            (Some((" ", text)), _) if text.trim().starts_with("crates/") => {
                file = Some(text.trim().to_owned());
            }
            (Some((" ", text)), _) => sentence.push_str(text),
            _ => bail!("{line:?} is neither a sentence, a file, nor text after -, +, ! or ?"),
        }
    }
    ensure!(!sentence.is_empty(), "no sentence says what is wrong");
    ensure!(!places.is_empty(), "no text differs");
    ensure!(
        runs.is_empty() == is_undetected,
        "it needs either a run after ! or a reason after ?"
    );
    Ok(Mutant { name, runs, places })
}

/// The source of that file with both texts at each place, and a switch that chooses.
pub(super) fn apply(mutants: &[Mutant], file: &str, source: &str) -> Result<String> {
    let mut changes = Vec::new();
    for mutant in mutants {
        for place in mutant.places.iter().filter(|place| place.file == file) {
            let found = find(source, &place.original);
            let [(start, end)] = found[..] else {
                bail!(
                    "{}: {file} has this {} times, not once:{}",
                    mutant.name,
                    found.len(),
                    place.original
                );
            };
            changes.push((start, Reverse(end), &mutant.name, &place.mutated));
        }
    }
    // A place may lie within another, so the outer one opens first.
    changes.sort_unstable();
    let mut insertions = Vec::new();
    for &(start, Reverse(end), name, mutated) in &changes {
        let crosses = changes
            .iter()
            .any(|&(from, Reverse(to), ..)| from < start && start < to && to < end);
        ensure!(
            !crosses,
            "{name}: its text in {file} partly overlaps another"
        );
        let switch = format!("{{ if ::types::mutant::is({name:?}) {{\n{mutated}}} else {{ ");
        insertions.extend([(start, switch), (end, " } }".to_owned())]);
    }
    insertions.sort_by_key(|(position, _)| *position);
    let mut text = source.to_owned();
    for (position, insertion) in insertions.iter().rev() {
        text.insert_str(*position, insertion);
    }
    Ok(text)
}

/// Where the text stands, whatever the white space.
fn find(source: &str, text: &str) -> Vec<(usize, usize)> {
    let is_dense = |(_, byte): &(usize, u8)| !byte.is_ascii_whitespace();
    let (places, dense): (Vec<usize>, Vec<u8>) =
        source.bytes().enumerate().filter(is_dense).unzip();
    let dense = String::from_utf8_lossy(&dense);
    let text: String = text.split_ascii_whitespace().collect();
    let found = dense.match_indices(&text);
    found
        .map(|(at, text)| (places[at], places[at + text.len() - 1] + 1))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    const SOURCE: &str = "fn f(a: bool) -> i32 {\n    if a\n        && g() {\n        1\n    } else {\n        1\n    }\n}\n";

    fn applied(changes: &str) -> Result<String> {
        let table = format!(
            "# Head.\n\nc::Wrong\n  It is wrong.\n  crates/c/src/lib.rs\n{changes}\n! R1: simcluster\n"
        );
        apply(&parse(&table)?, "crates/c/src/lib.rs", SOURCE)
    }

    #[test]
    fn both_texts_stand_at_the_place() {
        let text = applied("- a && g()\n+ false").expect("it is there once");
        let switch = r#"{ if ::types::mutant::is("c::Wrong") {"#;
        let both = format!("{switch}\n false\n}} else {{ a\n        && g() }} }}");
        assert_eq!(text, SOURCE.replace("a\n        && g()", &both));
    }

    #[test]
    fn a_text_that_is_missing_or_not_unique_is_refused() {
        for (text, count) in [("c", 0), ("1", 2)] {
            let error = applied(&format!("- {text}\n+ 2")).expect_err("not once");
            let expected =
                format!("c::Wrong: crates/c/src/lib.rs has this {count} times, not once: {text}");
            assert_eq!(error.to_string(), expected);
        }
    }

    #[test]
    fn places_may_nest_but_not_cross() {
        let text = applied("- g()\n+ true\n- a && g()\n+ false").expect("they nest");
        assert!(text.contains("true\n} else { g() } } } } {"), "{text}");
        applied("- if a\n+ 2\n- a && g()\n+ false").expect_err("they cross");
    }

    #[test]
    fn a_mutant_needs_a_run_that_names_an_invariant() {
        for run in [
            "",
            "! simcluster",
            "! no-panic: simcluster",
            "! test: simcluster",
            "! R1: other",
        ] {
            parse(&format!("c::Wrong\n  Wrong.\n  crates/c\n- a\n{run}")).expect_err(run);
        }
    }
}
