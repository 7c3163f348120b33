//! Runs costly conversions outside the asynchronous threads.

use tokio::sync::Semaphore;
use tokio::task::{JoinError, spawn_blocking};

/// Bounds the threads that parse schemas and convert records, so that a broker keeps its processors.
static WORKERS: Semaphore = Semaphore::const_new(4);

/// Runs `work` on a blocking thread, when one of the process's four is free.
///
/// # Errors
/// The work panicked, or the runtime is shutting down.
///
/// # Cancel safety
/// Work that has started runs to its end.
pub async fn on_worker<T: Send + 'static>(
    work: impl FnOnce() -> T + Send + 'static,
) -> Result<T, JoinError> {
    let permit = WORKERS.acquire().await;
    let task = spawn_blocking(move || {
        let _permit = permit;
        work()
    });
    task.await
}
