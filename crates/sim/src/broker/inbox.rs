//! What arrives at a broker outside replication streams.

use types::{NodeId, Offset};

use super::{AppendRequester, SimBroker, SimReplica};
use crate::event::SimEnvelope;
use crate::log::{SimLog, SimRecord};
use crate::message::{SimControllerResponse, SimMessage, SimPartitionKey};
use crate::world::SimWorld;

impl SimWorld {
    /// The broker of that id.
    pub fn broker(&mut self, id: NodeId) -> &mut SimBroker {
        self.brokers.get_mut(&id).expect("a broker of the plan")
    }

    /// A replica and its log.
    pub fn replica(
        &mut self,
        node: NodeId,
        key: SimPartitionKey,
    ) -> Option<(&mut SimReplica, &mut SimLog)> {
        let replica = self.brokers.get_mut(&node)?.replicas.get_mut(&key)?;
        let log = self.machines.get_mut(&node)?.logs.get_mut(&replica.place)?;
        Some((replica, log))
    }

    /// The high watermark of a replica; 0 if the broker has none.
    pub fn high_watermark(&mut self, node: NodeId, key: SimPartitionKey) -> Offset {
        let replica = self.replica(node, key);
        replica.map_or(0, |(replica, _)| replica.state.high_watermark())
    }

    /// The records of a replica below `end`.
    pub fn records_below(
        &mut self,
        node: NodeId,
        key: SimPartitionKey,
        end: Offset,
    ) -> Vec<SimRecord> {
        let Some((_, log)) = self.replica(node, key) else {
            return Vec::new();
        };
        log.read(log.start(), usize::try_from(end - log.start()).unwrap_or(0))
    }

    /// Something arrived outside streams.
    pub fn on_broker_message(&mut self, envelope: SimEnvelope) {
        let SimEnvelope {
            from,
            from_process,
            to,
            message,
            ..
        } = envelope;
        match message {
            SimMessage::Answer(number, response) => self.on_answer(to, number, response),
            SimMessage::WantsFullLoad => self.broker(to).load.tracker.request_full(),
            SimMessage::Entries(offset, entries) => self.on_entries(to, offset, &entries),
            SimMessage::Snapshot(offset, records) => self.on_snapshot(to, offset, &records),
            SimMessage::Produce {
                attempt,
                key,
                record,
                needs_all,
            } => {
                self.on_produce(
                    to,
                    AppendRequester {
                        client: from,
                        attempt,
                        key,
                    },
                    record,
                    needs_all,
                );
            }
            SimMessage::Fetch {
                key,
                offset,
                from_follower,
            } => {
                self.on_fetch(to, from, key, offset, from_follower);
            }
            SimMessage::AskGroup(group_request) => self.on_ask_group(to, from, group_request),
            SimMessage::Call(number, call) => self.on_call(to, (from, from_process), number, *call),
            SimMessage::Reply(number, reply) => self.on_broker_reply(to, number, Some(*reply)),
            _ => {}
        }
    }

    fn on_answer(&mut self, node: NodeId, number: u64, response: Option<SimControllerResponse>) {
        let now = self.now;
        let asked = self.broker(node).asked.remove(&number);
        let Some(response) = response else {
            self.try_next_controller(node);
            if let Some((_, proposals)) = asked {
                self.on_isr_unanswered(node, proposals);
            }
            return;
        };
        self.broker(node).heard_at = now;
        match response {
            SimControllerResponse::Registered(epoch) => self.on_registered(node, epoch),
            SimControllerResponse::RegistrationRefused | SimControllerResponse::Done => {}
            SimControllerResponse::Beat(answer) => {
                let session = self.plan.session_timeout;
                let broker = self.broker(node);
                let image_offset = broker.image.offset();
                broker
                    .groups
                    .on_beat_heard(number, session, &answer, image_offset);
                self.on_beat(node, answer);
            }
            SimControllerResponse::Unknown => self.on_unknown(node),
            SimControllerResponse::Altered(answers) => {
                if let Some((_, proposals)) = asked {
                    self.on_altered(node, proposals, answers);
                }
            }
        }
    }

    /// The controller it asked does not decide.
    pub fn try_next_controller(&mut self, node: NodeId) {
        let controllers: Vec<NodeId> = self.plan.controllers().collect();
        self.broker(node).controller = *self.random.of(&controllers);
    }
}
