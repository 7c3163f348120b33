//! A bounded model check of ADR 40, with one partition of three replicas.
//!
//! The handshake, the leader's state, the controller's decisions and the replay of metadata are the product's. The log and
//! the broker around them are imitated. From each of [`STARTS`], the checker tries every order of the cluster's steps, one
//! write, one unclean election, and the number of faults in the environment variable `MODEL_FAULTS`.

mod broker;
mod history;
mod log;
mod requests;
mod world;

use stateright::{Checker, Expectation, HasDiscoveries, Model, Property};
use storage::ReplicaDuty;

use broker::Broker;
use history::{Event, Violation};
use world::Step::{Connect, Damage, Kill, Send, Write};
use world::{Budget, Step, World};

const FAULTS_DEFAULT: u8 = 1;
/// The partition is handed back and forth if it gets beyond this leader epoch, plus three for each fault.
const LEADER_EPOCH_MAX: i32 = 8;

/// After these steps every replica knows that the first record is committed.
const FIRST_RECORD: &[Step] = &[
    Connect(2),
    Connect(3),
    Write,
    Send(2),
    Send(3),
    Send(2),
    Send(3),
];

/// What follows [`FIRST_RECORD`] before the search begins.
const STARTS: [&[Step]; 4] = [
    &[Write],
    // The second record is committed without broker 3. Broker 2 does not know that, or it does.
    &[Kill(3), Write, Send(2), Kill(2), Kill(1)],
    &[Kill(3), Write, Send(2), Send(2), Kill(2), Kill(1)],
    // No replica has it, which counts as one of the faults.
    &[Kill(3), Write, Send(2), Send(2), Damage(1, 1), Damage(2, 1)],
];

struct LogIntegrityModel {
    faults: u8,
}

impl LogIntegrityModel {
    fn has_few_elections(&self, world: &World) -> bool {
        world.partition.leader_epoch.0 <= LEADER_EPOCH_MAX + 3 * i32::from(self.faults)
    }
}

impl Model for LogIntegrityModel {
    type State = World;
    type Action = Step;

    fn init_states(&self) -> Vec<World> {
        let start = |min_isr, steps: &[Step]| World {
            budget: Budget {
                writes: 1,
                acceptances: 1,
                faults: self
                    .faults
                    .saturating_sub(steps.iter().any(|it| matches!(it, Damage(..))).into()),
            },
            ..(FIRST_RECORD.iter().chain(steps))
                .fold(World::new(min_isr), |it, step| it.after(*step))
        };
        let both = |steps| [start(1, steps), start(2, steps)];
        STARTS.into_iter().flat_map(both).collect()
    }

    fn actions(&self, world: &World, steps: &mut Vec<Step>) {
        if self.has_few_elections(world) {
            world.own_steps(steps);
            world.outside_steps(steps);
        }
    }

    fn next_state(&self, world: &World, step: Step) -> Option<World> {
        Some(world.after(step))
    }

    fn properties(&self) -> Vec<Property<Self>> {
        let (always, sometimes) = (Property::<Self>::always, Property::<Self>::sometimes);
        vec![
            always("only a stray replaces a committed record", |_, it| {
                it.event != Some(Event::Violated(Violation::DeletedRecord))
            }),
            always("a stray has only records that were given up", |_, it| {
                it.event != Some(Event::Violated(Violation::NeedlessStray))
            }),
            always("no committed offset is reused", |_, it| {
                it.event != Some(Event::Violated(Violation::ReusedOffset))
            }),
            always("eligible replicas reach all committed records", |_, it| {
                eligible(it).all(|broker| it.history.is_covered_by(&broker.log))
            }),
            always("only an accepted loss becomes a gap", |_, it| {
                it.running()
                    .all(|broker| it.history.explains_gaps(&broker.log))
            }),
            always("handovers end", Self::has_few_elections),
            always("a complete eligible replica leads in the end", |_, it| {
                let could_lead = |broker: &Broker| {
                    is_complete(broker) && !it.history.has_vanished_from(&broker.log)
                };
                it.leading().is_some_and(is_complete)
                    || !eligible(it).any(could_lead)
                    || !is_at_rest(it)
            }),
            always("the operator can end what the cluster cannot", |_, it| {
                is_healthy(it) || !is_at_rest(it) || !it.unclean_election().is_empty()
            }),
            sometimes("a follower refuses a truncation", |_, it| {
                it.event == Some(Event::RefusedTruncation)
            }),
            sometimes("a restarted leader yields", |_, it| {
                it.event == Some(Event::HandedOver)
            }),
            sometimes("a leader yields after an acceptance", |_, it| {
                it.event == Some(Event::HandedOverAfterAcceptance)
            }),
            sometimes("an accepted loss leaves a stray", |_, it| {
                it.event == Some(Event::KeptStray { is_accepted: true })
            }),
            sometimes("an unnoticed loss leaves a stray", |_, it| {
                it.event == Some(Event::KeptStray { is_accepted: false })
            }),
            sometimes("a follower skips damage", |_, it| {
                it.event == Some(Event::Skipped)
            }),
            sometimes("a damaged leader stays", |_, it| {
                it.event == Some(Event::KeptLeader)
            }),
            sometimes("a reverted disk is found", |_, it| {
                it.event == Some(Event::FoundRevertedDisk)
            }),
            sometimes("log recovery elects a leader", |_, it| {
                it.event == Some(Event::Recovered)
            }),
            sometimes("an acceptance ends damage", |_, it| {
                it.brokers[0]
                    .log
                    .entries
                    .iter()
                    .any(|entry| entry.condition == log::Condition::Gap)
                    && is_healthy(it)
            }),
        ]
    }
}

fn eligible(world: &World) -> impl Iterator<Item = &Broker> {
    let partition = &world.partition;
    (world.running()).filter(|it| partition.isr.contains(&it.id) || partition.elr.contains(&it.id))
}

fn is_complete(broker: &Broker) -> bool {
    broker.allows(ReplicaDuty::CountAsComplete)
}

/// Whether all replicas are in sync and complete, and all records are committed.
fn is_healthy(world: &World) -> bool {
    let leading = world.leading();
    leading.is_some_and(|it| it.replica.high_watermark() == it.log.end())
        && world.partition.isr.len() == 3
        && world.running().all(is_complete)
}

/// Whether all brokers run, and nothing changes any more without a client, the operator or a fault.
fn is_at_rest(world: &World) -> bool {
    let mut steps = Vec::new();
    world.own_steps(&mut steps);
    let always_changes = |step: &Step| matches!(step, Step::Start(_) | Send(_));
    !steps.iter().any(always_changes) && steps.iter().all(|step| world.after(*step) == *world)
}

#[test]
fn no_order_of_faults_loses_a_record_unnoticed() {
    let faults = std::env::var("MODEL_FAULTS").map_or(FAULTS_DEFAULT, |it| it.parse().unwrap());
    let checker = LogIntegrityModel { faults }.checker();
    let checker = checker.finish_when(HasDiscoveries::AnyFailures);
    let checker = checker.spawn_bfs().join();
    let starts = checker.model().init_states();
    let mut discoveries = checker.discoveries();
    // The properties that must always hold come first, because a violation ends the search.
    for Property {
        name, expectation, ..
    } in checker.model().properties()
    {
        let trace = discoveries.remove(name).map(|path| {
            let (states, steps): (Vec<_>, Vec<_>) = path.into_vec().into_iter().unzip();
            let start = starts.iter().position(|it| *it == states[0]).unwrap();
            let steps: Vec<_> = steps.into_iter().flatten().collect();
            format!(
                "min ISR {}, {:?}, then {steps:?}",
                states[0].min_isr,
                STARTS[start / 2]
            )
        });
        assert_eq!(
            trace.is_some(),
            expectation == Expectation::Sometimes,
            "{name}: {trace:?}"
        );
    }
}
