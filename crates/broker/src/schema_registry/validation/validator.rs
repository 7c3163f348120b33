//! The cache of schemas from the registry, and the threads that validate large batches.

use std::collections::HashMap;
use std::sync::Arc;
use std::thread::JoinHandle;
use std::time::Duration;

use parking_lot::RwLock;
use registry::SchemaBundle;
use schemas::ParsedSchema;
use schemas::wire::SchemaId;

use crate::executor::workers::WorkerPool;

/// The size limit of the cache. Above it the cache is cleared, and the schemas in use are fetched again.
pub(super) const KNOWN_BYTES_MAX: usize = 128 << 20;
const THREADS_MAX: usize = 2;
/// The queue limit. Each waiting connection has at most one job.
const JOBS_MAX: usize = 65_536;

/// A cached schema.
#[derive(Debug)]
pub(super) struct CachedValidationSchema {
    pub(super) bundle: Arc<SchemaBundle>,
    /// `None` if another registry has stored what this one does not parse.
    pub(super) schema: Option<Arc<ParsedSchema>>,
    /// When the schema was fetched, on the monotonic clock.
    pub(super) asked_at: Duration,
}

impl CachedValidationSchema {
    pub(super) fn size_bytes(&self) -> usize {
        let subjects = self.bundle.subjects.iter().map(|it| it.len() + 64);
        1024 + subjects.sum::<usize>() + self.schema.as_ref().map_or(0, |it| it.size_bytes())
    }
}

/// The broker's schema validator. Its lock is held only for a lookup.
#[derive(Debug)]
pub(crate) struct RecordSchemaValidator {
    known: RwLock<Remembered>,
    pub(super) threads: WorkerPool,
    /// For batches that have used up their budget on [`RecordSchemaValidator::threads`].
    pub(super) costly_thread: WorkerPool,
}

#[derive(Debug, Default)]
struct Remembered {
    by_context: HashMap<String, HashMap<SchemaId, Arc<CachedValidationSchema>>>,
    size_bytes: usize,
}

impl Default for RecordSchemaValidator {
    fn default() -> Self {
        Self {
            known: RwLock::default(),
            threads: WorkerPool::new("validator", THREADS_MAX, JOBS_MAX),
            costly_thread: WorkerPool::new("validator-slow", 1, JOBS_MAX),
        }
    }
}

impl RecordSchemaValidator {
    /// Has its threads end, and returns them to be waited for.
    pub(crate) fn stop(&self) -> Vec<JoinHandle<()>> {
        let mut threads = self.threads.stop();
        threads.extend(self.costly_thread.stop());
        threads
    }

    pub(super) fn get(&self, context: &str, id: SchemaId) -> Option<Arc<CachedValidationSchema>> {
        self.known.read().by_context.get(context)?.get(&id).cloned()
    }

    /// Stands in for a response of the registry.
    #[cfg(test)]
    pub(crate) fn remember(&self, id: i32, bundle: SchemaBundle, asked_at: Duration) {
        let known = CachedValidationSchema {
            schema: bundle.parse().ok().map(Arc::new),
            bundle: Arc::new(bundle),
            asked_at,
        };
        self.set("", SchemaId::Number(id), Some(Arc::new(known)));
    }

    /// `None` forgets the id.
    pub(super) fn set(
        &self,
        context: &str,
        id: SchemaId,
        new: Option<Arc<CachedValidationSchema>>,
    ) {
        let size_bytes = new.as_ref().map_or(0, |it| it.size_bytes());
        let mut known = self.known.write();
        let forgotten =
            (known.size_bytes + size_bytes > KNOWN_BYTES_MAX).then(|| std::mem::take(&mut *known));
        let by_id = known.by_context.entry(context.to_owned()).or_default();
        let former = match new {
            Some(new) => by_id.insert(id, new),
            None => by_id.remove(&id),
        };
        known.size_bytes += size_bytes;
        known.size_bytes -= former.as_ref().map_or(0, |it| it.size_bytes());
        // Freeing schemas takes time, and other threads wait for the lock.
        drop(known);
        drop((forgotten, former));
    }
}
