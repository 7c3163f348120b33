//! Limits the rate at which connections are accepted: `max.connection.creation.rate`.

use std::collections::HashMap;
use std::net::IpAddr;
use std::time::Duration;

use security::quota::{Kind, Limit, QuotaBuckets, Share};
use tokio::time::Instant;

/// The longest pause, as in Kafka with its usual window. A connection is held for so long before it is closed because
/// there were too many from its address: its client would be back at once.
pub(super) const PAUSE_MAX: Duration = Duration::from_secs(1);

/// How many connections a listener accepts in a second. `None`: as many as come.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct ConnectionRates {
    /// From all clients together: `max.connection.creation.rate`. Further connections wait in the kernel's queue.
    pub all: Option<Limit>,
    /// From each client address: `connection_creation_rate`. Further connections are closed.
    pub per_ip: Option<Limit>,
    /// Addresses with another limit.
    pub per_ip_overrides: HashMap<IpAddr, Limit>,
    /// How many seconds of a limit can be used at once.
    pub saved_seconds: f64,
}

impl ConnectionRates {
    fn of(&self, ip: IpAddr) -> Option<Limit> {
        self.per_ip_overrides.get(&ip).copied().or(self.per_ip)
    }
}

/// Measures recently accepted connections against the rate limits.
pub(super) struct ConnectionRateLimiter {
    began: Instant,
    meters: QuotaBuckets,
    /// No connection is accepted before this time.
    paused_until: Instant,
}

impl ConnectionRateLimiter {
    pub(super) fn new() -> Self {
        let now = Instant::now();
        Self {
            began: now,
            meters: QuotaBuckets::default(),
            paused_until: now,
        }
    }

    /// Until when connections wait; `None` if they need not.
    pub(super) fn paused_until(&self) -> Option<Instant> {
        Some(self.paused_until).filter(|until| *until > Instant::now())
    }

    /// Counts a connection from this address.
    ///
    /// # Errors
    /// There were too many: how long until the next one is welcome.
    pub(super) fn on_accepted(
        &mut self,
        rates: &ConnectionRates,
        ip: IpAddr,
    ) -> Result<(), Duration> {
        let (began, meters, saved) = (self.began, &mut self.meters, rates.saved_seconds);
        let mut take = |limit: Limit, ip: Option<IpAddr>, count| {
            let share = Share {
                limit,
                user: None,
                client_id: ip.map(|ip| ip.to_string().into()),
            };
            let now = began.elapsed();
            meters.take(Kind::Connections, &share, count, now, saved, PAUSE_MAX)
        };
        if let Some(limit) = rates.of(ip) {
            let pause = take(limit, Some(ip), 0.0);
            if !pause.is_zero() {
                return Err(pause);
            }
            take(limit, Some(ip), 1.0);
        }
        // Only those that are let in count for all.
        if let Some(limit) = rates.all {
            self.paused_until = Instant::now() + take(limit, None, 1.0);
        }
        Ok(())
    }
}
