//! Chooses a broker for requests that any broker can answer.
//!
//! ```text
//! connection from bootstrap ─▶ connected brokers ─▶ others ─▶ suspects ─▶ bootstrap addresses
//! ```
//!
//! These requests never share a connection with records. A broker responds in order, so behind a long poll or a write
//! with `acks=all`, a healthy broker would appear to hang.
//!
//! A broker that has not answered a request for long is a suspect: it hangs, is cut off, or waits for a broker that
//! is. The bootstrap addresses come last. They are needed if the connection from bootstrap died unnoticed, although
//! its broker is alive.
//!
//! A broker that is cut off from the controller answers at once, with outdated leaders and coordinators. It also closes
//! its clients' connections, which makes it a suspect. Without a disconnect, a client moves on after 3 s of retries.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use rand::seq::SliceRandom as _;
use tokio::time::{Instant, timeout};

use crate::client::ConnectionPurpose;
use crate::connection::BrokerConnection;
use crate::{Address, Client, Result};

/// How long a broker may take to accept a connection before the next one is tried.
const ANY_WITHIN: Duration = Duration::from_secs(1);
/// The node ID under which a client without pipelining pools its connections to the bootstrap address.
const BOOTSTRAP_NODE_ID: i32 = -1;
/// How long a broker stays a suspect.
const DOUBT_FOR: Duration = Duration::from_secs(5);
/// How long retries rely on the metadata of one broker. A pause of this length ends a series of retries.
const STALE_AFTER: Duration = Duration::from_secs(3);

/// A reason to avoid a broker, ordered by increasing severity.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum BrokerSuspicion {
    #[default]
    None,
    /// Requests keep failing with its metadata.
    Stale,
    /// It has not answered a request for records, or has denied being the leader.
    OwesAnswer,
    /// A request has failed because its connection was lost. This is worse than `OwesAnswer`, which also applies to the
    /// healthy leaders that wait for a broker that is cut off.
    Disconnected,
    /// It did not accept a connection or did not answer a request that needs no waiting.
    Silent,
}

/// The brokers to avoid.
#[derive(Debug, Default)]
pub(crate) struct SuspectBrokers {
    /// Each suspect with the time at which the suspicion expires.
    suspects: Mutex<HashMap<Address, (BrokerSuspicion, Instant)>>,
    /// The first and the latest retry with the current source of metadata.
    retries: Mutex<Option<(Instant, Instant)>>,
}

impl SuspectBrokers {
    /// Records a retry. Returns whether the retries have lasted long enough to change the source of metadata.
    fn record_retry(&self, now: Instant) -> bool {
        let mut retries = self.retries.lock();
        let ongoing = retries.filter(|(_, latest)| now < *latest + STALE_AFTER);
        let first = ongoing.map_or(now, |(first, _)| first);
        let is_due = now >= first + STALE_AFTER;
        *retries = Some((if is_due { now } else { first }, now));
        is_due
    }

    fn of(&self, address: &Address, now: Instant) -> BrokerSuspicion {
        let all = self.suspects.lock();
        let found = all.get(address).filter(|(_, until)| *until > now);
        found.map_or(BrokerSuspicion::None, |(doubt, _)| *doubt)
    }

    pub(crate) fn add(&self, address: &Address, doubt: BrokerSuspicion, now: Instant) {
        tracing::trace!(%address, suspicion = ?doubt, "preferring other brokers for metadata");
        let mut all = self.suspects.lock();
        all.retain(|_, (_, until)| *until > now);
        let until = now + DOUBT_FOR;
        let known = all.entry(address.clone()).or_insert((doubt, until));
        // A broker stays `Silent` if it also owes an answer.
        if doubt >= known.0 {
            *known = (doubt, until);
        }
    }
}

/// The order among brokers with the same [`BrokerSuspicion`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Rank {
    /// The connection from bootstrap, and all suspects.
    First,
    /// The connection for metadata is open.
    Connected,
    /// Only the connection for records is open.
    Reachable,
    Unconnected,
}

/// A broker that may be asked.
#[derive(Debug, Clone)]
pub(crate) struct BrokerCandidate {
    route: Route,
}

#[derive(Debug, Clone)]
enum Route {
    /// The connection that bootstrap made.
    Bootstrap(Arc<BrokerConnection>),
    /// A connection to a broker from the metadata.
    Broker(i32, Address),
    /// The bootstrap addresses are dialled again.
    BootstrapAgain,
}

impl BrokerCandidate {
    /// The broker's address, if it is known before connecting.
    pub(crate) fn address(&self) -> Option<&Address> {
        match &self.route {
            Route::Bootstrap(connection) => Some(&connection.address),
            Route::Broker(_, address) => Some(address),
            Route::BootstrapAgain => None,
        }
    }
}

impl Client {
    /// All brokers in the order in which to try them. Suspects are in random order: one that is cut off answers at
    /// once, but does not know the current leaders, so it must not always be the first.
    pub(crate) fn candidates(&self) -> Vec<BrokerCandidate> {
        let now = Instant::now();
        let mut all = Vec::new();
        let bootstrap = Some(self.bootstrap())
            .filter(|connection| connection.is_open() || !self.is_pipelining());
        let known_as = bootstrap.as_ref().map(|it| it.address.clone());
        if let Some(connection) = bootstrap {
            let doubt = self.doubts().of(&connection.address, now);
            // Without pipelining, the retries of one caller must not send the others to brokers that may hang.
            let counts = self.is_pipelining() || doubt == BrokerSuspicion::Silent;
            let doubt = if counts { doubt } else { BrokerSuspicion::None };
            all.push((doubt, Rank::First, Route::Bootstrap(connection)));
        }
        for broker in self.cluster().brokers.values() {
            if known_as.as_ref() == Some(&broker.address) {
                continue;
            }
            let doubt = self.doubts().of(&broker.address, now);
            let is_connected = |purpose| self.is_connected(purpose, broker.id);
            let rank = match doubt {
                BrokerSuspicion::None if is_connected(ConnectionPurpose::Metadata) => {
                    Rank::Connected
                }
                BrokerSuspicion::None if is_connected(ConnectionPurpose::Data) => Rank::Reachable,
                BrokerSuspicion::None => Rank::Unconnected,
                _suspect => Rank::First,
            };
            let route = Route::Broker(broker.id, broker.address.clone());
            all.push((doubt, rank, route));
        }
        all.shuffle(&mut rand::rng());
        all.sort_by_key(|(doubt, rank, _)| (*doubt, *rank));
        let routes = all.into_iter().map(|(_, _, route)| route);
        let routes = routes.chain([Route::BootstrapAgain]);
        routes.map(|route| BrokerCandidate { route }).collect()
    }

    /// The connection to a candidate, opened if there is none.
    pub(crate) async fn reach(&self, candidate: &BrokerCandidate) -> Result<Arc<BrokerConnection>> {
        match &candidate.route {
            Route::Bootstrap(connection) if self.is_pipelining() => Ok(Arc::clone(connection)),
            Route::Bootstrap(connection) => {
                let key = (ConnectionPurpose::Metadata, BOOTSTRAP_NODE_ID);
                self.pooled(key, &connection.address, None).await
            }
            Route::Broker(node_id, _) => {
                self.broker_on(ConnectionPurpose::Metadata, *node_id).await
            }
            Route::BootstrapAgain => self.bootstrap_again().await,
        }
    }

    /// A connection to any broker: the first candidate that can be reached.
    pub(crate) async fn any_broker(&self) -> Result<Arc<BrokerConnection>> {
        for candidate in self.candidates() {
            let Some(address) = candidate.address() else {
                break;
            };
            match timeout(ANY_WITHIN, self.reach(&candidate)).await {
                Ok(Ok(connection)) => return Ok(connection),
                Ok(Err(_)) => {}
                Err(_elapsed) => self.doubt(address, BrokerSuspicion::Silent),
            }
        }
        self.bootstrap_again().await
    }

    /// Makes the broker at that address a suspect for a while.
    pub(crate) fn doubt(&self, address: &Address, doubt: BrokerSuspicion) {
        self.doubts().add(address, doubt, Instant::now());
    }

    /// Call it before refreshing the metadata for a retry. When retries have lasted for [`STALE_AFTER`], the first
    /// candidate becomes a suspect.
    pub(crate) fn rotate_metadata_source(&self) {
        if self.doubts().record_retry(Instant::now())
            && let Some(address) = self.candidates().first().and_then(BrokerCandidate::address)
        {
            self.doubt(address, BrokerSuspicion::Stale);
        }
    }

    /// Whether the broker at that address may keep a request waiting. A disconnect does not count, because a controller
    /// that has reset a connection may be the only node that can serve the retry.
    pub(crate) fn is_in_doubt(&self, address: &Address) -> bool {
        matches!(
            self.doubts().of(address, Instant::now()),
            BrokerSuspicion::OwesAnswer | BrokerSuspicion::Silent
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_continued_retries_change_the_source_of_metadata() {
        let (suspects, start) = (SuspectBrokers::default(), Instant::now());
        let mut seconds = vec![0, 300, 600, 601, 602, 603, 604, 605, 606, 900];
        seconds.retain(|&second| suspects.record_retry(start + Duration::from_secs(second)));
        assert_eq!(seconds, [603, 606]);
    }

    #[test]
    fn a_silent_broker_stays_silent_while_it_owes_answers_too_and_is_asked_again_later() {
        let (doubts, address) = (SuspectBrokers::default(), Address::new("h", 1));
        let start = Instant::now();
        assert_eq!(doubts.of(&address, start), BrokerSuspicion::None);
        doubts.add(&address, BrokerSuspicion::OwesAnswer, start);
        doubts.add(&address, BrokerSuspicion::Silent, start);
        let later = start + DOUBT_FOR / 2;
        doubts.add(&address, BrokerSuspicion::OwesAnswer, later);
        assert_eq!(doubts.of(&address, later), BrokerSuspicion::Silent);
        let over = start + DOUBT_FOR;
        assert_eq!(doubts.of(&address, over), BrokerSuspicion::None);
        doubts.add(&address, BrokerSuspicion::OwesAnswer, over);
        assert_eq!(doubts.of(&address, over), BrokerSuspicion::OwesAnswer);
    }
}
