//! The sticky assignor's balance and stickiness, for random groups.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use proptest::prelude::*;

use crate::streams::assignor::{assign, standby_count};
use crate::streams::configure::SubtopologyTasks;
use crate::streams::state::StreamsGroupMember;
use crate::streams::tasks::{TaskRole, TaskSet};

type Members = BTreeMap<Arc<str>, StreamsGroupMember>;
type Subtopologies = BTreeMap<Arc<str>, SubtopologyTasks>;

fn add(members: &mut Members, id: usize, process: u8) {
    let member = members.entry(id.to_string().into()).or_default();
    member.metadata.process_id = process.to_string().into();
}

fn subtopologies(counts: &[(usize, bool)]) -> Subtopologies {
    let numbered = counts.iter().copied().enumerate();
    numbered
        .map(|(id, (count, is_stateful))| {
            (
                id.to_string().into(),
                SubtopologyTasks { count, is_stateful },
            )
        })
        .collect()
}

fn reassign(members: &mut Members, subtopologies: &Subtopologies, replicas: usize) {
    for (id, target) in assign(members, subtopologies, replicas) {
        members.get_mut(&id).unwrap().target = target;
    }
}

fn active(members: &Members) -> Vec<TaskSet> {
    let of = |member: &StreamsGroupMember| {
        member
            .target
            .iter()
            .filter(|it| it.0.0 == TaskRole::Active)
            .cloned()
            .collect()
    };
    members.values().map(of).collect()
}

fn check(members: &Members, subtopologies: &Subtopologies, replicas: usize) {
    let spread = |counts: Vec<usize>| counts.iter().max().unwrap() - counts.iter().min().unwrap();
    let active = active(members);
    assert!(spread(active.iter().map(TaskSet::len).collect()) <= 1);
    for (id, tasks) in subtopologies {
        let partitions =
            |set: &TaskSet| Vec::from_iter(set.iter().filter(|it| it.0.1 == *id).map(|it| it.1));
        assert!(spread(active.iter().map(|set| partitions(set).len()).collect()) <= 1);
        let mut all: Vec<i32> = active.iter().flat_map(partitions).collect();
        all.sort_unstable();
        assert!(all.into_iter().eq((0..).take(tasks.count)));
    }
    let mut held = BTreeSet::new();
    for member in members.values() {
        for ((role, id), partition) in &member.target {
            assert!(held.insert((&*member.metadata.process_id, id, partition)));
            assert!(*role == TaskRole::Active || subtopologies[id].is_stateful);
        }
    }
    let processes: BTreeSet<&str> = members
        .values()
        .map(|it| &*it.metadata.process_id)
        .collect();
    let standby = held.len() - active.iter().map(TaskSet::len).sum::<usize>();
    assert_eq!(
        standby,
        standby_count(subtopologies, replicas, processes.len())
    );
}

proptest! {
    #[test]
    fn assignments_are_complete_balanced_and_stable(
        counts in prop::collection::vec((1..9_usize, any::<bool>()), 1..6),
        changes in prop::collection::vec((0..8_usize, 0..4_u8), 1..20),
        replicas in 0..3_usize,
    ) {
        let (mut members, subtopologies) = (Members::new(), subtopologies(&counts));
        for (id, process) in changes {
            if members.len() < 2 || members.remove(&*id.to_string()).is_none() {
                add(&mut members, id, process);
            }
            reassign(&mut members, &subtopologies, replicas);
            check(&members, &subtopologies, replicas);
            let before = active(&members);
            reassign(&mut members, &subtopologies, replicas);
            prop_assert_eq!(active(&members), before);
        }
    }
}

#[test]
fn a_standby_task_takes_over_from_a_member_that_leaves() {
    let (mut members, subtopologies) = (Members::new(), subtopologies(&[(3, true)]));
    for id in 0..6_u8 {
        add(&mut members, id.into(), id);
    }
    reassign(&mut members, &subtopologies, 1);
    let ((_, id), partition) = members.remove("1").unwrap().target.pop_first().unwrap();
    let standby = ((TaskRole::Standby, Arc::clone(&id)), partition);
    let heir = members
        .iter()
        .find(|(_, it)| it.target.contains(&standby))
        .unwrap()
        .0
        .clone();
    reassign(&mut members, &subtopologies, 1);
    assert!(
        members[&heir]
            .target
            .contains(&((TaskRole::Active, id), partition))
    );
}

#[test]
fn fewer_tasks_than_threads_are_spread_over_the_processes() {
    let mut members = Members::new();
    for id in 0..4_u8 {
        add(&mut members, id.into(), id / 2);
    }
    reassign(&mut members, &subtopologies(&[(2, false)]), 0);
    assert_eq!(
        Vec::from_iter(active(&members).iter().map(TaskSet::len)),
        [1, 0, 1, 0]
    );
}
