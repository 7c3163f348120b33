//! Finds tests that cargo never runs, because their target has `test = false` or `doctest = false` to save build time.

use anyhow::Result;

use super::repo::Repo;

pub(super) fn check(repo: &Repo) -> Result<Vec<String>> {
    let mut complaints = Vec::new();
    for target in repo.packages.iter().flat_map(|package| &package.targets) {
        let files = repo.rust_files();
        for file in files.filter(|file| file.starts_with(&target.source_prefix)) {
            let text = repo.text(file)?.unwrap_or_default();
            if target.skips_tests && has_test(&text) {
                complaints.push(format!(
                    "{file}: has a test, but its target has `test = false`"
                ));
            }
            if target.skips_doctests && has_doctest(&text) {
                complaints.push(format!(
                    "{file}: has a doctest, but its target has `doctest = false`"
                ));
            }
        }
    }
    Ok(complaints)
}

fn has_test(text: &str) -> bool {
    text.contains("#[test]") || text.contains("#[tokio::test")
}

fn has_doctest(text: &str) -> bool {
    let fences = text.lines().map(str::trim_start).filter_map(|line| {
        let comment = line.strip_prefix("///").or(line.strip_prefix("//!"))?;
        comment.trim_start().strip_prefix("```")
    });
    fences.step_by(2).any(|language| language != "text")
}

#[cfg(test)]
mod tests {
    use super::has_doctest;

    #[test]
    fn a_code_block_is_a_doctest_unless_it_is_text() {
        let diagram = "//! ```text\n//! a -> b\n//! ```\n";
        assert!(!has_doctest(diagram));
        assert!(has_doctest(&format!("{diagram}    /// ```\n    /// ```")));
        assert!(has_doctest("/// ```no_run\n/// ```"));
    }
}
