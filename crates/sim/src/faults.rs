//! Faults happen, and administrators ask.

use std::time::Duration;

use balance::balancer::BalanceProposal;
use types::NodeId;

use crate::admin::{self, AdminAction};
use crate::broker::machine::SimMachine;
use crate::event::SimEvent;
use crate::message::{SimControllerRequest, SimMessage};
use crate::net::is_controller;
use crate::plan::{FAULTS_END, MoveInterference, OutageKind, SimFault, topic_name, topic_number};
use crate::quorum::SimRaftRole;
use crate::quorum::store::SimQuorumStore;
use crate::random::ms;
use crate::say;
use crate::world::SimWorld;

/// Who asks on behalf of people.
const ADMIN: NodeId = NodeId(3000);

impl SimWorld {
    /// A fault of the plan happens, if it can.
    pub fn on_fault(&mut self, fault: SimFault) {
        say!(self, NodeId(0), "* {fault:?}");
        match fault {
            SimFault::Kill { node, down } => self.kill(node, down),
            SimFault::KillAll { controllers, down } => {
                for node in self.plan.brokers() {
                    let more = self.random.duration(Duration::ZERO, ms(400));
                    self.kill(node, down + more);
                }
                for node in self.plan.controllers().filter(|_| controllers) {
                    self.kill(node, down);
                }
            }
            SimFault::PowerCut {
                node,
                down,
                survives,
                is_torn,
            } => {
                self.cut_power(node, down, survives, is_torn);
            }
            SimFault::Wipe { node, down } => self.wipe(node, down),
            SimFault::LoseFirstController { down } => self.lose_first_controller(down),
            SimFault::FillDisk { node, lasts } => self.fill_disk(node, lasts),
            SimFault::WrongClock {
                node,
                off_ms,
                lasts,
            } => self.set_clock_wrong(node, off_ms, lasts),
            SimFault::Rollback { node, down } => self.roll_back(node, down),
            SimFault::Blackout { down, survives } => self.black_out(down, survives),
            SimFault::FailSync {
                node,
                down,
                survives,
            } => self.fail_sync(node, down, survives),
            SimFault::Replace { node, lasts } => self.replace(node, lasts),
            SimFault::Reboot { down } => {
                for node in self
                    .plan
                    .brokers()
                    .filter(|node| self.is_up(*node))
                    .collect::<Vec<_>>()
                {
                    self.down_after_stop.insert(node, down);
                    self.reboots.insert(node);
                    self.ask_to_stop(node);
                }
            }
            SimFault::Shutdown { node, down } => {
                if self.is_up(node) {
                    self.down_after_stop.insert(node, down);
                    self.ask_to_stop(node);
                }
            }
            SimFault::Pause { node, pause } => self.pause(node, pause),
            SimFault::Cut {
                from,
                to,
                both_ways,
                lasts,
            } => {
                self.cut(from, to, lasts);
                if both_ways {
                    self.cut(to, from, lasts);
                }
            }
            SimFault::Isolate { node, lasts } => {
                let nodes: Vec<NodeId> =
                    self.plan.brokers().chain(self.plan.controllers()).collect();
                for other in nodes {
                    self.cut(node, other, lasts);
                    self.cut(other, node, lasts);
                }
            }
            SimFault::BreakStreams { a, b } => {
                for conn in self.conns_between(a, b) {
                    self.break_conn(conn);
                }
            }
            SimFault::BreakSession { node } => {
                self.break_session(node);
                if let Some(broker) = self.brokers.get_mut(&node) {
                    broker.groups.on_session_broken();
                }
            }
            SimFault::Create {
                topic,
                factor,
                min_isr,
            } => {
                self.ask_admin(AdminAction::Create(topic, factor, min_isr));
            }
            SimFault::Delete { topic } => self.ask_admin(AdminAction::Delete(topic)),
            SimFault::Reassign {
                topic,
                index,
                from,
                count,
            } => {
                let count = i32::from(count).min(self.plan.broker_count);
                let targets =
                    (0..count).map(|i| (i32::from(from) + i) % self.plan.broker_count + 1);
                self.ask_admin(AdminAction::Reassign(topic, index, Some(targets.collect())));
            }
            SimFault::Cancel { topic } => self.ask_admin(AdminAction::Reassign(topic, 0, None)),
            SimFault::SetMinIsr { topic, min_isr } => {
                self.ask_admin(AdminAction::SetMinIsr(topic, min_isr));
            }
            SimFault::SetTransactionVersion { level } => {
                self.ask_admin(AdminAction::SetTransactionVersion(level));
            }
            SimFault::Elect => self.ask_admin(AdminAction::Elect),
            SimFault::DeleteRecords {
                topic,
                index,
                share,
            } => self.delete_records(topic, index, share),
            SimFault::Join { node } => {
                self.absent.remove(&node);
                self.queue.push(self.now, SimEvent::Start(node));
            }
            SimFault::Outage { node, kind } => self.begin_outage(node, kind),
            SimFault::SetBrokerFlag { node, key, value } => {
                self.ask_admin(AdminAction::SetBrokerFlag(node, key, value));
            }
            SimFault::AtNextMove(interference) => self.interferences.push(interference),
        }
    }

    /// Adds a fault whose time or nodes depend on the course of the run.
    pub fn schedule_fault(&mut self, delay: Duration, fault: SimFault) {
        self.queue
            .push(self.now + delay, SimEvent::Fault(self.plan.faults.len()));
        self.plan.faults.push((self.now + delay, fault));
    }

    /// Aims the waiting interferences at the moves that `controller` will submit after `delay`.
    pub fn interfere(
        &mut self,
        controller: NodeId,
        proposals: &[BalanceProposal],
        delay: Duration,
    ) {
        if self.now >= FAULTS_END {
            return;
        }
        for proposal in proposals {
            if let Some(fault) = self.take_interference(controller, proposal) {
                let delay = self
                    .random
                    .duration(delay / 2, delay + self.plan.latency_max * 4 + ms(10));
                self.schedule_fault(delay, fault);
            }
        }
    }

    fn take_interference(
        &mut self,
        controller: NodeId,
        proposal: &BalanceProposal,
    ) -> Option<SimFault> {
        let (topic, index) = proposal.partition;
        let topic = self.truth.newest.topic_by_id(topic)?;
        let leader = topic.partition(index)?.leader?;
        let (target, _) = *proposal.directories.first()?;
        let down = ms(900);
        Some(match self.interferences.pop()? {
            MoveInterference::LoseTarget => SimFault::Outage {
                node: target,
                kind: OutageKind::Crash,
            },
            MoveInterference::CutTarget => SimFault::Cut {
                from: leader,
                to: target,
                both_ways: true,
                lasts: ms(3000),
            },
            MoveInterference::KillLeader => SimFault::Kill { node: leader, down },
            MoveInterference::KillController => SimFault::Kill {
                node: controller,
                down,
            },
            MoveInterference::Reassign => SimFault::Reassign {
                topic: topic_number(topic.name()),
                index,
                from: *self.random.of(&[0, 1, 2, 3]),
                count: 3,
            },
        })
    }

    fn begin_outage(&mut self, node: NodeId, kind: OutageKind) {
        let is_known = is_controller(node) || self.truth.newest.broker(node).is_some();
        if self.plan.drill.is_some() && !is_known {
            return say!(self, node, "stays up: a drill needs it to be registered");
        }
        self.absent.insert(node);
        let down = Duration::ZERO;
        let is_registered = self
            .brokers
            .get(&node)
            .is_some_and(|broker| broker.epoch.is_some());
        if kind == OutageKind::Shutdown && is_registered {
            return self.on_fault(SimFault::Shutdown { node, down });
        }
        if kind == OutageKind::Silence {
            self.on_fault(SimFault::Isolate {
                node,
                lasts: self.plan.session_timeout * 2,
            });
        }
        self.kill(node, down);
    }

    fn kill(&mut self, node: NodeId, down: Duration) {
        if !self.is_up(node) {
            return;
        }
        if is_controller(node) {
            self.set_down(node);
        } else {
            self.kill_broker(node);
        }
        self.queue.push(self.now + down, SimEvent::Start(node));
    }

    fn cut_power(&mut self, node: NodeId, down: Duration, survives: u8, is_torn: bool) {
        if is_controller(node) {
            if self.is_up(node) {
                self.controller(node).store.on_power_cut(survives);
            }
            return self.kill(node, down);
        }
        if !self.plan.is_durable {
            if !self.truth.may_lose(node) {
                return say!(self, node, "keeps its power: too many have lost something");
            }
            self.truth.on_loss(node);
        }
        self.lose_power(node, down, survives, is_torn);
    }

    fn lose_power(&mut self, node: NodeId, down: Duration, survives: u8, is_torn: bool) {
        self.kill(node, down);
        if let Some(machine) = self.machines.get_mut(&node) {
            machine.on_power_cut(survives, is_torn);
        }
    }

    /// In a durable topic nothing counts that is not synced; in others it is a loss like that of a power cut.
    fn fail_sync(&mut self, node: NodeId, down: Duration, survives: u8) {
        if !self.is_up(node) {
            return;
        }
        if !self.plan.is_durable {
            if !self.truth.may_lose(node) {
                return say!(self, node, "syncs well: too many have lost something");
            }
            self.truth.on_loss(node);
        }
        self.kill(node, down);
        if let Some(machine) = self.machines.get_mut(&node) {
            machine.on_failed_sync(survives);
        }
    }

    fn wipe(&mut self, node: NodeId, down: Duration) {
        // After a blackout only the disks know what was acknowledged; no disk may be lost as well.
        if self.plan.is_durable || !self.truth.may_lose(node) {
            return say!(self, node, "keeps its disk: too many have lost something");
        }
        self.truth.on_loss(node);
        self.kill(node, down);
        let directory = self.uuid();
        if let Some(machine) = self.machines.get_mut(&node) {
            machine.on_wipe(directory);
        }
    }

    fn lose_first_controller(&mut self, down: Duration) {
        let Some(first) = self.plan.controllers().next() else {
            return;
        };
        self.kill(first, down);
        self.controller(first).store = SimQuorumStore::to_join();
    }

    fn roll_back(&mut self, node: NodeId, down: Duration) {
        let has_backup = self.machines.get(&node).is_some_and(SimMachine::has_backup);
        if !has_backup || self.plan.is_durable || !self.truth.may_lose(node) {
            return say!(self, node, "is not rolled back");
        }
        self.truth.on_loss(node);
        self.kill(node, down);
        if let Some(machine) = self.machines.get_mut(&node) {
            machine.on_rollback();
        }
    }

    fn black_out(&mut self, down: Duration, survives: u8) {
        for node in self.plan.controllers() {
            self.cut_power(node, down, survives, false);
        }
        if self.plan.is_durable {
            for node in self.plan.brokers() {
                self.lose_power(node, down, survives, true);
            }
        }
    }

    /// A durable topic loses nothing in a blackout, but no replica is known to have all: an operator
    /// has to say that the last who was known shall lead.
    pub fn elect_what_a_blackout_left(&mut self) {
        if !self.plan.is_durable && !self.truth.has_spent_claim {
            return;
        }
        let brokers_live = self
            .plan
            .brokers()
            .all(|broker| self.truth.newest.is_live(broker));
        let is_lost = |partition: &metadata::PartitionRegistration| {
            partition.leader.is_none() && partition.isr.is_empty() && partition.elr.is_empty()
        };
        let newest = self.truth.newest.clone();
        let any_lost = newest
            .topics()
            .any(|topic| topic.partitions().any(|(_, p)| is_lost(p)));
        if brokers_live && any_lost {
            // It may be the only one that is left, and has to write down that it leads.
            for broker in self.plan.brokers() {
                self.free_disk_space(broker);
            }
            self.truth.may_elect_uncleanly = true;
            self.ask_admin(AdminAction::ElectUncleanly);
        }
    }

    fn delete_records(&mut self, topic: u8, index: i32, share: u8) {
        let name = topic_name(topic);
        let Some(topic) = self.truth.newest.topic(&name) else {
            return;
        };
        let key = (topic.id(), index);
        let Some(partition) = topic.partition(index) else {
            return;
        };
        let (leader, epoch) = (partition.leader, partition.leader_epoch);
        let Some(leader) = leader.filter(|leader| self.is_up(*leader)) else {
            return;
        };
        let Some((replica, log)) = self.replica(leader, key) else {
            return;
        };
        if replica.leader().map(|leader| leader.leader_epoch()) != Some(epoch) {
            return;
        }
        let committed = replica.state.high_watermark() - log.start();
        let start = log.start() + committed * i64::from(share) / 256;
        log.raise_start(start);
        say!(self, leader, "deletes {} below {start}", self.name(key));
        self.truth.on_deleted(key, start);
        self.on_log_start(leader, key);
    }

    fn ask_admin(&mut self, admin: AdminAction) {
        let leading = self.controllers.iter().filter(|(id, controller)| {
            self.is_up(**id) && matches!(controller.role, SimRaftRole::Leader(_))
        });
        let newest = leading.max_by_key(|(_, controller)| controller.store.vote.0);
        if let Some(id) = newest.map(|(id, _)| *id) {
            let ask = SimControllerRequest::Admin(Box::new(admin::request(&admin)));
            self.send(ADMIN, id, None, SimMessage::Ask(0, ask));
        }
    }
}
