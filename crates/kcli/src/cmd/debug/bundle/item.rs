//! The files of a debug bundle, and the external programs whose output it collects.

use std::ffi::{OsStr, OsString};
use std::path::Path;
use std::process::Stdio;
use std::time::Duration;

use tokio::io::AsyncReadExt as _;
use tokio::process::Command;
use tokio::time::timeout;

/// One answer at most.
const TOOL_BYTES_MAX: u64 = 16 << 20;

/// A file in the bundle, or why it is missing.
#[derive(Debug)]
pub(super) struct BundleItem {
    pub(super) name: String,
    pub(super) contents: Result<String, String>,
}

impl BundleItem {
    pub(super) fn new(name: impl Into<String>, contents: Result<String, String>) -> Self {
        let name = name.into();
        Self { name, contents }
    }

    pub(super) fn text(name: impl Into<String>, contents: String) -> Self {
        Self::new(name, Ok(contents))
    }
}

/// What a program prints. One that fails after it has printed something has said it: `cluster health` ends with 10.
pub(super) async fn tool(
    program: &OsStr,
    arguments: Vec<OsString>,
    patience: Duration,
) -> Result<String, String> {
    let name = Path::new(program)
        .file_name()
        .unwrap_or(program)
        .to_string_lossy()
        .into_owned();
    let started = Command::new(program)
        .args(&arguments)
        .stdin(Stdio::null())
        .stdout(Stdio::piped())
        .stderr(Stdio::null())
        .kill_on_drop(true)
        .spawn();
    let mut child = started.map_err(|error| format!("{name}: {error}"))?;
    let stdout = child.stdout.take().ok_or("no output")?;
    let mut bytes = Vec::new();
    let reading = async {
        let mut limited = stdout.take(TOOL_BYTES_MAX);
        limited.read_to_end(&mut bytes).await?;
        drop(limited);
        child.wait().await
    };
    let ended = timeout(patience, reading).await;
    let status = ended.map_err(|_elapsed| format!("{name} did not respond within {patience:?}"))?;
    let status = status.map_err(|error| format!("{name}: {error}"))?;
    let text = String::from_utf8_lossy(&bytes).into_owned();
    // `cluster health` ends with 10 if something is wrong, and has said what.
    match status.success() || !text.is_empty() && failure_in(&text).is_none() {
        true => Ok(text),
        false => Err(failure_in(&text).unwrap_or_else(|| format!("{name}: {status}"))),
    }
}

/// What kcli says instead of an answer.
fn failure_in(text: &str) -> Option<String> {
    let json: serde_json::Value = serde_json::from_str(text).ok()?;
    let message = json.get("error")?.get("message")?.as_str()?;
    Some(message.to_owned())
}
