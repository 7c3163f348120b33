//! Keeps the voters' heartbeats going while a large image is worked on.
//!
//! The quorum and the deciding task share one or two threads. With a million partitions, fencing a broker takes half a
//! second, and a leader that is silent for that long is deposed.

use metadata::MetadataImage;
use tokio::runtime::{Handle, RuntimeFlavor};

/// Below this many partitions the longest step takes about 100 ms, and handing tasks over would cost more than most
/// steps do.
const PARTITIONS_MIN: usize = 50_000;

/// Whether a step on an image may take so long that other tasks must not wait for it.
#[derive(Clone, Copy, Debug)]
pub(crate) struct LongWork(bool);

impl LongWork {
    pub(crate) fn on(image: &MetadataImage) -> Self {
        Self::of(image.partition_count())
    }

    fn of(partition_count: usize) -> Self {
        // A runtime of one thread has no other thread to hand its tasks to.
        let has_threads = || Handle::current().runtime_flavor() == RuntimeFlavor::MultiThread;
        Self(partition_count >= PARTITIONS_MIN && has_threads())
    }

    /// Runs the step here. If it may be long, another thread runs the other tasks meanwhile.
    #[expect(
        clippy::disallowed_methods,
        reason = "the steps borrow the state of their task, which has nothing else to do meanwhile"
    )]
    pub(crate) fn run<T>(self, step: impl FnOnce() -> T) -> T {
        match self.0 {
            true => tokio::task::block_in_place(step),
            false => step(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(flavor = "multi_thread", worker_threads = 1)]
    async fn other_tasks_of_the_only_thread_run_during_a_long_step() {
        let step = tokio::spawn(async {
            let (beat, heard) = std::sync::mpsc::sync_channel(1);
            tokio::spawn(async move { beat.send(()) });
            let timeout = std::time::Duration::from_secs(30);
            LongWork::of(PARTITIONS_MIN).run(|| heard.recv_timeout(timeout))
        });
        assert_eq!(step.await.unwrap(), Ok(()));
    }

    #[tokio::test]
    async fn a_runtime_without_threads_runs_the_step_itself() {
        assert_eq!(LongWork::of(PARTITIONS_MIN).run(|| 7), 7);
    }
}
