//! One owner per third-party seam, and no effects in pure crates.

use anyhow::Result;

use super::repo::Repo;
use super::source::{is_test_file, product_code};

/// Third-party crate and the only folders whose manifests or sources may name it.
const OWNERS: &[(&str, &[&str])] = &[
    ("openraft", &["crates/controller"]),
    ("sled", &["crates/controller", "crates/events"]),
    ("tonic", &["crates/rpc", "crates/controller"]),
    ("tonic-prost", &["crates/rpc"]),
    // The quorum keeps its log and snapshots as prost messages, the event queue and the log manifest their entries, and OTLP is protobuf.
    (
        "prost",
        &[
            "crates/rpc",
            "crates/metadata",
            "crates/controller",
            "crates/events",
            "crates/storage",
            "crates/telemetry",
        ],
    ),
    ("object_store", &["crates/bucket"]),
    ("rustls", &["crates/net"]),
    ("tokio-rustls", &["crates/net"]),
    ("regex-syntax", &["crates/patterns"]),
    (
        "clap",
        &["crates/raudal", "crates/kcli", "crates/simcluster"],
    ),
    (
        "anyhow",
        &[
            "crates/raudal",
            "crates/kcli",
            "crates/testlab",
            "crates/simcluster",
            "tests/bench",
            "tests/cluster",
            "xtask",
        ],
    ),
];

/// Text that only the named folder's sources may contain: the seam inside the crate.
const WORDS: &[(&str, &[&str])] = &[
    // One HTTP client, so that every request follows the proxy settings. Tests of the HTTP listeners have their own.
    ("hyper_util::client", &["crates/net/src/http_client"]),
    ("hyper::client", &["crates/raudal/tests"]),
    (
        "openraft::",
        &["crates/controller/src/quorum", "crates/controller/tests"],
    ),
    (
        "sled::",
        &[
            "crates/controller/src/quorum",
            "crates/controller/tests",
            "crates/events/src/store",
        ],
    ),
];

/// Words, the folder in whose product code they are confined, and the paths within it that may name them.
const CONFINED: &[(&[&str], &str, &[&str])] = &[
    (
        &[
            "thread::spawn",
            "thread::scope",
            "thread::Builder",
            "thread::{",
            "spawn_blocking",
        ],
        "crates/broker/src/",
        &["executor/"],
    ),
    (&["rand::"], "crates/broker/src/", &["random.rs"]),
    // The broker reads the time from its `Clock` or from tokio.
    (
        &["SystemTime::now", "std::time::Instant"],
        "crates/broker/src/",
        &[],
    ),
    // rustix reads clocks without the C library, so the simulator cannot replace them.
    (
        &["rustix::time", "clock_gettime"],
        "crates/",
        &[
            "types/src/clock.rs",
            "net/src/threads/load.rs",
            "raudal/src/adopt/kraft.rs",
            "simos/",
        ],
    ),
];

const PURE: &[&str] = &[
    "types",
    "metrics",
    "protocol",
    "metadata",
    "security",
    "patterns",
    "config",
    "replication",
    "delivery",
    "tiering",
    "balance",
    "coordinator",
    "telemetry",
    "schemas",
    "registry",
];
const EFFECTS: &[&str] = &[
    "std::fs",
    "std::net::Tcp",
    "std::net::Udp",
    "ToSocketAddrs",
    "std::thread",
    "std::process",
    "tokio::",
    "rand::",
    "SystemTime::now",
    "Instant::now",
];
/// The one place in the pure layer that reads the machine's clock.
const CLOCK: &str = "crates/types/src/clock.rs";

pub(super) fn check(repo: &Repo) -> Result<Vec<String>> {
    let mut complaints = Vec::new();
    for package in &repo.packages {
        for dependency in &package.dependencies {
            let owner = OWNERS.iter().find(|(name, _)| name == dependency);
            if owner.is_some_and(|(_, dirs)| !dirs.contains(&package.dir.as_str())) {
                complaints.push(format!(
                    "{}: {dependency} belongs behind another crate's seam",
                    package.dir
                ));
            }
        }
    }
    for file in repo.rust_files().filter(|f| !f.starts_with("xtask/")) {
        let Some(text) = repo.text(file)? else {
            continue;
        };
        for (word, dirs) in WORDS {
            if text.contains(word) && !dirs.iter().any(|dir| file.starts_with(dir)) {
                complaints.push(format!("{file}: names {word} outside {}", dirs.join(", ")));
            }
        }
        complaints.extend(
            escaped_words(file, &text)
                .map(|word| format!("{file}: names {word} outside its seam; see {}", file!())),
        );
        if is_pure(file) && !is_test_file(file) && file != CLOCK {
            complaints.extend(
                effects(&text).map(|word| format!("{file}: a pure crate may not name {word}")),
            );
        }
    }
    Ok(complaints)
}

/// The words of [`CONFINED`] that a file names although it may not.
fn escaped_words(file: &str, text: &str) -> impl Iterator<Item = &'static str> {
    let code = product_code(text);
    CONFINED
        .iter()
        .filter(move |(_, folder, owners)| {
            file.strip_prefix(folder).is_some_and(|path| {
                !is_test_file(file) && !owners.iter().any(|owner| path.starts_with(owner))
            })
        })
        .flat_map(|(words, ..)| words.iter().copied())
        .filter(move |word| code.contains(word))
}

fn is_pure(file: &str) -> bool {
    PURE.iter().any(|name| {
        file.strip_prefix("crates/")
            .is_some_and(|rest| rest.starts_with(&format!("{name}/src/")))
    })
}

/// The effects that the product code of a file uses.
fn effects(text: &str) -> impl Iterator<Item = &'static str> {
    let code = product_code(text);
    EFFECTS
        .iter()
        .copied()
        .filter(move |word| code.contains(word))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_confined_word_is_found_only_in_product_code_outside_its_seam() {
        let found = |file| Vec::from_iter(escaped_words(file, "use rand::random;"));
        assert_eq!(found("crates/broker/src/state.rs"), ["rand::"]);
        assert!(found("crates/broker/src/random.rs").is_empty());
        assert!(found("crates/broker/src/tests/pair.rs").is_empty());
        assert!(found("crates/client/src/lib.rs").is_empty());
    }

    #[test]
    fn effects_are_found_below_the_declaration_of_a_test_module() {
        let text = "#[cfg(test)]\nmod tests;\nuse std::fs;\n#[cfg(test)]\nuse std::thread;";
        assert_eq!(Vec::from_iter(effects(text)), ["std::fs"]);
    }
}
