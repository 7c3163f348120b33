//! The procedures that `kcli cluster grow` and `replace` print, carried out on a cluster from `kcli security init`.

use std::fs;
use std::path::Path;

use serde_json::Value;
use testkit::{TIMEOUT, eventually, ok_if};

use super::person::Person;
use super::running::Running;
use crate::cluster::{Cluster, Outcome};

const ADMIN: &str = "--command-config cluster/admin.properties";
const FILE: &str = "/etc/raudal/server.properties";
const RESTART: &str = "sudo systemctl restart raudal";
const WIPE: &str = "sudo systemctl stop raudal; rm -r /etc/raudal/*";
const LAX: &str = "allow.everyone.if.no.acl.found";

pub(super) fn each_printed_procedure_works_on_a_secured_cluster(binary: &Path) {
    let cluster = Cluster::new(1);
    let site = SecuredSite {
        person: Person::new(&cluster, binary),
        cluster: &cluster,
    };
    site.start();
    site.admin("topic create t -p 8 -r 1").ok();
    no_file_is_printed_without_permission(&site);
    a_broker_gets_replicas_only_once_it_is_usable(&site);
    site.carry_out("grow voter 127.0.0.5", 5);
    site.admin("partition set-replication-factor t --to 3 --yes")
        .ok();
    a_replacement_votes_only_once_it_is_usable(&site);
    for (kind, id) in [("node", 4), ("voter", 5)] {
        site.person.pastes(id, WIPE);
        site.carry_out(&format!("replace {kind} {id}"), id);
    }
    a_disk_is_added_and_replaced(&site);
    site.admin("cluster health --wait 120s").ok();
    assert_eq!(site.voters(), [1, 2, 3, 5]);
    assert_eq!(site.security_finding()["verdict"], "ok");
}

fn no_file_is_printed_without_permission(site: &SecuredSite<'_>) {
    site.person.types(&format!(
        "kcli {ADMIN} user create ana --password-stdin <<<a-password-for-tests"
    ));
    let admin = fs::read_to_string(site.cluster.path("cluster/admin.properties")).expect("read");
    let login = "sasl.mechanism=SCRAM-SHA-512\nsasl.jaas.config=org.apache.kafka.common.security.scram.\
        ScramLoginModule required username=\"ana\" password=\"a-password-for-tests\";";
    fs::write(site.cluster.path("ana"), admin + login).expect("written");
    site.admin("acl create ana describe cluster").ok();
    let line = "--command-config ana cluster grow node 127.0.0.4 --dry-run";
    let advice = eventually(TIMEOUT, || {
        let outcome = site.cluster.kcli(line);
        ok_if(outcome.status == 0, outcome.stderr)
    });
    assert!(advice.contains("cannot write the node's"), "{advice}");
    assert!(!advice.contains("listeners="), "{advice}");
}

fn a_broker_gets_replicas_only_once_it_is_usable(site: &SecuredSite<'_>) {
    let (interrupted, steps) = site.begin("grow node 127.0.0.4");
    interrupted.kill();
    let (fill_in, start) = (&steps[steps.len() - 2], &steps[steps.len() - 1]);
    for step in &steps[..steps.len() - 2] {
        site.follow(step, 4);
    }
    let rejected = format!("(raudal check-config {FILE} 2>&1 || true) | grep placeholder");
    site.person.pastes(4, &rejected);
    site.follow(fill_in, 4);
    let faulty = format!("echo {LAX}=true >>{FILE}; sed -i 's/^broker.rack/#&/' {FILE}");
    site.person.pastes(4, &faulty);
    site.follow(start, 4);
    site.admin("cluster health --wait 120s --min-brokers 4")
        .ok();
    site.admin("topic create later -p 8 -r 1").ok();
    assert_eq!(site.replica_count(4), 0);
    let line = format!("{ADMIN} cluster grow node 127.0.0.4 --yes --wait 5m");
    let mut growing = Running::start(site.cluster, &line);
    growing.says(LAX);
    assert!(growing.told().contains("it has no broker.rack"));
    let finding = site.security_finding();
    assert_eq!(finding["verdict"], "bad", "{finding}");
    assert!(finding["finding"].to_string().contains("broker 4 differs"));

    // The certificate is not valid for this address.
    let elsewhere = format!(
        "sed -i '/^{LAX}/d; s/^#broker.rack/broker.rack/; s#INTERNAL://127.0.0.4#INTERNAL://127.0.0.6#' {FILE}"
    );
    site.person.pastes(4, &format!("{elsewhere}; {RESTART}"));
    growing.says("cannot connect to the inter-broker listener of broker 4");
    assert_eq!(site.replica_count(4), 0);
    site.admin("topic delete later --yes").ok();

    let corrected = format!("sed -i s/127.0.0.6/127.0.0.4/ {FILE}; {RESTART}");
    site.person.pastes(4, &corrected);
    growing.ends().ok();
    assert!(site.replica_count(4) > 0);

    // The drain of an established broker is the operator's.
    site.admin("broker drain 4 --no-wait").ok();
    eventually(TIMEOUT, || {
        let brokers = site.admin("broker list").stdout;
        ok_if(brokers.contains("draining"), brokers)
    });
    let refused = site.admin("cluster grow node 127.0.0.4 --yes").exits(1);
    assert!(refused.stderr.contains("is not new"), "{}", refused.stderr);
    site.admin("broker resume 4").ok();
}

fn a_replacement_votes_only_once_it_is_usable(site: &SecuredSite<'_>) {
    site.person.pastes(2, WIPE);
    let (mut replacing, steps) = site.begin("replace node 2");
    let (start, preparation) = steps.split_last().expect("steps");
    for step in preparation {
        site.follow(step, 2);
    }
    site.person.pastes(2, &format!("echo {LAX}=true >>{FILE}"));
    site.follow(start, 2);
    replacing.says("stop it now");
    assert_eq!(site.voters(), [1, 3, 5]);
    // An established broker is only reported.
    let refused = site.admin("cluster grow node 127.0.0.2 --yes").exits(10);
    assert!(!refused.stderr.contains("drained"), "{}", refused.stderr);
    site.person
        .pastes(2, &format!("sed -i /^{LAX}/d {FILE}; {RESTART}"));
    replacing.ends().ok();
}

fn a_disk_is_added_and_replaced(site: &SecuredSite<'_>) {
    let disk = site.person.folder("disk2");
    let kcli = format!("kcli {ADMIN} cluster");
    site.person.types(&format!("{kcli} grow disk 3 {disk}"));
    site.admin("cluster health --wait 120s").ok();
    // A directory that cannot be locked is offline.
    let fail =
        format!("sudo systemctl stop raudal; rm -r {disk}; mkdir -p {disk}/.lock; {RESTART}");
    site.person.pastes(3, &fail);
    eventually(TIMEOUT, || {
        let advice = site.admin("cluster replace disk 3 --dry-run").stderr;
        ok_if(advice.contains("mount the new disk"), advice)
    });
    fs::remove_dir_all(&disk).expect("removed");
    site.person.types(&format!("{kcli} replace disk 3"));

    // The file of a node that is down has its other disks, and must not be replaced.
    site.person.pastes(3, "sudo systemctl stop raudal");
    let advice = site.admin("cluster replace disk 3 --dry-run").ok().stderr;
    assert!(!advice.contains(FILE), "{advice}");
    site.person.pastes(3, RESTART);
}

/// Machines on loopback addresses, and their operator.
struct SecuredSite<'a> {
    person: Person<'a>,
    cluster: &'a Cluster,
}

impl SecuredSite<'_> {
    fn start(&self) {
        let init = "security init 127.0.0.1 127.0.0.2 127.0.0.3";
        self.cluster.kcli(init).ok();
        let port = self.cluster.base_port();
        for id in 1..=3 {
            let dir = self.cluster.path(&format!("cluster/node-{id}"));
            let file = fs::read_to_string(dir.join("server.properties")).expect("read");
            let file = file
                .replace(";User:node-2", ";\\\n  User:node-2")
                .replace("://:", &format!("://127.0.0.{id}:"))
                .replace(":9092", &format!(":{port}"))
                .replace(":9093", &format!(":{}", port + 50))
                .replace(":9094", &format!(":{}", port + 100));
            let install = format!(
                "cp {}/*.pem /etc/raudal\ncat >{FILE} <<'END'\n{file}http.listeners=\n\
                 offsets.topic.num.partitions=1\nbroker.rack=r{id}\nEND\n{RESTART}",
                dir.display()
            );
            self.person.pastes(id, &install);
        }
        let path = self.cluster.path("cluster/admin.properties");
        let admin = fs::read_to_string(&path).expect("read");
        fs::write(path, admin.replace(":9092", &format!(":{port}"))).expect("written");
        self.admin("cluster health --wait 120s --min-brokers 3")
            .ok();
    }

    fn admin(&self, line: &str) -> Outcome {
        self.cluster.kcli(&format!("{ADMIN} {line}"))
    }

    fn security_finding(&self) -> Value {
        let findings = self.admin("cluster doctor -o json").json();
        let mut findings = findings.as_array().expect("findings").iter();
        let finding = findings.find(|finding| finding["check"] == "security settings");
        finding.expect("the check has run").clone()
    }

    fn voters(&self) -> Vec<Value> {
        let voters = self.admin("quorum voters -o json").ok().json();
        let voters = voters.as_array().expect("voters").iter();
        voters.map(|voter| voter["nodeId"].clone()).collect()
    }

    fn replica_count(&self, id: i32) -> usize {
        let partitions = self.admin("partition list -o json").ok().json();
        let partitions = partitions.as_array().expect("partitions").iter();
        let replicas = partitions.flat_map(|it| it["replicas"].as_array().expect("replicas"));
        replicas.filter(|replica| **replica == id).count()
    }

    /// Starts a command, and returns the steps that it prints, each as its sentence and its commands.
    fn begin(&self, verb: &str) -> (Running, Vec<(String, String)>) {
        let line = format!("{ADMIN} cluster {verb} --yes --wait 5m");
        let mut running = Running::start(self.cluster, &line);
        running.says(RESTART);
        let (_, text) = running.told().split_once(":\n\n").expect("a heading");
        for (key, value) in self.secrets() {
            assert!(!text.contains(&value), "{key} is disclosed:\n{text}");
        }
        let mut steps: Vec<(String, String)> = Vec::new();
        for paragraph in text.split("\n\n") {
            match steps.last_mut() {
                Some((_, commands)) if !paragraph.starts_with(char::is_numeric) => {
                    paragraph.clone_into(commands);
                }
                _ => steps.push((paragraph.to_owned(), String::new())),
            }
        }
        (running, steps)
    }

    fn carry_out(&self, verb: &str, id: i32) {
        let (running, steps) = self.begin(verb);
        for step in &steps {
            self.follow(step, id);
        }
        running.ends().ok();
    }

    fn follow(&self, (sentence, commands): &(String, String), id: i32) {
        if sentence.contains("On the machine of") {
            self.person.pastes(id, commands);
        } else if sentence.contains("replace each FILL_IN") {
            let path = self
                .cluster
                .path(&format!("machine-{id}/server.properties"));
            let mut file = fs::read_to_string(&path).expect("read");
            for (key, value) in self.secrets() {
                let (_, rest) = file.split_once(&format!("{key}=")).expect("it is named");
                let former = format!("{key}={}", rest.lines().next().expect("a line"));
                file = file.replace(&former, &format!("{key}={value}"));
            }
            let file = file.replace("${FILL_IN:this node's rack}", &format!("r{id}"));
            fs::write(path, file).expect("written");
        } else {
            assert!(!commands.is_empty(), "a step without commands: {sentence}");
            let commands = commands
                .replace("kcli cluster roll", &format!("kcli {ADMIN} cluster roll"))
                .replace("--method ssh", "--method ssh --host k{id}")
                .replace(&format!("127.0.0.{id}:"), &format!("k{id}:"));
            self.person.types(&commands);
        }
    }

    fn secrets(&self) -> [(&'static str, String); 2] {
        let path = self.cluster.path("cluster/node-1/server.properties");
        let file = config::Properties::parse(&fs::read_to_string(path).expect("read"));
        let file = file.expect("a properties file");
        [
            "delegation.token.secret.key",
            "listener.name.clients.plain.sasl.jaas.config",
        ]
        .map(|key| (key, file.get(key).expect("generated").to_owned()))
    }
}
