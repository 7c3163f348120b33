use std::sync::atomic::{AtomicBool, Ordering};

use tokio::sync::oneshot;
use tokio::task::{JoinHandle, yield_now};
use tokio::time::sleep;

use super::*;

/// Runs a test on the first of two request threads, between which any load is spread.
pub(crate) fn on_two_threads(test: impl Future<Output = ()> + Send + 'static) {
    let run = || start(2, 0).expect("threads").block_on(test);
    std::thread::spawn(run).join().expect("the test passes");
}

/// Keeps the first thread busy with a task that never moves, so that the others move away.
pub(crate) fn occupy_first_thread() -> AbortOnDropHandle<()> {
    AbortOnDropHandle::new(tokio::spawn(async {
        loop {
            yield_now().await;
        }
    }))
}

/// Spawns a task that runs `then` once it has moved to the second thread.
fn after_move<F: Future<Output: Send> + Send + 'static>(then: F) -> JoinHandle<F::Output> {
    tokio::spawn(balanced(async move {
        while current_index() == 0 {
            sleep(Duration::from_millis(1)).await;
        }
        then.await
    }))
}

#[test]
fn a_task_moves_away_from_a_busy_thread_and_returns_its_output() {
    on_two_threads(async {
        let _busy = occupy_first_thread();
        assert_eq!(runtimes().len(), 2);
        let moved = after_move(async { std::thread::current().id() });
        assert_ne!(moved.await.expect("ended"), std::thread::current().id());
    });
}

#[test]
fn a_panic_after_a_move_reaches_the_original_task() {
    on_two_threads(async {
        let _busy = occupy_first_thread();
        let failed = after_move(async { panic!("told to") }).await;
        assert!(failed.expect_err("panicked").is_panic());
    });
}

#[test]
fn aborting_the_original_task_drops_a_future_that_has_moved() {
    on_two_threads(async {
        let _busy = occupy_first_thread();
        let (moved, has_moved) = oneshot::channel();
        let (held, is_dropped) = oneshot::channel::<()>();
        let task = after_move(async move {
            let _held = held;
            moved.send(()).expect("awaited");
            pending::<()>().await;
        });
        has_moved.await.expect("sent");
        task.abort();
        is_dropped.await.expect_err("dropped");
    });
}

#[test]
fn no_task_moves_while_the_first_thread_has_room() {
    let has_moved = Arc::new(AtomicBool::new(false));
    let flag = Arc::clone(&has_moved);
    let task = balanced(async move {
        for _ in 0..8 {
            sleep(INTERVAL / 2).await;
            flag.fetch_or(current_index() != 0, Ordering::Relaxed);
        }
    });
    let run = || start(2, 100).expect("threads").block_on(task);
    std::thread::spawn(run).join().expect("ended");
    assert!(!has_moved.load(Ordering::Relaxed));
}
