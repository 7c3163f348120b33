//! What runs here: facts of the machine, the servers' files, and their logs.

use std::ffi::OsString;
use std::fs::File;
use std::io::{Read as _, Seek as _, SeekFrom};
use std::path::{Path, PathBuf};
use std::time::Duration;

use super::item::{BundleItem, tool};
use super::secrets;
use crate::cmd::dev::DevClusterDir;

/// Of each log, its end.
const LOG_BYTES_MAX: u64 = 8 << 20;
/// Files of the system are short.
const FACT_BYTES_MAX: u64 = 256 << 10;
/// Where packages put the configuration.
const INSTALLED: &str = "/etc/raudal/server.properties";

const FACTS: &[&str] = &[
    "/etc/os-release",
    "/proc/version",
    "/proc/cpuinfo",
    "/proc/loadavg",
    "/proc/uptime",
    "/proc/meminfo",
    "/proc/mounts",
    "/proc/diskstats",
    "/proc/pressure/cpu",
    "/proc/pressure/io",
    "/proc/pressure/memory",
    "/proc/self/cgroup",
    "/proc/self/limits",
    "/proc/sys/fs/file-nr",
    "/proc/sys/vm/dirty_background_ratio",
    "/proc/sys/vm/dirty_ratio",
    "/proc/sys/vm/max_map_count",
    "/proc/sys/vm/overcommit_memory",
    "/proc/sys/vm/swappiness",
    "/proc/sys/net/core/somaxconn",
    "/sys/devices/system/clocksource/clocksource0/current_clocksource",
    "/sys/fs/cgroup/cpu.max",
    "/sys/fs/cgroup/memory.current",
    "/sys/fs/cgroup/memory.max",
    "/sys/kernel/mm/transparent_hugepage/enabled",
];

/// Tools that say what no file does. Not every machine has them.
const TOOLS: &[(&str, &str, &[&str])] = &[
    ("disks", "df", &["-PhT"]),
    ("inodes", "df", &["-Pi"]),
    (
        "disks-by-device",
        "lsblk",
        &["-o", "NAME,TYPE,SIZE,ROTA,FSTYPE,MOUNTPOINTS"],
    ),
    ("clock", "timedatectl", &[]),
    ("clock-sources", "chronyc", &["-n", "tracking"]),
];

const TOOL_TIMEOUT: Duration = Duration::from_secs(5);
const JOURNAL_TIMEOUT: Duration = Duration::from_secs(20);

/// The kernel, processors, memory, disks, limits and the clock.
pub(super) async fn facts() -> Vec<BundleItem> {
    let text = contents(FACTS.iter().map(PathBuf::from));
    let mut items = vec![BundleItem::text("machine/facts.txt", secrets::hide(&text))];
    for (name, program, arguments) in TOOLS {
        let arguments = arguments.iter().map(OsString::from).collect();
        // A tool that is not installed is no finding.
        if let Ok(output) = tool(program.as_ref(), arguments, TOOL_TIMEOUT).await {
            items.push(BundleItem::text(format!("machine/{name}.txt"), output));
        }
    }
    let known = [
        "KAFKA_",
        "KCLI_",
        "RAUDAL_",
        "RUST_",
        "CLUSTER_ID",
        "LANG",
        "LC_",
        "TZ",
    ];
    let is_known = |(name, _): &(String, String)| known.iter().any(|it| name.starts_with(it));
    let variables = std::env::vars_os();
    let variables =
        variables.filter_map(|(a, b)| Some((a.into_string().ok()?, b.into_string().ok()?)));
    let variables: Vec<_> = variables.filter(is_known).collect();
    let variables = variables
        .iter()
        .map(|(name, value)| (name.as_str(), value.as_str()));
    items.extend(processes());
    items.push(BundleItem::text(
        "machine/environment.txt",
        secrets::pairs(variables),
    ));
    items
}

/// Limits and memory of the servers that run here, their own and their control groups'.
fn processes() -> Vec<BundleItem> {
    let Ok(all) = std::fs::read_dir("/proc") else {
        return Vec::new();
    };
    let is_server = |folder: &PathBuf| {
        let name = end_of(&folder.join("comm"), FACT_BYTES_MAX);
        name.is_ok_and(|name| name.trim_ascii() == b"raudal")
    };
    let folders = all.flatten().map(|entry| entry.path()).filter(is_server);
    let items = folders.map(|folder| {
        let own = ["cgroup", "limits", "status"].map(|name| folder.join(name));
        let group = end_of(&folder.join("cgroup"), FACT_BYTES_MAX).unwrap_or_default();
        let group = String::from_utf8_lossy(&group).into_owned();
        // The second version of control groups has one line: 0::/system.slice/raudal.service
        let group = group.lines().find_map(|line| line.strip_prefix("0::/"));
        let group = Path::new("/sys/fs/cgroup").join(group.unwrap_or_default());
        let names = [
            "cpu.max",
            "cpu.stat",
            "memory.current",
            "memory.events",
            "memory.max",
        ];
        let files = own.into_iter().chain(names.map(|name| group.join(name)));
        let id = folder
            .file_name()
            .unwrap_or_default()
            .to_string_lossy()
            .into_owned();
        BundleItem::text(format!("machine/process-{id}.txt"), contents(files))
    });
    items.collect()
}

/// Those of the files that can be read, one behind the other.
fn contents(files: impl Iterator<Item = PathBuf>) -> String {
    let mut text = String::new();
    for path in files {
        if let Ok(bytes) = end_of(&path, FACT_BYTES_MAX) {
            let contents = String::from_utf8_lossy(&bytes);
            text += &format!("== {}\n{}\n\n", path.display(), contents.trim_end());
        }
    }
    text
}

/// The files and logs of the servers on this machine: the installed one, that of `--config`, and a dev cluster's.
pub(super) async fn servers(configs: &[PathBuf]) -> Vec<BundleItem> {
    let mut items = Vec::new();
    for path in configs {
        items.push(config("server/given", path));
    }
    if Path::new(INSTALLED).try_exists().unwrap_or(false) {
        items.push(config("server/installed", Path::new(INSTALLED)));
        items.push(journal().await);
    }
    if let Ok(Some(cluster)) = DevClusterDir::default().load() {
        for node in &cluster.nodes {
            let folder = format!("dev/node-{}", node.id);
            items.push(config(&folder, &node.config));
            items.push(log(&format!("{folder}/server.log"), &node.log));
        }
    }
    items
}

/// kcli's own settings in files.
pub(super) fn own_settings(command_config: Option<&Path>) -> Vec<BundleItem> {
    let mut items = Vec::new();
    if let Some(path) = crate::sources::project_file() {
        let text = read_text(&path).map(|text| secrets::toml(&text));
        items.push(BundleItem::new("kcli/kcli.toml", text));
    }
    if let Some(path) = command_config {
        items.push(config("kcli/command-config", path));
    }
    items
}

fn config(folder: &str, path: &Path) -> BundleItem {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    let text =
        read_text(path).map(|text| format!("# {}\n{}", path.display(), secrets::properties(&text)));
    BundleItem::new(format!("{folder}/{name}"), text)
}

fn read_text(path: &Path) -> Result<String, String> {
    let bytes = end_of(path, FACT_BYTES_MAX)?;
    config::text::decode_properties(&bytes).map_err(|error| format!("{}: {error}", path.display()))
}

fn log(name: &str, path: &Path) -> BundleItem {
    let text = end_of(path, LOG_BYTES_MAX);
    BundleItem::new(
        name,
        text.map(|bytes| secrets::hide(&String::from_utf8_lossy(&bytes))),
    )
}

async fn journal() -> BundleItem {
    let arguments = [
        "-u",
        "raudal",
        "-n",
        "20000",
        "-o",
        "short-iso-precise",
        "--no-pager",
        "--quiet",
    ];
    let arguments = arguments.iter().map(OsString::from).collect();
    let output = tool("journalctl".as_ref(), arguments, JOURNAL_TIMEOUT).await;
    let text = output.and_then(|text| match text.is_empty() {
        true => Err(
            "the systemd journal of raudal is empty or not readable by this user; run kcli with \
             sudo"
                .to_owned(),
        ),
        false => Ok(secrets::hide(&text)),
    });
    BundleItem::new("server/journal.txt", text)
}

/// The last bytes of a file. Files of the system have no size that tells.
#[expect(
    clippy::disallowed_methods,
    reason = "files of the system and logs are not among a server's data"
)]
fn end_of(path: &Path, bytes_max: u64) -> Result<Vec<u8>, String> {
    let read = || -> std::io::Result<Vec<u8>> {
        let mut file = File::open(path)?;
        let metadata = file.metadata()?;
        if metadata.is_file() && metadata.len() > bytes_max {
            file.seek(SeekFrom::Start(metadata.len() - bytes_max))?;
        }
        let mut bytes = Vec::new();
        file.take(bytes_max).read_to_end(&mut bytes)?;
        Ok(bytes)
    };
    read().map_err(|error| format!("{}: {error}", path.display()))
}
