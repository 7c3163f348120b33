//! Committed metadata as one stream without gaps or repetitions, also when connections break.
//!
//! Any controller can serve it. But a controller may stop receiving new entries while it still answers: its disk hangs,
//! or it is cut off from the others. Heartbeats show what the active controller has. A stream that lacks it is
//! opened again: at once if it comes from another controller, and otherwise after a while, because an address may lead to
//! several controllers.

use std::collections::VecDeque;
use std::sync::Arc;

use bytes::{Bytes, BytesMut};
use metadata::MetadataRecord;
use tokio::sync::watch;
use tokio::task::{JoinHandle, spawn_blocking};
use tokio::time::{Instant, timeout};
use tonic::{Status, Streaming};
use types::{NodeId, Offset};

use super::attempts::ControllerAttempts;
use super::pool::{CommitProof, ControllerCallKind, ControllerPeer, ControllerPool};
use crate::proto::control::v1::{self as wire, tail_response::Event};
use crate::{Error, batch};

/// A larger snapshot is decoded on another thread. 1 MiB takes 5 ms, and a million partitions have 90 MB.
const DECODED_HERE_BYTES_MAX: usize = 1 << 20;

/// An event of the metadata stream.
#[derive(Debug, Clone, PartialEq)]
pub enum TailEvent {
    /// Replaces all metadata so far, because the controller no longer has the log before `offset`.
    Snapshot {
        /// Last offset (inclusive) that the snapshot covers.
        offset: Offset,
        /// The records of the whole metadata image.
        records: Vec<MetadataRecord>,
    },
    /// The next committed entry. Offsets grow by one. An entry without records is one of the quorum's own.
    Entry {
        /// The entry's offset.
        offset: Offset,
        /// Its records.
        records: Vec<MetadataRecord>,
    },
    /// The last committed offset (inclusive) that the controller knows. A broker that has applied it has caught up.
    HighWatermark(Offset),
}

/// Reads committed metadata from any controller, and from another one when a stream breaks.
#[derive(Debug)]
pub struct MetadataTail {
    pool: Arc<ControllerPool>,
    observer: NodeId,
    /// The next offset that will be returned.
    next_offset: Offset,
    ready: VecDeque<TailEvent>,
    stream: Option<OpenStream>,
    snapshot: PartialSnapshot,
    /// The snapshot that is the next event.
    decoding: Option<JoinHandle<Result<TailEvent, Error>>>,
}

/// A stream, and the controller that serves it.
#[derive(Debug)]
struct OpenStream {
    peer: Arc<ControllerPeer>,
    events: Streaming<wire::TailResponse>,
    proofs: watch::Receiver<CommitProof>,
    /// Since when the controller has lacked entries that the active one has.
    behind_since: Option<Instant>,
}

#[derive(Debug, Default)]
struct PartialSnapshot {
    offset: Offset,
    bytes: BytesMut,
}

impl MetadataTail {
    pub(super) fn new(pool: Arc<ControllerPool>, next_offset: Offset, observer: NodeId) -> Self {
        Self {
            pool,
            observer,
            next_offset,
            ready: VecDeque::new(),
            stream: None,
            snapshot: PartialSnapshot::default(),
            decoding: None,
        }
    }

    /// The next offset that will be returned.
    #[must_use]
    pub const fn next_offset(&self) -> Offset {
        self.next_offset
    }

    /// The next event. Waits without a time limit, and keeps trying while no controller can be reached.
    ///
    /// # Errors
    /// [`Error::Malformed`] if a controller sends records that cannot be decoded. The caller must not continue, because
    /// it would skip them.
    ///
    /// # Cancel safety
    /// Cancel-safe: no event is lost.
    pub async fn next(&mut self) -> Result<TailEvent, Error> {
        let pool = Arc::clone(&self.pool);
        let mut attempts = self.attempts(&pool);
        loop {
            if let Some(event) = self.ready.pop_front() {
                return Ok(event);
            }
            if let Some(decoding) = &mut self.decoding {
                let decoded = decoding.await;
                self.decoding = None;
                return decoded.map_err(|error| Error::Malformed(error.to_string()))?;
            }
            let received = self.receive(&attempts).await;
            match received {
                Ok(event) => {
                    self.on_event(event)?;
                    attempts = self.attempts(&pool);
                }
                Err(status) => {
                    tracing::debug!(
                        %status,
                        next_offset = self.next_offset,
                        "the metadata stream failed"
                    );
                    self.restart();
                    attempts.on_failure(&status).await?;
                }
            }
        }
    }

    /// After a failure, attempts begin with the controller that served the stream, whichever is active by now.
    fn attempts<'a>(&self, pool: &'a ControllerPool) -> ControllerAttempts<'a> {
        let attempts = ControllerAttempts::forever(pool);
        match &self.stream {
            Some(open) => attempts.with_peer(&open.peer),
            None => attempts,
        }
    }

    async fn receive(&mut self, attempts: &ControllerAttempts<'_>) -> Result<Event, Status> {
        let silence_max = self.pool.config().tail_timeout;
        let open = match &mut self.stream {
            Some(open) => open,
            none => {
                let request = wire::TailRequest {
                    from_offset: self.next_offset,
                    broker_id: self.observer.0,
                };
                let opening = async {
                    let mut stub = attempts
                        .peer()
                        .stub(ControllerCallKind::Tail, &self.pool)
                        .await?;
                    stub.tail(request).await
                };
                none.insert(OpenStream {
                    events: attempts.bound(opening).await?.into_inner(),
                    peer: Arc::clone(attempts.peer()),
                    proofs: self.pool.proofs(),
                    behind_since: None,
                })
            }
        };
        let message = tokio::select! {
            biased;
            message = timeout(silence_max, open.events.message()) => message,
            true = is_overtaken(&mut open.proofs, &open.peer, self.next_offset), if self.snapshot.bytes.is_empty() => {
                return Err(Status::unavailable("another controller has newer metadata"));
            }
        };
        let message = message
            .map_err(|_elapsed| Status::deadline_exceeded("the metadata stream timed out"))??;
        let event = message
            .and_then(|m| m.event)
            .ok_or_else(|| Status::unavailable("the metadata stream has ended"))?;
        let has_nothing_more = match &event {
            Event::Position(position) => position.high_watermark < self.next_offset,
            Event::Entries(_) | Event::Snapshot(_) => false,
        };
        let is_behind = has_nothing_more && open.proofs.borrow().offset >= self.next_offset;
        open.behind_since = is_behind.then(|| open.behind_since.unwrap_or_else(Instant::now));
        match open.behind_since {
            Some(since) if since.elapsed() >= silence_max => Err(Status::unavailable(
                "this controller has been lagging behind the active controller for too long",
            )),
            _ => Ok(event),
        }
    }

    fn restart(&mut self) {
        self.stream = None;
        self.snapshot = PartialSnapshot::default();
    }

    fn on_event(&mut self, event: Event) -> Result<(), Error> {
        match event {
            Event::Snapshot(chunk) => self.on_snapshot_chunk(chunk),
            Event::Entries(entries) => self.on_entries(entries),
            Event::Position(position) => {
                self.on_high_watermark(position.high_watermark);
                Ok(())
            }
        }
    }

    fn on_snapshot_chunk(&mut self, chunk: wire::SnapshotChunk) -> Result<(), Error> {
        if self.snapshot.offset != chunk.offset {
            self.snapshot = PartialSnapshot {
                offset: chunk.offset,
                bytes: BytesMut::new(),
            };
        }
        let size = self.snapshot.bytes.len() + chunk.data.len();
        if size > self.pool.config().snapshot_bytes_max {
            return Err(Error::Malformed(format!(
                "a snapshot of {size} bytes or more"
            )));
        }
        self.snapshot.bytes.extend_from_slice(&chunk.data);
        if !chunk.last {
            return Ok(());
        }
        let whole = std::mem::take(&mut self.snapshot);
        if whole.offset < self.next_offset {
            // The snapshot is older than what was returned already. Applying it would undo that.
            self.restart();
            return Ok(());
        }
        let (offset, bytes) = (whole.offset, whole.bytes.freeze());
        let decoded =
            move || decode(bytes, offset).map(|records| TailEvent::Snapshot { offset, records });
        match size <= DECODED_HERE_BYTES_MAX {
            true => self.ready.push_back(decoded()?),
            false => self.decoding = Some(spawn_blocking(decoded)),
        }
        self.next_offset = offset + 1;
        Ok(())
    }

    fn on_entries(&mut self, entries: wire::Entries) -> Result<(), Error> {
        let first = entries.base_offset;
        if first > self.next_offset {
            tracing::warn!(
                first,
                next_offset = self.next_offset,
                "gap in the metadata stream"
            );
            self.restart();
            return Ok(());
        }
        for (offset, bytes) in (first..).zip(entries.batches) {
            if offset < self.next_offset {
                continue;
            }
            let records = decode(bytes, offset)?;
            self.ready.push_back(TailEvent::Entry { offset, records });
            self.next_offset = offset + 1;
        }
        self.on_high_watermark(entries.high_watermark);
        Ok(())
    }

    fn on_high_watermark(&mut self, high_watermark: Offset) {
        self.ready
            .push_back(TailEvent::HighWatermark(high_watermark));
    }
}

/// Waits until a controller other than `peer` confirms `next_offset`. Earlier proofs do not count, because their
/// controller may have failed since.
async fn is_overtaken(
    proofs: &mut watch::Receiver<CommitProof>,
    peer: &ControllerPeer,
    next_offset: Offset,
) -> bool {
    while proofs.changed().await.is_ok() {
        let proof = *proofs.borrow();
        if proof.peer_index != peer.index() && proof.offset >= next_offset {
            return true;
        }
    }
    false
}

fn decode(bytes: Bytes, offset: Offset) -> Result<Vec<MetadataRecord>, Error> {
    batch::decode(bytes)
        .map_err(|error| Error::Malformed(format!("records at metadata offset {offset}: {error}")))
}
