//! `cargo xtask mutants`: the simulator on a copy of the product that has deliberate mistakes in it.
//!
//! ```text
//! crates/sim/mutants.txt ─┐
//! crates/*/src ───────────┴─▶ target/mutants/crates/*/src ─▶ cargo, with `rustc` beside this file as its compiler
//! ```
//!
//! In the copy both texts stand at each place, and a switch chooses between them: one build has all mistakes. Cargo
//! keeps what it builds this way apart from the product, and shares the dependencies.

mod table;

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result, ensure};

use table::Mistake;

const TABLE: &str = "crates/sim/mutants.txt";
/// Here `rustc` looks for copies.
const COPY: &str = "target/mutants";
/// The crate that all others know, and that gets the switch.
const TYPES: &str = "crates/types/src";

/// Runs the simulator with these arguments; without any, the tests that find each mistake.
pub(crate) fn run(arguments: &[String]) -> Result<()> {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    let root = root.parent().context("xtask is in the workspace")?;
    write(root)?;
    let mut cargo = Command::new("cargo");
    cargo.current_dir(root);
    // Cargo has set these for xtask. The build script of ring watches them, and TLS would be compiled once more.
    for (name, _) in std::env::vars_os() {
        let text = name.to_string_lossy();
        if text.starts_with("CARGO_PKG_") || text.starts_with("CARGO_MANIFEST_") {
            cargo.env_remove(&name);
        }
    }
    cargo.env(
        "RUSTC_WORKSPACE_WRAPPER",
        root.join("xtask/src/mutants/rustc"),
    );
    match arguments {
        // With the features of all crates together, as `make test` builds them: the dependencies are there.
        [] => cargo.args([
            "test",
            "--locked",
            "--workspace",
            "--test",
            "mistakes",
            "--",
            "--nocapture",
        ]),
        _ => cargo
            .args(["run", "--locked", "--package", "sim", "--"])
            .args(arguments),
    };
    let status = cargo.status().context("running cargo")?;
    ensure!(status.success(), "the simulator failed");
    Ok(())
}

/// What is wrong with the table: texts that the product does not have any more, or more than once.
pub(crate) fn check(root: &Path) -> Vec<String> {
    let complaint = read(root).err().map(|error| format!("{TABLE}: {error:#}"));
    complaint.into_iter().collect()
}

/// All mistakes, and the files that have them, by their path from the root.
fn read(root: &Path) -> Result<(Vec<Mistake>, BTreeMap<PathBuf, String>)> {
    let mistakes = table::parse(&fs::read_to_string(root.join(TABLE))?)?;
    let names: BTreeSet<&str> = mistakes.iter().flat_map(Mistake::files).collect();
    let mut files = BTreeMap::new();
    for name in names {
        let source =
            fs::read_to_string(root.join(name)).with_context(|| format!("reading {name}"))?;
        files.insert(name.into(), table::apply(&mistakes, name, &source)?);
    }
    Ok((mistakes, files))
}

/// Brings the copy up to date. Files that stay as they are keep their time, so that cargo compiles only what changed.
fn write(root: &Path) -> Result<()> {
    let (mistakes, mistaken) = read(root)?;
    let is_source = |dir: &&Path| dir.ends_with("src");
    let sources = mistaken
        .keys()
        .filter_map(|file| file.ancestors().find(is_source));
    let sources: BTreeSet<&Path> = sources.chain([Path::new(TYPES)]).collect();
    let mut files = BTreeMap::new();
    for dir in sources {
        for file in list(&root.join(dir))? {
            files.insert(file.strip_prefix(root)?.to_owned(), fs::read(&file)?);
        }
    }
    files.extend(
        mistaken
            .into_iter()
            .map(|(file, text)| (file, text.into_bytes())),
    );
    let names: Vec<&str> = mistakes
        .iter()
        .map(|mistake| mistake.name.as_str())
        .collect();
    let switch = include_str!("switch.rs");
    let switch = format!("{switch}\n/// All of them.\npub const ALL: &[&str] = &{names:?};\n");
    let types = Path::new(TYPES);
    files.insert(types.join("mutant.rs"), switch.into_bytes());
    let lib = files
        .get_mut(&types.join("lib.rs"))
        .context("types has a lib.rs")?;
    lib.extend(b"\npub mod mutant;\n");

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
