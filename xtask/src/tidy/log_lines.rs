//! Log lines that the manual explains are lines that the server writes.

use anyhow::{Context, Result};

use super::Repo;

const PAGE: &str = "docs/troubleshooting.md";

pub(super) fn check(repo: &Repo) -> Result<Vec<String>> {
    let page = repo.text(PAGE)?.context("the page is text")?;
    let mut missing: Vec<&str> = explained(&page).collect();
    for file in repo.rust_files().filter(|file| file.contains("/src/")) {
        let text = repo.text(file)?.unwrap_or_default();
        missing.retain(|line| !text.contains(line));
    }
    let complaint = |line| format!("{PAGE}: no program writes {line:?}");
    Ok(missing.into_iter().map(complaint).collect())
}

/// Items in backticks, below the headings that begin with "Log lines".
fn explained(page: &str) -> impl Iterator<Item = &str> {
    let sections = page.split("\n#").filter(|section| {
        let title = section.trim_start_matches('#').trim_start();
        title.starts_with("Log lines")
    });
    let items = sections.flat_map(|section| section.lines());
    items.filter_map(|line| line.strip_prefix("- `")?.split('`').next())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_items_below_their_headings_are_log_lines() {
        let page = "\n## A\n- `a`\n### Log lines of b\n- `b c`\\\n  d `e`\n## F\n- `f`\n";
        assert_eq!(explained(page).collect::<Vec<_>>(), ["b c"]);
    }
}
