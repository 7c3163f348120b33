//! The names are an API, and the manual lists them. `METRICS_NAMES=write cargo test -p metrics` adds new ones to both.

use std::collections::BTreeSet;
use std::fmt::Write as _;
use std::path::{Path, PathBuf};
use std::{env, fs};

use super::*;

/// The tables of the manual follow this line, up to the end of the page.
const MARK: &str =
    "<!-- Generated from crates/metrics/src/names: METRICS_NAMES=write cargo test -p metrics -->\n";

fn path(relative: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join(relative)
}

fn is_writing() -> bool {
    env::var("METRICS_NAMES").is_ok_and(|it| it == "write")
}

#[test]
fn no_name_goes_or_changes_its_kind_or_labels() {
    let line = |it: &MetricFamily| {
        format!(
            "{} {} {{{}}}\n",
            it.name,
            it.kind.name(),
            it.labels.join(",")
        )
    };
    let lines: BTreeSet<String> = all().map(line).collect();
    let promised = fs::read_to_string(path("names.txt")).unwrap();
    for line in promised.split_inclusive('\n') {
        assert!(lines.contains(line), "users' dashboards ask for {line}");
    }
    let present: String = lines.into_iter().collect();
    if is_writing() {
        fs::write(path("names.txt"), present).unwrap();
    } else {
        assert_eq!(present, promised, "METRICS_NAMES=write adds new names");
    }
}

#[test]
fn the_manual_lists_every_name() {
    let page = fs::read_to_string(path("../../docs/metrics.md")).unwrap();
    let (prose, _) = page.split_once(MARK).unwrap();
    let mut wanted = format!("{prose}{MARK}");
    for (heading, families) in TABLES {
        let head = "| name | kind | labels | meaning |\n|---|---|---|---|";
        writeln!(wanted, "\n### {heading}\n\n{head}").unwrap();
        for it in *families {
            let (name, kind, labels) = (it.name, it.kind.name(), it.labels.join(", "));
            writeln!(wanted, "| `{name}` | {kind} | {labels} | {} |", it.help).unwrap();
        }
    }
    if is_writing() {
        fs::write(path("../../docs/metrics.md"), wanted).unwrap();
    } else {
        assert!(page == wanted, "METRICS_NAMES=write renews docs/metrics.md");
    }
}

#[test]
fn names_are_unique_and_our_own_follow_the_conventions_of_prometheus() {
    let mut seen = BTreeSet::new();
    for MetricFamily {
        name, kind, help, ..
    } in all()
    {
        assert!(seen.insert(name), "{name} twice");
        assert!(
            name.bytes()
                .all(|it| matches!(it, b'a'..=b'z' | b'0'..=b'9' | b'_'))
        );
        assert!(
            help.ends_with('.') && !help.contains(['\\', '\n', '|']),
            "{name}"
        );
        if name.starts_with("raudal_") {
            assert_eq!(
                name.ends_with("_total"),
                *kind == MetricType::Counter,
                "{name}"
            );
        }
    }
}
