//! `cargo xtask tidy`: the repository's rules that the compiler cannot check.
//!
//! Each rule is a function from the repository to a list of complaints; nothing is written.

mod arrows;
mod cycles;
mod files;
mod hidden_tests;
mod links;
mod log_lines;
mod repo;
mod seams;
mod source;

use anyhow::{Result, bail};

use crate::mutants;
use repo::Repo;

/// Runs every rule and fails with the list of complaints.
#[expect(clippy::print_stdout, reason = "a command line says what it did")]
pub(crate) fn run() -> Result<()> {
    let repo = Repo::read()?;
    let complaints: Vec<String> = [
        arrows::check(&repo),
        cycles::check(&repo)?,
        seams::check(&repo)?,
        files::check(&repo)?,
        hidden_tests::check(&repo)?,
        links::check(&repo)?,
        log_lines::check(&repo)?,
        mutants::check(&repo.root),
    ]
    .concat();
    if complaints.is_empty() {
        println!(
            "tidy: {} crates, {} files, no problems",
            repo.packages.len(),
            repo.files.len()
        );
        return Ok(());
    }
    bail!("tidy:\n  {}", complaints.join("\n  "))
}
