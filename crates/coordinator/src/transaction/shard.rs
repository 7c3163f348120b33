//! A shard of transactions on a broker, for as long as that broker leads the shard's partition.
//!
//! Its life is that of a shard of groups, see [`crate::host`].

use std::time::Duration;

use types::{ErrorCode, LeaderEpoch, Offset};

use super::host::{Context, Host};
use super::markers::{Deliveries, Markers};
use super::request::{Answer, Request};
use super::serving::Serving;
use super::table::Table;
use super::waiting::{Asked, WAIT_MAX};
use crate::host::NAME_BYTES_MAX;

/// The transactional ids of one partition, and the clients that wait for answers. Not shared: its host locks it.
///
/// After each event the host calls [`HostedShard::on_high_watermark`].
#[derive(Debug)]
pub struct HostedShard<C> {
    /// The leader epoch since which the broker leads. Markers with a lower coordinator epoch are an earlier shard's.
    led_since: LeaderEpoch,
    stage: Stage<C>,
}

#[derive(Debug)]
enum Stage<C> {
    /// The log is being read, or waits to be. Markers that were sent before have lower numbers.
    Loading {
        next_number: u64,
    },
    Serving(Box<Serving<C>>),
    /// Nothing is left.
    Over,
}

impl<C> HostedShard<C> {
    /// The broker begins to lead the partition in that epoch, and to read its log.
    #[must_use]
    pub const fn loading(led_since: LeaderEpoch) -> Self {
        Self {
            led_since,
            stage: Stage::Loading { next_number: 0 },
        }
    }

    /// The log was replayed up to `end_offset` (exclusive), where it ended when this broker began to read it.
    pub fn on_loaded(&mut self, table: Table, end_offset: Offset) {
        if let Stage::Loading { next_number } = self.stage {
            let deliveries = Deliveries::new(next_number);
            let serving = Serving::new(table, end_offset, deliveries);
            self.stage = Stage::Serving(Box::new(serving));
        }
    }

    /// Asks about an id of this partition. The answer leaves through [`Host::answer`], now or later, exactly once.
    pub fn ask(
        &mut self,
        host: &mut impl Host<Client = C>,
        at: &Context<'_>,
        id: &str,
        request: Request,
        client: C,
    ) {
        let id = match check(at, id, &request).and_then(|()| self.table()) {
            Ok(table) => table.id(id),
            Err(code) => return host.answer(client, Answer::Refused(code)),
        };
        let asked = Asked {
            id,
            request,
            client,
            until: at.now.monotonic + WAIT_MAX,
        };
        self.step(host, at, |serving, host| serving.decide(host, at, asked));
    }

    /// The leader has answered with a code for each partition, in their order. No codes: it has not answered.
    pub fn on_markers_written(
        &mut self,
        host: &mut impl Host<Client = C>,
        at: &Context<'_>,
        markers: &Markers,
        codes: &[ErrorCode],
    ) {
        if markers.marker.end.coordinator_epoch >= self.led_since.0 {
            self.step(host, at, |serving, host| {
                serving.on_markers_written(host, at, markers, codes);
            });
        }
    }

    /// Topics changed: partitions have other leaders, or are gone.
    pub fn on_topics(&mut self, host: &mut impl Host<Client = C>, at: &Context<'_>) {
        self.step(host, at, |serving, host| serving.on_topics(host, at));
    }

    /// Something is due.
    pub fn on_time(&mut self, host: &mut impl Host<Client = C>, at: &Context<'_>) {
        self.step(host, at, |serving, host| serving.on_time(host, at));
    }

    /// Everything below is committed, as far as the host knows: the answers and markers that it covers leave. That may
    /// append. Returns when [`HostedShard::on_time`] has something to do. Monotonic.
    pub fn on_high_watermark(
        &mut self,
        host: &mut impl Host<Client = C>,
        at: &Context<'_>,
        high_watermark: Offset,
    ) -> Option<Duration> {
        self.step(host, at, |serving, host| {
            serving.on_high_watermark(host, at, high_watermark);
        });
        let Stage::Serving(serving) = &mut self.stage else {
            return None;
        };
        serving.answer(host);
        serving.next_deadline()
    }

    /// What is in memory is dropped. The host sees to it that the log is read once more.
    pub fn forget(&mut self, host: &mut impl Host<Client = C>) {
        if let Stage::Serving(serving) = &self.stage {
            let next_number = serving.deliveries.next_number();
            self.leave(host, Stage::Loading { next_number });
        }
    }

    /// The broker does not lead the partition any more: nothing is decided from now on.
    pub fn end(&mut self, host: &mut impl Host<Client = C>) {
        self.leave(host, Stage::Over);
    }

    /// The ids.
    ///
    /// # Errors
    /// The code that says why they are not known here.
    pub fn table(&self) -> Result<&Table, ErrorCode> {
        match &self.stage {
            Stage::Serving(serving) if serving.is_active() => Ok(&serving.table),
            Stage::Serving(_) | Stage::Loading { .. } => Err(ErrorCode::CoordinatorLoadInProgress),
            Stage::Over => Err(ErrorCode::NotCoordinator),
        }
    }

    /// Shows an event to the shard and appends what follows from it. If that fails, the log is read once more.
    fn step<H: Host<Client = C>>(
        &mut self,
        host: &mut H,
        at: &Context<'_>,
        event: impl FnOnce(&mut Serving<C>, &mut H),
    ) {
        let Stage::Serving(serving) = &mut self.stage else {
            return;
        };
        serving.postpone_if_refused(host, at);
        event(serving, host);
        if serving.write(host, at).is_err() {
            self.forget(host);
            host.load();
        }
    }

    fn leave(&mut self, host: &mut impl Host<Client = C>, next: Stage<C>) {
        if let Stage::Serving(serving) = std::mem::replace(&mut self.stage, next) {
            for client in serving.into_clients() {
                host.answer(client, Answer::Refused(ErrorCode::NotCoordinator));
            }
        }
    }
}

/// What is wrong with a request whatever the log says.
fn check(at: &Context<'_>, id: &str, request: &Request) -> Result<(), ErrorCode> {
    if id.is_empty() || id.len() > NAME_BYTES_MAX {
        return Err(ErrorCode::InvalidRequest);
    }
    let Request::Init { timeout_ms, .. } = request else {
        return Ok(());
    };
    let allowed = 1..=at.settings.timeout_max.as_millis();
    match u128::try_from(*timeout_ms).is_ok_and(|ms| allowed.contains(&ms)) {
        true => Ok(()),
        false => Err(ErrorCode::InvalidTransactionTimeout),
    }
}
