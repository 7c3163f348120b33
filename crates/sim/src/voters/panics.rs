//! Captures the panics of tasks on this thread, which would otherwise go unnoticed.

use std::cell::RefCell;
use std::panic;
use std::rc::Rc;
use std::sync::Once;

use tokio::sync::Notify;

thread_local! {
    static WATCHED: RefCell<Option<Rc<Seen>>> = const { RefCell::new(None) };
}

#[derive(Debug, Default)]
struct Seen {
    first: RefCell<Option<String>>,
    news: Notify,
}

/// Panics of this thread from [`watch`] on, until it is dropped.
#[derive(Debug)]
pub(super) struct PanicCapture(Rc<Seen>);

/// Begins to watch this thread. Others panic as before.
pub(super) fn watch() -> PanicCapture {
    static HOOK: Once = Once::new();
    HOOK.call_once(|| {
        let before = panic::take_hook();
        panic::set_hook(Box::new(move |panic| {
            let seen = WATCHED.with(|watched| watched.borrow().clone());
            match seen {
                Some(seen) => {
                    seen.first.borrow_mut().get_or_insert(panic.to_string());
                    seen.news.notify_one();
                }
                None => before(panic),
            }
        }));
    });
    let seen = Rc::<Seen>::default();
    WATCHED.set(Some(Rc::clone(&seen)));
    PanicCapture(seen)
}

impl PanicCapture {
    /// Resolves with the first one's place and message.
    pub(super) async fn first(&self) -> String {
        loop {
            if let Some(first) = &*self.0.first.borrow() {
                return first.replace('\n', " ");
            }
            self.0.news.notified().await;
        }
    }
}

impl Drop for PanicCapture {
    fn drop(&mut self) {
        WATCHED.set(None);
    }
}
