//! The long poll of a fetch: reads again until there are `fetch.min.bytes`, or `fetch.max.wait.ms` has passed. Kafka:
//! `DelayedFetch`.

use std::sync::Arc;
use std::time::Duration;

use net::server::{ResponseFrame, ServiceReply};
use protocol::messages::fetch::{FetchResponse, NodeEndpoint};
use tokio::time::Instant;
use tracing::warn;

use super::pass::{FetchParams, FetchPartitionStatus, FetchPass, PageCacheMiss};
use super::read::FetchReadMode;
use super::response;
use crate::api::ResponseEncoder;
use crate::api::leader_hints::ResponseLeaderHints;
use crate::executor::purgatory::PurgatoryGuard;
use crate::fetch_session::{FetchContext, FetchWait, IdlePartitionWatch};
use crate::random::random;
use crate::remote::read::{self as remote_read, RemoteCacheMiss};
use crate::state::BrokerState;

/// Less time than this is not worth another wait: the timer is no finer.
const TIMER_GRAIN: Duration = Duration::from_millis(5);

/// A fetch request in progress. Its reply owns it.
#[derive(Debug)]
pub(super) struct DelayedFetch {
    pub(super) state: Arc<BrokerState>,
    pub(super) plan: FetchContext,
    pub(super) params: FetchParams,
    pub(super) listener: Arc<str>,
    pub(super) responder: ResponseEncoder,
    /// When the answer is due, however little there is.
    pub(super) due: Instant,
    pub(super) min_bytes: usize,
    /// Which of the partitions were led here when the wait began, in the order of the plan: a client that
    /// waits at a leader is told when that is over, instead of waiting on at a follower.
    pub(super) led: Vec<bool>,
    /// When `remote.fetch.max.wait.ms` ends, once the fetch has waited for the bucket.
    pub(super) remote_due: Option<Instant>,
}

/// A round's answers with the addresses of the leaders they name.
type Found = (FetchPass, Vec<NodeEndpoint>);

impl DelayedFetch {
    /// Answers at once if the first round, in memory alone, finds enough.
    pub(super) fn start(self) -> ServiceReply {
        match self.round(FetchReadMode::Cached, &|| true) {
            Ok(found) if self.is_enough(&found.0) => match self.finish(found) {
                Some(answer) => ServiceReply::Now(answer),
                None => ServiceReply::Close("response cannot be encoded"),
            },
            Ok((round, _)) => ServiceReply::Later(Box::pin(self.wait(
                round.seen,
                round.record_bytes,
                round.remote.misses,
            ))),
            Err(PageCacheMiss) => {
                // It is under way before the reply is polled for.
                let reading = self.read_on_worker();
                ServiceReply::Later(Box::pin(async move {
                    let (fetch, found) = reading?.await.ok()?;
                    fetch.go_on(found).await
                }))
            }
        }
    }

    fn round(
        &self,
        reading: FetchReadMode,
        is_wanted: &dyn Fn() -> bool,
    ) -> Result<Found, PageCacheMiss> {
        let image = self.state.core.image();
        let mut hints =
            ResponseLeaderHints::new(&self.state.core.metadata_cache, &image, &self.listener);
        let requested_partitions = &self.plan.requested_partitions;
        let round = FetchPass::run(
            &self.state,
            &mut hints,
            requested_partitions,
            &self.led,
            &self.params,
            reading,
            is_wanted,
        )?;
        Ok((round, response::endpoints(&hints)))
    }

    fn is_enough(&self, round: &FetchPass) -> bool {
        let awaits_bucket = !round.remote.misses.is_empty();
        round.is_urgent
            || round.record_bytes >= self.min_bytes.max(awaits_bucket.into())
            || (self.plan.requested_partitions.is_empty() && !self.plan.has_idle())
            || self
                .deadline(awaits_bucket, round.record_bytes)
                .is_some_and(|due| Instant::now() + TIMER_GRAIN > due)
    }

    /// When the response is due; `None` before the first wait for the bucket. As in Kafka that wait may outlast the
    /// request's own, but only while the response would be empty.
    fn deadline(&self, awaits_bucket: bool, record_bytes: usize) -> Option<Instant> {
        match self.remote_due {
            remote_due if awaits_bucket && record_bytes == 0 => remote_due,
            Some(remote_due) if awaits_bucket => Some(remote_due.min(self.due)),
            _ => Some(self.due),
        }
    }

    /// A round where waiting for the disk is allowed. `None` if too many wait already.
    fn read_on_worker(self) -> Option<tokio::sync::oneshot::Receiver<(Self, Found)>> {
        let state = Arc::clone(&self.state);
        let queued = state.core.client_workers.run_if_wanted(move |is_wanted| {
            let found = self.round(FetchReadMode::Blocking, is_wanted);
            (
                self,
                found.unwrap_or_else(|PageCacheMiss| unreachable!("a blocking read is never cold")),
            )
        });
        queued
            .inspect_err(|_| warn!("too many disk reads are queued; dropping a fetch request"))
            .ok()
    }

    /// A round, which waits for the disk if it has to.
    async fn look(self) -> Option<(Self, Found)> {
        match self.round(FetchReadMode::Cached, &|| true) {
            Ok(found) => Some((self, found)),
            Err(PageCacheMiss) => self.read_on_worker()?.await.ok(),
        }
    }

    async fn go_on(self, found: Found) -> Option<ResponseFrame> {
        if self.is_enough(&found.0) {
            return self.finish(found);
        }
        drop(found.0.answers);
        self.wait(found.0.seen, found.0.record_bytes, found.0.remote.misses)
            .await
    }

    /// Waits for more, looks again, and so on.
    async fn wait(
        mut self,
        mut seen: Vec<FetchPartitionStatus>,
        mut record_bytes: usize,
        mut misses: Vec<RemoteCacheMiss>,
    ) -> Option<ResponseFrame> {
        // Only errors of the bucket wait, so every partition of the plan has a status.
        self.led = seen.iter().map(|one| one.is_leader).collect();
        loop {
            let awaits_bucket = !misses.is_empty();
            if awaits_bucket && self.remote_due.is_none() {
                self.remote_due =
                    Some(Instant::now() + remote_read::fetch_max_wait(&self.state.remote));
            }
            // The first local record may bring the deadline forward.
            let missing_bytes = if awaits_bucket && record_bytes == 0 {
                1
            } else {
                self.min_bytes.saturating_sub(record_bytes)
            };
            let (wait, woken) = FetchWait::new(missing_bytes);
            misses
                .iter()
                .for_each(|miss| miss.wake_after_download(&wait));
            self.state.fetch_sessions.watch_idle(&self.plan, &wait);
            let watching = Watching::begin(seen, wait, self.params.is_committed_only);
            let due = self
                .deadline(awaits_bucket, record_bytes)
                .unwrap_or(self.due);
            let left = due.saturating_duration_since(Instant::now());
            let deadline =
                PurgatoryGuard::new(&self.state.core.timers, left, watching.wait.clone());
            // The sender lives as long as `watching`.
            woken.await.ok()?;
            self.responder.timed.on_woken();
            drop(deadline);
            drop(watching);
            if let Some(led) = self.state.fetch_sessions.add_changed(&mut self.plan) {
                self.led.extend(led);
            } else {
                // Neither records nor the bucket are waited for any longer.
                self.due = Instant::now();
                self.remote_due = Some(self.due);
            }
            let found;
            (self, found) = self.look().await?;
            if self.is_enough(&found.0) {
                return self.finish(found);
            }
            (seen, record_bytes) = (found.0.seen, found.0.record_bytes);
            misses = found.0.remote.misses;
        }
    }

    /// Watches the partitions that the session's next requests need not read.
    fn watch_idle(&self, round: &FetchPass) -> Vec<Arc<IdlePartitionWatch>> {
        let requested = &self.plan.requested_partitions;
        // A partition with an error has no status.
        let is_flowing = round.record_bytes > 0 && round.seen.len() == requested.len();
        let Some(changes) = self.plan.changes().filter(|_| is_flowing) else {
            return Vec::new();
        };
        let at_end = requested
            .iter()
            .zip(&round.seen)
            .filter(|(_, seen)| seen.is_at_end);
        let watches = at_end.filter_map(|(requested, seen)| {
            let watch = IdlePartitionWatch::new(changes, requested, seen.is_leader);
            let is_watched = seen
                .partition
                .watch_idle(&watch, seen.leader_epoch, seen.up_to);
            is_watched.then_some(watch)
        });
        watches.collect()
    }

    fn finish(self, (round, node_endpoints): Found) -> Option<ResponseFrame> {
        let idle = self.watch_idle(&round);
        self.responder.count_fetched(round.record_bytes);
        let zones = &self.state.core.zones;
        zones
            .traffic
            .fetch
            .add(self.params.zone, round.record_bytes);
        if self.params.is_never_redirected {
            (zones.traffic.fetch_not_redirected).add(self.params.zone, round.record_bytes);
        }
        let selector = self.params.selector.as_ref();
        if let Some(connection) = selector.and_then(|selector| selector.inferred_for) {
            for &(partition, offset) in &round.redirected {
                zones
                    .redirects
                    .on_redirected((connection, partition), offset);
            }
        }
        if round.is_cut_short {
            self.state.response_budget.on_cut_short();
        }
        remote_read::release(&self.state.remote, round.remote.finished_chunks);
        for seen in &round.seen {
            seen.partition.on_fetched(seen.record_bytes);
        }
        let now = self.state.core.clock.monotonic();
        let sessions = &self.state.fetch_sessions;
        let (session_id, answers) = sessions.finish(self.plan, round.answers, idle, now, random);
        let response = FetchResponse {
            session_id,
            responses: response::by_topic(answers),
            node_endpoints: response::if_allowed(node_endpoints, self.params.version),
            ..FetchResponse::default()
        };
        self.responder.encode(&response)
    }
}

/// Watches partitions for as long as it lives.
struct Watching {
    wait: Arc<FetchWait>,
    seen: Vec<FetchPartitionStatus>,
}

impl Watching {
    /// Begins where the round left off; a partition that has moved on since wakes the wait at once.
    fn begin(
        mut seen: Vec<FetchPartitionStatus>,
        wait: Arc<FetchWait>,
        is_committed_only: bool,
    ) -> Self {
        seen.retain(|one| {
            if one.awaits_storage {
                return false;
            }
            let (partition, epoch) = (&one.partition, one.leader_epoch);
            let is_watched = match is_committed_only {
                true => partition.watch_stable(&wait, epoch, one.up_to),
                false => partition.watch(&wait, epoch, one.up_to),
            };
            if !is_watched {
                wait.wake();
            }
            is_watched
        });
        Self { wait, seen }
    }
}

impl Drop for Watching {
    fn drop(&mut self) {
        for one in &self.seen {
            one.partition.unwatch(&self.wait);
        }
    }
}
