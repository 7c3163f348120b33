//! The state and the schedule of a run. The other modules add methods to it.

use std::cell::OnceCell;
use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;

use metadata::TieringMode;
use rand::SeedableRng;
use rand::rngs::Xoshiro256PlusPlus;
use tiering::RetentionLimits;
use types::{Clock, ManualClock, NodeId, TimestampMs};

use super::bucket::SimBucket;
use super::control::{CONTROLLER, TieringController};
use super::ledger::TieringLedger;
use super::plan::{self, STEPS, TieringFault, TieringPlan};
use super::replica::TieredReplica;
use super::rival::{RivalCluster, RivalKind};
use crate::invariants::InvariantViolation;
use crate::random::{SimRandom, ms};
use crate::trace::RunTrace;

pub(super) const BROKERS: [NodeId; 3] = [NodeId(1), NodeId(2), NodeId(3)];
const START_MS: TimestampMs = 1_800_000_000_000;
/// The cluster is quiet after this many rounds without a request, which take longer than any delay.
const QUIET_ROUNDS: u32 = 20;
const SETTLING_ROUNDS_MAX: u32 = 1_000;

pub(super) struct TieringWorld<'a> {
    pub(super) plan: &'a TieringPlan,
    pub(super) random: SimRandom,
    pub(super) clock: Arc<ManualClock>,
    /// See [`TieringPlan::loss`]. It is 0 after the last fault.
    pub(super) loss: u32,
    pub(super) controller: TieringController,
    pub(super) replicas: BTreeMap<NodeId, TieredReplica>,
    pub(super) bucket: SimBucket,
    pub(super) ledger: TieringLedger,
    pub(super) rival: Option<RivalCluster>,
    /// Whether `controller`, `replicas` and `ledger` are the rival's at the moment.
    pub(super) is_rival: bool,
    /// See [`RivalCluster::is_twin`].
    pub(super) has_had_twin: bool,
    /// From this time on, the owner is neither idle nor cut off from the bucket or the controller.
    pub(super) calm_from_ms: TimestampMs,
    /// Whether the run has met a known limit, after which nothing can be checked.
    is_at_limit: bool,
    pub(super) violation: OnceCell<InvariantViolation>,
    pub(super) counts: BTreeMap<&'static str, u64>,
    pub(super) trace: RunTrace,
}

impl<'a> TieringWorld<'a> {
    pub(super) fn new(plan: &'a TieringPlan, is_traced: bool) -> Self {
        Self {
            plan,
            random: SimRandom::new(Xoshiro256PlusPlus::seed_from_u64(!plan.seed)),
            clock: Arc::new(ManualClock::at(START_MS)),
            loss: plan.loss,
            controller: TieringController::new(plan),
            replicas: BTreeMap::new(),
            bucket: SimBucket::default(),
            ledger: TieringLedger::default(),
            rival: None,
            is_rival: false,
            has_had_twin: false,
            calm_from_ms: 0,
            is_at_limit: false,
            violation: OnceCell::new(),
            counts: BTreeMap::new(),
            trace: RunTrace::new(is_traced),
        }
    }

    pub(super) fn play(&mut self) {
        self.create_cluster();
        let mut faults = self.plan.faults.iter().peekable();
        for step in 0..STEPS {
            while let Some((_, fault)) = faults.next_if(|(at, _)| *at == step) {
                self.inject(*fault);
            }
            self.advance(10);
            if self.is_rivals_turn() {
                self.as_rival(Self::step);
            } else {
                self.step();
            }
            if self.has_ended() {
                return;
            }
        }
        self.finish();
    }

    fn step(&mut self) {
        self.decide_proposals();
        let (any, leader) = (*self.random.of(&BROKERS), self.controller.newest.leader());
        self.maintain_claim(any);
        let mostly_leader = if self.random.one_in(3) { any } else { leader };
        match self.random.below(100) {
            0..12 => self.produce(mostly_leader),
            12..38 => self.replicate(any),
            38..62 => self.apply_metadata(any),
            62..93 => self.archive(mostly_leader),
            93..96 => self.housekeep(any),
            // A deposed leader's log keeps growing, so that it can diverge across the tiered end.
            _ => {
                for id in BROKERS {
                    if !self.is_current(id) {
                        self.write_batch(id, None);
                    }
                }
                self.compact(any);
            }
        }
        self.check_local_starts();
    }

    fn advance(&mut self, millis: u64) {
        self.trace.step_count += 1;
        self.clock.advance(ms(millis));
        self.land_late_requests();
        self.schedule_rival();
    }

    fn inject(&mut self, fault: TieringFault) {
        let (id, until_ms) = (*self.random.of(&BROKERS), self.later_ms());
        let id = *self.random.of(&[id, id, self.controller.newest.leader()]);
        self.say(id, format_args!("* {fault:?}"));
        match fault {
            TieringFault::CleanElection => self.elect(),
            TieringFault::UncleanElection => {
                self.controller.isr.clear();
                self.elect();
            }
            TieringFault::Isolate => {
                self.replica(id).isolated_until_ms = until_ms;
                self.calm_from_ms = self.calm_from_ms.max(until_ms);
                if self.controller.isr != [id] {
                    self.remove_from_isr(id);
                }
            }
            TieringFault::Kill | TieringFault::PowerCut | TieringFault::LoseDisk => {
                self.crash(id, fault);
            }
            TieringFault::BucketOutage | TieringFault::FillDisks => {
                self.bucket.down_until_ms = until_ms;
                self.calm_from_ms = self.calm_from_ms.max(until_ms);
                if fault == TieringFault::FillDisks {
                    self.fill_disks();
                }
            }
            TieringFault::DeleteRecords => self.delete_records(),
            TieringFault::ChangeLimits => {
                let policy = &mut self.controller.newest.policy;
                policy.retention = plan::retention(&mut self.random);
                policy.local_retention = plan::local_retention(&mut self.random);
                policy.uploads = !self.random.one_in(4);
                self.commit(&[]);
            }
            TieringFault::ChangeMode => {
                let newest = &mut self.controller.newest;
                newest.is_compacted &= self.random.one_in(2);
                let enabled = Some(plan::enabled_mode(newest.is_compacted));
                let is_enabled = newest.policy.mode == enabled;
                newest.policy.mode = if is_enabled {
                    Some(TieringMode::Disabled)
                } else {
                    enabled
                };
                self.commit(&[]);
            }
            TieringFault::Restore => self.restore(),
            TieringFault::TakeOver => self.take_over(),
            // Before the first claim, nothing tells two clusters apart.
            TieringFault::CloneCluster
                if self.rival.is_some() || self.controller.newest.marker().is_none() => {}
            TieringFault::CloneCluster => {
                let kinds = [
                    RivalKind::CloneAtOtherAddresses,
                    RivalKind::CloneAtSameAddresses,
                ];
                let kind = *self.random.of(&kinds);
                self.create_rival(kind);
            }
        }
    }

    /// Ends the faults. Then another leader commits a manifest, after which no garbage at all may remain.
    fn finish(&mut self) {
        self.say(CONTROLLER, format_args!("* the faults end"));
        self.loss = 0;
        let policy = &mut self.controller.newest.policy;
        (policy.uploads, policy.retention) = (true, RetentionLimits::default());
        self.make_room();
        self.commit(&[]);
        self.settle();
        if self.check_garbage() {
            self.count("limit: an uncommitted object waits for the next leader's listing");
        }
        let newest = &mut self.controller.newest;
        newest.policy.mode = Some(plan::enabled_mode(newest.is_compacted));
        self.elect();
        let leader = self.controller.newest.leader();
        while !self.has_ended() && !self.is_current(leader) {
            self.apply_metadata(leader);
        }
        self.write_batch(leader, None);
        self.settle();
        self.bucket.unlisted.clear();
        self.check_garbage();
    }

    fn settle(&mut self) {
        let mut quiet_count = 0;
        for _ in 0..SETTLING_ROUNDS_MAX {
            if self.has_ended() {
                return;
            }
            let before = (self.bucket.request_count, self.controller.newest.pointer());
            self.advance(200);
            if quiet_count % 8 == 0 {
                self.take_over();
            }
            self.round();
            if self.is_rival_running() {
                self.as_rival(Self::round);
            }
            let after = (self.bucket.request_count, self.controller.newest.pointer());
            let is_quiet = before == after
                && self.is_replicated()
                && self.rival.is_none()
                && self.calm_from_ms <= self.now_ms();
            quiet_count = if is_quiet { quiet_count + 1 } else { 0 };
            if quiet_count == QUIET_ROUNDS {
                return self.check_quiet();
            }
        }
        self.check(
            false,
            "the cluster becomes quiet",
            format_args!(
                "ISR {:?}, {:?}",
                self.controller.isr,
                self.controller.newest.pointer()
            ),
        );
    }

    /// Each broker does each kind of work once.
    fn round(&mut self) {
        self.decide_proposals();
        for id in BROKERS {
            self.apply_metadata(id);
            self.maintain_claim(id);
            self.end_transactions(id);
            self.replicate(id);
            self.archive(id);
        }
        self.check_local_starts();
    }

    pub(super) fn replica(&mut self, id: NodeId) -> &mut TieredReplica {
        self.replicas.get_mut(&id).expect("the broker exists")
    }

    pub(super) fn now_ms(&self) -> TimestampMs {
        self.clock.wall_ms()
    }

    /// The end of a random delay.
    pub(super) fn later_ms(&mut self) -> TimestampMs {
        self.now_ms() + i64::from(self.random.below(2_500))
    }

    pub(super) fn say(&mut self, node: NodeId, text: fmt::Arguments<'_>) {
        let cluster = if self.is_rival { "rival " } else { "" };
        self.trace.line(
            self.clock.monotonic(),
            node,
            &format_args!("{cluster}{text}"),
        );
    }

    pub(super) fn count(&mut self, what: &'static str) {
        self.say(NodeId(0), format_args!("counted: {what}"));
        *self.counts.entry(what).or_default() += 1;
    }

    pub(super) fn end_at(&mut self, limit: &'static str) {
        self.count(limit);
        self.is_at_limit = true;
    }

    fn has_ended(&self) -> bool {
        self.is_at_limit || self.violation.get().is_some()
    }

    /// Checks an invariant of the owner.
    pub(super) fn check(&self, holds: bool, invariant: &'static str, text: fmt::Arguments<'_>) {
        if !holds && !self.is_rival {
            self.violate(invariant, text);
        }
    }

    /// Records the first violation.
    pub(super) fn violate(&self, invariant: &'static str, text: fmt::Arguments<'_>) {
        if !self.is_at_limit {
            self.violation.get_or_init(|| InvariantViolation {
                invariant,
                text: text.to_string(),
            });
        }
    }
}
