//! Bounds how many requests hold records in memory at once.

use std::sync::Arc;
use std::time::Duration;

use axum::http::StatusCode;
use bytes::Bytes;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::time::timeout;

use crate::{ApiError, Result};

/// Searches, single records and produced records at once, of all users.
const BRIEF_COUNT_MAX: usize = 8;
/// Live views have permits of their own, since they stay for hours.
const LIVE_COUNT_MAX: usize = 16;
/// A page that begins a new search has only just left its old one.
const WAIT_MAX: Duration = Duration::from_secs(1);

/// A permit to hold records in memory, released on drop.
pub(super) type RecordReadPermit = OwnedSemaphorePermit;

/// The node's permits for reading records, with separate limits for brief reads and live tails.
#[derive(Clone, Debug)]
pub(super) struct RecordReadPermits {
    brief: Arc<Semaphore>,
    live: Arc<Semaphore>,
}

impl Default for RecordReadPermits {
    fn default() -> Self {
        Self {
            brief: Arc::new(Semaphore::new(BRIEF_COUNT_MAX)),
            live: Arc::new(Semaphore::new(LIVE_COUNT_MAX)),
        }
    }
}

impl RecordReadPermits {
    /// A permit for a request that ends by itself.
    pub(super) async fn brief(&self) -> Result<RecordReadPermit> {
        take(&self.brief, BRIEF_COUNT_MAX, "requests for records").await
    }

    /// A permit for a live view.
    pub(super) async fn live(&self) -> Result<RecordReadPermit> {
        take(&self.live, LIVE_COUNT_MAX, "live views").await
    }
}

async fn take(permits: &Arc<Semaphore>, count: usize, what: &str) -> Result<RecordReadPermit> {
    match timeout(WAIT_MAX, Arc::clone(permits).acquire_owned()).await {
        Ok(Ok(permit)) => Ok(permit),
        _ => {
            let message = format!("this node is already serving the maximum of {count} {what}");
            let error = ApiError::new(StatusCode::TOO_MANY_REQUESTS, message);
            Err(error.hint("try again in a moment, or use the console of another broker"))
        }
    }
}

/// The same bytes, which keep the permit until they are written to the socket.
pub(super) fn with_permit(bytes: Bytes, permit: RecordReadPermit) -> Bytes {
    struct Seated {
        bytes: Bytes,
        _permit: RecordReadPermit,
    }

    impl AsRef<[u8]> for Seated {
        fn as_ref(&self) -> &[u8] {
            &self.bytes
        }
    }

    Bytes::from_owner(Seated {
        bytes,
        _permit: permit,
    })
}
