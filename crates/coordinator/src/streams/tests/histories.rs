//! Seeded histories: members join, revoke late, lose responses, leave and restart; a topic grows; the number of standby
//! replicas changes; the coordinator reloads a compacted log.
//!
//! At every step, as the members themselves see it, an active task has one owner and a process has each task once. A
//! reload changes nothing that a description shows, and a quiet group becomes stable with all tasks assigned.

use std::collections::BTreeSet;
use std::time::Duration;

use protocol::messages::streams_group_heartbeat::{StreamsGroupHeartbeatRequest, Subtopology};

use super::fixture::{Fixture, join, owning, subtopology, tasks_of};

const PROCESSES: [&str; 3] = ["a", "b", "c"];

#[derive(Default)]
struct Client {
    id: String,
    process: &'static str,
    instance_id: Option<String>,
    epoch: i32,
    owned: BTreeSet<String>,
    /// The assignment that it has received last.
    assigned: BTreeSet<String>,
}

fn topology() -> Vec<Subtopology> {
    vec![
        subtopology("0", &["in"], &[], &["rep"], &[]),
        subtopology("1", &[], &["rep"], &[], &["log"]),
    ]
}

impl Client {
    fn request(&self, epoch: i32) -> StreamsGroupHeartbeatRequest {
        let mut request = match epoch {
            0 => join(&self.id, topology()),
            _ => owning(
                &self.id,
                epoch,
                &Vec::from_iter(self.owned.clone()).join(" "),
            ),
        };
        request.process_id = Some(self.process.into());
        request.instance_id = self.instance_id.as_deref().map(Into::into);
        if let Some(topology) = &mut request.topology {
            topology.subtopologies[1].repartition_source_topics[0].partitions = 4;
        }
        request
    }

    fn reset(&mut self) {
        self.epoch = 0;
        self.owned.clear();
        self.assigned.clear();
    }

    fn heartbeat(&mut self, fixture: &mut Fixture, is_lost: bool) {
        let response = fixture.heartbeat(&self.request(self.epoch)).response;
        if is_lost {
            return;
        }
        if response.error_code != 0 {
            self.reset();
        } else {
            self.epoch = response.member_epoch;
            if let Some(tasks) = tasks_of(&response) {
                // New tasks start at once, while old ones are revoked only by a later step.
                self.owned.extend(tasks.iter().cloned());
                self.assigned = tasks;
            }
        }
    }
}

fn check(fixture: &mut Fixture, clients: &[Client], seed: u64) {
    let group = fixture.describe();
    assert!(group.assignment_epoch <= group.group_epoch, "seed {seed}");
    let (mut active, mut held) = (BTreeSet::new(), BTreeSet::new());
    for member in &group.members {
        assert!(member.member_epoch <= group.assignment_epoch, "seed {seed}");
        for client in clients
            .iter()
            .filter(|client| member.member_id == client.id)
        {
            for task in &client.owned {
                assert!(
                    task.starts_with('s') || active.insert(task),
                    "seed {seed}: {task} has two owners"
                );
                let is_first = held.insert((client.process, task.trim_start_matches('s')));
                assert!(
                    is_first,
                    "seed {seed}: process {} has {task} twice",
                    client.process
                );
            }
        }
    }
}

fn run(seed: u64) {
    let mut state = seed;
    let mut random = |bound: usize| {
        state = state
            .wrapping_mul(6_364_136_223_846_793_005)
            .wrapping_add(1_442_695_040_888_963_407);
        usize::try_from(state >> 33).unwrap() % bound
    };
    let mut partition_count = 2;
    let mut fixture = Fixture::with(&[("in", partition_count), ("rep", 4), ("log", 4)]);
    fixture.settings.streams.assignment_interval.default = Duration::from_secs(seed % 2);
    fixture.settings.streams.initial_rebalance_delay = Duration::from_secs(seed % 3);
    fixture.settings.streams.standby_replicas = 1;
    let mut clients: Vec<Client> = (0..6)
        .map(|index| Client {
            id: format!("m{index}"),
            process: PROCESSES[index % 3],
            instance_id: (index < 2).then(|| format!("i{index}")),
            ..Client::default()
        })
        .collect();
    for step in 0..300 {
        let client = &mut clients[random(6)];
        match random(40) {
            0..20 => client.heartbeat(&mut fixture, false),
            20 => client.heartbeat(&mut fixture, true),
            21..30 => client.owned.clone_from(&client.assigned),
            kind @ 30..33 => {
                client.reset();
                // The third kind is a crash.
                if kind < 32 {
                    fixture.heartbeat(&client.request(if client.instance_id.is_some() {
                        -2
                    } else {
                        -1
                    }));
                }
                client.id = format!("n{step}");
                client.process = PROCESSES[random(3)];
            }
            33 => {
                partition_count += 1;
                fixture.grow("in", partition_count);
            }
            34 => fixture.set_config("streams.num.standby.replicas", &random(3).to_string()),
            35 => {
                let before = fixture.describe();
                fixture.fail_over();
                assert_eq!(fixture.describe(), before, "seed {seed}");
            }
            _ => fixture.pass(random(4_000) as u64),
        }
        check(&mut fixture, &clients, seed);
    }
    for _ in 0..20 {
        for client in &mut clients {
            client.heartbeat(&mut fixture, false);
            client.owned.clone_from(&client.assigned);
        }
        check(&mut fixture, &clients, seed);
        fixture.pass(4_000);
    }
    let group = fixture.describe();
    assert_eq!(
        (&*group.group_state, group.members.len()),
        ("Stable", 6),
        "seed {seed}"
    );
    assert!(
        group
            .members
            .iter()
            .all(|it| it.assignment == it.target_assignment),
        "seed {seed}"
    );
    let active = clients
        .iter()
        .flat_map(|it| &it.owned)
        .filter(|task| !task.starts_with('s'));
    assert_eq!(
        active.count(),
        usize::try_from(partition_count).unwrap() + 4,
        "seed {seed}"
    );
}

#[test]
fn the_invariants_hold_in_random_histories() {
    (0..100).for_each(run);
}
