//! The limits of a listener and of its connections.

use std::collections::HashMap;
use std::net::IpAddr;
use std::time::Duration;

use super::{ConnectionRates, SendBufferSize};

/// A new connection becomes idle this many times earlier than an old one. A power of two.
const FIRST_REST_DIVISOR: u32 = 128;

/// Limits of a listener and of each of its connections.
#[derive(Clone, Debug)]
pub struct ListenerLimits {
    /// Largest frame a client may send: `socket.request.max.bytes`.
    pub max_frame_bytes: usize,
    /// Requests of one connection that may wait for their response; beyond that, nothing is read.
    pub max_in_flight_count: usize,
    /// The same limit in bytes of requests.
    pub max_in_flight_bytes: usize,
    /// Bytes of responses that the peer has not read yet; beyond that, no further request is dispatched.
    pub max_unsent_bytes: usize,
    /// Bytes of responses that the kernel keeps per connection until the peer has acknowledged them:
    /// `socket.send.buffer.bytes`.
    pub send_buffer: SendBufferSize,
    /// Bytes of requests in memory for the whole listener: `queued.max.request.bytes`. Where that says "no limit", the
    /// caller passes a share of the machine's memory.
    pub max_listener_bytes: usize,
    /// How many connections are accepted, unless
    /// [`SocketServer::with_connection_counts`](super::SocketServer::with_connection_counts) changes it.
    pub connections: ConnectionCounts,
    /// A connection without traffic is closed after this time, or up to a sixteenth later: `connections.max.idle.ms`.
    pub idle: Duration,
    /// A connection without traffic and without a request in flight is parked after this time: only
    /// its socket and address stay in memory. A new connection is parked earlier, at first after
    /// 1/128 of this time. It should exceed the heartbeat interval of group members, because
    /// parking and resuming cost some microseconds.
    pub rest: Duration,
    /// A connection whose frame has begun is closed if nothing more of it arrives for this long.
    pub stall: Duration,
    /// The same, while other connections wait for the memory budget that the frame holds.
    pub contended_stall: Duration,
    /// How long a client of a listener with TLS may take from its connection to the end of the handshake.
    pub handshake: Duration,
    /// How long a stopping server waits for its requests in flight.
    pub drain: Duration,
}

/// How many connections a listener accepts. A lower limit does not close existing connections.
#[derive(Clone, Debug, PartialEq)]
pub struct ConnectionCounts {
    /// For the listener: `max.connections`. Further connections wait in the kernel's queue.
    pub max: usize,
    /// For each client address: `max.connections.per.ip`. Further connections are closed at once.
    pub max_per_ip: usize,
    /// Addresses with another limit: `max.connections.per.ip.overrides`.
    pub max_per_ip_overrides: HashMap<IpAddr, usize>,
    /// How many in a second.
    pub rates: ConnectionRates,
}

impl Default for ConnectionCounts {
    /// No limits.
    fn default() -> Self {
        Self {
            max: usize::MAX,
            max_per_ip: usize::MAX,
            max_per_ip_overrides: HashMap::new(),
            rates: ConnectionRates::default(),
        }
    }
}

impl ConnectionCounts {
    /// The limit for this client address.
    pub(crate) fn of(&self, ip: IpAddr) -> usize {
        let exception = self.max_per_ip_overrides.get(&ip);
        *exception.unwrap_or(&self.max_per_ip)
    }
}

impl Default for ListenerLimits {
    fn default() -> Self {
        Self {
            max_frame_bytes: 100 * 1024 * 1024,
            max_in_flight_count: 64,
            max_in_flight_bytes: 16 * 1024 * 1024,
            max_unsent_bytes: 1024 * 1024,
            send_buffer: SendBufferSize::InFlightPlus(256 * 1024),
            max_listener_bytes: 128 * 1024 * 1024,
            connections: ConnectionCounts::default(),
            idle: Duration::from_mins(10),
            rest: Duration::from_secs(16),
            stall: Duration::from_secs(30),
            contended_stall: Duration::from_secs(2),
            handshake: Duration::from_secs(10),
            drain: Duration::from_secs(5),
        }
    }
}

impl ListenerLimits {
    /// How long a connection must be silent before it rests, after its time was doubled `doublings` times.
    ///
    /// Most connections carry one or two requests and then nothing. They rest early, so that ten thousand new
    /// connections never need memory for ten thousand tasks.
    pub(crate) fn rest_after(&self, doublings: u8) -> Duration {
        self.rest / (FIRST_REST_DIVISOR >> u32::from(doublings).min(FIRST_REST_DIVISOR.ilog2()))
    }

    /// How often the server looks for idle connections to close.
    pub(crate) fn sweep_interval(&self) -> Duration {
        self.idle.min(Duration::from_hours(24)) / 16
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_first_rest_comes_early_and_later_ones_do_not() {
        let limits = ListenerLimits::default();
        let after = |doublings| limits.rest_after(doublings).as_millis();
        assert_eq!([0, 1, 2, 3, 4].map(after), [125, 250, 500, 1000, 2000]);
        assert_eq!(
            [5, 6, 7, 8, u8::MAX].map(after),
            [4000, 8000, 16_000, 16_000, 16_000]
        );
    }
}
