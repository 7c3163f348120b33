//! Suspends this process's traffic with other nodes, for `kcli drill isolate`.
//!
//! Reads and writes wait as they do behind a firewall that drops packets, so no byte is lost or changed. Pipes within
//! the process and a broker's client connections are not affected.

use std::sync::atomic::{AtomicBool, Ordering};
use std::task::{Context, Poll, Waker};

use parking_lot::Mutex;

/// The environment variable that `kcli dev` sets to `true`. Without it, no drill can isolate a server or cut its power.
pub const ENABLE_VARIABLE: &str = "RAUDAL_DEV_ISOLATION";
/// A Unix socket in the server's working directory. The server is isolated for as long as a connection to it is open,
/// and sends one byte when the isolation has begun.
pub const SOCKET_NAME: &str = "isolation.sock";

/// At this number all tasks are woken, which removes those whose connections have ended.
const WAITERS_MAX: usize = 4096;

/// Changed only under the lock of `WAITERS`.
static IS_ISOLATED: AtomicBool = AtomicBool::new(false);
static WAITERS: Mutex<Vec<Waker>> = Mutex::new(Vec::new());

/// Begins or ends the isolation of this process.
pub fn set_isolated(is_isolated: bool) {
    let mut waiters = WAITERS.lock();
    IS_ISOLATED.store(is_isolated, Ordering::Relaxed);
    let woken = std::mem::take(&mut *waiters);
    drop(waiters);
    woken.into_iter().for_each(Waker::wake);
}

/// Ready unless the process is isolated.
pub(super) fn poll_connected(cx: &Context<'_>) -> Poll<()> {
    if !IS_ISOLATED.load(Ordering::Relaxed) {
        return Poll::Ready(());
    }
    let mut waiters = WAITERS.lock();
    if !IS_ISOLATED.load(Ordering::Relaxed) {
        return Poll::Ready(());
    }
    if waiters.len() >= WAITERS_MAX {
        waiters.drain(..).for_each(Waker::wake);
    }
    if !waiters.iter().any(|waker| waker.will_wake(cx.waker())) {
        waiters.push(cx.waker().clone());
    }
    Poll::Pending
}
