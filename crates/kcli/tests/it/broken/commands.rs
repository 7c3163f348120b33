//! The reading commands of kcli in an outage: each prints what is available, and reports what is not.

use std::fs::{self, File};

use testkit::{eventually, ok_if};

use super::{
    BrokenCluster, CLASSIC_GROUP, CONSUMER_GROUP, LOST_GROUP, LOST_TRANSACTION, Outage, RECORDS,
    REPLICATED, SHARE_GROUP, SPREAD, STREAMS_GROUP, SUBJECT, TRANSACTION, concurrently,
};

/// kcli waits a third of this for a broker that is down.
const TIMEOUT_MS: u32 = 9000;
/// The number of commands that run at once.
const LANES: usize = 20;
const NO_QUORUM: &str = "the controllers are not responding";

/// The commands and groups of commands that have no case, by reason.
const WITHOUT_CASE: &[&str] = &[
    // They change the cluster.
    "acl create, acl delete, balance heal, broker decommission, broker drain, broker maintenance, broker resume, \
     cluster grow, cluster maintenance, cluster replace, cluster roll, cluster upgrade, config append, config remove, \
     config set, config unset, drill, group delete, group delete-offsets, group redrive, group reset, group rewind, \
     partition cancel, partition elect-preferred, partition elect-unclean, partition move, partition rebalance, \
     partition set-replication-factor, partition transfer, partition unpin, partition unthrottle, perf produce, produce, \
     quorum add-voter, quorum remove-voter, quota create, quota delete, reassign, registry schema register, \
     registry subject delete, remote flush, remote take-over, token create, token delete, token renew, \
     topic add-partitions, topic create, topic delete, topic produce, topic trim, txn abort, user create, user delete",
    // They need no cluster, or two.
    "cheat, compat install, debug dump-log, debug error, dev, generate, help, migrate, mirror, profile, \
     security certify, security init, version",
    // They are other names of commands.
    "cluster config, schema, security acl, topic consume",
    // It has no case for a hanging broker, for which it advises a longer timeout.
    "perf consume",
];

/// A command line and what it must result in. Runs of blanks in its output count as one.
#[derive(Debug)]
struct Case {
    line: String,
    status: i32,
    stdout: Vec<String>,
    stderr: Vec<String>,
    /// An error that is as correct as the result.
    alternative: Option<&'static str>,
}

#[derive(Default)]
struct Cases(Vec<Case>);

impl Cases {
    fn add(&mut self, line: impl Into<String>, status: i32) -> &mut Case {
        self.0.push(Case {
            line: line.into(),
            status,
            stdout: Vec::new(),
            stderr: Vec::new(),
            alternative: None,
        });
        self.0.last_mut().expect("just added")
    }

    /// A command that fails with 1 and this report if `is_partial`, and otherwise succeeds.
    fn add_partial(
        &mut self,
        line: impl Into<String>,
        is_partial: bool,
        report: &str,
    ) -> &mut Case {
        self.add(line, i32::from(is_partial))
            .reports_if(is_partial, report)
    }
}

impl Case {
    fn prints(&mut self, text: impl Into<String>) -> &mut Self {
        self.stdout.push(text.into());
        self
    }

    fn reports(&mut self, text: impl Into<String>) -> &mut Self {
        self.stderr.push(text.into());
        self
    }

    fn reports_if(&mut self, is_expected: bool, text: &str) -> &mut Self {
        self.stderr.extend(is_expected.then(|| text.to_owned()));
        self
    }

    fn run(&self, broken: &BrokenCluster, number: usize) -> Result<(), String> {
        let line = match self
            .line
            .strip_prefix("kafka-")
            .and_then(|rest| rest.split_once(' '))
        {
            Some((tool, options)) => format!(
                "compat run kafka-{tool} --bootstrap-server 127.0.0.1:{},127.0.0.1:{} \
                 --command-config timeout.properties {options}",
                broken.cluster.base_port() + 1,
                broken.cluster.base_port()
            ),
            None => format!("{} --timeout {TIMEOUT_MS}ms", self.line),
        };
        let [stdout, stderr] =
            ["out", "err"].map(|name| broken.cluster.path(&format!("{number}.{name}")));
        let mut command = broken.cluster.command(&line);
        command.stdout(File::create(&stdout).expect("created"));
        command.stderr(File::create(&stderr).expect("created"));
        let mut child = command.spawn().expect("kcli runs");
        let status = eventually(testkit::TIMEOUT, || {
            child.try_wait().expect("a status").ok_or(&line)
        });
        let [stdout, stderr] = [stdout, stderr].map(|path| fs::read_to_string(path).expect("text"));
        let has_all = |output: &str, texts: &[String]| {
            let words = output.split_whitespace().collect::<Vec<_>>().join(" ");
            texts.iter().all(|text| words.contains(text))
        };
        if !status.success() && self.alternative.is_some_and(|error| stderr.contains(error)) {
            return Ok(());
        }
        if status.code() == Some(self.status)
            && has_all(&stdout, &self.stdout)
            && has_all(&stderr, &self.stderr)
            && !stderr.contains("allow more time")
        {
            return Ok(());
        }
        Err(format!("expected {self:?}\ngot {status}\n{stdout}{stderr}"))
    }
}

pub(super) fn check(broken: &BrokenCluster) {
    let properties =
        format!("default.api.timeout.ms={TIMEOUT_MS}\nrequest.timeout.ms={TIMEOUT_MS}");
    fs::write(broken.cluster.path("timeout.properties"), properties).expect("written");
    let manifest = format!("topics:\n  - name: {SPREAD}\n    partitions: 3\n");
    fs::write(broken.cluster.path("manifest.yaml"), manifest).expect("written");
    if unfenced(broken).is_none() {
        // The metadata lists a fenced broker for a few more seconds.
        eventually(testkit::TIMEOUT, || {
            let outcome = broken.cluster.kcli("debug listeners");
            ok_if(outcome.status == 0, outcome)
        });
    }
    if broken.outage == Outage::NoQuorum {
        describe_group_without_offsets(broken);
    }
    let mut cases = Cases::default();
    // The slowest come first, so that they are in different lanes.
    cases.add("debug bundle", 0).prints("cluster/health.json");
    controllers(&mut cases, broken);
    groups(&mut cases, broken);
    transactions(&mut cases, broken);
    topics(&mut cases, broken);
    brokers(&mut cases, broken);
    metadata(&mut cases);
    if broken.outage == Outage::OfflinePartition {
        unknown_names(&mut cases);
    }
    assert_all_commands_are_covered(&cases.0);
    let lanes: Vec<usize> = (0..LANES).collect();
    concurrently(&lanes, |lane| {
        let own = cases.0.iter().enumerate().skip(*lane).step_by(LANES);
        let failures = own.filter_map(|(number, case)| case.run(broken, number).err());
        let failures: Vec<_> = failures.collect();
        if failures.is_empty() {
            Ok(())
        } else {
            Err(failures.join("\n"))
        }
    });
}

/// A coordinator returns no offsets while a dead broker is in its ISR. This runs alone, because the group's description
/// also waits for the ISR after the first request for its offsets.
fn describe_group_without_offsets(broken: &BrokenCluster) {
    let line = format!("group describe {CLASSIC_GROUP} -o json --timeout {TIMEOUT_MS}ms");
    let groups = broken.cluster.kcli(&line).exits(1).json();
    assert_eq!(groups[0]["state"], "Empty", "{groups}");
    assert!(
        groups[0]["partitions"].is_null() && groups[0]["error"].is_object(),
        "{groups}"
    );
}

/// A test of kcli keeps `commands.txt` equal to the command tree.
fn assert_all_commands_are_covered(cases: &[Case]) {
    let lines = include_str!("../../promises/commands.txt").lines();
    let commands: Vec<&str> = lines
        .filter_map(|line| Some(line.strip_prefix("kcli ")?.split_once(':')?.0))
        .collect();
    let is_within =
        |line: &str, command: &str| format!("{line} ").starts_with(&format!("{command} "));
    let mut uncovered = commands.clone();
    uncovered.retain(|command| {
        let has_subcommands = commands
            .iter()
            .any(|other| other != command && is_within(other, command));
        let mut exempt = WITHOUT_CASE.iter().flat_map(|list| list.split(", "));
        !has_subcommands
            && *command != "compat run"
            && !exempt.any(|group| is_within(command, group))
            && !cases.iter().any(|case| is_within(&case.line, command))
    });
    assert!(
        uncovered.is_empty(),
        "add a case, or a reason for none: {uncovered:?}"
    );
}

/// The broker that is down or hangs without being fenced, if there is one.
fn unfenced(broken: &BrokenCluster) -> Option<i32> {
    match broken.outage {
        Outage::NoQuorum => Some(3),
        Outage::HangingBroker => Some(2),
        Outage::OfflinePartition | Outage::CoordinatorDown => None,
    }
}

/// Commands that only the active controller can answer.
fn controllers(cases: &mut Cases, broken: &BrokenCluster) {
    for (line, status, text) in [
        ("balance plan", 0, "Planned by controller"),
        ("balance status", 0, "BROKER"),
        ("partition status", 0, "PARTITION"),
        ("quorum replication", 0, "leader"),
        ("quorum status", 0, "voters 1,2,3"),
        ("quorum voters", 0, "leader"),
        ("whatif any", 10, "broker"),
        ("whatif lose 1", 10, SPREAD),
        ("whatif stop 1", 10, SPREAD),
        ("whatif add 1", 0, "BROKER"),
        ("whatif grow 10", 0, "BROKER"),
        ("whatif remove 3", 10, "2 brokers would remain"),
    ] {
        if broken.outage == Outage::NoQuorum {
            cases.add(line, 3).reports(NO_QUORUM);
        } else {
            // If node 2 was the active controller, its successor starts without load reports.
            let unreported = (line == "whatif grow 10").then_some("after its next load report");
            cases.add(line, status).prints(text).alternative = unreported;
        }
    }
    let apply = "apply --check -f manifest.yaml";
    let check = format!("registry schema check {SUBJECT} schema.avsc");
    if broken.outage == Outage::NoQuorum {
        cases
            .add(apply, 3)
            .reports("a majority of the controllers may be down");
        cases.add(check, 3).reports(NO_QUORUM);
    } else {
        cases.add(apply, 0).reports("the cluster matches the file");
        cases.add(check, 0).prints("would accept");
    }
}

fn groups(cases: &mut Cases, broken: &BrokenCluster) {
    let is_partial = broken.has_lost_coordinator();
    let coordinator = unfenced(broken).unwrap_or(2);
    let missing = &format!("groups of broker {coordinator} are missing");
    let list = cases.add_partial("group list", is_partial, missing);
    for group in [CLASSIC_GROUP, CONSUMER_GROUP, SHARE_GROUP, STREAMS_GROUP] {
        list.prints(group);
    }
    cases
        .add_partial("kafka-consumer-groups --list", is_partial, missing)
        .prints(CLASSIC_GROUP);
    cases
        .add_partial("kafka-share-groups --list", is_partial, missing)
        .prints(SHARE_GROUP);
    cases
        .add(format!("group inflight {SHARE_GROUP}"), 1)
        .reports("partitions of broker 2 are missing");
    cases
        .add(format!("group describe {SHARE_GROUP}"), 0)
        .prints(format!("{REPLICATED} 0 0 4 10 6"))
        .reports(format!("the end offset of {SPREAD}-1 is unknown"));
    if is_partial {
        cases
            .add(format!("group lag {LOST_GROUP}"), 3)
            .reports(format!("coordinator of group {LOST_GROUP}"))
            .reports(format!("broker {coordinator}"));
    }
    if broken.outage == Outage::NoQuorum {
        cases
            .add("group lag --all", 1)
            .reports(missing)
            .reports(format!("group {CLASSIC_GROUP}"));
        return;
    }
    cases
        .add(format!("group describe {CLASSIC_GROUP}"), 0)
        .prints("at least 18, 1 partition unknown");
    for (line, values) in [
        ("group lag --all", "4 0 - 10 6"),
        ("kafka-consumer-groups --describe --all-groups", "4 10 6"),
    ] {
        cases
            .add_partial(line, is_partial, missing)
            .prints(format!("{CLASSIC_GROUP} {SPREAD} 0 {values}"));
    }
    cases
        .add_partial("group list --sort lag", is_partial, missing)
        .prints("at least 18");
    cases
        .add_partial(
            format!("topic describe {REPLICATED} --section groups"),
            is_partial,
            missing,
        )
        .prints(format!("{CLASSIC_GROUP} Empty 0 1 6"));
}

fn transactions(cases: &mut Cases, broken: &BrokenCluster) {
    let describe = format!("txn describe {TRANSACTION} {LOST_TRANSACTION}");
    cases
        .add("txn producers", 1)
        .prints(format!("{SPREAD} 0"))
        .reports("error");
    if broken.outage == Outage::NoQuorum {
        cases.add("txn list", 3).reports("kcli cluster health");
        cases
            .add(describe, 1)
            .reports(format!("transactional id {LOST_TRANSACTION}"));
        return;
    }
    let is_partial = broken.has_lost_coordinator();
    for line in ["txn list", "kafka-transactions list"] {
        cases
            .add_partial(line, is_partial, "transactions of broker 2 are missing")
            .prints(TRANSACTION);
    }
    let lost = format!("coordinator of transactional id {LOST_TRANSACTION}");
    cases
        .add_partial(describe, is_partial, &lost)
        .prints(format!("{TRANSACTION} CompleteCommit"));
}

fn topics(cases: &mut Cases, broken: &BrokenCluster) {
    let lacks_quorum = broken.outage == Outage::NoQuorum;
    for (line, row) in [
        (
            format!("topic offsets {SPREAD}"),
            format!("{SPREAD} 0 0 10 10"),
        ),
        (
            format!("kafka-get-offsets --topic {SPREAD}"),
            format!("{SPREAD}:0:10"),
        ),
    ] {
        let case = cases.add(line, 1).prints(row);
        for partition in broken.lost_partitions() {
            case.reports(format!("{SPREAD}-{partition}"));
        }
    }
    cases
        .add(format!("audit {SPREAD} -p 0 -p 1"), 10)
        .prints("1 - - - - - - incomplete")
        .reports(format!("{SPREAD}-1 on broker 2 was not compared"));
    cases
        .add("topic list --sort size", 1)
        .reports("offsets and sizes of broker 2 are missing");
    cases
        .add(format!("consume {SPREAD} --from-beginning -n {RECORDS}"), 0)
        .prints(["1"; RECORDS].join(" "));
    // The controller alone decides which broker leads, so a hanging leader is shown until it is fenced.
    let has_offline = broken.outage != Outage::HangingBroker;
    if has_offline {
        cases
            .add(format!("perf consume {SPREAD}"), 3)
            .reports("list offsets");
    }
    for (line, text, offline) in [
        ("topic list".to_owned(), REPLICATED, "without leader"),
        (
            format!("topic describe {SPREAD}"),
            "partitions 3",
            "NO LEADER",
        ),
        ("topic describe --unavailable".to_owned(), "", "NO LEADER"),
        ("partition list".to_owned(), REPLICATED, "NO LEADER"),
        ("cluster info".to_owned(), "cluster id", "fenced"),
    ] {
        let case = cases.add(line, 0).reports_if(lacks_quorum, NO_QUORUM);
        case.prints(if has_offline { offline } else { text });
    }
    cases
        .add(format!("kafka-topics --describe --topic {SPREAD}"), 0)
        .prints("Partition: 0 Leader: 1");
    cases
        .add_partial("export", lacks_quorum, "reassignments are unknown")
        .prints(SPREAD);
}

fn brokers(cases: &mut Cases, broken: &BrokenCluster) {
    let silent = unfenced(broken);
    let down = silent.unwrap_or(2);
    let named = &format!("broker {down}");
    let status = if silent.is_some() {
        "no answer"
    } else {
        "fenced"
    };
    cases.add("broker list", 0).prints(status);
    cases.add("broker describe 1", 0).prints("status up");
    cases
        .add(
            format!("broker describe {down} -o jsonl"),
            i32::from(silent.is_some()),
        )
        .prints(r#""logDirs":null"#)
        .reports("log directories");
    cases
        .add("broker logdirs", i32::from(silent.is_some()))
        .prints("online")
        .reports(named);
    cases
        .add_partial("kafka-log-dirs --describe", silent.is_some(), named)
        .prints(r#"{"broker":1,"#);
    cases
        .add_partial(
            "kafka-configs --describe --entity-type brokers",
            silent.is_some(),
            named,
        )
        .prints("Dynamic configs for broker 1");
    cases
        .add("broker connections --interval 100ms", 1)
        .prints("kcli")
        .reports(named);
    cases.add("cluster cost", 1).prints("disks").reports(named);
    cases.add("cluster doctor", 10).prints("BAD health");
    cases
        .add("debug listeners", if silent.is_some() { 3 } else { 0 })
        .prints("reachable");
    cases.add("events", 0).prints("topicCreated").reports(named);
    cases
        .add(format!("history topic/{SPREAD}"), 0)
        .prints("topicCreated")
        .reports(named);
    let health = cases
        .add("cluster health", 10)
        .prints("unhealthy")
        .reports(named);
    if broken.outage == Outage::NoQuorum {
        health.reports(format!(
            "topic {SPREAD}: partitions 1, 2 have no leader (fenced: broker 2; unreachable: broker 3)"
        ));
    }
    for line in ["remote check", "remote status", "topic restore --list"] {
        cases.add(line, 1).reports("has no bucket");
    }
}

/// Commands that any live broker answers in full, or rejects because the cluster lacks the feature.
fn metadata(cases: &mut Cases) {
    for (line, text) in [
        ("broker config 1".to_owned(), "broker.id 1"),
        ("cluster features".to_owned(), "raudal.version"),
        ("cluster id".to_owned(), ""),
        (
            format!("config describe topic/{SPREAD} --all"),
            "retention.ms",
        ),
        (
            format!("config get group/{LOST_GROUP}"),
            "share.auto.offset.reset",
        ),
        ("debug api-versions".to_owned(), "Produce"),
        ("quota explain ana".to_owned(), ""),
        ("quota list".to_owned(), "USER"),
        ("user list".to_owned(), "USER"),
        ("registry config".to_owned(), "BACKWARD"),
        ("registry mode".to_owned(), "READWRITE"),
        (format!("registry schema get {SUBJECT}"), "string"),
        (format!("registry schema diff {SUBJECT} 1 1"), ""),
        (format!("registry subject describe {SUBJECT}"), "AVRO"),
        ("registry subject list".to_owned(), SUBJECT),
    ] {
        cases.add(line, 0).prints(text);
    }
    cases.add("acl list", 1).reports("SECURITY_DISABLED");
    cases
        .add(format!("acl explain ana read topic {SPREAD}"), 1)
        .reports("SECURITY_DISABLED");
    cases
        .add("token list", 4)
        .reports("DELEGATION_TOKEN_REQUEST_NOT_ALLOWED");
}

/// A name that does not exist is an error, and a filter that matches nothing gets a warning.
fn unknown_names(cases: &mut Cases) {
    for (line, status, meant) in [
        ("topic describe klicks orders", 1, SPREAD),
        ("topic offsets klicks", 1, SPREAD),
        ("group lag shiping", 1, CLASSIC_GROUP),
        ("txn describe chekout", 1, TRANSACTION),
        ("topic list --regex klicks", 0, SPREAD),
        ("txn list --regex check", 0, TRANSACTION),
        ("history topic/klicks", 0, SPREAD),
    ] {
        cases
            .add(line, status)
            .reports(format!("did you mean {meant}?"));
    }
    cases
        .add("partition list --leader 9", 1)
        .reports("available brokers: 1, 2, 3");
}
