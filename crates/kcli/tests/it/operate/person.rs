//! A person who does what a page of the manual says, and what kcli asks for: types commands, and pastes what is printed on
//! the machine that is named. The machines are folders and processes here, reached through programs of the usual names.

use std::fs;
use std::io::{BufRead as _, BufReader, Read as _};
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use crate::cluster::Cluster;

/// The programs that stand for those of a machine. `NODE` is its number, `HERE` the folder of all.
const PROGRAMS: &[(&str, &str)] = &[
    (
        "sudo",
        r#"while :; do case "$1" in -n) shift ;; -u) shift 2 ;; *) break ;; esac; done
exec "$@""#,
    ),
    (
        "ssh",
        r#"while [ "$1" = -o ]; do shift 2; done
NODE=${1#*k} exec machine "$2""#,
    ),
    (
        "scp",
        r#"while [ "$1" != "${1#-}" ]; do [ "$1" = -o ] && shift; shift; done
to=${!#}; to=${to%:}; mkdir -p "$HERE/home-${to#*k}"; exec cp "${@:1:$#-1}" "$HERE/home-${to#*k}/""#,
    ),
    (
        "apt-get",
        r#"[ -f "${!#}" ] || { echo "no ${!#} in $PWD"; exit 100; }"#,
    ),
    (
        "dpkg-deb",
        r#"[ "$1" = --extract ] && [ -f "$2" ] && exec install -D "$HERE/bin/raudal" "$3/usr/bin/raudal""#,
    ),
    (
        "install",
        r#"words=(); while [ $# -gt 0 ]; do case "$1" in -o | -g) shift 2 ;; *) words+=("$1"); shift ;; esac; done
exec /usr/bin/install "${words[@]}""#,
    ),
    (
        "systemctl",
        r#"verb=$1; shift
case "$verb $*" in
  "show -p LoadState"*) echo loaded; exit ;;
  "show "*) echo ActiveState=active; exit ;;
  "enable --now"*) verb=start ;;
  enable* | daemon-reload* | is-system-running*) exit ;;
  reboot*) [ ! -e "$HERE/inhibited" ] || { echo "a user is logged in" >&2; exit 1; }
    echo "boot $RANDOM of $NODE" >>"$HERE/boots-$NODE"; exit 255 ;;
esac
own=$HERE/dev/node-$NODE pid=$HERE/machine-$NODE/pid
if [ -d "$own" ]; then
  [ "$verb" = start ] || kcli dev stop "$NODE" >/dev/null 2>&1
  [ "$verb" = stop ] || kcli dev status -o json | grep -A2 "\"id\": $NODE," | grep -q '"up"' ||
    kcli dev restart "$NODE" --no-wait >/dev/null
  exit 0
fi
[ "$verb" = start ] || ! [ -f "$pid" ] || { kill "$(cat "$pid")"; while kill -0 "$(cat "$pid")" 2>/dev/null; do sleep 0.05; done; }
[ "$verb" = stop ] || {
  cd "$HERE/machine-$NODE"
  setsid raudal server.properties >server.log 2>&1 </dev/null &
  echo $! >pid
}"#,
    ),
    (
        "machine",
        // Paths as on a machine of its own. A new one takes its settings from node N, whose folder is not its own.
        r#"own=$HERE/dev/node-$NODE
[ -d "$own" ] || own=$HERE/machine-$NODE
mkdir -p "$own" "$HERE/home-$NODE"; cd "$HERE/home-$NODE"
text=$(sed -E "s#$HERE/machine-[0-9]+#$own#g; s#$HERE/dev/node-[0-9]+/data#$own/data#g; s#/var/lib/raudal#$own/data#g; s#/etc/raudal#$own#g
  s#/etc/systemd#$own/systemd#g; s#/proc/sys/kernel/random/boot_id#$HERE/boots-$NODE#g" <<<"$1")
[ -e "$HERE/boots-$NODE" ] || echo "first boot" >"$HERE/boots-$NODE"
exec bash -euo pipefail -c "$text""#,
    ),
];

/// The person, and where things are.
pub(crate) struct Person<'a> {
    cluster: &'a Cluster,
    here: PathBuf,
    /// The machine that the page is about.
    pub(crate) node: i32,
}

impl<'a> Person<'a> {
    /// Installs the programs.
    pub(crate) fn new(cluster: &'a Cluster, raudal: &Path) -> Self {
        let here = cluster.path(".");
        let here = here.canonicalize().expect("a folder");
        let bin = here.join("bin");
        fs::create_dir(&bin).expect("a folder");
        let kcli = format!("exec '{}' --yes \"$@\"", env!("CARGO_BIN_EXE_kcli"));
        let raudal = format!("exec '{}' \"$@\"", raudal.display());
        let own = [("kcli", &*kcli), ("raudal", &*raudal)];
        for (name, text) in PROGRAMS.iter().copied().chain(own) {
            let path = bin.join(name);
            fs::write(&path, format!("#!/bin/bash\n{text}\n")).expect("written");
            fs::set_permissions(&path, fs::Permissions::from_mode(0o755)).expect("executable");
        }
        Self {
            cluster,
            here,
            node: 1,
        }
    }

    /// A folder that is on every machine.
    pub(crate) fn folder(&self, name: &str) -> String {
        self.here.join(name).display().to_string()
    }

    /// Types a command, and does on other machines what it asks for.
    pub(crate) fn types(&self, text: &str) {
        // What is copied with the command is in the folder where it is typed.
        let is_here = text.starts_with("kcli") || text.starts_with("scp");
        let mut command = match is_here {
            true => self.command("bash"),
            false => self.command("machine"),
        };
        match is_here {
            true => command.args(["-euo", "pipefail", "-c", text]),
            false => command.arg(text),
        };
        let command = command.env("NODE", self.node.to_string());
        let command = command.stdin(Stdio::null()).stdout(Stdio::piped());
        let mut child = command.stderr(Stdio::piped()).spawn().expect("it runs");
        let remarks = BufReader::new(child.stderr.take().expect("piped"));
        let mut told = String::new();
        let mut to_paste: Option<(i32, String)> = None;
        for line in remarks.lines() {
            let line = line.expect("text");
            told += &format!("{line}\n");
            match &mut to_paste {
                _ if line.contains("kcli waits, and") => {
                    to_paste = Some((number_after("node ", &line), String::new()));
                }
                Some((_, text)) if line.is_empty() && text.is_empty() => {}
                Some((node, text)) if line.is_empty() => {
                    self.pastes(*node, text);
                    to_paste = None;
                }
                Some((_, text)) => *text += &format!("{line}\n"),
                None if line.contains("stop its process now") => {
                    let node = number_after("broker ", &line);
                    self.pastes(node, "sudo systemctl stop raudal");
                }
                None => {}
            }
        }
        let mut printed = String::new();
        let mut stdout = child.stdout.take().expect("piped");
        stdout.read_to_string(&mut printed).expect("text");
        let status = child.wait().expect("it ends");
        assert!(status.success(), "$ {text}\n{printed}{told}{status}");
    }

    /// Runs something on a machine.
    pub(crate) fn pastes(&self, node: i32, text: &str) {
        let home = self.here.join(format!("home-{node}"));
        fs::create_dir_all(&home).expect("a folder");
        fs::write(home.join("raudal.deb"), "").expect("written");
        let mut command = self.command("machine");
        let command = command.arg(text).env("NODE", node.to_string());
        let output = command.output().expect("it runs");
        let told = String::from_utf8_lossy(&output.stderr);
        assert!(output.status.success(), "on node {node}:\n{text}\n{told}");
    }

    /// A program of the folder, which knows the others and the cluster.
    fn command(&self, program: &str) -> Command {
        let known = self.cluster.command("");
        let mut command = Command::new(match program {
            "bash" => PathBuf::from(program),
            own => self.here.join("bin").join(own),
        });
        for (name, value) in known.get_envs() {
            match value {
                Some(value) => command.env(name, value),
                None => command.env_remove(name),
            };
        }
        let path = std::env::var("PATH").unwrap_or_default();
        command
            .current_dir(&self.here)
            .env("HERE", &self.here)
            .env("KCLI_DEV_DIR", self.here.join("dev"))
            .env("PATH", format!("{}/bin:{path}", self.here.display()));
        command
    }
}

impl Drop for Person<'_> {
    /// Ends the processes that `kcli dev` has not started.
    fn drop(&mut self) {
        for node in 1..9 {
            let pid = self.here.join(format!("machine-{node}/pid"));
            if let Ok(pid) = fs::read_to_string(pid) {
                drop(Command::new("kill").args(["-KILL", pid.trim()]).output());
            }
        }
    }
}

fn number_after(word: &str, line: &str) -> i32 {
    let (_, after) = line.split_once(word).expect("it names the node");
    let digits: String = after.chars().take_while(char::is_ascii_digit).collect();
    digits.parse().expect("a number")
}
