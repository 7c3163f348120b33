//! Splits a streamed request body into its JSON objects.

use std::time::Duration;

use axum::body::BodyDataStream;
use bytes::{Bytes, BytesMut};
use futures_util::StreamExt as _;
use tokio::time::{Instant, timeout_at};

use super::body::INLINE_BYTES_MAX;
use crate::body_budget::BodyReservation;
use crate::service::{RestError, Result};

/// Of the JSON of one record.
pub(super) const RECORD_BYTES_MAX: usize = 2 << 20;
/// A stream ends if it is idle for this long, or if one record takes this long to arrive.
const WAIT_MAX: Duration = Duration::from_mins(1);

/// Cuts a body into its JSON objects. It looks at each byte once, however the chunks fall.
pub(super) struct JsonObjectStream {
    /// `None` after its end, or an error.
    body: Option<BodyDataStream>,
    /// What `Content-Length` announces and has not been received yet. `None` for a chunked body.
    remaining_bytes: Option<usize>,
    buffer: BytesMut,
    /// How much of the buffer has been looked at, and what is open there.
    seen: usize,
    depth: usize,
    is_in_string: bool,
    /// For the buffer, and for the last object until the next is asked for.
    reservation: BodyReservation,
    last_object_bytes: usize,
}

impl JsonObjectStream {
    pub(super) fn new(
        body: BodyDataStream,
        length: Option<usize>,
        reservation: BodyReservation,
    ) -> Self {
        Self {
            body: Some(body),
            remaining_bytes: length,
            buffer: BytesMut::new(),
            seen: 0,
            depth: 0,
            is_in_string: false,
            reservation,
            last_object_bytes: 0,
        }
    }

    pub(super) fn is_finished(&self) -> bool {
        self.remaining_bytes == Some(0) && self.is_between_objects()
    }

    fn is_between_objects(&self) -> bool {
        self.buffer.trim_ascii_start().is_empty()
    }

    /// `None` at the end of the body, and after an error.
    pub(super) async fn next(&mut self) -> Option<Result<Bytes>> {
        self.reservation
            .shrink(std::mem::take(&mut self.last_object_bytes));
        let mut deadline = Instant::now() + WAIT_MAX;
        loop {
            let object = self.cut();
            if object.as_ref().map_or(self.buffer.len(), Bytes::len) > RECORD_BYTES_MAX {
                let message =
                    format_args!("A record can have at most {} MiB", RECORD_BYTES_MAX >> 20);
                return self.end(Some(RestError::new(413, message)));
            }
            if let Some(object) = object {
                if object.len() > INLINE_BYTES_MAX {
                    // Otherwise the rest would keep the allocation of the large object.
                    self.buffer = BytesMut::from(&self.buffer[..]);
                }
                self.last_object_bytes = object.len();
                return Some(Ok(object));
            }
            // White space between records keeps a stream open, and is not stored.
            let is_idle = self.is_between_objects();
            if is_idle {
                self.reservation.shrink(self.buffer.len());
                (self.buffer, self.seen) = (BytesMut::new(), 0);
            }
            match timeout_at(deadline, self.receive()).await {
                Ok(Some(())) if is_idle => deadline = Instant::now() + WAIT_MAX,
                Ok(Some(())) => {}
                _ => {
                    let message = "The body ends or stalls within a record, or is not JSON";
                    let is_cut_off = !self.is_between_objects();
                    return self.end(is_cut_off.then(|| RestError::new(400, message)));
                }
            }
        }
    }

    /// Appends the next chunk to the buffer. `None` at the end of the body.
    async fn receive(&mut self) -> Option<()> {
        let rest_of_body = self.remaining_bytes.unwrap_or(usize::MAX);
        let rest_of_record = rest_of_body.min(RECORD_BYTES_MAX - self.buffer.len());
        let chunk = self.body.as_mut()?.next().await?.ok()?;
        self.remaining_bytes = self
            .remaining_bytes
            .map(|bytes| bytes.saturating_sub(chunk.len()));
        let needed_bytes = rest_of_record.max(chunk.len());
        // The chunk is stored first, so that its records get an error if the wait for memory times out.
        let size_bytes = chunk.len();
        self.buffer.extend_from_slice(&chunk);
        drop(chunk);
        self.reservation.grow(size_bytes, needed_bytes).await;
        Some(())
    }

    fn end(&mut self, error: Option<RestError>) -> Option<Result<Bytes>> {
        (self.body, self.buffer, self.seen) = (None, BytesMut::new(), 0);
        self.reservation.shrink(usize::MAX);
        error.map(Err)
    }

    fn cut(&mut self) -> Option<Bytes> {
        while let Some(byte) = self.buffer.get(self.seen) {
            self.seen += 1;
            match (byte, self.is_in_string) {
                (b'\\', true) => self.seen += 1,
                (b'"', _) => self.is_in_string = !self.is_in_string,
                (b'{', false) => self.depth += 1,
                (b'}', false) if self.depth > 1 => self.depth -= 1,
                (b'}', false) => {
                    self.depth = 0;
                    return Some(
                        self.buffer
                            .split_to(std::mem::take(&mut self.seen))
                            .freeze(),
                    );
                }
                _ => {}
            }
        }
        None
    }
}

#[cfg(test)]
mod tests {
    use std::convert::Infallible;

    use axum::body::Body;
    use futures_util::stream;

    use super::*;
    use crate::body_budget::BodyBudget;
    use crate::rest::body::parse;

    fn objects(text: &str, chunk_bytes: usize) -> JsonObjectStream {
        let chunks: Vec<_> = text
            .as_bytes()
            .chunks(chunk_bytes)
            .map(<[u8]>::to_vec)
            .collect();
        let body = Body::from_stream(stream::iter(chunks).map(Ok::<_, Infallible>));
        JsonObjectStream::new(
            body.into_data_stream(),
            None,
            BodyBudget::default().reservation(None),
        )
    }

    #[tokio::test(start_paused = true)]
    async fn a_record_must_arrive_in_time_but_white_space_keeps_a_stream_open() {
        for (chunks, is_in_time) in [([" ", " ", " ", "{}"], true), (["{", " ", " ", "}"], false)] {
            let slow = stream::iter(chunks).then(async |chunk| {
                tokio::time::sleep(WAIT_MAX * 2 / 3).await;
                Ok::<_, Infallible>(chunk)
            });
            let body = Body::from_stream(slow).into_data_stream();
            let mut objects =
                JsonObjectStream::new(body, None, BodyBudget::default().reservation(None));
            assert_eq!(objects.next().await.unwrap().is_ok(), is_in_time);
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_record_that_finds_no_memory_in_time_gets_an_error() {
        let budget = BodyBudget::default();
        let mut other = budget.reservation(Some("ana"));
        other.grow(16 << 20, 16 << 20).await;
        let body = Body::from("{}").into_data_stream();
        let mut objects = JsonObjectStream::new(body, Some(2), budget.reservation(Some("ana")));
        assert!(objects.next().await.unwrap().is_err());
    }

    #[tokio::test]
    async fn a_record_that_is_too_large_ends_its_stream() {
        let text = format!(r#"{{"a":"{}"}}{{}}"#, "x".repeat(RECORD_BYTES_MAX));
        let mut objects = objects(&text, 300_000);
        assert_eq!(objects.next().await.unwrap().unwrap_err().code, 413);
        assert!(objects.next().await.is_none());
    }

    #[tokio::test]
    async fn objects_are_found_however_the_chunks_fall() {
        let text = r#"{"a":"}\"{"} {"b":{"c":"\\"}}{"d""#;
        for size in 1..text.len() {
            let mut objects = objects(text, size);
            for key in ["a", "b"] {
                let object: serde_json::Value =
                    parse(&objects.next().await.unwrap().unwrap()).unwrap();
                assert!(object.get(key).is_some(), "chunks of {size}");
            }
            assert_eq!(objects.next().await.unwrap().unwrap_err().code, 400);
            assert!(objects.next().await.is_none());
        }
    }
}
