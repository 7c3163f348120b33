//! Writes with `acks=all` resume, and then continue, while a broker's links stay broken.

use std::time::Duration;

use crate::world::SimWorld;

/// Its name in reports.
pub const NAME: &str = "writes resume";

/// The time from the fault until every producer is served again.
const OUTAGE_MAX: Duration = Duration::from_secs(10);
/// The longest time without an acknowledgement from then on.
const ACK_AGE_MAX: Duration = Duration::from_secs(2);
/// Exceeds a demoted broker's probation, so that a wrong reinstatement falls into the run.
const OBSERVATION_TIME: Duration = Duration::from_secs(20);

impl SimWorld {
    /// Checks that every producer is served, once that is due. Returns whether the run is over.
    pub fn check_availability(&mut self, cut_at: Duration) -> bool {
        let now = self.now;
        if now < cut_at + OUTAGE_MAX {
            return false;
        }
        let mut producers = self.clients.producers.iter();
        let stalled = producers
            .find(|(_, producer)| producer.key.is_some() && now > producer.acked_at + ACK_AGE_MAX);
        if let Some((number, producer)) = stalled {
            let text = format!("producer {number} waits: {producer:?}");
            self.violated(NAME, text);
        }
        if now < cut_at + OBSERVATION_TIME {
            return false;
        }
        if self.truth.newest.demoted().next().is_some() && self.truth.acked_count() > 0 {
            self.truth.count("writes during a demotion");
        }
        self.check_final();
        true
    }
}
