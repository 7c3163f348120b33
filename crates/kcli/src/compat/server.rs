//! The start and stop scripts of Kafka and of ZooKeeper: either server is the program `raudal`.

use std::ffi::{OsStr, OsString};
use std::fs::{self, OpenOptions};
use std::os::unix::process::CommandExt as _;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use config::Properties;
use rustix::process::{Pid, Signal, kill_process};

use super::KAFKA_VERSION;
use super::zookeeper::{self, ZooKeeperTranslation};
use crate::exit::ExitReason;
use crate::failure::{CommandFailure, Result};
use crate::output::{note, print_text};
use crate::server_binary::{exec, program};
use crate::text_file::{self, NonUnicodePolicy};

/// Words after which the program is no server.
const NO_SERVER: [&[u8]; 3] = [b"format", b"check-config", b"help"];

/// What differs between the scripts for brokers and those for ZooKeeper.
struct ServerKind {
    /// The word in the scripts' names.
    name: &'static str,
    /// The first word of the process's command line, by which the stop script finds it.
    process_name: &'static str,
    arguments: &'static str,
    /// Where a server in the background writes to, below `$LOG_DIR` or `logs`.
    log_file: &'static str,
    /// Builds the server's command from the script's arguments.
    command: fn(&[OsString]) -> Result<Command>,
}

const KAFKA: ServerKind = ServerKind {
    name: "kafka",
    process_name: "raudal",
    arguments: "server.properties [--override property=value]*",
    log_file: "kafkaServer.out",
    command: broker_command,
};

const ZOOKEEPER: ServerKind = ServerKind {
    name: "zookeeper",
    process_name: "raudal-zookeeper",
    arguments: "zookeeper.properties",
    log_file: "zookeeper.out",
    command: controller_command,
};

/// `kafka-server-start`.
pub(super) fn start(words: &[OsString]) -> Result {
    start_server(&KAFKA, words)
}

/// `zookeeper-server-start`.
pub(super) fn start_zookeeper(words: &[OsString]) -> Result {
    start_server(&ZOOKEEPER, words)
}

/// Becomes the server, or starts it in the background.
fn start_server(kind: &ServerKind, words: &[OsString]) -> Result {
    let (is_daemon, words) = match words.split_first() {
        Some((first, rest)) if first == "-daemon" || first == "--daemon" => (true, rest),
        _ => (false, words),
    };
    match words.first().and_then(|word| word.to_str()) {
        None | Some("--help" | "-h") => {
            note(&format!(
                "USAGE: {}-server-start [-daemon] {}",
                kind.name, kind.arguments
            ));
            return Err(CommandFailure::reported(ExitReason::Failed));
        }
        Some("--version") => return print_text(&format!("{KAFKA_VERSION}\n")),
        Some(_) => {}
    }
    let command = (kind.command)(words)?;
    if is_daemon {
        in_background(command, kind.log_file)
    } else {
        exec(command)
    }
}

fn broker_command(words: &[OsString]) -> Result<Command> {
    let mut command = Command::new(program()?);
    command.args(words);
    // The server reports a file that cannot be read, with its own exit code. A pipe can be read only once.
    let path = words.first().map(Path::new).filter(|path| path.is_file());
    let Some(mut properties) = path.and_then(|path| read_properties(path).ok()) else {
        return Ok(command);
    };
    set_overrides(&mut properties, words);
    if properties.get(zookeeper::CONNECT).is_none() {
        return Ok(command);
    }
    // The translation must see what the server will: variables override the file, and options override both.
    let variables: Vec<(String, String)> = std::env::vars_os()
        .filter_map(|(name, value)| Some((name.into_string().ok()?, value.into_string().ok()?)))
        .collect();
    properties.set_environment(variables.iter().map(|(name, value)| (&**name, &**value)));
    for name in ["KAFKA_CFG_ZOOKEEPER_CONNECT", "KAFKA_ZOOKEEPER_CONNECT"] {
        if let Ok(connect) = std::env::var(name) {
            properties.set(zookeeper::CONNECT, connect);
            command.env_remove(name);
        }
    }
    set_overrides(&mut properties, words);
    apply(&zookeeper::connect_broker(&properties)?, &mut command);
    Ok(command)
}

/// Applies the `--override` options. The server reports those that are malformed.
fn set_overrides(properties: &mut Properties, words: &[OsString]) {
    let words: Vec<&str> = words.iter().filter_map(|word| word.to_str()).collect();
    for pair in words.windows(2) {
        let separate = (pair[0] == "--override").then_some(pair[1]);
        if let Some(text) = separate.or_else(|| pair[1].strip_prefix("--override=")) {
            let _malformed = properties.set_override(text);
        }
    }
}

fn controller_command(words: &[OsString]) -> Result<Command> {
    let [path] = words else {
        return Err(CommandFailure::usage(
            "zookeeper-server-start takes one file and no options",
        ));
    };
    let path = Path::new(path);
    let host_name = rustix::system::uname()
        .nodename()
        .to_string_lossy()
        .into_owned();
    let translation = zookeeper::controller(&read_properties(path)?, &host_name);
    let mut command = Command::new(program()?);
    command.arg0(ZOOKEEPER.process_name);
    // Variables such as `KAFKA_BROKER_ID` are meant for the broker on this machine.
    let variables = std::env::vars_os().map(|(name, _)| name);
    for name in variables.filter(|name| name.as_encoded_bytes().starts_with(b"KAFKA_")) {
        command.env_remove(name);
    }
    apply(
        &translation.map_err(|failure| failure.at(&path.display()))?,
        &mut command,
    );
    Ok(command)
}

fn read_properties(path: &Path) -> Result<Properties> {
    let text =
        text_file::read(path, NonUnicodePolicy::ReadAsLatin1).map_err(CommandFailure::failed)?;
    Properties::parse(&text)
        .map_err(|error| CommandFailure::failed(error.to_string()).at(&path.display()))
}

fn apply(translation: &ZooKeeperTranslation, command: &mut Command) {
    translation.notes.iter().for_each(|line| note(line));
    for setting in &translation.overrides {
        command.args(["--override", setting]);
    }
}

fn in_background(mut command: Command, log_file: &str) -> Result {
    let folder = std::env::var_os("LOG_DIR").filter(|dir| !dir.is_empty());
    let folder = folder.map_or_else(|| PathBuf::from("logs"), PathBuf::from);
    let path = folder.join(log_file);
    let at = |error: std::io::Error| CommandFailure::failed(format!("{}: {error}", path.display()));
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
    command
        .stdin(Stdio::null())
        .stdout(log.try_clone()?)
        .stderr(log);
    // A group of its own: Ctrl-C in this terminal is not for the server.
    let child = command.process_group(0).spawn();
    let program = command.get_program().display();
    let child = child.map_err(|error| CommandFailure::failed(format!("{program}: {error}")))?;
    note(&format!(
        "process {} is starting; its log is {}",
        child.id(),
        path.display()
    ));
    Ok(())
}

/// `kafka-server-stop`.
pub(super) fn stop(words: &[OsString]) -> Result {
    stop_servers(&KAFKA, words)
}

/// `zookeeper-server-stop`.
pub(super) fn stop_zookeeper(words: &[OsString]) -> Result {
    stop_servers(&ZOOKEEPER, words)
}

/// Asks all such servers of this machine to stop, as far as this user may.
fn stop_servers(kind: &ServerKind, words: &[OsString]) -> Result {
    if let Some(word) = words.first() {
        return Err(
            CommandFailure::usage(format!("{}: not supported", word.display())).hint(
                "to stop a single server, use kill PID, `kcli dev stop ID` or systemctl stop \
                 raudal",
            ),
        );
    }
    let servers = servers(Path::new("/proc"), kind)?;
    if servers.is_empty() {
        print_text(&format!("No {} server to stop\n", kind.name))?;
        return Err(CommandFailure::reported(ExitReason::Failed));
    }
    for server in servers {
        let asked = kill_process(server, Signal::TERM);
        asked.map_err(|error| CommandFailure::failed(format!("process {server}: {error}")))?;
    }
    Ok(())
}

/// The processes below this folder that are servers.
fn servers(processes: &Path, kind: &ServerKind) -> Result<Vec<Pid>> {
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
        if is_server(&line, kind) {
            servers.push(pid);
        }
    }
    Ok(servers)
}

/// Whether this command line, with zeros between its words, starts a server.
fn is_server(line: &[u8], kind: &ServerKind) -> bool {
    use std::os::unix::ffi::OsStrExt as _;
    let mut words = line.split(|byte| *byte == 0);
    let program = words.next().map(|word| Path::new(OsStr::from_bytes(word)));
    let is_raudal = program.and_then(Path::file_name) == Some(OsStr::new(kind.process_name));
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
            ("12", "raudal-zookeeper\0--override\0node.id=2181\0"),
            ("self", "raudal\0"),
        ] {
            let process = folder.path().join(pid);
            fs::create_dir(&process).expect("made");
            fs::write(process.join("cmdline"), line).expect("written");
        }
        for (kind, expected) in [(KAFKA, &[7, 8][..]), (ZOOKEEPER, &[12])] {
            let found = servers(folder.path(), &kind).expect("read");
            let mut found: Vec<_> = found.iter().map(|pid| pid.as_raw_nonzero().get()).collect();
            found.sort_unstable();
            assert_eq!(found, expected);
        }
    }
}
