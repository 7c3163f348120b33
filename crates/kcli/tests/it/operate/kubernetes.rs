//! `--method kubectl`, against the stand-in for kubectl in this directory.

use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;
use std::process::Command;

use super::repair::directory;
use crate::cluster::{Cluster, Outcome};

const PROD: &str = "--context lab --namespace prod";

fn start(binary: &Path, options: &str) -> Cluster {
    let cluster = Cluster::new(3);
    cluster
        .kcli(&format!("{} {options}", cluster.start_line(binary)))
        .ok();
    let program = cluster.path("kubectl");
    // A version manager's wrapper around python3 would take longer than the stand-in itself, at each of some hundred calls.
    let python = Command::new("python3")
        .args(["-c", "import sys; print(sys.executable)"])
        .output()
        .expect("python3 runs");
    let script = format!(
        "#!{} -S\n{}",
        String::from_utf8_lossy(&python.stdout).trim(),
        include_str!("kubectl")
    );
    fs::write(&program, script).expect("written");
    fs::set_permissions(program, fs::Permissions::from_mode(0o755)).expect("executable");
    cluster
}

fn run(cluster: &Cluster, line: &str, variables: &[(&str, &str)]) -> Outcome {
    let path = format!(
        "{}:{}",
        cluster.path(".").display(),
        std::env::var("PATH").expect("a PATH")
    );
    let common = [
        ("PATH", path.as_str()),
        ("KCLI", env!("CARGO_BIN_EXE_kcli")),
    ];
    cluster.kcli_with(
        &format!("{line} --method kubectl"),
        &[&common[..], variables].concat(),
    )
}

#[track_caller]
fn assert_says(outcome: Outcome, status: i32, message: &str) {
    let stderr = outcome.exits(status).stderr;
    assert!(stderr.contains(message), "{stderr}");
}

fn deleted(cluster: &Cluster) -> String {
    fs::read_to_string(cluster.path("deleted")).unwrap_or_default()
}

pub(super) fn kubectl_drill_and_roll_act_only_on_verified_pods(binary: &Path) {
    let cluster = start(binary, "");
    let drill = "drill kill --target broker:2 --restore --duration 1s --rate 100 -y";
    for (options, status, message) in [
        ("", 1, "pod kafka-2 is node 2 of cluster foreign"),
        ("--namespace prod --pod kafka-3", 1, "pod kafka-3 is node 3"),
        ("--namespace empty", 1, "no pod in namespace empty"),
        ("--namespace prod --context typo", 1, "typo"),
        ("--mode stop", 2, "--mode stop cannot be used"),
        ("--command true", 2, "--command cannot be used"),
        ("--service s", 2, "--service cannot be used"),
    ] {
        assert_says(
            run(&cluster, &format!("{drill} {options}"), &[]),
            status,
            message,
        );
    }
    let drill = format!("{drill} {PROD}");
    assert_says(
        cluster.kcli(&drill),
        2,
        "--namespace needs --method kubectl",
    );
    assert_says(
        run(&cluster, &drill, &[("SERVER_PID", "1")]),
        1,
        "raudal is PID 1",
    );
    assert_says(
        run(&cluster, &drill, &[("FORBIDDEN", "exec pod")]),
        1,
        "Forbidden",
    );
    assert_says(run(&cluster, &drill, &[]), 0, "node 2 restored");
    assert_eq!(deleted(&cluster), "");

    let roll = format!("cluster roll --only 3 -y {PROD}");
    assert_says(
        run(&cluster, &format!("{roll} --upgrade true"), &[]),
        2,
        "helm upgrade",
    );
    assert_says(run(&cluster, &roll, &[]), 0, "node 3: in sync again");
    assert_eq!(deleted(&cluster), "prod/kafka-3\n");
}

pub(super) fn kubectl_replace_deletes_only_a_verified_claim_whose_records_have_another_replica(
    binary: &Path,
) {
    // With the shortest delay, the server competes with kcli for the change of voters.
    let cluster = start(
        binary,
        "-c raudal.quorum.auto.replace.enable=true -c raudal.quorum.auto.replace.delay.ms=1000",
    );
    cluster.kcli("topic create t -p 1 -r 3").ok();
    cluster.kcli("perf produce t -n 100 --size 10").ok();
    let former = directory(&cluster, 2);
    let anywhere = "cluster replace node 2 --pod kafka-{id} --wait 5m";
    let replace = format!("{anywhere} {PROD}");
    let running = format!("{replace} --while-running");
    assert_says(
        run(&cluster, &format!("{replace} -y"), &[]),
        1,
        "add --while-running",
    );
    assert_says(
        run(&cluster, &format!("{anywhere} --while-running -y"), &[]),
        1,
        "of cluster foreign",
    );
    assert_says(
        run(&cluster, &running, &[]),
        5,
        "pod prod/kafka-2 and its volume claim data-kafka-2,",
    );
    assert_says(
        run(&cluster, &format!("{running} -y --dry-run"), &[]),
        0,
        "would delete",
    );
    assert_says(
        run(
            &cluster,
            &format!("{running} -y"),
            &[("FORBIDDEN", "delete pod")],
        ),
        1,
        "Forbidden",
    );

    cluster
        .kcli("topic create alone --replica-assignment 2")
        .ok();
    cluster.kcli("dev kill 2").ok();
    assert_says(
        run(&cluster, &format!("{replace} -y"), &[]),
        1,
        "no other node has an in-sync replica of alone/0",
    );
    assert_eq!(deleted(&cluster), "");
    assert_eq!(directory(&cluster, 2), former);

    assert_says(
        run(&cluster, &format!("{replace} -y --accept-data-loss"), &[]),
        0,
        "node 2: in sync again",
    );
    assert_eq!(
        deleted(&cluster),
        "prod/data-kafka-2\nprod/kafka-2\nprod/kafka-2\n"
    );
    assert_ne!(directory(&cluster, 2), former);
    cluster.kcli("audit t").ok();
}
