//! `raudal adopt`.

mod kafka_oracle;
mod made_up;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::process::Output;
use std::time::SystemTime;

use crate::support::run;

const CLUSTER_ID: &str = "MkU3OEVBNTcwNTJENDM2Qg";

fn adopt(dir: &Path, more: &[&str]) -> Output {
    let args = [&["adopt", "--config", "server.properties"], more].concat();
    run(dir, &args)
}

/// Asserts how the command has ended, and that it has said all of that.
#[track_caller]
fn assert_says(output: &Output, code: i32, texts: &[&str]) {
    let said = [&output.stdout[..], &output.stderr].concat();
    let said = String::from_utf8_lossy(&said);
    assert_eq!(output.status.code(), Some(code), "{said}");
    for text in texts {
        assert!(said.contains(text), "no {text:?} in:\n{said}");
    }
}

/// Every file and folder below `dir`, with its contents and the time of its last change.
fn files(dir: &Path) -> BTreeMap<PathBuf, (Option<u32>, SystemTime)> {
    let mut all = BTreeMap::new();
    for entry in std::fs::read_dir(dir).expect("a folder") {
        let path = entry.expect("an entry").path();
        let changed = path.metadata().and_then(|it| it.modified());
        if path.is_dir() {
            all.extend(files(&path));
        }
        let checksum = std::fs::read(&path).ok().map(|it| types::crc32c(&it));
        all.insert(path, (checksum, changed.expect("a time")));
    }
    all
}
