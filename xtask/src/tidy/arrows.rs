//! Dependencies between our crates only point inward: words ← pure ← effects ← programs.

use super::repo::Repo;

/// What each crate may name. A crate that is not here may not exist.
const MAY_USE: &[(&str, &[&str])] = &[
    // words
    ("types", &[]),
    ("metrics", &[]),
    // pure
    ("protocol", &["types"]),
    ("security", &[]),
    ("patterns", &[]),
    ("metadata", &["types", "security"]),
    ("config", &["types", "security", "patterns"]),
    ("replication", &["types"]),
    ("delivery", &["types"]),
    ("tiering", &["types", "metadata"]),
    ("balance", &["types", "metadata"]),
    (
        "coordinator",
        &["types", "protocol", "metadata", "patterns"],
    ),
    ("telemetry", &["types", "metrics", "protocol", "config"]),
    ("schemas", &["patterns"]),
    ("registry", &["types", "security", "schemas"]),
    // effects
    ("storage", &["types", "metrics", "protocol"]),
    ("net", &["types", "metrics", "protocol", "security"]),
    ("bucket", &["config", "metadata", "net", "tiering"]),
    ("rpc", &["types", "metadata", "replication", "balance"]),
    (
        "events",
        &["types", "security", "metadata", "config", "storage"],
    ),
    (
        "controller",
        &[
            "types", "metrics", "protocol", "security", "metadata", "config", "storage", "rpc",
            "balance",
        ],
    ),
    (
        "broker",
        &[
            "types",
            "events",
            "metrics",
            "protocol",
            "security",
            "metadata",
            "config",
            "replication",
            "delivery",
            "coordinator",
            "patterns",
            "schemas",
            "registry",
            "telemetry",
            "storage",
            "net",
            "rpc",
            "tiering",
            "bucket",
            "balance",
        ],
    ),
    ("client", &["types", "protocol", "security", "net"]),
    (
        "inspect",
        &[
            "types", "events", "protocol", "security", "config", "schemas", "net", "client", "rpc",
            "tiering", "balance",
        ],
    ),
    (
        "mirror",
        &[
            "types", "protocol", "security", "config", "registry", "client", "inspect",
        ],
    ),
    // the laboratory
    (
        "lab",
        &[
            "types", "protocol", "security", "storage", "client", "inspect", "rpc",
        ],
    ),
    // what a node shows over HTTP
    (
        "web",
        &[
            "types", "metrics", "protocol", "security", "config", "net", "client", "inspect",
            "patterns", "schemas", "registry", "mirror", "balance",
        ],
    ),
    // programs
    (
        "raudal",
        &[
            "types",
            "metrics",
            "protocol",
            "security",
            "metadata",
            "config",
            "coordinator",
            "telemetry",
            "storage",
            "net",
            "rpc",
            "controller",
            "broker",
            "registry",
            "mirror",
            "web",
            "tiering",
            "bucket",
        ],
    ),
    (
        "kcli",
        &[
            "types", "protocol", "security", "config", "storage", "client", "inspect", "net",
            "rpc", "lab", "mirror", "schemas", "tiering", "balance",
        ],
    ),
    // tests across crates
    ("testkit", &[]),
    ("testlab", &["types", "protocol", "rpc", "client", "lab"]),
    ("simos", &[]),
    (
        "simcluster",
        &[
            "types",
            "security",
            "protocol",
            "config",
            "metadata",
            "tiering",
            "storage",
            "net",
            "rpc",
            "client",
            "inspect",
            "mirror",
            "balance",
            "testlab",
            "raudal",
            "simos",
            "cluster-tests",
        ],
    ),
    (
        "cluster-tests",
        &[
            "types", "protocol", "config", "bucket", "client", "lab", "testlab", "balance",
        ],
    ),
    (
        "benches",
        &[
            "types",
            "metrics",
            "protocol",
            "security",
            "metadata",
            "config",
            "replication",
            "coordinator",
            "storage",
            "net",
            "rpc",
            "controller",
            "broker",
            "client",
            "balance",
        ],
    ),
    // chores
    ("xtask", &["config"]),
];

pub(super) fn check(repo: &Repo) -> Vec<String> {
    let ours: Vec<&str> = repo.packages.iter().map(|p| p.name.as_str()).collect();
    let mut complaints = Vec::new();
    for package in &repo.packages {
        let Some((_, allowed)) = MAY_USE.iter().find(|(name, _)| *name == package.name) else {
            complaints.push(format!(
                "{}: a new crate needs its arrows in xtask/src/tidy/arrows.rs",
                package.dir
            ));
            continue;
        };
        for dependency in &package.dependencies {
            if ours.contains(&dependency.as_str()) && !allowed.contains(&dependency.as_str()) {
                complaints.push(format!("{}: may not depend on {dependency}", package.dir));
            }
        }
    }
    complaints
}
