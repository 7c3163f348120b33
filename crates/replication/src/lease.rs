//! The lease that lets a broker answer requests from its local state.
//!
//! A broker that is cut off from the controllers does not learn that it has lost its leaderships.
//! Its followers reject its writes, but its reads could be stale. So after a session timeout
//! without an acknowledged heartbeat, its coordinators stop answering from memory alone,
//! and it stops returning `OFFSET_OUT_OF_RANGE`, which would make consumers reset their positions.
//!
//! ```text
//!  heartbeat sent ─► the controller, sure to be the active one, answers: at that offset you are live
//!                       └─► this broker's image has that offset ─► no broker takes its place for a session
//! ```
//!
//! The response alone is not enough: a broker that was paused is unfenced before it has replayed
//! what was decided in its absence.
//!
//! The lease does not cover a change that moves leadership within a session and removes the old
//! leader from the ISR in the same record; the broker learns of it a moment later. A shutdown and a
//! full disk start at the broker, which ends the lease first. The end of the heartbeat stream ends
//! it too, because the controller may take that for the end of the process and not wait for the
//! session timeout. A partition whose log cannot be opened is not served while another leader is
//! requested.

use std::time::Duration;

use types::Offset;

/// The time until which the controllers are certain to keep a broker's session. All times must
/// advance while the machine is suspended, because the controllers' clocks do.
#[derive(Clone, Debug)]
pub struct BrokerLease {
    until: Duration,
    promise: Option<Promise>,
}

/// Counts as soon as the image has that offset.
#[derive(Clone, Copy, Debug)]
struct Promise {
    offset: Offset,
    until: Duration,
}

/// A controller's response to a heartbeat.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LeaseRenewal {
    /// When the heartbeat was sent.
    pub sent: Duration,
    /// The session timeout.
    pub session: Duration,
    /// Whether the broker is fenced.
    pub is_fenced: bool,
    /// The controller's metadata offset, if it was certain to be the active controller.
    pub proven_offset: Option<Offset>,
}

impl Default for BrokerLease {
    /// Without a first heartbeat there is no session that could be over.
    fn default() -> Self {
        Self {
            until: Duration::MAX,
            promise: None,
        }
    }
}

impl BrokerLease {
    /// A heartbeat was answered. `image_offset`: how far this broker knows the metadata.
    pub fn on_answer(&mut self, heard: LeaseRenewal, image_offset: Offset) {
        match heard.proven_offset {
            _ if heard.is_fenced => self.end(),
            Some(offset) => self.on_heard(heard.sent, heard.session, offset, image_offset),
            None => {}
        }
    }

    /// A heartbeat that was sent at `sent` was heard by a controller that knew the metadata up to
    /// `offset`: the session lasts for `session` from then on.
    fn on_heard(
        &mut self,
        sent: Duration,
        session: Duration,
        offset: Offset,
        image_offset: Offset,
    ) {
        self.redeem(image_offset);
        self.promise = Some(Promise {
            offset,
            until: sent.saturating_add(session),
        });
        if self.until == Duration::MAX {
            self.until = Duration::ZERO;
        }
        self.redeem(image_offset);
    }

    /// Others may lead in this broker's place from now on.
    pub fn end(&mut self) {
        self.promise = None;
        self.until = Duration::ZERO;
    }

    /// Whether no other broker can have taken this one's place.
    #[must_use]
    pub fn holds(&mut self, now: Duration, image_offset: Offset) -> bool {
        if now < self.until {
            return true;
        }
        self.redeem(image_offset);
        now < self.until
    }

    /// Until when it holds whatever happens, short of [`BrokerLease::end`].
    #[must_use]
    pub const fn until(&self) -> Duration {
        self.until
    }

    fn redeem(&mut self, image_offset: Offset) {
        if let Some(due) = self
            .promise
            .take_if(|promise| promise.offset <= image_offset)
        {
            self.until = due.until;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SESSION: Duration = Duration::from_secs(3);

    fn at(ms: u64) -> Duration {
        Duration::from_millis(ms)
    }

    #[test]
    fn it_holds_for_a_session_from_when_the_heartbeat_was_sent() {
        let mut lease = BrokerLease::default();
        assert!(lease.holds(Duration::from_hours(1), 0));
        lease.on_heard(at(10_000), SESSION, 5, 5);
        assert!(lease.holds(at(12_999), 5));
        assert!(!lease.holds(at(13_000), 5));
    }

    #[test]
    fn an_answer_counts_once_the_image_has_what_the_controller_knew() {
        let mut lease = BrokerLease::default();
        lease.on_heard(at(0), SESSION, 5, 5);
        // Paused, fenced, let in again at offset 9: that others lead is somewhere below.
        lease.on_heard(at(60_000), SESSION, 9, 5);
        assert!(!lease.holds(at(60_001), 8));
        assert!(lease.holds(at(60_001), 9));
    }

    #[test]
    fn a_newer_answer_does_not_undo_an_older_one() {
        let mut lease = BrokerLease::default();
        lease.on_heard(at(0), SESSION, 5, 4);
        lease.on_heard(at(2_000), SESSION, 8, 7);
        assert!(lease.holds(at(2_999), 7));
        assert!(!lease.holds(at(3_000), 7), "the second is not due yet");
        assert!(lease.holds(at(3_000), 8));
    }

    #[test]
    fn an_image_that_stands_still_keeps_nothing_alive() {
        let mut lease = BrokerLease::default();
        lease.on_heard(at(0), SESSION, 5, 5);
        for beat in 1..10 {
            lease.on_heard(at(1_000 * beat), SESSION, 6, 5);
        }
        assert!(!lease.holds(at(9_001), 5));
    }

    #[test]
    fn what_is_over_stays_over_until_the_next_answer() {
        let mut lease = BrokerLease::default();
        lease.on_heard(at(0), SESSION, 5, 5);
        lease.on_heard(at(100), SESSION, 6, 5);
        lease.end();
        assert!(!lease.holds(at(101), 9));
        lease.on_heard(at(200), SESSION, 7, 9);
        assert!(lease.holds(at(201), 9));
    }

    #[test]
    fn a_broker_that_hears_that_it_is_fenced_stops_at_once() {
        let mut lease = BrokerLease::default();
        let heard = |sent, is_fenced, proven_offset| LeaseRenewal {
            sent: at(sent),
            session: SESSION,
            is_fenced,
            proven_offset,
        };
        lease.on_answer(heard(0, false, Some(5)), 5);
        // This controller may not be the active one any more.
        lease.on_answer(heard(1_000, false, None), 5);
        assert!(lease.holds(at(2_999), 5));
        assert!(!lease.holds(at(3_000), 5));
        lease.on_answer(heard(4_000, false, Some(6)), 6);
        lease.on_answer(heard(4_100, true, Some(7)), 7);
        assert!(!lease.holds(at(4_101), 9));
    }
}
