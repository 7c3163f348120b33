//! A runtime of its own for the controller of a cluster.
//!
//! Voters exchange heartbeats every 200 ms. On the threads that serve clients, a burst of requests could delay them.
//! On threads of their own, only the operating system's scheduler decides, and it is fair.

use std::future::Future;

use config::server::ServerConfig;
use tokio::runtime::{Builder, Handle, Runtime};

use crate::failure::FatalError;
use crate::machine;

/// A runtime for the controller's tasks. They end when it is dropped.
#[derive(Debug)]
pub(crate) struct ControllerRuntime(Option<Runtime>);

impl ControllerRuntime {
    pub(crate) fn start(config: &ServerConfig) -> Result<Self, FatalError> {
        let started = Builder::new_multi_thread()
            .worker_threads(threads(config))
            .thread_name("raudal-quorum")
            .enable_all()
            .build();
        let started =
            started.map_err(|error| FatalError::Other(format!("cannot start threads: {error}")))?;
        Ok(Self(Some(started)))
    }

    /// For looking at its threads.
    pub(crate) fn handle(&self) -> Option<Handle> {
        self.0.as_ref().map(|runtime| runtime.handle().clone())
    }

    /// Runs the work, and all tasks that it spawns, on the controller's runtime.
    ///
    /// # Cancel safety
    /// The work continues if the caller stops waiting.
    pub(crate) async fn run<T: Send + 'static>(
        &self,
        work: impl Future<Output = Result<T, FatalError>> + Send + 'static,
    ) -> Result<T, FatalError> {
        let Some(runtime) = &self.0 else {
            return work.await;
        };
        let done = runtime.spawn(work).await;
        done.unwrap_or_else(|error| Err(FatalError::Other(format!("the controller: {error}"))))
    }
}

/// Two threads: one for long work, such as a decision on many partitions, and one for heartbeats. On a node with a
/// single request thread one thread does both, because two would mostly wake each other: a decision takes some milliseconds
/// per thousand partitions, and voters miss heartbeats for more than half a second before they act.
fn threads(config: &ServerConfig) -> usize {
    machine::request_threads(config).min(2)
}

impl Drop for ControllerRuntime {
    fn drop(&mut self) {
        // A blocking shutdown is not allowed on a thread that runs tasks, and no task has to finish.
        if let Some(runtime) = self.0.take() {
            runtime.shutdown_background();
        }
    }
}
