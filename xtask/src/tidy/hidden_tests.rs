//! Finds tests that cargo never runs, because their target has `test = false` to save build time.

use anyhow::Result;

use super::repo::Repo;

pub(super) fn check(repo: &Repo) -> Result<Vec<String>> {
    let mut complaints = Vec::new();
    for root in repo
        .packages
        .iter()
        .flat_map(|package| &package.untested_roots)
    {
        let prefix = root.trim_end_matches("lib.rs").trim_end_matches("main.rs");
        for file in repo.rust_files().filter(|file| file.starts_with(prefix)) {
            let text = repo.text(file)?.unwrap_or_default();
            if text.contains("#[test]") || text.contains("#[tokio::test") {
                complaints.push(format!(
                    "{file}: has a test, but the target of {root} has `test = false`"
                ));
            }
        }
    }
    let makefile = repo.text("Makefile")?.unwrap_or_default();
    for package in &repo.packages {
        for name in &package.second_tier {
            let filter = format!("binary_id({}::{name})", package.name);
            if !makefile.contains(&filter) {
                complaints.push(format!(
                    "Makefile: SECOND_TIER lacks {filter}, so CI would not run that test"
                ));
            }
        }
    }
    Ok(complaints)
}
