//! A kcli that runs while the test continues.

use std::fs;
use std::io::{self, Write as _};
use std::process::{Child, Command, Stdio};
use std::thread;

use rustix::process::{Pid, Signal, kill_process};
use tempfile::NamedTempFile;
use testkit::{TIMEOUT, eventually, ok_if};

use crate::cluster::Cluster;

/// A kcli whose standard error goes to a file, which is printed if the test fails. It is killed when it is dropped.
pub(super) struct BackgroundKcli {
    pub(super) child: Child,
    log: NamedTempFile,
}

impl BackgroundKcli {
    pub(super) fn start(cluster: &Cluster, line: &str) -> Self {
        Self::spawn(&mut cluster.command(line))
    }

    pub(super) fn spawn(command: &mut Command) -> Self {
        let log = NamedTempFile::new().expect("a log file");
        let file = log.reopen().expect("a log file");
        let child = command.stdout(Stdio::null()).stderr(file).spawn();
        let child = child.expect("kcli runs");
        Self { child, log }
    }

    pub(super) fn log(&self) -> String {
        fs::read_to_string(&self.log).expect("a log file")
    }

    #[track_caller]
    pub(super) fn await_line(&self, text: &str) {
        eventually(TIMEOUT, || ok_if(self.log().contains(text), self.log()));
    }

    /// Waits for its exit code, and returns the log.
    #[track_caller]
    pub(super) fn exits(mut self, expected: i32) -> String {
        let code = eventually(TIMEOUT, || {
            let status = self.child.try_wait().expect("a child");
            let code = status.and_then(|status| status.code());
            code.ok_or_else(|| self.log())
        });
        assert_eq!(code, expected, "{}", self.log());
        self.log()
    }

    /// Ends it as Ctrl-C does, so that it leaves its group at once.
    #[track_caller]
    pub(super) fn interrupt(mut self) {
        kill_process(Pid::from_child(&self.child), Signal::INT).expect("it runs");
        self.child.wait().expect("kcli ends");
    }
}

impl Drop for BackgroundKcli {
    fn drop(&mut self) {
        self.child.kill().expect("a child");
        self.child.wait().expect("kcli ends");
        if thread::panicking() {
            drop(fs::read(&self.log).and_then(|log| io::stderr().write_all(&log)));
        }
    }
}
