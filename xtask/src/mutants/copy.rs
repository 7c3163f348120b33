//! The copy of the product's source that contains all mutants, each behind a switch.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};

use super::table::{self, Mutant};

/// The `rustc` script looks for copies here.
const COPY: &str = "target/mutants";
/// The crates that may have mutants. Cargo would not notice that a crate has gained a copy, so each always has one.
const COPIED_CRATES: &[&str] = &[
    "balance",
    "broker",
    "controller",
    "coordinator",
    "delivery",
    "metadata",
    "mirror",
    "raudal",
    "replication",
    "rpc",
    "storage",
    "tiering",
    "types",
];

/// Tests of the copied crates include these by relative paths.
const INCLUDED_FILES: &[&str] = &[
    "crates/protocol/tests/kafka_batches/messages.txt",
    "docs/kafka.md",
];

fn source_dirs() -> impl Iterator<Item = String> {
    COPIED_CRATES
        .iter()
        .map(|name| format!("crates/{name}/src/"))
}

/// The contents of the files that have mutants, by their path from the root.
pub(super) fn mutated_files(root: &Path, mutants: &[Mutant]) -> Result<BTreeMap<PathBuf, Vec<u8>>> {
    let names: BTreeSet<&str> = mutants.iter().flat_map(Mutant::files).collect();
    let mut files = BTreeMap::new();
    for name in names {
        ensure!(
            source_dirs().any(|dir| name.starts_with(&dir)),
            "{name}: add its crate to COPIED_CRATES"
        );
        let source =
            fs::read_to_string(root.join(name)).with_context(|| format!("reading {name}"))?;
        files.insert(name.into(), table::apply(mutants, name, &source)?.into());
    }
    Ok(files)
}

/// Brings the copy up to date. Unchanged files keep their time, so that cargo compiles only what changed.
pub(super) fn write(root: &Path, mutants: &[Mutant]) -> Result<()> {
    let mut files = BTreeMap::new();
    for dir in source_dirs() {
        for file in list(&root.join(dir))? {
            files.insert(file.strip_prefix(root)?.to_owned(), fs::read(&file)?);
        }
    }
    for file in INCLUDED_FILES {
        files.insert(file.into(), fs::read(root.join(file))?);
    }
    files.extend(mutated_files(root, mutants)?);
    // All crates depend on `types`, so the comment recompiles them when the list changes.
    let switch = include_str!("switch.rs");
    let switch = format!("pub mod mutant {{\n{switch}}} // {COPIED_CRATES:?}\n");
    let lib = files.get_mut(Path::new("crates/types/src/lib.rs"));
    lib.context("types has a lib.rs")?.extend(switch.bytes());

    let copy = root.join(COPY);
    fs::create_dir_all(&copy)?;
    for file in list(&copy)? {
        if !files.contains_key(file.strip_prefix(&copy)?) {
            fs::remove_file(file)?;
        }
    }
    for (file, text) in files {
        let file = copy.join(file);
        if fs::read(&file).ok().as_ref() != Some(&text) {
            fs::create_dir_all(file.parent().context("a file is in a folder")?)?;
            fs::write(&file, text)?;
        }
    }
    Ok(())
}

/// All files in that folder and below.
fn list(dir: &Path) -> Result<Vec<PathBuf>> {
    let mut files = Vec::new();
    for entry in fs::read_dir(dir).with_context(|| format!("listing {}", dir.display()))? {
        let path = entry?.path();
        if path.is_dir() {
            files.extend(list(&path)?);
        } else {
            files.push(path);
        }
    }
    Ok(files)
}
