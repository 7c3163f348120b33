//! `kcli compat install`.

use std::fs;
use std::io::ErrorKind;
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};

use clap::Args;

use super::SUFFIX;
use super::run_class;
use crate::context::CommandContext;
use crate::failure::{CommandFailure, Result};
use crate::items::{self, ItemResult};

/// Create symbolic links named after Kafka's command-line tools, with and without .sh.
#[derive(Debug, Args)]
#[command(after_help = "Example:\n  kcli compat install --dir ~/.local/bin")]
pub(crate) struct CompatInstallArgs {
    /// The directory for the links; it should be on the PATH
    #[arg(long, value_name = "FOLDER")]
    dir: PathBuf,
    /// Replace existing files and links, such as Kafka's own scripts
    #[arg(long)]
    force: bool,
}

/// Makes them.
pub(super) fn run(
    install: &CompatInstallArgs,
    tools: impl Iterator<Item = &'static str>,
    context: &CommandContext,
) -> Result {
    let own = std::env::current_exe()?;
    let at_folder = |error: std::io::Error| {
        CommandFailure::failed(format!("{}: {error}", install.dir.display()))
    };
    if !context.is_dry_run {
        fs::create_dir_all(&install.dir).map_err(at_folder)?;
    }
    let names = tools.flat_map(|tool| {
        let as_in_archives = (tool != "cub").then(|| format!("{tool}{SUFFIX}"));
        [tool.to_owned()].into_iter().chain(as_in_archives)
    });
    let items = names.map(|name| {
        let path = install.dir.join(&name);
        match install.link(&own, &path, context.is_dry_run) {
            Ok(result) => ItemResult::done(name, result),
            Err(failure) => ItemResult::failed(name, failure.at(&path.display())),
        }
    });
    items::finish(context, "TOOL", &items.collect::<Vec<_>>())
}

impl CompatInstallArgs {
    fn link(&self, own: &Path, path: &Path, is_dry_run: bool) -> Result<&'static str> {
        let is_there = match fs::symlink_metadata(path) {
            Ok(found) if found.is_dir() => {
                return Err(CommandFailure::failed("a directory with this name exists"));
            }
            Ok(_) => true,
            Err(error) if error.kind() == ErrorKind::NotFound => false,
            Err(error) => return Err(error.into()),
        };
        if is_there && fs::canonicalize(path).ok().as_deref() == Some(own) {
            return Ok("is there");
        }
        // Kafka's other scripts, such as those of Connect, start their Java classes with this one.
        if is_there && path.file_stem().is_some_and(|stem| stem == run_class::NAME) {
            return Ok("kept");
        }
        if is_there && !self.force {
            return Err(
                CommandFailure::failed("a different file with this name exists")
                    .hint("--force replaces it with the link"),
            );
        }
        if is_dry_run {
            return Ok("would be made");
        }
        if is_there {
            fs::remove_file(path)?;
        }
        symlink(target(own, path), path)?;
        Ok("made")
    }
}

/// What a link says: a bare name beside kcli, so that a folder with both can be moved or packed.
fn target<'a>(own: &'a Path, link: &Path) -> &'a Path {
    let is_beside = link
        .parent()
        .and_then(|folder| fs::canonicalize(folder).ok())
        .as_deref()
        == own.parent();
    match own.file_name() {
        Some(name) if is_beside => Path::new(name),
        _ => own,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_there_stays_unless_it_may_go() {
        let folder = tempfile::tempdir().expect("a folder");
        let folder = fs::canonicalize(folder.path()).expect("it is there");
        let (own, elsewhere) = (folder.join("kcli"), folder.join("bin"));
        fs::write(&own, "").expect("written");
        fs::create_dir(&elsewhere).expect("made");
        let install = |force| CompatInstallArgs {
            dir: elsewhere.clone(),
            force,
        };
        let link = |force, path: &Path| {
            install(force)
                .link(&own, path, false)
                .map_err(|failure| failure.message)
        };

        let path = elsewhere.join("kafka-topics.sh");
        assert_eq!(link(false, &path), Ok("made"));
        assert_eq!(link(false, &path), Ok("is there"));
        assert_eq!(fs::read_link(&path).expect("a link"), own);

        let kafkas = elsewhere.join("kafka-acls.sh");
        fs::write(&kafkas, "exec java").expect("written");
        assert_eq!(
            link(false, &kafkas),
            Err("a different file with this name exists".to_owned())
        );
        assert_eq!(fs::read_to_string(&kafkas).expect("it stayed"), "exec java");
        assert_eq!(link(true, &kafkas), Ok("made"));
        assert_eq!(fs::read_link(&kafkas).expect("a link"), own);

        let launcher = elsewhere.join("kafka-run-class.sh");
        fs::write(&launcher, "exec java").expect("written");
        assert_eq!(link(true, &launcher), Ok("kept"));

        let beside = folder.join("kafka-topics");
        assert_eq!(link(false, &beside), Ok("made"));
        assert_eq!(fs::read_link(&beside).expect("a link"), Path::new("kcli"));
    }
}
