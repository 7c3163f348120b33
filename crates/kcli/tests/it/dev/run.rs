//! `kcli dev run`, and `kcli dev start` on free ports.

#[path = "../../../../../tests/examples/rust/cluster.rs"]
mod example;

use std::fs;
use std::io::{BufRead as _, BufReader};
use std::os::unix::process::CommandExt as _;
use std::path::Path;
use std::process::{Child, Command, Stdio};

use assert_cmd::assert::OutputAssertExt as _;
use lab::cluster::ProcessIdentity;
use rustix::process::{Pid, Signal, kill_process, kill_process_group};
use tempfile::TempDir;
use testkit::{TIMEOUT, eventually, ok_if};

use self::example::TestCluster;
use crate::cluster::Cluster;

const KCLI: &str = env!("CARGO_BIN_EXE_kcli");

/// A working directory with its own `TMPDIR`. All processes of a run inherit that variable.
struct Workspace<'a> {
    dir: TempDir,
    binary: &'a Path,
}

impl<'a> Workspace<'a> {
    fn new(binary: &'a Path) -> Self {
        let dir = tempfile::tempdir().expect("a folder");
        fs::create_dir(dir.path().join("t mp")).expect("a folder");
        Self { dir, binary }
    }

    /// A shell in which `run` replaces the shell with `kcli dev run`.
    fn shell(&self, script: &str) -> Command {
        let prelude = r#"PATH=${0%/*}:$PATH; run() { exec kcli dev run --raudal "$SERVER" --timeout 120s "$@"; }"#;
        let mut shell = Command::new("sh");
        shell
            .args(["-ec", &format!("{prelude}\n{script}"), KCLI])
            .current_dir(&self.dir);
        shell
            .env("SERVER", self.binary)
            .env("TMPDIR", self.dir.path().join("t mp"));
        shell
    }

    /// Starts a script in its own process group, and waits until it prints `ready`.
    fn spawn(&self, script: &str) -> Child {
        let child = self
            .shell(script)
            .process_group(0)
            .stdout(Stdio::piped())
            .spawn();
        let mut child = child.expect("a shell");
        let mut lines = BufReader::new(child.stdout.as_mut().expect("a pipe")).lines();
        assert!(lines.any(|line| line.expect("text") == "ready"));
        child
    }

    /// Fails with the numbers of processes and files, unless there are none.
    fn check_clean(&self) -> Result<[usize; 2], [usize; 2]> {
        let temporary = self.dir.path().join("t mp");
        let processes = ProcessIdentity::find_marked(&["TMPDIR"], &temporary);
        let counts = [
            processes.len(),
            fs::read_dir(temporary).expect("a folder").count(),
        ];
        ok_if(counts == [0, 0], counts)
    }
}

pub(super) fn run_passes_on_streams_and_exit_codes_and_keeps_logs(binary: &Path) {
    let workspace = Workspace::new(binary);
    let rival = std::net::TcpListener::bind("127.0.0.1:0").expect("a port");
    let address = rival.local_addr().expect("an address");
    let port_in_use = format!("-c schema.registry.listeners=http://{address} -- cat");
    let serving = Some("serving clients");
    // The last column is a text of the log that is kept.
    for (arguments, code, stdout, logged) in [
        ("-- cat", 0, "input\n", None),
        ("-- sh -c 'cat; exit 42'", 42, "input\n", serving),
        ("-- sh -c 'kill -9 $$'", 137, "", serving),
        ("-- ./missing", 127, "", None),
        ("--", 2, "", None),
        ("-- /", 126, "", None),
        ("-c num.partitions=x -- cat", 1, "", None),
        (&port_in_use, 1, "", Some("in use")),
        ("--profile production -- cat", 2, "", None),
    ] {
        let script = format!("echo input | run --brokers 1 {arguments}");
        let run = workspace.shell(&script).assert().code(code).stdout(stdout);
        if let Some(text) = logged {
            let stderr = String::from_utf8_lossy(&run.get_output().stderr);
            let (_, dir) = stderr.split_once("logs are kept in ").expect(&stderr);
            let dir = Path::new(dir.trim_end());
            let log = fs::read_to_string(dir.join("node-1.log")).expect("the log");
            assert!(log.contains(text), "{log}");
            fs::remove_dir_all(dir).expect("the logs are removed");
        }
        workspace.check_clean().expect(arguments);
    }
}

pub(super) fn run_warns_about_a_misspelled_config(binary: &Path) {
    let workspace = Workspace::new(binary);
    let shell = |script| workspace.shell(script).assert().success();
    shell("run --brokers 1 -c num.partitions=3 -- true").stderr("");
    let misspelled = shell("run --brokers 1 -c num.partition=3 -- true");
    let stderr = String::from_utf8_lossy(&misspelled.get_output().stderr);
    assert!(stderr.contains("did you mean num.partitions?"), "{stderr}");
}

pub(super) fn run_passes_on_signals(binary: &Path) {
    let workspace = Workspace::new(binary);
    for signal in [Signal::INT, Signal::TERM] {
        let mut kcli = workspace.spawn(
            r#"run --brokers 1 -- sh -c 'trap "kcli topic create teardown && exit 7" INT TERM
                sleep 300 & echo ready; wait'"#,
        );
        kill_process(Pid::from_child(&kcli), signal).expect("it runs");
        assert_eq!(kcli.wait().expect("it exits").code(), Some(7));
        workspace.check_clean().expect("nothing is left");
    }
}

pub(super) fn run_leaves_nothing_after_sigkill(binary: &Path) {
    let workspace = Workspace::new(binary);
    let run = r#"run --brokers 1 -- sh -ec 'kcli dev kill 1; kcli dev restart 1; kcli dev pause 1
        kcli dev run --raudal "$SERVER" --brokers 1 -- sh -c "sleep 300 & echo ready; wait"'"#;
    let under_parent = format!("{run} & wait");
    for (script, kills_group) in [(run, false), (run, true), (&under_parent, false)] {
        let mut victim = workspace.spawn(script);
        let [processes, clusters] = workspace.check_clean().expect_err("both clusters run");
        assert!(processes >= 8 && clusters == 2, "{processes}, {clusters}");
        let kill = if kills_group {
            kill_process_group
        } else {
            kill_process
        };
        kill(Pid::from_child(&victim), Signal::KILL).expect("it runs");
        victim.wait().expect("it exits");
        eventually(TIMEOUT, || workspace.check_clean());
    }
}

pub(super) fn run_ignores_the_settings_of_other_clusters(binary: &Path) {
    let workspace = Workspace::new(binary);
    let script = r#"
        printf 'bootstrap-server="127.0.0.1:1"\nsecurity.protocol="SASL_SSL"\n' >.kcli.toml
        export KCLI_PROFILE=missing KCLI_COMMAND_CONFIG=missing KCLI_BOOTSTRAP_SERVERS=127.0.0.1:1
        export KCLI_DEV_DIR=missing KAFKA_NUM_PARTITIONS=x SCHEMA_REGISTRY_URL=inherited
        run --brokers 1 --secure --registry --rest-proxy -- sh -ec '
            test "${SCHEMA_REGISTRY_URL%:*}" = http://127.0.0.1
            kcli dev status -o json | grep "restProxyUrl.: .${REST_PROXY_URL:?}"
            kcli topic create once
            kcli dev run --raudal "$SERVER" --brokers 1 -- sh -ec "
                kcli topic create once; ! printenv | grep -e ^SCHEMA_REGISTRY_URL -e ^REST_PROXY_URL"
            kcli topic delete once -y'"#;
    workspace.shell(script).assert().success();
}

pub(super) fn run_serves_a_failover_until_its_input_closes(binary: &Path) {
    let workspace = Workspace::new(binary);
    let cluster = TestCluster::start(&mut workspace.shell("run"));
    let shell = |script| {
        workspace
            .shell(script)
            .envs(&cluster.env)
            .assert()
            .success()
    };
    shell("kcli topic create orders -p 3; echo one | kcli produce orders; kcli dev kill 1");
    let first = cluster.env["KAFKA_BOOTSTRAP_SERVERS"].split(',').next();
    let address = first.expect("a broker").parse().expect("an address");
    let rival = tokio::net::TcpSocket::new_v4().expect("a socket");
    rival.bind(address).expect_err("the port stays reserved");
    shell("kcli consume orders --from-beginning -e").stdout("one\n");
    shell("kcli dev pause 2; kcli dev restart 1");
    drop(cluster);
    workspace.check_clean().expect("nothing is left");
}

pub(super) fn start_base_port_0_selects_free_ports(binary: &Path) {
    let line = format!(
        "dev start --brokers 1 --base-port 0 -o json --raudal {}",
        binary.display()
    );
    let port = |cluster: &Cluster| cluster.kcli(&line).ok().json()["nodes"][0]["port"].as_u64();
    let clusters = [Cluster::new(1), Cluster::new(1)];
    let [first, second] = clusters.each_ref().map(port);
    assert!(first != second && first.min(second) > Some(1024));
    assert_eq!(port(&clusters[0]), first, "a cluster keeps its ports");
}
