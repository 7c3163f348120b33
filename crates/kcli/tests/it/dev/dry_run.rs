//! Every command of kcli with `--dry-run --yes`, on a cluster where it would otherwise change something.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::hash::{DefaultHasher, Hash as _, Hasher as _};
use std::io::Write as _;
use std::path::Path;
use std::process::Stdio;

use rustix::process::{Pid, Signal, kill_process};
use serde_json::json;
use testkit::{eventually, ok_if};

use super::background::BackgroundKcli;
use super::mirror::{self, wait_for};
use crate::cluster::{Cluster, Outcome};

/// Otherwise leaders move by themselves.
const IDLE: &str = "-c auto.leader.rebalance.enable=false";

/// Commands whose output shows the metadata.
const METADATA: &[&str] = &[
    "export",
    "export {secure}",
    "partition list --columns partition,leader,replicas",
    "partition unpin --all --dry-run",
    "cluster features",
    "quorum voters -o name",
    "broker list -o name",
    "config describe group/workers",
    "config describe broker-logger/1",
    "user list",
    "token list {secure}",
];

/// `{secure}` stands for the options that select the second cluster.
const SETUP: &str = "\
topic create t --replica-assignment 1:2:3,2:3:4 -c segment.bytes=1048576 -c leader.replication.throttled.replicas=0:1
topic create jobs dlq.jobs -p 1 -c errors.deadletterqueue.group.enable=true
topic create tiered deleted -p 1 -c remote.storage.enable=true
produce t lines -p 0
produce jobs lines
produce tiered lines
produce deleted lines
remote flush
topic delete deleted -y
partition move t/1 2,4,3
group reset readers --topics t/0 --to 1 -y
group reset workers --share --topics jobs --to start -y
config set group/workers errors.deadletterqueue.topic.name=dlq.jobs
consume jobs --share-group workers -n 1 --acknowledge reject
acl create ana write topic t
quota create user ana produce=1MB/s
user create ana --generate
schema register t-value v1.avsc
schema register t-value v2.avsc
profile create old -b 127.0.0.1:1
security init k1.invalid
topic create orders promoted renamed unmoved -p 1 {secure}
produce orders lines {secure}
produce renamed lines {secure}
group reset shipping --topics orders --to 1 -y {secure}
group reset first --topics renamed --to 1 -y {secure}
group reset second --topics renamed --to 2 -y {secure}";

const OUTAGE: &str = "\
topic create lost --replica-assignment 4
broker drain 2 --no-wait
dev stop 4
partition move t/0 1,3,4 --no-wait";

/// The cluster under test, and a secured one that has the delegation tokens and is the source of mirrors and migrations.
struct DryRunFixture {
    cluster: Cluster,
    source: Cluster,
    /// What the placeholders in command lines stand for.
    placeholders: Vec<(&'static str, String)>,
}

pub(crate) fn dry_run_changes_nothing_in_any_command(binary: &Path) {
    let table = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/it/dev/dry_run.txt");
    let table = fs::read_to_string(table).expect("the table");
    let missing = commands_without_entry(&table);
    assert!(missing.is_empty(), "dry_run.txt lacks {missing:?}");
    let (healthy, degraded) = table.split_once("---\n").expect("two parts");

    let fixture = DryRunFixture::start(binary);
    fixture.assert_changes_nothing(healthy);
    fixture.run_all(OUTAGE);
    fixture.assert_changes_nothing(degraded);
}

/// The expectation and the command line of each entry.
fn entries(table: &str) -> impl Iterator<Item = (&str, &str)> {
    let lines = table.lines().filter(|line| !line.starts_with('#'));
    let entries = lines.filter_map(|line| line.split_once(' '));
    entries.map(|(expected, line)| (expected, line.trim()))
}

/// kcli's man pages come from its command tree, and their names are the words of a command with hyphens between them.
fn commands_without_entry(table: &str) -> Vec<String> {
    let scratch = Cluster::new(1);
    scratch.kcli("generate man --dir pages").ok();
    let mut listed = BTreeSet::new();
    for (_, line) in entries(table) {
        let words: Vec<&str> = line.split(' ').collect();
        listed
            .extend((1..=words.len()).map(|count| format!("kcli-{}.1", words[..count].join("-"))));
    }
    let pages = fs::read_dir(scratch.path("pages")).expect("the pages");
    let names = pages.map(|page| page.expect("a page").file_name());
    let names: Vec<String> = names.map(|name| name.display().to_string()).collect();
    assert!(names.iter().any(|name| name == "kcli-topic-create.1"));
    let is_missing = |name: &String| name != "kcli.1" && !listed.contains(name);
    names.into_iter().filter(is_missing).collect()
}

impl DryRunFixture {
    fn start(binary: &Path) -> Self {
        let (cluster, source) = (Cluster::new(4), Cluster::new(1));
        mirror::start(&cluster, binary, &format!("--tiered --registry {IDLE}"));
        let start = source.start_line(binary);
        // A group that its only member has left during the initial delay would be written when the delay ends.
        let groups = "-c offsets.topic.num.partitions=1 -c group.initial.rebalance.delay.ms=0";
        let line = format!("{start} --secure {groups} {IDLE}");
        source.kcli(&line).ok();
        let address = |cluster: &Cluster| format!("127.0.0.1:{}", cluster.base_port());
        let (from, login) = (address(&source), source.path("dev/admin.properties"));
        let file = login.display();
        let placeholders = vec![
            ("{address}", address(&cluster)),
            ("{server}", binary.display().to_string()),
            ("{secure}", format!("-b {from} --command-config {file}")),
            ("{source}", format!("--from {from} --from-config {file}")),
        ];
        let mut fixture = Self {
            cluster,
            source,
            placeholders,
        };
        fixture.write_files(&fs::read_to_string(login).expect("the login"));
        fixture.run_all(SETUP);
        let token = fixture.kcli("token create {secure} -o json").ok().json();
        let token = token["token"].as_str().expect("an ID").to_owned();
        fixture.placeholders.push(("{token}", token));
        fixture.run_mirrors();
        fixture.leave_a_transaction_open();
        fixture.wait_for_output("consume dlq.jobs --from-beginning -e -f %o", "0");
        fixture
    }

    fn write_files(&self, login: &str) {
        let write = |name: &str, text: &str| {
            fs::write(self.cluster.path(name), self.expand(text)).expect("written");
        };
        write("lines", "a\nb\nlast\n");
        write("group.properties", "group.id=readers\n");
        write("cluster.yaml", "topics:\n- name: applied\n");
        for count in 1..=3 {
            let symbols = &["A", "B", "C"][..count];
            let schema = json!({ "type": "enum", "name": "E", "symbols": symbols });
            write(&format!("v{count}.avsc"), &schema.to_string());
        }
        let id = self.kcli("cluster id").ok().stdout;
        let report = json!({ "version": 1, "clusterId": id.trim(), "topic": "t", "run": "1", "partitions": [] });
        write("drill.json", &report.to_string());
        for (name, [from, to], settings) in [
            (
                "mm2",
                ["A", "B"],
                "topics=orders,promoted\npreserve.offsets=true\nB->A.enabled=true",
            ),
            ("renaming", ["C", "D"], "topics=renamed"),
        ] {
            let login = login.lines().filter(|line| line.contains('='));
            let login: Vec<String> = login.map(|line| format!("{from}.{line}")).collect();
            let flow = format!(
                "clusters={from},{to}\n{from}->{to}.enabled=true\n{to}.bootstrap.servers={{address}}"
            );
            let login = login.join("\n");
            write(
                name,
                &format!(
                    "{flow}\n{login}\nreplication.factor=3\nemit.heartbeats.enabled=false\n{settings}\n"
                ),
            );
        }
    }

    /// Leaves copies, a promoted topic and a flow that a failover has stopped.
    fn run_mirrors(&self) {
        let mut mirrors = ["mirror run mm2", "mirror run renaming"]
            .map(|line| BackgroundKcli::start(&self.cluster, line));
        self.wait_for_output("consume orders --from-beginning -e", "last");
        self.wait_for_output("consume C.renamed --from-beginning -e", "last");
        self.kcli("mirror promote mm2 --from A -t promoted -y").ok();
        // A killed member would stay in its group, and expire during the test.
        for BackgroundKcli { child, .. } in &mut mirrors {
            kill_process(Pid::from_child(child), Signal::TERM).expect("it runs");
            assert!(child.wait().expect("it ends").success());
        }
        self.kcli("mirror failover renaming --from C -g first").ok();
    }

    fn leave_a_transaction_open(&self) {
        let line = "produce t -p 1 --transactional-id open --transaction-timeout 15m";
        let mut producer = BackgroundKcli::spawn(self.cluster.command(line).stdin(Stdio::piped()));
        let input = producer.child.stdin.as_mut().expect("piped");
        input.write_all(b"undecided\n").expect("kcli reads");
        self.wait_for_output("consume t -p 1 --from-beginning -e", "undecided");
    }

    fn expand(&self, text: &str) -> String {
        let placeholders = self.placeholders.iter();
        placeholders.fold(text.to_owned(), |text, (name, value)| {
            text.replace(name, value)
        })
    }

    fn kcli(&self, line: &str) -> Outcome {
        let profiles = self.cluster.path("config").display().to_string();
        let variables = [("XDG_CONFIG_HOME", profiles.as_str())];
        self.cluster.kcli_with(&self.expand(line), &variables)
    }

    fn run_all(&self, lines: &str) {
        for line in lines.lines() {
            self.kcli(line).ok();
        }
    }

    fn wait_for_output(&self, line: &str, text: &str) {
        wait_for(line, || self.kcli(line).stdout.contains(text));
    }

    fn assert_changes_nothing(&self, table: &str) {
        let before = eventually(testkit::TIMEOUT, || {
            let state = self.state();
            ok_if(state == self.state(), state)
        });
        let mut faults = Vec::new();
        for (expected, line) in entries(table) {
            let (outcome, usage_status) = match line.split_once(' ') {
                Some((tool, options)) if tool.starts_with("kafka-") => {
                    let server = "--bootstrap-server {address}";
                    // This tool takes the address after its subcommand.
                    let words = match tool {
                        "kafka-cluster" => format!("{options} {server}"),
                        _ => format!("{server} {options}"),
                    };
                    (
                        self.kcli(&format!("compat run {tool} {words} --dry-run")),
                        1,
                    )
                }
                _ => (self.kcli(&format!("--dry-run --yes {line}")), 2),
            };
            let error = outcome.stderr.lines().next().unwrap_or_default();
            let is_expected = match expected {
                // 10 is a complete report of something unhealthy.
                "reads" => matches!(outcome.status, 0 | 10),
                "previews" => {
                    outcome.status == 0 && !(outcome.stdout.is_empty() && error.is_empty())
                }
                "rejects" => outcome.status == usage_status && error.contains("--dry-run"),
                other => panic!("unknown expectation {other}"),
            };
            if !is_expected {
                faults.push(format!("{expected} {line}: {outcome:?}"));
            }
        }
        let after = self.state();
        for name in before.keys().chain(after.keys()).collect::<BTreeSet<_>>() {
            let (before, after) = (before.get(name), after.get(name));
            if before != after {
                faults.push(format!("{name} changed from {before:?} to {after:?}"));
            }
        }
        assert!(faults.is_empty(), "{}", faults.join("\n"));
    }

    /// Everything that a command could change. The offsets of the internal topics cover committed offsets, share state,
    /// transactions and schemas.
    fn state(&self) -> BTreeMap<String, String> {
        let mut state = BTreeMap::new();
        for line in METADATA {
            state.insert((*line).to_owned(), self.kcli(line).ok().stdout);
        }
        for cluster in ["", "{secure}"] {
            // The history has every administrative change, with the principal that made it.
            let events = self.kcli(&format!("events -n 10000 -o jsonl {cluster}"));
            let events = events.ok().stdout;
            let changes = events.lines().filter(|event| event.contains("User:"));
            state.extend(changes.map(|event| (event.to_owned(), "recorded".to_owned())));
            let topics = self.kcli(&format!("topic list --internal -o name {cluster}"));
            let topics = topics.ok().stdout.replace("lost\n", "");
            let offsets = self.kcli(&format!("topic offsets {topics} {cluster}"));
            state.insert(format!("the offsets {cluster}"), offsets.ok().stdout);
        }
        state.insert("the processes".to_owned(), self.kcli("dev status").stdout);
        for cluster in [&self.cluster, &self.source] {
            add_files(&cluster.path(""), &mut state);
        }
        state
    }
}

/// Adds each file with a hash of its contents, except for those that the servers write.
fn add_files(dir: &Path, state: &mut BTreeMap<String, String>) {
    for entry in fs::read_dir(dir).expect("a directory") {
        let path = entry.expect("an entry").path();
        if ["data", "bucket", "server.log"]
            .iter()
            .any(|name| path.ends_with(name))
        {
            continue;
        }
        let mut hasher = DefaultHasher::new();
        if path.is_dir() {
            add_files(&path, state);
        } else if path.is_file() {
            fs::read(&path).expect("a file").hash(&mut hasher);
        }
        state.insert(path.display().to_string(), hasher.finish().to_string());
    }
}
