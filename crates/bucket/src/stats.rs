//! Counts the requests, and remembers whether the bucket is failing.

use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::Instant;

use crate::Error;

/// What a client and its clones have done since it was opened.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct BucketStats {
    /// Writes, including all requests of multipart uploads.
    pub put: BucketOperationStats,
    /// Reads of objects and of ranges.
    pub get: BucketOperationStats,
    /// Listings. Each page is a request.
    pub list: BucketOperationStats,
    /// Deletions, including those of unfinished uploads.
    pub delete: BucketOperationStats,
    /// The latest error, even if later calls succeeded. A missing or corrupt object is not a failure of the bucket.
    pub last_error: Option<String>,
    /// The time since the first failure after which neither that operation nor a write has succeeded.
    pub failing_for: Option<Duration>,
}

/// The totals of one operation.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct BucketOperationStats {
    /// HTTP requests, including retries and requests for access tokens. For a folder, the calls.
    pub requests: u64,
    /// Calls that failed in spite of their retries.
    pub errors: u64,
    /// The bytes of objects that were transferred successfully.
    pub bytes: u64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum BucketOperation {
    Put,
    Get,
    List,
    Delete,
}

/// Shared by all tasks of one client. The lock is held only for arithmetic.
#[derive(Clone, Debug, Default)]
pub(crate) struct BucketStatsRecorder(Arc<Mutex<RecordedStats>>);

/// The arrays are indexed by [`BucketOperation`].
#[derive(Debug, Default)]
struct RecordedStats {
    totals: [BucketOperationStats; 4],
    failing_since: [Option<Instant>; 4],
    last_error: Option<String>,
}

impl BucketStatsRecorder {
    pub(crate) fn on_request(&self, operation: BucketOperation) {
        self.0.lock().totals[operation as usize].requests += 1;
    }

    pub(crate) fn on_transfer(&self, operation: BucketOperation, bytes: usize) {
        self.0.lock().totals[operation as usize].bytes += bytes as u64;
    }

    pub(crate) fn on_outcome(&self, operation: BucketOperation, error: Option<&Error>) {
        let mut stats = self.0.lock();
        let index = operation as usize;
        stats.totals[index].errors += u64::from(error.is_some());
        match (operation, error) {
            (BucketOperation::Put, None) => stats.failing_since = [None; 4],
            (_, None) | (BucketOperation::Get, Some(Error::NotFound(_) | Error::Corrupt(_))) => {
                stats.failing_since[index] = None;
            }
            (_, Some(error)) => {
                stats.failing_since[index].get_or_insert_with(Instant::now);
                stats.last_error = Some(error.to_string());
            }
        }
    }

    pub(crate) fn snapshot(&self) -> BucketStats {
        let stats = self.0.lock();
        let [put, get, list, delete] = stats.totals;
        let failing_since = stats.failing_since.iter().flatten().min();
        BucketStats {
            put,
            get,
            list,
            delete,
            last_error: stats.last_error.clone(),
            failing_for: failing_since.map(Instant::elapsed),
        }
    }
}
