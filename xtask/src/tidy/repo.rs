//! The repository as the rules see it.

use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result, bail};

/// What the rules look at: the crates as cargo sees them and the files as git sees them.
pub(super) struct Repo {
    pub(super) root: PathBuf,
    pub(super) packages: Vec<Package>,
    pub(super) files: Vec<String>,
}

/// One workspace member.
pub(super) struct Package {
    pub(super) name: String,
    /// Folder relative to the root, for example `crates/storage`.
    pub(super) dir: String,
    /// Names of what it needs to run, ours and others'; build and dev dependencies are left out.
    pub(super) dependencies: Vec<String>,
    /// The root source files of the libraries and programs whose tests cargo does not build.
    pub(super) untested_roots: Vec<String>,
    /// The names of the integration tests that cargo builds only on request.
    pub(super) second_tier: Vec<String>,
}

impl Repo {
    /// Asks cargo and git.
    pub(super) fn read() -> Result<Self> {
        let metadata = output(
            "cargo",
            &[
                "metadata",
                "--format-version",
                "1",
                "--no-deps",
                "--offline",
            ],
        )?;
        let metadata: serde_json::Value = serde_json::from_str(&metadata)?;
        let root = PathBuf::from(text(&metadata["workspace_root"])?);
        let packages = metadata["packages"]
            .as_array()
            .context("cargo metadata lists no packages")?
            .iter()
            .map(|package| Package::read(package, &root))
            .collect::<Result<_>>()?;
        let listed = output(
            "git",
            &["ls-files", "--cached", "--others", "--exclude-standard"],
        )?;
        // Git also lists deleted files, and symbolic links to directories.
        let is_file = |file: &&str| root.join(file).is_file();
        let files = listed.lines().filter(is_file).map(str::to_owned).collect();
        Ok(Self {
            root,
            packages,
            files,
        })
    }

    /// Text of a file, `None` when it is not UTF-8.
    pub(super) fn text(&self, file: &str) -> Result<Option<String>> {
        let bytes =
            std::fs::read(self.root.join(file)).with_context(|| format!("reading {file}"))?;
        Ok(String::from_utf8(bytes).ok())
    }

    /// Paths of all Rust sources, except the output of the Protobuf compiler.
    pub(super) fn rust_files(&self) -> impl Iterator<Item = &str> {
        self.files
            .iter()
            .map(String::as_str)
            .filter(|f| f.ends_with(".rs") && !f.contains("/src/generated/"))
    }
}

impl Package {
    fn read(package: &serde_json::Value, root: &Path) -> Result<Self> {
        let manifest = PathBuf::from(text(&package["manifest_path"])?);
        let dir = manifest
            .parent()
            .context("a manifest has a folder")?
            .strip_prefix(root)?;
        let dependencies = package["dependencies"]
            .as_array()
            .context("a package has a list of dependencies")?
            .iter()
            .filter(|dependency| dependency["kind"].is_null())
            .map(|dependency| text(&dependency["name"]).map(str::to_owned))
            .collect::<Result<_>>()?;
        let (second_tier, untested): (Vec<_>, Vec<_>) = package["targets"]
            .as_array()
            .context("a package has a list of targets")?
            .iter()
            .filter(|target| target["test"] == false)
            .partition(|target| target["kind"][0] == "test");
        let second_tier = second_tier
            .iter()
            .map(|target| text(&target["name"]).map(str::to_owned))
            .collect::<Result<_>>()?;
        let untested_roots = untested
            .iter()
            .map(|target| {
                let file = Path::new(text(&target["src_path"])?);
                Ok(file.strip_prefix(root)?.display().to_string())
            })
            .collect::<Result<_>>()?;
        Ok(Self {
            name: text(&package["name"])?.to_owned(),
            dir: dir.display().to_string(),
            dependencies,
            untested_roots,
            second_tier,
        })
    }
}

fn text(value: &serde_json::Value) -> Result<&str> {
    value
        .as_str()
        .context("cargo metadata has another shape than expected")
}

fn output(program: &str, arguments: &[&str]) -> Result<String> {
    let done = Command::new(program)
        .args(arguments)
        .output()
        .with_context(|| format!("running {program}"))?;
    if !done.status.success() {
        bail!(
            "{program} {arguments:?} failed: {}",
            String::from_utf8_lossy(&done.stderr)
        );
    }
    Ok(String::from_utf8(done.stdout)?)
}
