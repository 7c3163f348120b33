//! State that each request thread has for itself, so that the threads do not contend for its locks and cache lines.

use super::{current_index, with_current};

/// One value for each request thread. Create it on a request thread; anywhere else it has a single value.
///
/// Other threads share the first value, and a task may move while it uses one, so the values still have to be `Sync`.
#[derive(Debug)]
pub struct PerThread<T>(Box<[CacheAligned<T>]>);

#[derive(Debug)]
#[repr(align(128))]
struct CacheAligned<T>(T);

impl<T> PerThread<T> {
    /// Calls `make` for each thread.
    pub fn new(mut make: impl FnMut() -> T) -> Self {
        let count = with_current(|thread| thread.pool.threads.len()).unwrap_or(1);
        Self((0..count).map(|_| CacheAligned(make())).collect())
    }

    /// The value of the current thread.
    #[must_use]
    pub fn get(&self) -> &T {
        &self.0.get(current_index()).unwrap_or(&self.0[0]).0
    }

    /// The values of all threads.
    pub fn all(&self) -> impl Iterator<Item = &T> {
        self.0.iter().map(|value| &value.0)
    }
}

impl<T: Default> Default for PerThread<T> {
    fn default() -> Self {
        Self::new(T::default)
    }
}
