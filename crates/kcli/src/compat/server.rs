//! `kafka-server-start` and `kafka-server-stop`: the server is the program `raudal`.

use std::ffi::{OsStr, OsString};
use std::fs::{self, OpenOptions};
use std::os::unix::process::CommandExt as _;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use rustix::process::{Pid, Signal, kill_process};

use super::names::KAFKA_VERSION;
use crate::cmd::dev;
use crate::exit::Exit;
use crate::failure::{Failure, Result};
use crate::output::{note, write_stdout};

const SERVER: &str = "raudal";
const USAGE: &str =
    "USAGE: kafka-server-start [-daemon] server.properties [--override property=value]*";
/// Where a server in the background writes to, below `$LOG_DIR` or `logs`.
const LOG_FILE: &str = "kafkaServer.out";
/// Words after which the program is no server.
const NO_SERVER: [&[u8]; 3] = [b"format", b"check-config", b"help"];

/// Becomes the server, or starts it in the background.
pub(super) fn start(words: &[OsString]) -> Result {
    let (is_daemon, words) = match words.split_first() {
        Some((first, rest)) if first == "-daemon" || first == "--daemon" => (true, rest),
        _ => (false, words),
    };
    match words.first().and_then(|word| word.to_str()) {
        None | Some("--help" | "-h") => {
            note(USAGE);
            return Err(Failure::reported(Exit::Failed));
        }
        Some("--version") => return write_stdout(format!("{KAFKA_VERSION}\n").as_bytes()),
        Some(_) => {}
    }
    match is_daemon {
        true => in_background(words),
        false => become_server(words),
    }
}

/// Puts the server in the place of this process, so that signals and exit codes are its own.
pub(crate) fn become_server(words: &[OsString]) -> Result {
    let program = program()?;
    let error = Command::new(&program).args(words).exec();
    Err(Failure::failed(format!("{}: {error}", program.display())))
}

/// The server's program.
fn program() -> Result<PathBuf> {
    dev::server_binary(None).map_err(|failure| Failure {
        hints: vec!["install the package raudal, or put the program on the PATH".to_owned()],
        ..failure
    })
}

fn in_background(words: &[OsString]) -> Result {
    let program = program()?;
    let folder = std::env::var_os("LOG_DIR").filter(|dir| !dir.is_empty());
    let folder = folder.map_or_else(|| PathBuf::from("logs"), PathBuf::from);
    let path = folder.join(LOG_FILE);
    let at = |error: std::io::Error| Failure::failed(format!("{}: {error}", path.display()));
    fs::create_dir_all(&folder).map_err(at)?;
    #[expect(
        clippy::disallowed_methods,
        reason = "a log for people, which need not outlive a crash"
    )]
    let log = OpenOptions::new()
        .create(true)
        .append(true)
        .open(&path)
        .map_err(at)?;
    let mut command = Command::new(&program);
    command
        .args(words)
        .stdin(Stdio::null())
        .stdout(log.try_clone()?)
        .stderr(log);
    // A group of its own: Ctrl-C in this terminal is not for the server.
    let child = command.process_group(0).spawn();
    let child =
        child.map_err(|error| Failure::failed(format!("{}: {error}", program.display())))?;
    note(&format!(
        "process {} is starting; it writes to {}",
        child.id(),
        path.display()
    ));
    Ok(())
}

/// Asks all servers of this machine to stop, as far as this user may.
pub(super) fn stop(words: &[OsString]) -> Result {
    if let Some(word) = words.first() {
        return Err(Failure::usage(format!("{}: not supported", word.display()))
            .hint("end one server by its process id: kill PID; or `kcli dev stop ID`, or systemctl stop raudal"));
    }
    let servers = servers(Path::new("/proc"))?;
    if servers.is_empty() {
        write_stdout(b"No kafka server to stop\n")?;
        return Err(Failure::reported(Exit::Failed));
    }
    for server in servers {
        let asked = kill_process(server, Signal::TERM);
        asked.map_err(|error| Failure::failed(format!("process {server}: {error}")))?;
    }
    Ok(())
}

/// The processes below this folder that are servers.
fn servers(processes: &Path) -> Result<Vec<Pid>> {
    let mut servers = Vec::new();
    for entry in fs::read_dir(processes)? {
        let entry = entry?;
        let pid = entry
            .file_name()
            .to_str()
            .and_then(|name| name.parse().ok());
        let Some(pid) = pid.and_then(Pid::from_raw) else {
            continue;
        };
        // A process that has ended meanwhile has no command line.
        let line = fs::read(entry.path().join("cmdline")).unwrap_or_default();
        if is_server(&line) {
            servers.push(pid);
        }
    }
    Ok(servers)
}

/// Whether this command line, with zeros between its words, starts a server.
fn is_server(line: &[u8]) -> bool {
    use std::os::unix::ffi::OsStrExt as _;
    let mut words = line.split(|byte| *byte == 0);
    let program = words.next().map(|word| Path::new(OsStr::from_bytes(word)));
    let is_raudal = program.and_then(Path::file_name) == Some(OsStr::new(SERVER));
    is_raudal && words.next().is_none_or(|word| !NO_SERVER.contains(&word))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_servers_are_asked_to_stop() {
        let folder = tempfile::tempdir().expect("a folder");
        for (pid, line) in [
            ("7", "/usr/bin/raudal\0/etc/raudal/server.properties\0"),
            ("8", "raudal\0"),
            ("9", "raudal\0format\0-c\0x\0"),
            ("10", "less\0raudal\0"),
            ("11", ""),
            ("self", "raudal\0"),
        ] {
            let process = folder.path().join(pid);
            fs::create_dir(&process).expect("made");
            fs::write(process.join("cmdline"), line).expect("written");
        }
        let mut found: Vec<_> = servers(folder.path())
            .expect("read")
            .iter()
            .map(|pid| pid.as_raw_nonzero().get())
            .collect();
        found.sort_unstable();
        assert_eq!(found, [7, 8]);
    }
}
