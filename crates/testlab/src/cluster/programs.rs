//! Finds the servers and other programs that tests start.

use std::path::{Path, PathBuf};

use lab::cluster::{ServerInstallation, ServerSoftware};

use super::freshness::newer_source;

/// Looks for the files that are needed, without starting anything.
///
/// # Errors
/// Describes what is missing.
///
/// # Panics
/// If cargo runs this program, and the server beside it is older than its sources. An error would only skip tests.
pub fn find_server(kind: ServerSoftware) -> Result<ServerInstallation, &'static str> {
    let from_environment = |name| std::env::var_os(name).map(PathBuf::from);
    let (program, missing) = match kind {
        ServerSoftware::ApacheKafka => (from_environment("KAFKA_LIBS"), "needs KAFKA_LIBS"),
        ServerSoftware::Raudal => (
            from_environment("RAUDAL_BIN").or_else(built_server),
            "needs cargo build -p raudal",
        ),
    };
    let program = program.ok_or(missing)?;
    // Nodes run in their own folders, so the path must be absolute.
    let program = std::path::absolute(program).map_err(|_no_folder| missing)?;
    Ok(ServerInstallation::new(kind, program))
}

/// A released version of Raudal, from which clusters are upgraded: the program `RAUDAL_FORMER`.
///
/// # Errors
/// Describes what is missing.
pub fn find_released_server() -> Result<ServerInstallation, &'static str> {
    let missing = "needs RAUDAL_FORMER: make upgrade";
    let program = std::env::var_os("RAUDAL_FORMER").ok_or(missing)?;
    let program = std::path::absolute(program).map_err(|_no_folder| missing)?;
    Ok(ServerInstallation::raudal(program))
}

/// The server beside this program. Under cargo or nextest, it must be up to date.
fn built_server() -> Option<PathBuf> {
    let server = beside_us("raudal")?;
    if let Some(package) = std::env::var_os("CARGO_MANIFEST_DIR")
        && let Some(workspace) = Path::new(&package).ancestors().nth(2)
        && let Some(source) = newer_source(workspace, &server)
    {
        panic!(
            "{} is older than {}: use `make test-all FILTER=…`, which builds the server, or set RAUDAL_BIN",
            server.display(),
            source.display()
        );
    }
    Some(server)
}

/// The folder with Apache Kafka's jars, if `KAFKA_LIBS` names one. Its clients need it.
#[must_use]
pub fn java_libs() -> Option<PathBuf> {
    let libs = std::env::var_os("KAFKA_LIBS")?;
    std::path::absolute(libs).ok()
}

/// A program of this workspace. Cargo puts programs into one folder, and tests into its subfolder `deps`.
#[must_use]
pub fn beside_us(name: &str) -> Option<PathBuf> {
    let own = std::env::current_exe().ok()?;
    let folders = own.ancestors().skip(1).take(2);
    let mut candidates = folders.map(|folder| folder.join(name));
    candidates.find(|path| path.is_file())
}
