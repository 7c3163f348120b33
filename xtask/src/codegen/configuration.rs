//! Writes `docs/configuration.md` from the table of crate `config`: each key that acts with its sentence,
//! and the others by the reason why they do nothing.

use std::collections::BTreeMap;
use std::fmt::Write as _;

use anyhow::{Result, ensure};
use config::{Key, Mode, Scope, documentation, has_effect, keys};

/// Where the page is, from the root.
pub(super) const PATH: &str = "docs/configuration.md";

/// Lines of the page are no longer than this.
const WIDTH: usize = 116;

const HEAD: &str = "\
# Configuration

<!-- Written by `cargo xtask codegen` from crates/config. Change the sentences there. -->

Raudal reads Kafka's `server.properties`. Every key of Kafka 4.4 is known: it acts, or it is listed
[at the end](#keys-without-effect) with the reason why it does nothing.

| to do this | type this |
|---|---|
| check a file without starting | `raudal check-config server.properties` |
| set a key for one start | `raudal server.properties --override num.partitions=3` |
| set a key through the environment | `KAFKA_NUM_PARTITIONS=3 raudal server.properties` |
| see what holds on a broker, and from where | `kcli config describe broker/1 --all` |
| change a key of one broker while it runs | `kcli config set broker/1 max.connections=5000` |
| change a key of all brokers | `kcli config set broker/default log.retention.ms=7d` |
| change a topic or a group | `kcli config set topic/cities retention.ms=1h` |
| copy from or to another cluster | keys after `raudal.mirror.`: [a second cluster](mirror.md#run-the-mirror-in-the-brokers) |

Where several places set a key, the first of these counts: the topic or group, the broker, all brokers, `--override`,
the environment, the file.

Behind each key stand its type, its default, and whether it can be changed while the broker runs.
";

/// Groups of a node's keys, in the order of the page, by how the keys begin. The first that fits takes a key.
const GROUPS: &[(&str, &[&str])] = &[
    (
        "Node and cluster",
        &[
            "broker.",
            "config.providers",
            "controlled.",
            "controller.listener.",
            "controller.quorum.",
            "initial.broker.",
            "metadata.",
            "node.id",
            "process.roles",
            "raudal.auto.create.cluster.",
            "raudal.auto.recovery.",
            "raudal.broker.",
            "request.timeout.ms",
        ],
    ),
    (
        "Listeners and connections",
        &[
            "advertised.",
            "connections.max.idle.",
            "inter.broker.",
            "listener",
            "max.connection",
            "queued.",
            "raudal.request.",
            "security.",
            "socket.",
        ],
    ),
    ("TLS of listeners", &["ssl."]),
    (
        "Logins and access control",
        &[
            "allow.everyone.",
            "authorizer.",
            "connection.failed.",
            "connections.max.reauth.",
            "delegation.token.",
            "sasl.",
            "super.users",
        ],
    ),
    (
        "HTTP: console, health, metrics, schema registry and REST proxy",
        &["http.", "rest.proxy.", "schema.registry."],
    ),
    ("Events and history", &["raudal.events."]),
    ("Quotas", &["controller.quota.", "quota."]),
    (
        "Metrics",
        &[
            "raudal.metrics.",
            "raudal.otel.",
            "raudal.telemetry.",
            "telemetry.",
        ],
    ),
    ("Compaction", &["log.cleaner."]),
    (
        "Disks",
        &[
            "log.dir",
            "log.flush.offset.",
            "log.retention.check.",
            "num.recovery.",
        ],
    ),
    (
        "Replication and leaders",
        &[
            "auto.leader.",
            "follower.",
            "leader.",
            "replica.",
            "unclean.leader.election.interval.ms",
        ],
    ),
    ("Consumer groups", &["group.", "offset"]),
    ("Transactions", &["transaction"]),
    (
        "New topics, and topics that do not set a key themselves",
        &[
            "auto.create.",
            "compression.",
            "default.replication.",
            "delete.topic.",
            "log.",
            "max.decompressed.",
            "message.",
            "min.insync.",
            "num.partitions",
            "unclean.",
        ],
    ),
    (
        "Produce and fetch requests",
        &[
            "fetch.",
            "max.incremental.",
            "max.request.",
            "producer.",
            "raudal.check.",
        ],
    ),
];

/// Defaults that are no fixed value.
const COMPUTED: &[(&str, &str)] = &[("min.insync.replicas", "half the replicas, rounded up")];

/// The text of the page.
pub(super) fn page() -> Result<String> {
    let mut page = HEAD.to_owned();
    let mut groups: Vec<Vec<&Key>> = vec![Vec::new(); GROUPS.len()];
    for key in acting(Scope::Broker) {
        let fits = |(_, starts): &(&str, &[&str])| starts.iter().any(|s| key.name().starts_with(s));
        let place = GROUPS.iter().position(fits);
        let group = place.and_then(|place| groups.get_mut(place));
        ensure!(
            group.is_some(),
            "{}: give it a group in xtask/src/codegen/configuration.rs",
            key.name()
        );
        group.into_iter().for_each(|group| group.push(key));
    }
    for ((title, _), keys) in GROUPS.iter().zip(groups) {
        write!(page, "\n## {title}\n\n")?;
        for key in keys {
            entry(&mut page, Scope::Broker, key, change(key))?;
        }
    }
    page.push_str("\n## Topics\n\nAll of them can be changed at any time, with `kcli config set topic/NAME`.\n\n");
    for key in acting(Scope::Topic) {
        entry(&mut page, Scope::Topic, key, "")?;
    }
    page.push_str(
        "\n## Groups\n\nAll of them can be changed at any time, with `kcli config set group/NAME`.\n\n",
    );
    for key in acting(Scope::Group) {
        entry(&mut page, Scope::Group, key, "")?;
    }
    page.push_str(
        "\n## Subscriptions to client metrics\n\nAll of them can be changed at any time: [how](monitoring.md#client-metrics-kip-714).\n\n",
    );
    for key in acting(Scope::ClientMetrics) {
        entry(&mut page, Scope::ClientMetrics, key, "")?;
    }
    idle(&mut page)?;
    Ok(page)
}

fn acting(scope: Scope) -> impl Iterator<Item = &'static Key> {
    let acts = move |key: &&Key| has_effect(scope, key.name());
    keys(scope).iter().filter(acts)
}

/// Whether a node's key can change without a restart.
fn change(key: &Key) -> &'static str {
    let sentence = documentation(Scope::Broker, key.name()).unwrap_or_default();
    if sentence.ends_with("a change at run time does nothing.") {
        return ", needs a restart";
    }
    match key.mode() {
        Mode::ReadOnly => ", needs a restart",
        Mode::PerBroker => ", can change for one broker",
        Mode::ClusterWide => ", can change",
    }
}

fn entry(page: &mut String, scope: Scope, key: &Key, change: &str) -> Result<()> {
    let name = key.name();
    let kind = key.kind().name().to_lowercase();
    let computed = COMPUTED.iter().find(|(known, _)| *known == name);
    let default = match (computed, key.default_text()) {
        (Some((_, words)), _) => (*words).to_owned(),
        (None, Some(text)) if !text.is_empty() => format!("`{text}`{}", in_words(name, text)),
        (None, _) => "none".to_owned(),
    };
    let sentence = documentation(scope, name).unwrap_or_default();
    let head = format!("- **`{name}`**: {kind}, default {default}{change}\\");
    wrapped(page, &head, "  ")?;
    wrapped(page, &format!("  {}", escaped(sentence)), "  ")
}

/// A long number of milliseconds or bytes in a unit that people use.
fn in_words(name: &str, text: &str) -> String {
    const TIMES: &[(u64, &str)] = &[
        (86_400_000, "day"),
        (3_600_000, "hour"),
        (60_000, "minute"),
        (1_000, "second"),
    ];
    const SIZES: &[(u64, &str)] = &[(1 << 30, "GiB"), (1 << 20, "MiB"), (1 << 10, "KiB")];
    let units = match name {
        _ if name.ends_with(".ms") => TIMES,
        _ if name.ends_with(".bytes") || name.ends_with(".size") => SIZES,
        _ => return String::new(),
    };
    let Ok(number) = text.parse::<u64>() else {
        return String::new();
    };
    let fits = |(unit, _): &&(u64, &str)| number >= 10_000 && number.is_multiple_of(*unit);
    match units.iter().find(fits) {
        Some((unit, word)) if number == *unit || word.ends_with('B') => {
            format!(" ({} {word})", number / unit)
        }
        Some((unit, word)) => format!(" ({} {word}s)", number / unit),
        None => String::new(),
    }
}

/// Keys that do nothing, by what is said of them.
fn idle(page: &mut String) -> Result<()> {
    page.push_str(
        "\n## Keys without effect\n\nFiles may hold them. The server names them with the reason when it starts.\n\n",
    );
    let scopes = [
        Scope::Broker,
        Scope::Topic,
        Scope::Group,
        Scope::ClientMetrics,
    ];
    let mut reasons: BTreeMap<&str, BTreeMap<&str, Scope>> = BTreeMap::new();
    for scope in scopes {
        for key in keys(scope) {
            if !has_effect(scope, key.name()) {
                let reason = documentation(scope, key.name()).unwrap_or_default();
                let names = reasons.entry(reason).or_default();
                names.entry(key.name()).or_insert(scope);
            }
        }
    }
    for (reason, names) in reasons {
        let reason = reason.strip_prefix("No effect: ").unwrap_or(reason);
        let mut letters = reason.chars();
        let first = letters.next().map(|c| c.to_uppercase().to_string());
        let reason = first.unwrap_or_default() + letters.as_str();
        wrapped(page, &format!("- {}\\", escaped(&reason)), "  ")?;
        let names: Vec<String> = names
            .iter()
            .map(|(name, scope)| match scope {
                Scope::Broker => format!("`{name}`"),
                scope => format!("`{name}` ({scope})"),
            })
            .collect();
        wrapped(page, &format!("  {}", names.join(", ")), "  ")?;
    }
    Ok(())
}

/// What Markdown would take for its own.
fn escaped(text: &str) -> String {
    text.replace('*', "\\*")
        .replace('<', "&lt;")
        .replace("__", "\\_\\_")
}

/// Breaks lines between words. Those after the first begin with the indent.
fn wrapped(page: &mut String, text: &str, indent: &str) -> Result<()> {
    let mut line = String::new();
    for word in text.split(' ') {
        if line.len() + word.len() > WIDTH && !line.trim().is_empty() {
            writeln!(page, "{}", line.trim_end())?;
            line = indent.to_owned();
        }
        line.push_str(word);
        line.push(' ');
    }
    writeln!(page, "{}", line.trim_end())?;
    Ok(())
}
