//! The steps and the faults of a run with a share group.

use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;

use coordinator::share_state::{ShareStateRequest, ShareStateResponse};
use delivery::LogBatchKind;
use rand::SeedableRng;
use rand::rngs::Xoshiro256PlusPlus;
use types::{NodeId, Offset, ProducerId, TimestampMs};

use super::leader::ShareLeader;
use super::ledger::ShareLedger;
use super::plan::{STEPS, ShareFault, SharePlan};
use super::state_host::{CallId, ShareStateHost};
use super::topic::TopicLog;
use crate::random::{SimRandom, ms};
use crate::trace::RunTrace;

const MEMBERS: [&str; 3] = ["a", "b", "c"];
const PRODUCERS: [ProducerId; 2] = [ProducerId(1), ProducerId(2)];
/// The queue must be drained this many steps after the last fault.
const DRAIN_STEPS: u32 = 100_000;
/// The node of faults in the trace. A leader appears under its leader epoch.
const FATE: NodeId = NodeId(0);

#[derive(Clone, Debug)]
enum Message {
    Request(CallId, ShareStateRequest),
    Response(CallId, ShareStateResponse),
}

/// What the leaders have in common: the clock, the network and the observers.
#[derive(Debug)]
pub(super) struct ShareEnvironment {
    pub(super) plan: SharePlan,
    pub(super) random: SimRandom,
    pub(super) now: Duration,
    /// Set after the last fault: no message is lost, and members accept every record.
    pub(super) is_calm: bool,
    pub(super) has_dead_letter_topic: bool,
    pub(super) ledger: ShareLedger,
    pub(super) trace: RunTrace,
    pub(super) counts: BTreeMap<&'static str, u64>,
    /// Messages arrive in any order.
    network: Vec<Message>,
    last_call: CallId,
}

impl ShareEnvironment {
    pub(super) fn note(&mut self, node: NodeId, text: fmt::Arguments<'_>) {
        self.trace.line(self.now, node, &text);
    }

    pub(super) fn count(&mut self, what: &'static str) {
        *self.counts.entry(what).or_default() += 1;
    }

    pub(super) fn wall_ms(&self) -> TimestampMs {
        TimestampMs::try_from(self.now.as_millis()).expect("a short run")
    }

    pub(super) fn is_lost(&mut self) -> bool {
        !self.is_calm && self.random.per_mille(self.plan.loss)
    }

    /// Sends a new request to the share coordinator.
    pub(super) fn call(&mut self, request: ShareStateRequest) -> (CallId, ShareStateRequest) {
        self.last_call += 1;
        self.network
            .push(Message::Request(self.last_call, request.clone()));
        (self.last_call, request)
    }
}

#[derive(Debug)]
pub(super) struct ShareWorld {
    pub(super) env: ShareEnvironment,
    leader: ShareLeader,
    deposed: Option<ShareLeader>,
    coordinator: ShareStateHost,
    /// The state epoch and the start offset that the group coordinator has decided last.
    initialization: (i32, Offset),
    initializing: Option<(CallId, ShareStateRequest)>,
    /// Copies of requests that arrive much later.
    stragglers: Vec<Message>,
}

impl ShareWorld {
    pub(super) fn new(plan: &SharePlan, is_traced: bool) -> Self {
        let mut log = TopicLog::default();
        log.elect(0);
        Self {
            env: ShareEnvironment {
                plan: plan.clone(),
                random: SimRandom::new(Xoshiro256PlusPlus::seed_from_u64(!plan.seed)),
                now: Duration::ZERO,
                is_calm: false,
                has_dead_letter_topic: true,
                ledger: ShareLedger::default(),
                trace: RunTrace::new(is_traced),
                counts: BTreeMap::new(),
                network: Vec::new(),
                last_call: 0,
            },
            leader: ShareLeader::new(log),
            deposed: None,
            coordinator: ShareStateHost::new(),
            initialization: (1, -1),
            initializing: None,
            stragglers: Vec::new(),
        }
    }

    pub(super) fn play(&mut self) {
        self.initialize();
        let mut faults = self.env.plan.faults.clone().into_iter().peekable();
        for step in 0..STEPS {
            while let Some((_, fault)) = faults.next_if(|(at, _)| *at <= step) {
                self.inject(fault);
            }
            self.step();
            if self.env.ledger.violation.is_some() {
                return;
            }
        }
        self.drain();
    }

    /// Ends all faults, and checks that the group finishes every record.
    fn drain(&mut self) {
        (
            self.env.is_calm,
            self.env.has_dead_letter_topic,
            self.deposed,
        ) = (true, true, None);
        for producer in PRODUCERS {
            self.leader
                .log
                .append(LogBatchKind::Control(producer), 1, false, 0);
        }
        for _ in 0..DRAIN_STEPS {
            self.step();
            let Some(loaded) = self
                .leader
                .loaded
                .as_ref()
                .filter(|_| self.initializing.is_none())
            else {
                continue;
            };
            if loaded.epochs.state != self.initialization.0 {
                // An idle leader learns of the reset from its next write, and there may be none.
                self.leader.unload();
            } else if loaded.partition.start_offset() == self.leader.log.end
                && loaded.partition.is_idle()
            {
                return self.env.ledger.check_complete(
                    loaded.epochs,
                    &self.leader.log,
                    &self.env.plan,
                );
            }
        }
        let start = self
            .leader
            .loaded
            .as_ref()
            .map(|loaded| loaded.partition.start_offset());
        let text = format!(
            "the start offset is {start:?}, and the log ends at {}",
            self.leader.log.end
        );
        self.env.ledger.violated("the queue is drained", text);
    }

    fn step(&mut self) {
        let env = &mut self.env;
        env.trace.step_count += 1;
        env.now += env.random.duration(Duration::ZERO, ms(10));
        for leader in self.deposed.iter_mut().chain([&mut self.leader]) {
            leader.drive(env);
        }
        let leader = match &mut self.deposed {
            Some(deposed) if env.random.one_in(3) => deposed,
            _ => &mut self.leader,
        };
        let member = *env.random.of(&MEMBERS);
        match env.random.below(100) {
            0..25 => leader.fetch(env, member),
            25..42 => leader.acknowledge(env, member),
            42..45 => leader.produce_dead_letters(env),
            45 if !env.is_calm => leader.close_session(env, member),
            46..50 => {
                let calls = leader.call.iter().chain(&self.initializing).cloned();
                env.network
                    .extend(calls.map(|(id, request)| Message::Request(id, request)));
            }
            50..54 if !env.is_calm => self.produce(),
            54 if env.random.one_in(2) => env.network.extend(self.stragglers.pop()),
            55..68 => self.coordinator.replicate(env.now, &mut env.random),
            _ => self.deliver(),
        }
        let responses = self.coordinator.take_responses();
        self.env
            .network
            .extend(responses.map(|(id, response)| Message::Response(id, response)));
    }

    fn produce(&mut self) {
        let timestamp = if self.env.random.one_in(10) {
            TimestampMs::MAX
        } else {
            self.env.wall_ms()
        };
        let random = &mut self.env.random;
        let (producer, count) = (*random.of(&PRODUCERS), random.between(1, 5).into());
        let (kind, count) = match random.below(4) {
            0 => (LogBatchKind::Control(producer), 1),
            1 => (LogBatchKind::Transactional(producer), count),
            _ => (LogBatchKind::Plain, count),
        };
        self.leader
            .log
            .append(kind, count, random.one_in(2), timestamp);
    }

    fn deliver(&mut self) {
        let env = &mut self.env;
        if env.network.is_empty() {
            return;
        }
        let index = env.random.between(0, u32::MAX) as usize % env.network.len();
        let message = env.network.swap_remove(index);
        if env.is_lost() {
            self.stragglers
                .insert(index.min(self.stragglers.len()), message.clone());
        }
        if env.is_lost() {
            return;
        }
        match message {
            Message::Request(id, request) => {
                if let Err(code) = self.coordinator.handle(env.now, id, &request) {
                    env.network.push(Message::Response(id, Err(code)));
                }
            }
            Message::Response(id, response) => {
                self.initializing
                    .take_if(|(call, _)| *call == id && response.is_ok());
                for leader in self.deposed.iter_mut().chain([&mut self.leader]) {
                    leader.on_response(env, id, &response);
                }
            }
        }
    }

    fn initialize(&mut self) {
        let (state_epoch, start_offset) = self.initialization;
        self.initializing = Some(self.env.call(ShareStateRequest::Initialize {
            state_epoch,
            start_offset,
        }));
    }

    /// Elects a leader that lacks up to `lost` batches, and returns the former one.
    fn elect(&mut self, lost: u32) -> ShareLeader {
        let mut log = self.leader.log.clone();
        log.elect(lost);
        self.env.ledger.on_log_truncated(log.end);
        let mut former = std::mem::replace(&mut self.leader, ShareLeader::new(log));
        former.is_deposed = true;
        former
    }

    fn inject(&mut self, fault: ShareFault) {
        let env = &mut self.env;
        let log = &mut self.leader.log;
        env.note(
            FATE,
            format_args!("* {fault:?}; the log is {}..{}", log.start, log.end),
        );
        let recent =
            (log.visible_end(true) - Offset::from(env.random.between(0, 20))).max(log.start);
        match fault {
            ShareFault::KillLeader => drop(self.elect(0)),
            ShareFault::DeposeLeader => self.deposed = Some(self.elect(0)),
            ShareFault::UncleanElection => self.deposed = Some(self.elect(4)),
            ShareFault::CallTimeout => self.leader.unload(),
            ShareFault::ShareCoordinatorFailover => {
                self.coordinator.fail_over(env.now, &mut env.random);
            }
            ShareFault::GroupCoordinatorFailover => self.initialize(),
            ShareFault::ResetOffsets => {
                self.initialization = (self.initialization.0 + 1, *env.random.of(&[-1, recent]));
                self.initialize();
            }
            ShareFault::ToggleDeadLetterTopic => {
                env.has_dead_letter_topic = !env.has_dead_letter_topic;
            }
            ShareFault::Compact => log.compact(&mut env.random),
            ShareFault::Retention => log.start = recent,
        }
    }
}
