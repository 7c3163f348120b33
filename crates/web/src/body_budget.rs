//! Bounds the memory of the request bodies on one port.
//!
//! A body is charged for its bytes as they arrive, so a slow upload holds only what it has sent. A chunk is admitted only
//! while the whole rest of its body would fit as well (the banker's algorithm). The body that was admitted last can
//! therefore always finish and free its bytes for the one before, and partial bodies never wait for each other in a circle.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use axum::extract::Request;
use axum::http::header::{CONTENT_LENGTH, TRANSFER_ENCODING};
use axum::http::{HeaderMap, StatusCode};
use bytes::Bytes;
use futures_util::StreamExt as _;
use parking_lot::Mutex;
use tokio::sync::Notify;
use tokio::time::timeout;

use crate::{ApiError, RequestUser, Result};

const TOTAL_BYTES_MAX: usize = 32 << 20;
/// The share of one authenticated user. No route accepts a larger body.
const USER_BYTES_MAX: usize = TOTAL_BYTES_MAX / 2;
/// An upload that sends nothing for this long is rejected. `guard::in_time` bounds the upload as a whole.
const IDLE_MAX: Duration = Duration::from_secs(10);

/// The memory that the request bodies on one port may take.
#[derive(Clone, Debug, Default)]
pub(crate) struct BodyBudget(Arc<BudgetState>);

#[derive(Debug, Default)]
struct BudgetState {
    usage: Mutex<BudgetUsage>,
    released: Notify,
}

#[derive(Debug, Default)]
struct BudgetUsage {
    total_bytes: usize,
    /// Has no entry for a user who holds nothing.
    bytes_by_user: HashMap<String, usize>,
}

/// The part of a [`BodyBudget`] that one body holds until this is dropped.
#[derive(Debug)]
pub(crate) struct BodyReservation {
    state: Arc<BudgetState>,
    /// `None` where there are no logins. All clients are then the same principal, and have no share.
    user: Option<String>,
    bytes: usize,
}

impl BodyBudget {
    /// A reservation of no bytes yet.
    pub(crate) fn reservation(&self, user: Option<&str>) -> BodyReservation {
        BodyReservation {
            state: Arc::clone(&self.0),
            user: user.map(str::to_owned),
            bytes: 0,
        }
    }

    /// Reads a whole body, and charges it to the [`RequestUser`] in the request's extensions.
    ///
    /// # Errors
    /// The body has more than `bytes_max` bytes (413), stalls (408) or breaks off (400).
    pub(crate) async fn read(
        &self,
        request: Request,
        bytes_max: usize,
    ) -> Result<(Bytes, BodyReservation)> {
        let user = request.extensions().get().and_then(RequestUser::user);
        let mut reservation = self.reservation(user);
        let body = reservation.read(request, bytes_max).await?;
        Ok((body, reservation))
    }
}

impl BodyReservation {
    async fn read(&mut self, request: Request, bytes_max: usize) -> Result<Bytes> {
        let expected_bytes = announced(request.headers()).unwrap_or(bytes_max);
        if expected_bytes > bytes_max {
            return Err(too_large(bytes_max));
        }
        let mut chunks = request.into_body().into_data_stream();
        let mut body = Vec::new();
        while let Some(chunk) = timeout(IDLE_MAX, chunks.next())
            .await
            .map_err(|_elapsed| stalled())?
        {
            let chunk = chunk.map_err(|_broken| ApiError::bad_input("the body is incomplete"))?;
            let remaining_bytes = expected_bytes - body.len();
            if chunk.len() > remaining_bytes {
                return Err(too_large(bytes_max));
            }
            self.grow(chunk.len(), remaining_bytes).await;
            body.extend_from_slice(&chunk);
        }
        Ok(body.into())
    }

    /// Takes `bytes` more, as soon as `remaining_bytes` are free: the most that the body can still need, `bytes` included.
    pub(crate) async fn grow(&mut self, bytes: usize, remaining_bytes: usize) {
        let state = Arc::clone(&self.state);
        loop {
            // Created before the check, so that a release in between is not missed.
            let released = state.released.notified();
            if bytes == 0 || self.try_grow(bytes, remaining_bytes) {
                return;
            }
            released.await;
        }
    }

    fn try_grow(&mut self, bytes: usize, remaining_bytes: usize) -> bool {
        let mut usage = self.state.usage.lock();
        if usage.total_bytes + remaining_bytes > TOTAL_BYTES_MAX {
            return false;
        }
        if let Some(user) = &self.user {
            let held_bytes = usage.bytes_by_user.get(user).copied().unwrap_or(0);
            if held_bytes + remaining_bytes > USER_BYTES_MAX {
                return false;
            }
            usage.bytes_by_user.insert(user.clone(), held_bytes + bytes);
        }
        usage.total_bytes += bytes;
        self.bytes += bytes;
        true
    }

    /// Gives back up to `bytes`.
    pub(crate) fn shrink(&mut self, bytes: usize) {
        let bytes = bytes.min(self.bytes);
        if bytes == 0 {
            return;
        }
        self.bytes -= bytes;
        let mut usage = self.state.usage.lock();
        usage.total_bytes -= bytes;
        if let Some(user) = &self.user
            && let Some(held_bytes) = usage.bytes_by_user.get_mut(user)
        {
            *held_bytes -= bytes;
            if *held_bytes == 0 {
                usage.bytes_by_user.remove(user);
            }
        }
        self.state.released.notify_waiters();
    }
}

impl Drop for BodyReservation {
    fn drop(&mut self) {
        self.shrink(self.bytes);
    }
}

/// The `Content-Length`, or `None` for a chunked body.
fn announced(headers: &HeaderMap) -> Option<usize> {
    match headers.get(CONTENT_LENGTH) {
        _ if headers.contains_key(TRANSFER_ENCODING) => None,
        Some(length) => length.to_str().ok()?.parse().ok(),
        None => Some(0),
    }
}

fn too_large(bytes_max: usize) -> ApiError {
    let limit = match bytes_max >> 20 {
        0 => format!("{} KiB", bytes_max >> 10),
        mebibytes => format!("{mebibytes} MiB"),
    };
    let message = format!("the body is larger than {limit}");
    ApiError::new(StatusCode::PAYLOAD_TOO_LARGE, message)
}

fn stalled() -> ApiError {
    let seconds = IDLE_MAX.as_secs();
    let message = format!("the body is incomplete, and no more of it arrived for {seconds} s");
    ApiError::new(StatusCode::REQUEST_TIMEOUT, message)
}

#[cfg(test)]
mod tests {
    use std::convert::Infallible;
    use std::pin::pin;

    use axum::body::Body;
    use futures_util::future::join_all;
    use futures_util::{FutureExt as _, Stream, stream};
    use tokio::task::yield_now;

    use super::*;

    const BODY_BYTES_MAX: usize = 8 << 20;
    static CHUNK: [u8; 1 << 20] = [b' '; 1 << 20];

    fn chunked(chunks: impl Stream<Item = &'static [u8]> + Send + 'static) -> Request {
        let body = Body::from_stream(chunks.map(Ok::<_, Infallible>));
        let request = Request::builder().header(TRANSFER_ENCODING, "chunked");
        request.body(body).unwrap()
    }

    /// Yields before each mebibyte, so that concurrent bodies advance in step.
    fn mebibytes(count: usize) -> Request {
        chunked(stream::iter(0..count).then(|_| yield_now().map(|()| &CHUNK[..])))
    }

    async fn length(budget: &BodyBudget, user: Option<&str>, request: Request) -> Result<usize> {
        let mut reservation = budget.reservation(user);
        Ok(reservation.read(request, BODY_BYTES_MAX).await?.len())
    }

    #[tokio::test(start_paused = true)]
    async fn stalled_uploads_hold_what_they_have_sent_until_they_time_out() {
        let budget = BodyBudget::default();
        let stalled = (0..100).map(|_| {
            let chunks = stream::iter([&b"{"[..]]).chain(stream::pending());
            length(&budget, None, chunked(chunks))
        });
        let mut stalled = pin!(join_all(stalled));
        tokio::select! {
            _ = &mut stalled => panic!("a complete body waited for stalled ones"),
            read = length(&budget, None, mebibytes(8)) => assert_eq!(read.unwrap(), 8 << 20),
        }
        assert_eq!(budget.0.usage.lock().total_bytes, 100);
        for result in stalled.await {
            assert_eq!(result.unwrap_err().status, StatusCode::REQUEST_TIMEOUT);
        }
        assert_eq!(budget.0.usage.lock().total_bytes, 0);
    }

    #[tokio::test(start_paused = true)]
    async fn partial_bodies_that_exceed_the_budget_together_all_finish() {
        let budget = BodyBudget::default();
        let users = [None, Some("ana"), Some("luis")].into_iter().cycle();
        let bodies = users
            .take(18)
            .map(|user| length(&budget, user, mebibytes(8)));
        let results = timeout(Duration::from_mins(1), join_all(bodies)).await;
        assert!(results.expect("no deadlock").iter().all(Result::is_ok));
        assert!(budget.0.usage.lock().bytes_by_user.is_empty());
    }

    #[test]
    fn a_user_who_has_used_up_a_share_leaves_room_for_others() {
        let budget = BodyBudget::default();
        let mut first = budget.reservation(Some("guest"));
        assert!(first.try_grow(USER_BYTES_MAX, USER_BYTES_MAX));
        assert!(!budget.reservation(Some("guest")).try_grow(1, 1));
        assert!(budget.reservation(Some("ana")).try_grow(1, USER_BYTES_MAX));
        first.shrink(1);
        assert!(budget.reservation(Some("guest")).try_grow(1, 1));
    }

    #[tokio::test]
    async fn a_chunked_body_is_rejected_at_the_limit() {
        let error = length(&BodyBudget::default(), None, mebibytes(9)).await;
        assert_eq!(error.unwrap_err().status, StatusCode::PAYLOAD_TOO_LARGE);
    }
}
