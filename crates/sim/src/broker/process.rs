//! A broker's process starts, registers, beats, and ends one way or the other.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use metadata::feature::FEATURES;
use metadata::{RegisteredListener, SecurityProtocol, SupportedLevels};
use rpc::{BrokerHealthReport, HeartbeatResult, HeartbeatState, RegistrationParams};
use types::{BrokerEpoch, NodeId, Uuid};

use super::SimBroker;
use super::former::{id_of, is_former};
use crate::event::{SimEvent, SimTimer};
use crate::group::BrokerGroups;
use crate::message::{SimControllerRequest, SimMessage};
use crate::random::ms;
use crate::say;
use crate::transaction;
use crate::world::SimWorld;

/// Between two heartbeats.
const BEAT: Duration = ms(120);
/// A broker that is not allowed to stop by then stops all the same.
const SHUTDOWN_TIMEOUT: Duration = ms(4000);

impl SimWorld {
    /// A broker starts.
    pub fn start_broker(&mut self, id: NodeId) {
        if self.brokers.contains_key(&id) {
            // The process before this one may have been registered after its end.
            self.hear_of_registration(id);
        }
        let fails = self.failing_starts.remove(&id);
        self.hear_of_registration(id);
        let machine = self.machines.get_mut(&id).expect("a broker of the plan");
        let (restart, previous_broker_epoch) = machine.start();
        let directory = machine.directory;
        let incarnation_id = self.uuid();
        let controllers: Vec<NodeId> = self.plan.controllers().collect();
        let controller = *self.random.of(&controllers);
        say!(
            self,
            id,
            "starts: {restart:?}, previous epoch {previous_broker_epoch}"
        );
        if fails {
            say!(self, id, "cannot start yet");
            self.set_down(id);
            return self.queue.push(self.now + ms(100), SimEvent::Start(id));
        }
        let registration = RegistrationParams {
            broker_id: id,
            incarnation_id,
            cluster_id: None,
            listeners: vec![RegisteredListener {
                name: "PLAINTEXT".into(),
                host: format!("host{id}").into(),
                port: 9092,
                security_protocol: SecurityProtocol::Plaintext,
            }],
            rack: self.plan.rack(id).map(Into::into),
            features: features(),
            log_dirs: vec![directory],
            has_offline_log_dir: false,
            previous_broker_epoch,
            restart,
        };
        self.brokers
            .insert(id, SimBroker::new(registration, controller));
        self.set_timer(id, ms(1), SimTimer::Register);
        self.set_timer(id, ms(1), SimTimer::Tail);
        self.set_timer(id, ms(50), SimTimer::Isr);
        self.set_timer(id, ms(500), SimTimer::Housekeeping);
        self.clean_later(id);
        self.on_load_timer(id);
    }

    /// An id that no broker has.
    pub fn uuid(&mut self) -> Uuid {
        loop {
            let (high, low) = (self.random.number(), self.random.number());
            let bytes = ((u128::from(high) << 64) | u128::from(low)).to_be_bytes();
            if let Some(id) = Uuid::from_random(bytes) {
                return id;
            }
        }
    }

    /// Asks to be registered until it is.
    pub fn on_register_timer(&mut self, id: NodeId) {
        let broker = self.broker(id);
        if broker.epoch.is_some() {
            return;
        }
        let ask = SimControllerRequest::Register(Box::new(broker.registration.clone()));
        let known = self.truth.newest.broker(id_of(id));
        self.truth.has_spent_claim |=
            known.is_some_and(|it| self.truth.unheard.contains(&it.incarnation));
        let broker = self.broker(id);
        let (number, controller) = (broker.number(), broker.controller);
        self.send(id, controller, None, SimMessage::Ask(number, ask));
        self.try_next_controller(id);
        self.set_timer(id, ms(150), SimTimer::Register);
    }

    /// The broker is registered.
    pub fn on_registered(&mut self, id: NodeId, epoch: BrokerEpoch) {
        let broker = self.broker(id);
        if broker.epoch.is_some() {
            return;
        }
        broker.epoch = Some(epoch);
        if let Some(machine) = self.machines.get_mut(&id) {
            machine.on_registered();
        }
        say!(self, id, "is registered with epoch {epoch}");
        self.set_timer(id, ms(1), SimTimer::Heartbeat);
        self.set_timer(id, ms(1), SimTimer::Apply);
    }

    /// Tells the active controller that it lives.
    pub fn on_heartbeat_timer(&mut self, id: NodeId) {
        let now = self.now;
        self.check_free_space(id);
        let want_fence = self.wants_fencing(id);
        let health = self.health_report(id);
        let broker = self.broker(id);
        let Some(epoch) = broker.epoch else {
            return;
        };
        let has_lost_controller = now.saturating_sub(broker.heard_at) > ms(350);
        let state = HeartbeatState {
            metadata_offset: if broker.is_serving {
                broker.image.offset()
            } else {
                -1
            },
            want_fence,
            want_shutdown: broker.stops_since.is_some(),
            offline_log_dirs: Vec::new(),
            cordoned_log_dirs: Vec::new(),
            image_hash: None,
            health,
        };
        let waits_too_long = broker
            .stops_since
            .is_some_and(|since| now.saturating_sub(since) > SHUTDOWN_TIMEOUT);
        let (number, controller) = (broker.number(), broker.controller);
        broker.groups.on_beat_sent(number, now, want_fence);
        let message = SimMessage::Ask(
            number,
            SimControllerRequest::Heartbeat(id_of(id), epoch, state),
        );
        self.send(id, controller, None, message);
        if has_lost_controller {
            self.try_next_controller(id);
        }
        self.set_timer(id, BEAT, SimTimer::Heartbeat);
        if waits_too_long {
            self.stop_cleanly(id);
        }
    }

    /// A probe needs both directions of a link, so both ends of a one-way link report a stall.
    fn health_report(&self, id: NodeId) -> Option<BrokerHealthReport> {
        let links = self.plan.broken_links.filter(|plan| plan.reports_health)?;
        let stall = self.now.saturating_sub(links.cut_at);
        let peers = self.plan.brokers();
        let stalled = peers.filter(|peer| self.net.is_cut(id, *peer) || self.net.is_cut(*peer, id));
        Some(BrokerHealthReport {
            peer_stalls: stalled.map(|peer| (peer, stall)).collect(),
            wall_ms: self.wall_ms(id),
            ..BrokerHealthReport::default()
        })
    }

    /// The controller answered.
    pub fn on_beat(&mut self, id: NodeId, answer: HeartbeatResult) {
        if answer.should_shutdown && self.broker(id).stops_since.is_some() {
            self.set_timer(id, ms(1), SimTimer::Exit);
        }
    }

    /// The registration is another process's, or there is none: the process ends, and is started again.
    pub fn on_unknown(&mut self, id: NodeId) {
        if is_former(id) {
            return self.kill_broker(id);
        }
        if self.broker(id).epoch.is_some() {
            say!(self, id, "is not the registered process, and ends");
            self.kill_broker(id);
            self.queue.push(self.now + ms(100), SimEvent::Start(id));
        }
    }

    /// The broker was asked to stop.
    pub fn ask_to_stop(&mut self, id: NodeId) {
        let now = self.now;
        let broker = self.broker(id);
        if broker.epoch.is_some() && broker.stops_since.is_none() {
            broker.stops_since = Some(now);
            say!(self, id, "asks to stop");
            self.close_coordinators(id);
        }
    }

    /// Flushes, closes, marks, ends.
    pub fn stop_cleanly(&mut self, id: NodeId) {
        if is_former(id) {
            return self.kill_broker(id);
        }
        let Some(epoch) = self.broker(id).epoch else {
            return;
        };
        self.checkpoint(id, true);
        if let Some(machine) = self.machines.get_mut(&id) {
            for log in machine.logs.values_mut() {
                log.sync();
            }
            machine.mark_clean(epoch);
            if self.reboots.remove(&id) {
                machine.reboot();
                self.failing_starts.insert(id);
            }
        }
        say!(self, id, "stops cleanly");
        let down = self.down_after_stop.remove(&id).unwrap_or(ms(300));
        self.kill_broker(id);
        self.queue.push(self.now + down, SimEvent::Start(id));
    }

    /// The process ends, and the page cache stays.
    pub fn kill_broker(&mut self, id: NodeId) {
        self.set_down(id);
        self.break_all_of(id);
        self.break_session(id);
        self.hear_of_registration(id);
        let broker = self.broker(id);
        let unheard = broker
            .epoch
            .is_none()
            .then_some(broker.registration.incarnation_id);
        broker.replicas.clear();
        broker.to_followers.clear();
        broker.from_leaders.clear();
        broker.groups = BrokerGroups::default();
        broker.transactions = transaction::BrokerTransactions::default();
        self.truth.unheard.extend(unheard);
    }

    /// A process that dies between its registration and the answer uses up a clean shutdown that
    /// the next one still claims, and counts as one that has lost something. That is safe, and rarer than plans
    /// full of late answers would have it.
    fn hear_of_registration(&mut self, id: NodeId) {
        let registered = self.truth.newest.broker(id_of(id)).map(|it| it.incarnation);
        let Some(broker) = self.brokers.get(&id) else {
            return;
        };
        let own = broker.registration.incarnation_id;
        if broker.epoch.is_none()
            && registered == Some(own)
            && let Some(machine) = self.machines.get_mut(&id)
        {
            machine.on_registered();
        }
    }

    /// Writes what is written now and then: the page cache to disk, high watermarks to their files.
    pub fn on_housekeeping(&mut self, id: NodeId) {
        let flushes = self.random.one_in(3);
        self.apply_retention(id);
        self.checkpoint(id, flushes);
        let pause_max = self.plan.housekeeping_max;
        let pause = self.random.duration(ms(200), pause_max);
        self.set_timer(id, pause, SimTimer::Housekeeping);
    }

    fn checkpoint(&mut self, id: NodeId, flushes: bool) {
        let Some(broker) = self.brokers.get(&id) else {
            return;
        };
        let Some(machine) = self.machines.get_mut(&id) else {
            return;
        };
        for replica in broker.replicas.values() {
            if let Some(log) = machine.logs.get_mut(&replica.place) {
                log.high_watermark_checkpoint = replica.state.high_watermark();
                if flushes {
                    log.sync();
                }
            }
        }
    }
}

pub(crate) fn features() -> BTreeMap<Arc<str>, SupportedLevels> {
    let features = FEATURES.iter().map(|feature| {
        let levels = SupportedLevels {
            min: feature.min_level,
            max: feature.max_level,
        };
        (Arc::from(feature.name), levels)
    });
    features.collect()
}
