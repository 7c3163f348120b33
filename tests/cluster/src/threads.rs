//! Checks that the servers of a cluster run on the number of request threads that the environment asks for.

use anyhow::{Context as _, Result, ensure};
use lab::cluster::{REQUEST_THREADS, ServerSoftware};
use testlab::cluster::{LabCluster, find_released_server};

/// The name of the main thread, and of all request threads.
const THREAD_NAME: &str = "raudal";

/// Counts the threads of each node in `/proc`. The count is a lower bound only, because the runtime's threads for
/// blocking work have the same name as the request threads.
///
/// # Errors
/// A node has too few threads, so that a test would pass without showing what it claims.
pub(crate) fn check(cluster: &LabCluster) -> Result<()> {
    let target = cluster.target();
    // Versions before 0.3.0 do not have the key.
    let is_former = find_released_server().is_ok_and(|former| former.program() == target.program());
    let Ok(wanted) = std::env::var(REQUEST_THREADS) else {
        return Ok(());
    };
    if target.kind != ServerSoftware::Raudal || is_former {
        return Ok(());
    }
    let wanted: usize = wanted.parse().context(REQUEST_THREADS)?;
    for id in cluster.layout().node_ids() {
        let pid = cluster.pid(id).context("the node was never started")?;
        let tasks = std::fs::read_dir(format!("/proc/{pid}/task"))?.flatten();
        let names = tasks.flat_map(|task| std::fs::read_to_string(task.path().join("comm")));
        let found = names.filter(|name| name.trim_end() == THREAD_NAME).count();
        ensure!(
            found >= wanted,
            "node {id} has {found} threads named {THREAD_NAME}, but {REQUEST_THREADS} is {wanted}"
        );
    }
    Ok(())
}
