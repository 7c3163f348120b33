//! The tasks of one node, stopped and waited for together. A panic in one of them is a failure of the node.

use std::any::Any;
use std::future::Future;
use std::panic::AssertUnwindSafe;

use futures_util::FutureExt as _;
use futures_util::future::BoxFuture;
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

/// The background tasks of a quorum node. Cheap to clone.
#[derive(Debug, Clone, Default)]
pub(crate) struct QuorumTasks {
    tracker: TaskTracker,
    stop: CancellationToken,
    panic: watch::Sender<Option<String>>,
}

impl QuorumTasks {
    /// Runs until it is done or the node stops, whichever is first.
    pub(crate) fn spawn(&self, work: impl Future<Output = ()> + Send + 'static) {
        self.spawn_boxed(Box::pin(work));
    }

    /// Not generic, so that tokio's task is compiled only once.
    fn spawn_boxed(&self, work: BoxFuture<'static, ()>) {
        let (stop, panic) = (self.stop.clone(), self.panic.clone());
        self.tracker.spawn(async move {
            let work = AssertUnwindSafe(stop.run_until_cancelled(work));
            if let Err(payload) = work.catch_unwind().await {
                panic.send_replace(Some(message(&*payload)));
            }
        });
    }

    /// Resolves with its message when a task has panicked. Never once the node stops.
    pub(crate) fn panicked(&self) -> impl Future<Output = String> + Send + 'static {
        let mut panic = self.panic.subscribe();
        async move {
            let message = panic.wait_for(Option::is_some).await;
            let message = message.ok().and_then(|message| message.clone());
            match message {
                Some(message) => message,
                None => std::future::pending().await,
            }
        }
    }

    /// Whether [`QuorumTasks::stop`] was called.
    pub(crate) fn is_stopping(&self) -> bool {
        self.stop.is_cancelled()
    }

    /// Ends all tasks and waits for them.
    pub(crate) async fn stop(&self) {
        self.stop.cancel();
        self.tracker.close();
        self.tracker.wait().await;
    }
}

/// What a panic said.
fn message(payload: &(dyn Any + Send)) -> String {
    let said = payload.downcast_ref::<String>().map(String::as_str);
    let said = said.or_else(|| payload.downcast_ref::<&str>().copied());
    said.unwrap_or("no panic message").to_owned()
}
