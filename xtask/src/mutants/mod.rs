//! `cargo xtask mutants`: checks that `simcluster` or a property test detects each mutant, which is a deliberate bug in the product.
//!
//! ```text
//! mutants.txt ──┐
//! crates/*/src ─┴─▶ target/mutants/crates/*/src ─▶ cargo, with `rustc` beside this file as its compiler
//! ```
//!
//! The copy has both texts at each place, and a switch chooses between them, so one build has all mutants. Cargo
//! keeps what it builds this way apart from the product, and shares the dependencies.

mod copy;
mod detection;
mod table;

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use anyhow::{Context, Result, ensure};

use table::{Mutant, SIMULATOR, TEST};

const TABLE: &str = "crates/simcluster/mutants.txt";
/// The programs with mutants are kept here, because the next ordinary build replaces those in `target/debug`.
const PROGRAMS: &str = "target/mutated";
/// With `--workspace`, `--examples` selects the features of `make test`, whose dependencies are compiled already.
const BUILD_SIMULATOR: &[&str] = &["build", "--examples", "--bin", SIMULATOR];
const BUILD_TESTS: &[&str] = &["test", "--no-run", "--lib"];

/// Checks the mutants whose names contain the text. After `--`, the arguments are those of one run of `simcluster`.
pub(crate) fn run(arguments: &[String]) -> Result<()> {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    let root = root.parent().context("xtask is in the workspace")?;
    let mut mutants = read(root)?;
    copy::write(root, &mutants)?;
    if let [dashes, arguments @ ..] = arguments
        && dashes == "--"
    {
        let program = build(root, BUILD_SIMULATOR)?.join(SIMULATOR);
        let status = Command::new(program).args(arguments).status()?;
        ensure!(status.success(), "the simulator failed");
        return Ok(());
    }
    let filter = arguments.join(" ");
    mutants.retain(|mutant| mutant.name.contains(&filter));
    let runs: Vec<_> = mutants.iter().flat_map(|mutant| &mutant.runs).collect();
    ensure!(
        !runs.is_empty(),
        "no mutant with a run has {filter:?} in its name"
    );
    if runs.iter().any(|run| run.invariant == TEST) {
        build(root, BUILD_TESTS)?;
    }
    detection::check_all(&build(root, BUILD_SIMULATOR)?, &mutants)
}

/// What is wrong with the table, such as texts that the product does not have exactly once.
pub(crate) fn check(root: &Path) -> Vec<String> {
    let files = read(root).and_then(|mutants| copy::mutated_files(root, &mutants));
    let complaint = files.err().map(|error| format!("{TABLE}: {error:#}"));
    complaint.into_iter().collect()
}

fn read(root: &Path) -> Result<Vec<Mutant>> {
    table::parse(&fs::read_to_string(root.join(TABLE))?)
}

/// Builds programs from the copy, and returns their directory.
fn build(root: &Path, command: &[&str]) -> Result<PathBuf> {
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
    cargo.args(command).args(["--locked", "--workspace"]);
    cargo.arg("--message-format=json-render-diagnostics");
    let output = cargo
        .stderr(Stdio::inherit())
        .output()
        .context("running cargo")?;
    ensure!(output.status.success(), "the mutants do not compile");

    let dir = root.join(PROGRAMS);
    fs::create_dir_all(&dir)?;
    for line in String::from_utf8(output.stdout)?.lines() {
        let message: serde_json::Value = serde_json::from_str(line)?;
        if let (Some(path), Some(name)) = (
            message["executable"].as_str(),
            message["target"]["name"].as_str(),
        ) {
            fs::copy(path, dir.join(name)).with_context(|| format!("copying {path}"))?;
        }
    }
    Ok(dir)
}
