//! The first Ctrl-C ends a command that cannot continue.

use std::io::Read as _;
use std::net::TcpListener;
use std::process::{Child, Command, Stdio};

use rustix::process::{Pid, Signal, kill_process};
use testkit::{eventually, ok_if};

fn start(line: &str) -> Child {
    Command::new(env!("CARGO_BIN_EXE_kcli"))
        .env_clear()
        .args(line.split_whitespace())
        .stdin(Stdio::null())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .expect("kcli runs")
}

/// Sends one SIGINT, expects its exit code, and returns the standard error.
#[track_caller]
fn interrupt(mut child: Child) -> String {
    kill_process(Pid::from_child(&child), Signal::INT).expect("it runs");
    let status = eventually(testkit::TIMEOUT, || {
        let status = child.try_wait().expect("it is a child");
        ok_if(status.is_some(), status)
    });
    let output = child.wait_with_output().expect("it has ended");
    let errors = String::from_utf8(output.stderr).expect("text");
    assert_eq!(
        status.and_then(|status| status.code()),
        Some(130),
        "{errors}"
    );
    errors
}

#[test]
fn ctrl_c_ends_a_command_that_is_connecting() {
    for line in [
        "consume t",
        "consume t --group g",
        "produce t --transaction",
        "perf produce t",
        "drill kill -y",
        "cluster roll -y",
        "partition move t/0 1 --throttle 1MB/s",
        "group redrive g -y",
    ] {
        let silent = TcpListener::bind("127.0.0.1:0").expect("a free port");
        let address = silent.local_addr().expect("it is bound");
        let child = start(&format!("{line} -b {address} --timeout 10m"));
        let _connection = silent.accept().expect("kcli connects");
        assert_eq!(interrupt(child), "", "{line}");
    }
}

#[test]
fn ctrl_c_ends_a_command_that_waits_for_a_response_after_the_grace_period() {
    let silent = TcpListener::bind("127.0.0.1:0").expect("a free port");
    let address = silent.local_addr().expect("it is bound");
    let child = start(&format!(
        "produce t --value-schema s --registry-url http://{address} -b {address} --timeout 10m"
    ));
    let _connection = silent.accept().expect("kcli connects");
    let errors = interrupt(child);
    assert!(errors.contains("press Ctrl-C again"), "{errors}");
    assert!(errors.contains("interrupted while waiting"), "{errors}");
}

#[test]
fn ctrl_c_ends_a_command_whose_output_is_not_read() {
    // This script is much larger than the buffer of a pipe.
    let mut child = start("generate completions zsh --static");
    let output = child.stdout.as_mut().expect("piped");
    output.read_exact(&mut [0]).expect("kcli writes");
    interrupt(child);
}
