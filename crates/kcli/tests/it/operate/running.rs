//! A call of kcli that is watched while it runs.

use std::io::{BufRead as _, BufReader, Read as _};
use std::process::{Child, ChildStderr, Stdio};

use crate::cluster::{Cluster, Outcome};

/// The call.
pub(crate) struct Running {
    child: Child,
    remarks: BufReader<ChildStderr>,
    told: String,
}

impl Running {
    /// Starts it.
    pub(crate) fn start(cluster: &Cluster, line: &str) -> Self {
        let mut command = cluster.command(line);
        // Nothing is typed, but something might be.
        let command = command.stdin(Stdio::piped()).stdout(Stdio::piped());
        let command = command.stderr(Stdio::piped());
        let mut child = command.spawn().expect("kcli runs");
        let remarks = BufReader::new(child.stderr.take().expect("piped"));
        Self {
            child,
            remarks,
            told: String::new(),
        }
    }

    /// Waits until it says something with these words in a line.
    #[track_caller]
    pub(crate) fn says(&mut self, words: &str) {
        loop {
            let mut line = String::new();
            let count = self.remarks.read_line(&mut line).expect("text");
            self.told += &line;
            assert!(count > 0, "it never says {words:?}:\n{}", self.told);
            if line.contains(words) {
                return;
            }
        }
    }

    /// What it has said so far.
    pub(crate) fn told(&self) -> &str {
        &self.told
    }

    /// SIGKILL.
    pub(crate) fn kill(mut self) {
        self.child.kill().expect("it runs");
        self.child.wait().expect("it ends");
    }

    /// Ctrl-C.
    pub(crate) fn interrupt(&self) {
        let pid = i32::try_from(self.child.id()).ok();
        let pid = pid
            .and_then(rustix::process::Pid::from_raw)
            .expect("a number");
        rustix::process::kill_process(pid, rustix::process::Signal::INT).expect("it runs");
    }

    /// Waits for its end.
    pub(crate) fn ends(mut self) -> Outcome {
        self.remarks.read_to_string(&mut self.told).expect("text");
        let output = self.child.wait_with_output().expect("it ends");
        Outcome {
            status: output.status.code().unwrap_or(-1),
            stdout: String::from_utf8(output.stdout).expect("text"),
            stderr: self.told,
        }
    }
}
