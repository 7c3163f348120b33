//! The leader's side of one connection to a follower. One task owns it, and only the
//! [`FollowerConnection`] is shared. [`replication::ReplicationSender`] decides what is sent; this
//! module supplies the clock, the disk and the stream.

mod led;

use std::future::{Future as _, poll_fn};
use std::pin::pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use bytes::Bytes;
use replication::{LedPartitions as _, ReplicationLane, ReplicationSender, SenderLimits};
use rpc::replication::{AckReceiver, FrameSender, LeaderFrame, ReplicationStreamError};
use tokio::task::yield_now;
use tokio::time::Instant;

use super::ReplicationState;
use super::bucket::{IN_BUCKET_BYTES_MAX, StagedFrames};
use super::lazy_timer::LazyTimer;
use super::pacing::run_paced;
use super::peers::FollowerPeer;
use crate::partition::{FollowerConnection, Partition};
use led::StreamLeaderPartitions;

/// How much is on its way to a follower at once.
const LIMITS: SenderLimits = SenderLimits {
    frame_bytes: 1 << 20,
    window_bytes: 16 << 20,
};

/// The window of the bucket lane spans half a second instead of a round trip. Its records are within the budget for objects.
const BUCKET_LIMITS: SenderLimits = SenderLimits {
    window_bytes: IN_BUCKET_BYTES_MAX + LIMITS.window_bytes,
    ..LIMITS
};

/// Records that come so soon after others are worth to be waited for, for one turn of the runtime.
const DENSE: Duration = Duration::from_millis(1);

/// Why the stream to a follower ended.
#[derive(Debug, thiserror::Error)]
pub(super) enum LeaderStreamEnd {
    #[error(transparent)]
    Broken(#[from] ReplicationStreamError),
    #[error("the follower has registered again")]
    OtherProcess,
    #[error("no replica is behind any more")]
    Done,
    #[error("the broker is stopping")]
    Stopping,
}

/// The leader's end of one stream.
pub(super) struct LeaderStream {
    sender: ReplicationSender<Arc<Partition>, Vec<Bytes>>,
    led: StreamLeaderPartitions,
    /// Set on the bucket lane.
    staged: Option<StagedFrames>,
    peer: Arc<FollowerPeer>,
    began: Instant,
    /// All tasks that were ready have run since there was something to send.
    is_ripe: bool,
    /// The last frame, counted from the beginning.
    packed_at: Duration,
}

impl LeaderStream {
    pub(super) fn new(
        state: Arc<ReplicationState>,
        peer: Arc<FollowerPeer>,
        connection: FollowerConnection,
    ) -> Self {
        let objects = state.objects.clone();
        let objects = objects.filter(|_| connection.lane == ReplicationLane::Bucket);
        let limits = if objects.is_some() {
            BUCKET_LIMITS
        } else {
            LIMITS
        };
        Self {
            sender: ReplicationSender::new(connection.lane, limits),
            staged: objects.map(|objects| StagedFrames::new(objects, connection.follower)),
            led: StreamLeaderPartitions::new(state, connection),
            peer,
            began: Instant::now(),
            is_ripe: false,
            packed_at: Duration::ZERO,
        }
    }

    /// Talks until the connection ends.
    ///
    /// # Cancel safety
    /// Dropping the future gives the connection up; [`LeaderStream::end`] must follow unless the broker
    /// stops.
    pub(super) async fn run(
        &mut self,
        frames: FrameSender,
        mut acks: AckReceiver,
    ) -> LeaderStreamEnd {
        let mut timer = LazyTimer::new();
        poll_fn(|cx| self.poll(cx, &frames, &mut acks, &mut timer)).await
    }

    /// One turn: hears all that has come, says all that is ready. Polled by hand, since it runs several times for
    /// each record.
    fn poll(
        &mut self,
        cx: &mut Context<'_>,
        frames: &FrameSender,
        acks: &mut AckReceiver,
        timer: &mut LazyTimer,
    ) -> Poll<LeaderStreamEnd> {
        self.led.begin_turn();
        loop {
            let now = self.began.elapsed();
            let Self {
                sender,
                led,
                staged,
                ..
            } = self;
            // What acknowledgements change wakes this task, too, which looks anyway.
            self.peer.wakeup.ignore();
            while let Poll::Ready(heard) = acks.poll_next(cx) {
                match heard {
                    Ok(frame) => {
                        self.peer.responses.clear();
                        sender.on_consumed(frame.consumed_bytes);
                        for message in frame.items {
                            sender.on_message(led, message, now);
                        }
                    }
                    Err(broken) => return Poll::Ready(broken.into()),
                }
            }
            self.peer.wakeup.listen(cx);
            if !led.is_same_process() {
                return Poll::Ready(LeaderStreamEnd::OtherProcess);
            }
            let (touched, has_more_touched) = self.peer.take_touched();
            for partition in touched {
                sender.on_touched(led, partition);
            }
            if has_more_touched {
                let _next_turn = pin!(yield_now()).poll(cx);
            }
            let had_offsets_deadline = sender.expects_offsets();
            let ready = led.connection().take_ready(had_offsets_deadline);
            sender.mark(&ready.data, &ready.idle, now);
            sender.start_due_work(led, now);
            if let Poll::Ready(read) = led.poll_read(cx) {
                sender.on_read(led, read, now);
                continue;
            }
            if let Poll::Ready(read) = led.poll_producers(cx) {
                sender.on_producers(led, read, now);
                continue;
            }
            if sender.is_done() && !has_more_touched {
                return Poll::Ready(LeaderStreamEnd::Done);
            }
            while sender.has_frame(now) {
                let is_ripe = self.is_ripe || now > self.packed_at + DENSE;
                if !is_ripe || led.is_turn_over() {
                    self.is_ripe = true;
                    // Other tasks run first, and requests that came at the same time go into the same frame.
                    let _next_turn = pin!(yield_now()).poll(cx);
                    return Poll::Pending;
                }
                // If the stream has ended, the other half says why.
                let Poll::Ready(Ok(room)) = frames.poll_reserve(cx) else {
                    break;
                };
                (self.is_ripe, self.packed_at) = (false, now);
                let mut frame = LeaderFrame::new(sender.pack(led, now));
                if let Some(staged) = staged {
                    frame = staged.push(frame, sender.unconsumed_bytes());
                    sender.pause_records(!staged.has_room());
                }
                if !frame.items.is_empty() {
                    led.on_frame(&frame);
                    room.send(frame);
                }
            }
            if let Some(staged) = staged
                && let Poll::Ready(Ok(room)) = frames.poll_reserve(cx)
                && let Poll::Ready(frame) = staged.poll_next(cx)
            {
                let Some(frame) = frame else {
                    return Poll::Ready(LeaderStreamEnd::Stopping);
                };
                led.on_frame(&frame);
                room.send(frame);
                sender.pause_records(!staged.has_room());
                continue;
            }
            if sender.unconsumed_bytes() > staged.as_ref().map_or(0, StagedFrames::queued_bytes) {
                self.peer.responses.expect_response();
            }
            if sender.has_waiting_read() {
                continue;
            }
            let deadline = sender.next_deadline(now).map(|at| self.began + at);
            // Partitions do not wake this task for new offsets while it has a deadline for them. If the last frame has
            // met that deadline, another turn has to tell them so, or the follower's high watermark would stay behind.
            let is_deadline_met = had_offsets_deadline && !sender.expects_offsets();
            if timer.poll_by(cx, deadline).is_pending() && !is_deadline_met {
                return Poll::Pending;
            }
        }
    }

    /// Gives every partition back, for the next connection.
    pub(super) async fn end(mut self) {
        if let Some(staged) = self.staged {
            staged.end(self.sender.unconsumed_bytes());
        }
        let closed = self.sender.end(&mut self.led);
        run_paced(closed.map(|partition| self.peer.touch(partition))).await;
    }
}

#[cfg(test)]
mod tests {
    use std::task::Waker;

    use replication::{FollowerLink, MarkUrgency};
    use rpc::replication::{StreamHello, StreamWelcome, dial, listen};
    use rpc::transport::{TransportConfig, in_process};
    use tokio_util::sync::CancellationToken;
    use types::NodeId;

    use super::*;
    use crate::tests::TestBroker;

    #[tokio::test]
    async fn a_task_that_sleeps_without_a_timer_is_woken_by_a_new_high_watermark() {
        let (broker, follower) = (TestBroker::start().await, NodeId(2));
        let state = Arc::clone(&broker.state.replication);
        let epoch = state
            .core
            .image()
            .broker(follower)
            .expect("registered")
            .epoch;
        let (connector, connections) = in_process();
        let config = TransportConfig::bulk();
        let (listener, mut streams, _others) = listen(&config, connections);
        tokio::spawn(async move { listener.run(&CancellationToken::new()).await });
        let hello = StreamHello {
            cluster_id: "cluster".to_owned(),
            leader: NodeId(1),
            leader_broker_epoch: epoch,
            follower,
            follower_broker_epoch: epoch,
            lane: ReplicationLane::Live,
            token: None,
        };
        let accept = async {
            streams
                .recv()
                .await
                .expect("a stream")
                .accept(StreamWelcome {})
        };
        let (dialled, _follower_end) = tokio::join!(dial(&connector, &config, hello), accept);
        let (frames, mut acks) = dialled.expect("accepted");
        frames.reserve().await.expect("the stream has room");

        let peer = state.followers.lane(follower, ReplicationLane::Live);
        let connection = FollowerConnection::new(
            follower,
            epoch,
            ReplicationLane::Live,
            Arc::clone(&peer.wakeup),
        );
        let mut conversation = LeaderStream::new(state, peer, connection.clone());
        // Offsets are overdue and the timer is spent, as when another thread has fired it during the previous turn.
        conversation.sender.mark(&[], &[0], Duration::ZERO);
        conversation.began -= Duration::from_secs(1);
        let mut cx = Context::from_waker(Waker::noop());
        let polled = conversation.poll(&mut cx, &frames, &mut acks, &mut LazyTimer::new());
        assert!(polled.is_pending());
        assert!(!conversation.sender.expects_offsets());

        let mut wakes = <FollowerConnection as FollowerLink>::Wakes::default();
        FollowerLink::mark(&connection, 0, MarkUrgency::Idle, &mut wakes);
        assert_eq!(wakes.len(), 1);
    }
}
