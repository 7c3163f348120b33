//! Detects a server binary that is older than its sources. `cargo test -p kcli` builds no server, so its tests would
//! otherwise start whichever one an earlier build left.
//!
//! The sources are those in rustc's dep-info files, which leave out the files that only tests compile. Changes to
//! manifests and to the inputs of build scripts are not detected.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

const SERVER: &str = "raudal";
/// `cargo xtask mutants` compiles the same crates from this copy of their sources, but links no server with them.
const MUTANTS: &str = "target/mutants/";

/// A source file in `workspace` that has changed since cargo linked `server`.
pub(super) fn newer_source(workspace: &Path, server: &Path) -> Option<PathBuf> {
    let (linked, target) = (modified(server)?, server.parent()?);
    let deps = target.join("deps");
    let entries = fs::read_dir(&deps).ok()?.flatten();
    let files = entries.filter_map(|entry| entry.file_name().into_string().ok());
    let units: Vec<String> = files
        .filter_map(|file| file.strip_suffix(".d").map(str::to_owned))
        .collect();
    server_crates(workspace).iter().find_map(|name| {
        // A crate's tests and checks have dep-info files too, but neither an rlib nor the server's timestamp.
        let built = |unit: &str| {
            if name == SERVER {
                modified(&deps.join(unit)).filter(|time| *time == linked)
            } else {
                modified(&deps.join(format!("lib{unit}.rlib")))
            }
        };
        let prefix = format!("{name}-");
        let of_crate = units.iter().filter(|unit| unit.starts_with(&prefix));
        let dep_info = |unit: &str| fs::read_to_string(deps.join(format!("{unit}.d"))).ok();
        let (_, latest) = of_crate
            .filter_map(|unit| Some((built(unit)?, dep_info(unit)?)))
            .filter(|(_, dep_info)| !dep_info.contains(MUTANTS))
            .max()?;
        latest
            .lines()
            .filter_map(|line| line.strip_suffix(':'))
            .map(|source| workspace.join(source.replace("\\ ", " ")))
            // A build with other features generates its code again.
            .filter(|source| !source.starts_with(target))
            .find(|source| modified(source) > Some(linked))
    })
}

/// The server's crate and the workspace's crates that it depends on, directly or indirectly.
fn server_crates(workspace: &Path) -> BTreeSet<String> {
    let (mut found, mut pending) = (BTreeSet::new(), vec![SERVER.to_owned()]);
    while let Some(name) = pending.pop() {
        let path = workspace.join(format!("crates/{name}/Cargo.toml"));
        if let Ok(manifest) = fs::read_to_string(path)
            && found.insert(name)
        {
            let section = manifest
                .lines()
                .skip_while(|line| *line != "[dependencies]");
            let lines = section.skip(1).take_while(|line| !line.starts_with('['));
            pending
                .extend(lines.filter_map(|line| Some(line.split_once(['.', ' '])?.0.to_owned())));
        }
    }
    found
}

fn modified(path: &Path) -> Option<SystemTime> {
    fs::metadata(path).ok()?.modified().ok()
}

#[cfg(test)]
mod tests {
    use std::io::Write as _;
    use std::time::Duration;

    use super::*;

    #[test]
    fn newer_source_names_only_files_that_the_server_is_compiled_from() {
        let dir = tempfile::tempdir().unwrap();
        let write = |name: &str, text: &str, seconds| {
            let path = dir.path().join(name);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            let mut file = fs::File::create(path).unwrap();
            file.write_all(text.as_bytes()).unwrap();
            let time = SystemTime::UNIX_EPOCH + Duration::from_secs(seconds);
            file.set_modified(time).unwrap();
        };
        let manifest =
            "[dependencies]\nnet.workspace = true\n[dev-dependencies]\nlab.workspace = true";
        write("crates/raudal/Cargo.toml", manifest, 1);
        write("crates/net/Cargo.toml", "", 1);
        write("crates/lab/Cargo.toml", "", 1);
        write("debug/raudal", "", 5);
        for (unit, output, built, source, is_stale) in [
            ("raudal-1", "raudal-1", 5, "main.rs", true),
            ("raudal-2", "raudal-2", 6, "main_tests.rs", false),
            ("net-1", "libnet-1.rlib", 3, "net.rs", true),
            ("net-2", "net-2", 4, "net_tests.rs", false),
            ("net-3", "libnet-3.rlib", 2, "former.rs", false),
            ("net-4", "libnet-4.rlib", 7, "target/mutants/net.rs", false),
            ("net-1", "libnet-1.rlib", 3, "net.rs", true),
            ("net-5", "libnet-5.rlib", 9, "debug/generated.rs", false),
            ("lab-1", "liblab-1.rlib", 3, "lab.rs", false),
        ] {
            write(
                &format!("debug/deps/{unit}.d"),
                &format!("{source}:"),
                built,
            );
            write(&format!("debug/deps/{output}"), "", built);
            write(source, "", 8);
            let found = newer_source(dir.path(), &dir.path().join("debug/raudal"));
            assert_eq!(found, is_stale.then(|| dir.path().join(source)), "{unit}");
            write(source, "", 1);
        }
    }
}
