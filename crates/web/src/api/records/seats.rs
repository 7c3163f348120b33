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
/// Live views have seats of their own, since they stay for hours.
const LIVE_COUNT_MAX: usize = 16;
/// A page that begins a new search has only just left its old one.
const WAIT_MAX: Duration = Duration::from_secs(1);

/// A place that is free again when this is dropped.
pub(super) type Seat = OwnedSemaphorePermit;

/// The seats of a node.
#[derive(Clone, Debug)]
pub(super) struct Seats {
    brief: Arc<Semaphore>,
    live: Arc<Semaphore>,
}

impl Default for Seats {
    fn default() -> Self {
        Self {
            brief: Arc::new(Semaphore::new(BRIEF_COUNT_MAX)),
            live: Arc::new(Semaphore::new(LIVE_COUNT_MAX)),
        }
    }
}

impl Seats {
    /// A seat for a request that ends by itself.
    pub(super) async fn brief(&self) -> Result<Seat> {
        take(&self.brief, BRIEF_COUNT_MAX, "requests for records").await
    }

    /// A seat for a live view.
    pub(super) async fn live(&self) -> Result<Seat> {
        take(&self.live, LIVE_COUNT_MAX, "live views").await
    }
}

async fn take(seats: &Arc<Semaphore>, count: usize, what: &str) -> Result<Seat> {
    match timeout(WAIT_MAX, Arc::clone(seats).acquire_owned()).await {
        Ok(Ok(seat)) => Ok(seat),
        _ => {
            let message = format!("this node is already serving the maximum of {count} {what}");
            let refusal = ApiError::new(StatusCode::TOO_MANY_REQUESTS, message);
            Err(refusal.hint("try again in a moment, or use the console of another broker"))
        }
    }
}

/// The same bytes, which keep the seat until they are written to the socket.
pub(super) fn seated(bytes: Bytes, seat: Seat) -> Bytes {
    struct Seated {
        bytes: Bytes,
        _seat: Seat,
    }

    impl AsRef<[u8]> for Seated {
        fn as_ref(&self) -> &[u8] {
            &self.bytes
        }
    }

    Bytes::from_owner(Seated { bytes, _seat: seat })
}
