//! One task per follower broker and lane: connects, talks, connects again.

use std::sync::Arc;
use std::time::Duration;

use net::threads::balanced;
use rpc::replication::{DialError, IncarnationToken, ReplicationStreamError, StreamHello, dial};
use rpc::transport::TransportConfig;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep_until};
use tokio_util::sync::CancellationToken;
use tracing::{debug, info, warn};
use types::{BrokerEpoch, ExponentialBackoff};

use super::ReplicationState;
use super::leader_stream::{LeaderStream, LeaderStreamEnd};
use super::peers::FollowerPeer;
use crate::error::BrokerError;
use crate::partition::FollowerConnection;
use crate::peers::address_of;

/// Between two attempts to connect.
const BACKOFF: ExponentialBackoff = ExponentialBackoff::from_millis(20, 500);
/// A connection that lasted so long was a good one.
const GOOD_AFTER: Duration = Duration::from_secs(1);

/// Runs a task for every follower and lane, until `stop`.
///
/// # Errors
/// [`BrokerError::Panicked`].
pub(crate) async fn send_to_followers(
    state: Arc<ReplicationState>,
    stop: CancellationToken,
) -> Result<(), BrokerError> {
    let mut tasks = JoinSet::new();
    loop {
        for peer in state.followers.take_new() {
            tasks.spawn(balanced(run(Arc::clone(&state), peer, stop.child_token())));
        }
        tokio::select! {
            () = stop.cancelled() => break,
            () = state.followers.wakeup.notified() => {}
            Some(ended) = tasks.join_next() => {
                ended.map_err(|_panic| BrokerError::Panicked("replication sender"))?;
            }
        }
    }
    while tasks.join_next().await.is_some() {}
    Ok(())
}

/// A follower's process and where it listens.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Target {
    address: String,
    broker_epoch: BrokerEpoch,
    token: IncarnationToken,
}

impl Target {
    /// The follower as the image knows it.
    fn of(state: &ReplicationState, peer: &FollowerPeer) -> Option<Self> {
        let image = state.core.image();
        let broker = image.broker(peer.follower)?;
        Some(Self {
            address: address_of(broker, &state.core.config.listeners.inter_broker_name)?,
            broker_epoch: broker.epoch,
            token: IncarnationToken::of(broker.incarnation),
        })
    }
}

async fn run(state: Arc<ReplicationState>, peer: Arc<FollowerPeer>, stop: CancellationToken) {
    let mut pause = Pause::default();
    loop {
        let target = tokio::select! {
            () = stop.cancelled() => return,
            target = wait_for_work(&state, &peer) => target,
        };
        tokio::select! {
            () = stop.cancelled() => return,
            () = connect_and_talk(&state, &peer, &target, &mut pause) => {}
        }
        let until = Instant::now() + pause.next();
        tokio::select! {
            () = stop.cancelled() => return,
            () = sleep_until(until) => {}
            () = wait_for_another(&state, &peer, &target) => pause = Pause::default(),
        }
    }
}

/// Waits until there is something to say to that follower, and a place to say it.
async fn wait_for_work(state: &ReplicationState, peer: &FollowerPeer) -> Target {
    let target = || peer.has_work().then(|| Target::of(state, peer)).flatten();
    peer.wakeup.until(target).await
}

/// Waits until the image knows another process under the follower's id.
async fn wait_for_another(state: &ReplicationState, peer: &FollowerPeer, target: &Target) {
    let is_another = || Target::of(state, peer).is_some_and(|now| now != *target);
    peer.wakeup.until(|| is_another().then_some(())).await;
}

async fn connect_and_talk(
    state: &Arc<ReplicationState>,
    peer: &Arc<FollowerPeer>,
    target: &Target,
    pause: &mut Pause,
) {
    let (follower, lane) = (peer.follower, peer.lane);
    let hello = StreamHello {
        cluster_id: state.core.cluster_id().to_owned(),
        leader: state.core.node_id(),
        leader_broker_epoch: state.core.broker_epoch(),
        follower,
        follower_broker_epoch: target.broker_epoch,
        lane,
        token: Some(target.token),
    };
    let connector = state.core.dialler.to(target.address.clone());
    let config = TransportConfig::bulk();
    peer.responses.expect_response();
    let (frames, acks) = match dial(&connector, &config, hello).await {
        Ok(stream) => stream,
        Err(error) => {
            pause.log_once(|| match &error {
                DialError::Unreachable(_) => {
                    warn!(%follower, address = target.address, %error, "cannot reach the follower");
                }
                DialError::Refused(_) => {
                    info!(
                        %follower, address = target.address,
                        "the follower rejected the replication stream; see its server log"
                    );
                }
                _ => info!(
                    %follower, address = target.address, %error,
                    "follower is not listening yet"
                ),
            });
            return;
        }
    };
    debug!(%follower, ?lane, address = target.address, "replicating to follower");
    peer.responses.clear();
    let wakeup = Arc::clone(&peer.wakeup);
    let connection = FollowerConnection::new(follower, target.broker_epoch, lane, wakeup);
    let mut conversation = LeaderStream::new(Arc::clone(state), Arc::clone(peer), connection);
    let began = Instant::now();
    let ended = conversation.run(frames, acks).await;
    if let LeaderStreamEnd::Broken(ReplicationStreamError::Failed(_)) = &ended {
        state
            .core
            .recently_lost
            .on_broken(follower, state.core.clock.monotonic());
    }
    conversation.end().await;
    if began.elapsed() > GOOD_AFTER || matches!(ended, LeaderStreamEnd::Done) {
        *pause = Pause::default();
    }
    match ended {
        LeaderStreamEnd::Done => debug!(%follower, ?lane, "follower has caught up"),
        _ => info!(%follower, ?lane, reason = %ended, "replication stream has ended"),
    }
}

/// How long until the next attempt: not at all, then longer and longer.
#[derive(Debug, Default)]
struct Pause {
    next: Duration,
    is_logged: bool,
}

impl Pause {
    fn next(&mut self) -> Duration {
        let now = self.next;
        self.next = BACKOFF.after(now);
        now
    }

    /// The first failure is worth a line, its repetitions are not.
    fn log_once(&mut self, log: impl FnOnce()) {
        if !self.is_logged {
            log();
        }
        self.is_logged = true;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_first_attempt_after_a_break_is_made_at_once() {
        let mut pause = Pause::default();
        let pauses: Vec<_> = (0..8).map(|_| pause.next().as_millis()).collect();
        assert_eq!(pauses, [0, 20, 40, 80, 160, 320, 500, 500]);
    }
}
