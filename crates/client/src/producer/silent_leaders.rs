//! Handles leaders that keep their connection open but do not answer: stopped or cut off.
//!
//! ```text
//! request ── 1 s without a response ─▶ ask other brokers for the leader (every 250 ms)
//!                                        │ there is a new one
//!                                        ▼
//!                     the connection is closed, and its batches are sent again in order
//! ```

use std::time::Duration;

use tokio::time::Instant;
use types::TopicPartition;

use super::pass::DrainPass;
use super::sender::ProducerSender;
use crate::broker_choice::BrokerSuspicion;

/// If a leader has not answered for this long, other brokers are asked for the current leader.
const SILENT_AFTER: Duration = Duration::from_secs(1);
/// How often they are asked.
const SILENT_LOOK_EVERY: Duration = Duration::from_millis(250);

impl ProducerSender {
    /// Requests a refresh of the metadata if a broker has been silent for too long.
    pub(super) fn check_silent(&mut self, pass: &mut DrainPass) {
        let Some(silent_at) = self.routes.silent_at(SILENT_AFTER) else {
            return;
        };
        let look_at = silent_at.max(self.silent_look_at);
        match look_at <= pass.now {
            true => {
                self.silent_look_at = pass.now + SILENT_LOOK_EVERY;
                self.suspect_silent(pass.now);
                pass.wants_refresh = true;
            }
            false => pass.wake_at = pass.wake_at.min(look_at),
        }
    }

    /// Makes the silent brokers suspects, so that others are asked. A broker that is cut off would answer at once,
    /// and name itself as the leader.
    fn suspect_silent(&self, now: Instant) {
        let Some(moment) = now.checked_sub(SILENT_AFTER) else {
            return;
        };
        for (node_id, _) in self.routes.silent_since(moment) {
            if let Some(connection) = self.routes.connection(node_id) {
                let client = &self.shared.client;
                client.doubt(&connection.address, BrokerSuspicion::OwesAnswer);
            }
        }
    }

    /// Closes the connections to silent brokers that no longer lead what they were sent. All their batches then go to
    /// the current leaders, which recognise duplicates by the sequence numbers. Without idempotence, batches that the
    /// silent broker still leads could be written twice, so all partitions must have moved.
    pub(super) fn abandon_silent(&self, now: Instant) {
        let client = &self.shared.client;
        let cluster = client.cluster();
        let leads = |node_id: i32, partition: &TopicPartition| {
            let topic = cluster.topics.get(&partition.topic);
            let known = topic.and_then(|topic| topic.partition(partition.partition));
            known.is_none_or(|known| !known.has_leader() || known.leader == node_id)
        };
        let Some(moment) = now.checked_sub(SILENT_AFTER) else {
            return;
        };
        for (node_id, partitions) in self.routes.silent_since(moment) {
            let moved_count = partitions.iter().filter(|p| !leads(node_id, p)).count();
            let enough = match self.shared.config.is_idempotent {
                true => 1,
                false => partitions.len(),
            };
            if moved_count >= enough {
                tracing::debug!(
                    node_id,
                    "abandoning produce requests: the broker does not respond and is no longer \
                     the leader"
                );
                if let Some(connection) = self.routes.connection(node_id) {
                    client.abandon_connection(node_id, &connection);
                }
            }
        }
    }
}
