//! One task per stream that a leader has opened to this broker: writes what it pushes, acknowledges. What is answered is
//! decided by [`replication::ReplicationReceiver`]; here are the clock, the threads that wait for the disk, and the stream.
//!
//! ```text
//!  Open ─► Position ─► Reconcile (on workers) ─► Append … ─► one Ack per frame
//!                                 durable topic: … ─► sync ─► LateAcks ─► Ack
//! ```
//!
//! Leaders connect to a port that clients can reach too, so they show a token that only brokers know: see [`admission`].

mod admission;
mod followed;

use std::future::poll_fn;
use std::sync::Arc;
use std::task::Poll;
use std::time::Duration;

use bytes::Bytes;
use net::threads::balanced;
use protocol::records::joined;
use replication::{DeferredAppends, FollowedPartitions as _, PendingLogCut, ReplicationReceiver};
use rpc::replication::{
    AckSender, FollowerFrame, FrameReceiver, IncomingStream, LeaderFrame, ReplicationLane,
    ReplicationStreamError, StreamClosedError, StreamWelcome, WireMessageToFollower,
};
use tokio::sync::mpsc;
use tokio::task::{JoinSet, yield_now};
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;
use tracing::{debug, info, warn};
use types::NodeId;

use super::ReplicationState;
use crate::error::BrokerError;
use crate::executor::workers::run_blocking;
use crate::partition::{FollowPartitionError, LateAcks, Partition};
use crate::replica::bucket::{DownloadError, ObjectDownloads};
use crate::replica::lazy_timer::LazyTimer;
use crate::replica::pacing::run_paced;
use followed::StreamFollowerPartitions;

/// After so many record bytes, or frames, the leader is answered, whatever else has come.
const ANSWERED_BYTES: usize = 64 << 10;
const ANSWERED_FRAMES: usize = 16;
/// After so many messages other tasks run first. Each may create the folder of a log, which takes 100 µs.
const MESSAGES_PER_TURN: usize = 256;
/// Smaller pieces of records are copied together before they are written.
const PIECE_BYTES_MIN: usize = 4 << 10;
/// While a download lasts, the leader is answered at this interval, so that it does not report a stalled link.
const SIGN_OF_LIFE_INTERVAL: Duration = Duration::from_millis(50);
/// The same answer to every refused caller, so that one that is no broker learns nothing from it.
const REFUSED: &str = "this broker does not take the stream";

/// Serves the streams that come in, until `stop`.
///
/// # Errors
/// [`BrokerError::Panicked`].
pub(crate) async fn receive(
    state: Arc<ReplicationState>,
    mut incoming: mpsc::Receiver<IncomingStream>,
    stop: CancellationToken,
) -> Result<(), BrokerError> {
    let mut tasks = JoinSet::new();
    loop {
        tokio::select! {
            () = stop.cancelled() => break,
            Some(stream) = incoming.recv() => match admission::check(&state, stream.hello(), tasks.len()) {
                Ok(()) => {
                    tasks.spawn(balanced(serve(Arc::clone(&state), stream, stop.child_token())));
                }
                Err(refusal) => {
                    let leader = stream.hello().leader;
                    match refusal.needs_attention() {
                        true => warn!(%leader, %refusal, "rejected a replication stream"),
                        false => debug!(%leader, %refusal, "rejected a replication stream"),
                    }
                    stream.refuse(REFUSED);
                }
            },
            Some(ended) = tasks.join_next() => {
                ended.map_err(|_panic| BrokerError::Panicked("replication receiver"))?;
            }
        }
    }
    while tasks.join_next().await.is_some() {}
    Ok(())
}

async fn serve(state: Arc<ReplicationState>, stream: IncomingStream, stop: CancellationToken) {
    let (leader, lane) = (stream.hello().leader, stream.hello().lane);
    let leader_broker_epoch = stream.hello().leader_broker_epoch;
    debug!(%leader, ?lane, "leader replicates to this broker");
    let (acks, frames) = stream.accept(StreamWelcome {});
    let late_acks = Arc::<LateAcks>::default();
    let mut stream = FromLeader {
        receiver: ReplicationReceiver::default(),
        deferred: DeferredAppends::default(),
        downloads: ObjectDownloads::default(),
        followed: StreamFollowerPartitions::new(
            state,
            (leader, leader_broker_epoch),
            Arc::clone(&late_acks),
        ),
        leader,
        lane,
        late_acks,
        began: Instant::now(),
        message_count: 0,
    };
    let ended = tokio::select! {
        () = stop.cancelled() => None,
        ended = stream.run(acks, frames) => Some(ended),
    };
    if let Some(Ended::Broken(ReplicationStreamError::Failed(_))) = &ended {
        let state = stream.followed.state();
        state
            .core
            .recently_lost
            .on_broken(leader, state.core.clock.monotonic());
    }
    run_paced(stream.receiver.end(&mut stream.followed)).await;
    match ended {
        None | Some(Ended::Broken(ReplicationStreamError::Ended)) => {
            debug!(%leader, ?lane, "stream has ended");
        }
        Some(Ended::Download(error)) => {
            warn!(%leader, %error, "cannot read records from the bucket; the leader sends them directly");
        }
        Some(reason) => info!(%leader, ?lane, %reason, "leader's replication stream has ended"),
    }
}

/// What is there without waiting.
fn come<T>(polled: Poll<T>) -> Option<T> {
    match polled {
        Poll::Ready(come) => Some(come),
        Poll::Pending => None,
    }
}

#[derive(Debug, thiserror::Error)]
enum Ended {
    #[error(transparent)]
    Broken(#[from] ReplicationStreamError),
    #[error(transparent)]
    Closed(#[from] StreamClosedError),
    #[error(transparent)]
    Download(#[from] DownloadError),
}

/// The follower's end of one stream. Owned by one task.
struct FromLeader {
    receiver: ReplicationReceiver<Arc<Partition>>,
    /// Empty except on the catch-up lane.
    deferred: DeferredAppends<Vec<Bytes>>,
    /// Empty except on the bucket lane.
    downloads: ObjectDownloads,
    followed: StreamFollowerPartitions,
    leader: NodeId,
    lane: ReplicationLane,
    late_acks: Arc<LateAcks>,
    began: Instant,
    /// Since other tasks were last made to run.
    message_count: usize,
}

impl FromLeader {
    async fn run(&mut self, acks: AckSender, mut frames: FrameReceiver) -> Ended {
        let mut metadata_cache = self.followed.state().core.metadata_cache.offsets();
        let late_acks = Arc::clone(&self.late_acks);
        let mut timer = LazyTimer::new();
        loop {
            let parked_until = self.receiver.parked_until();
            let deadline = parked_until
                .into_iter()
                .chain(self.deferred.deadline())
                .chain(
                    (!self.downloads.is_empty())
                        .then(|| self.began.elapsed() + SIGN_OF_LIFE_INTERVAL),
                )
                .min();
            tokio::select! {
                frame = frames.next(), if self.downloads.has_room() => if let Err(broken) = self.on_frames(frame, &mut frames).await {
                    return broken.into();
                },
                Some(downloaded) = self.downloads.next(), if !self.downloads.is_empty() => match downloaded {
                    Ok(frame) => self.on_downloaded(frame).await,
                    Err(error) => return error.into(),
                },
                () = late_acks.arrived() => self.acknowledge_late(),
                Ok(()) = metadata_cache.changed(), if parked_until.is_some() => self.receiver.try_parked(&mut self.followed),
                () = timer.fires_by(deadline.map(|at| self.began + at)) => self.receiver.give_up_parked(self.began.elapsed()),
            }
            if self.deferred.deadline().is_some() {
                let now = self.began.elapsed();
                self.deferred
                    .release(&mut self.receiver, &mut self.followed, now);
            }
            if !self.downloads.is_empty() {
                self.receiver.repeat_answer();
            }
            while let Some((items, consumed_bytes)) = self.receiver.take_answer() {
                let frame = FollowerFrame {
                    items,
                    consumed_bytes,
                };
                if let Err(closed) = acks.send(frame).await {
                    return closed.into();
                }
            }
        }
    }

    /// Acts on a frame, and on those that have come with it, so that one answer does for all.
    async fn on_frames(
        &mut self,
        first: Result<LeaderFrame, ReplicationStreamError>,
        frames: &mut FrameReceiver,
    ) -> Result<(), ReplicationStreamError> {
        let (mut next, mut bytes, mut count) = (Some(first), 0, 0);
        while let Some(frame) = next {
            let frame = frame?;
            bytes += frame.record_bytes();
            count += 1;
            let ready = self
                .downloads
                .intercept(self.followed.state(), self.leader, frame);
            for message in ready.unwrap_or_default().items {
                self.on_message(message).await;
            }
            let may_wait =
                bytes < ANSWERED_BYTES && count < ANSWERED_FRAMES && self.downloads.has_room();
            next = match may_wait {
                true => poll_fn(|cx| Poll::Ready(come(frames.poll_next(cx)))).await,
                false => None,
            };
        }
        Ok(())
    }

    /// Applies a frame that may have a whole object's records. Other topics' tasks run in between.
    async fn on_downloaded(&mut self, frame: LeaderFrame) {
        let mut bytes = 0;
        for message in frame.items {
            if let WireMessageToFollower::Append { batches, .. } = &message {
                bytes += self.followed.size(batches);
            }
            self.on_message(message).await;
            if bytes >= ANSWERED_BYTES {
                bytes = 0;
                yield_now().await;
            }
        }
    }

    /// Acts on one message. What has to wait for the disk is awaited: the messages behind it build on it.
    async fn on_message(&mut self, mut message: WireMessageToFollower) {
        if let WireMessageToFollower::Append { batches, .. } = &mut message {
            *batches = gathered(std::mem::take(batches));
        }
        let now = || self.began.elapsed();
        let (receiver, followed) = (&mut self.receiver, &mut self.followed);
        let message = match self.lane {
            ReplicationLane::Live | ReplicationLane::Bucket => Some(message),
            ReplicationLane::CatchUp => self.deferred.intercept(receiver, followed, message, now()),
        };
        let work = message.and_then(|message| receiver.on_message(followed, message, now));
        self.carry_out(work).await;
        self.message_count = (self.message_count + 1) % MESSAGES_PER_TURN;
        if self.message_count == 0 {
            yield_now().await;
        }
    }

    async fn carry_out(&mut self, work: Option<PendingLogCut<Arc<Partition>>>) {
        let Some(work) = work else {
            return;
        };
        let (handle, partition) = (work.handle, Arc::clone(&work.partition));
        let worked = run_blocking(move || {
            let cut = (work.cut, work.producers.as_deref());
            work.partition
                .cut_as_follower(work.session, cut, work.leader)
        });
        let worked = worked.await;
        let worked =
            worked.unwrap_or_else(|error| Err(FollowPartitionError::Storage(error.to_string())));
        let done = worked.map_err(|failure| self.followed.reason_of(&partition, &failure));
        self.receiver.on_done(&mut self.followed, handle, done);
    }

    /// Durable topics have been synced, log starts have been written down, or logs have gone out of service.
    fn acknowledge_late(&mut self) {
        for (handle, late) in self.late_acks.take() {
            let opened = (handle, late.session);
            self.receiver
                .on_late(&mut self.followed, opened, late.acked);
        }
    }
}

/// The pieces to write: small ones in a row are cheaper to copy together than to write one by one.
fn gathered(pieces: Vec<Bytes>) -> Vec<Bytes> {
    let is_small = |piece: &Bytes| piece.len() < PIECE_BYTES_MIN;
    let in_rows = pieces.chunk_by(|a, b| is_small(a) && is_small(b));
    in_rows.map(joined).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn small_pieces_in_a_row_become_one_and_large_ones_stay_where_they_are() {
        let lens = [16, 90_000, 16, 80, 16, 80, 16, 70_000, 70_000, 16];
        let pieces = lens.map(|len: usize| Bytes::from(vec![len.to_le_bytes()[0]; len]));
        let gathered = gathered(pieces.to_vec());
        let found: Vec<_> = gathered.iter().map(Bytes::len).collect();
        assert_eq!(found, [16, 90_000, 208, 70_000, 70_000, 16]);
        assert_eq!(gathered.concat(), pieces.concat());
        assert_eq!(gathered[1].as_ptr(), pieces[1].as_ptr());
    }
}
