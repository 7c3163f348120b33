//! The sticky task assignor.
//!
//! The numbers of active tasks of any two members differ by one at most, both in total and for each subtopology.
//! Within that balance a task stays with its member, or else goes to a process that has its state. Standby tasks go to
//! other processes than the active task and each other, again preferably to where the state is.
//!
//! Members, processes and subtopologies are numbered here.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet, BinaryHeap};
use std::sync::Arc;

use types::PartitionIndex;

use super::configure::SubtopologyTasks;
use super::state::StreamsGroupMember;
use super::tasks::{TaskRole, TaskSet};

pub(super) const NAME: &str = "sticky";

/// The most alternatives that are compared for one task. It keeps the work nearly linear in the number of tasks.
const ALTERNATIVES_MAX: usize = 64;

/// Why a process has a task's state, the best reason first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Affinity {
    Active,
    Standby,
    /// It has reported this changelog offset.
    Reported(Reverse<i64>),
}

/// A member whose process has a task's state.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Candidate {
    affinity: Affinity,
    member: usize,
}

struct Task {
    subtopology: usize,
    partition: PartitionIndex,
    /// The best first.
    candidates: Vec<Candidate>,
    /// The member with the active task, followed by those with standby tasks.
    members: Vec<usize>,
}

/// The number of tasks of each member, indexed to find the least loaded ones.
struct MemberLoads {
    loads: Vec<usize>,
    /// The process of each member.
    processes: Vec<usize>,
    /// The load and the number of each process's members.
    by_process: Vec<BTreeSet<(usize, usize)>>,
    /// The first entry of each set in `by_process`.
    least_of_processes: BTreeSet<(usize, usize)>,
}

impl MemberLoads {
    fn new(processes: Vec<usize>, process_count: usize) -> Self {
        let mut by_process = vec![BTreeSet::new(); process_count];
        for (member, process) in processes.iter().enumerate() {
            by_process[*process].insert((0, member));
        }
        Self {
            loads: vec![0; processes.len()],
            processes,
            least_of_processes: by_process
                .iter()
                .filter_map(|it| it.first().copied())
                .collect(),
            by_process,
        }
    }

    fn set(&mut self, member: usize, load: usize) {
        let siblings = &mut self.by_process[self.processes[member]];
        if let Some(least) = siblings.first() {
            self.least_of_processes.remove(least);
        }
        siblings.remove(&(self.loads[member], member));
        siblings.insert((load, member));
        self.least_of_processes.extend(siblings.first());
        self.loads[member] = load;
    }

    fn increment(&mut self, member: usize) {
        self.set(member, self.loads[member] + 1);
    }

    /// The member itself, followed by the least loaded members of its process.
    fn with_siblings(&self, member: usize) -> impl Iterator<Item = usize> {
        let siblings = self.by_process[self.processes[member]].iter();
        std::iter::once(member).chain(siblings.take(ALTERNATIVES_MAX).map(|(_, sibling)| *sibling))
    }

    fn share_process(&self, member: usize, other: usize) -> bool {
        self.processes[member] == self.processes[other]
    }
}

struct StickyAssignor {
    subtopologies: Vec<SubtopologyTasks>,
    tasks: Vec<Task>,
    loads: MemberLoads,
    /// The active tasks of each member by subtopology, in the order in which they were assigned.
    active: Vec<BTreeMap<usize, Vec<usize>>>,
    /// For each subtopology, how many more members may get one task above the even share.
    remainders: Vec<usize>,
}

/// The number of standby tasks in an assignment.
pub(super) fn standby_count(
    subtopologies: &BTreeMap<Arc<str>, SubtopologyTasks>,
    replicas: usize,
    process_count: usize,
) -> usize {
    let stateful = subtopologies.values().filter(|tasks| tasks.is_stateful);
    stateful.map(|tasks| tasks.count).sum::<usize>() * replicas.min(process_count.saturating_sub(1))
}

/// Computes the next target of every member from the present targets and the reported task offsets.
pub(super) fn assign(
    members: &BTreeMap<Arc<str>, StreamsGroupMember>,
    subtopologies: &BTreeMap<Arc<str>, SubtopologyTasks>,
    standby_replicas: usize,
) -> Vec<(Arc<str>, TaskSet)> {
    if members.is_empty() {
        return Vec::new();
    }
    // Ties go to the lower number, so the numbers alternate between the processes.
    let mut processes: BTreeMap<&str, (usize, usize)> = BTreeMap::new();
    let mut numbered = Vec::new();
    for (id, member) in members {
        let next = processes.len();
        let (process, size) = processes
            .entry(&member.metadata.process_id)
            .or_insert((next, 0));
        numbered.push((*size, *process, id, member));
        *size += 1;
    }
    numbered.sort_by_key(|(rank, process, ..)| (*rank, *process));
    let members: Vec<&StreamsGroupMember> = numbered.iter().map(|(.., member)| *member).collect();

    let mut assignor = StickyAssignor {
        subtopologies: subtopologies.values().copied().collect(),
        tasks: tasks_with_candidates(&members, subtopologies),
        loads: MemberLoads::new(
            numbered.iter().map(|(_, process, ..)| *process).collect(),
            processes.len(),
        ),
        active: vec![BTreeMap::new(); members.len()],
        remainders: subtopologies
            .values()
            .map(|tasks| tasks.count % members.len())
            .collect(),
    };
    assignor.keep_active_tasks(&members);
    assignor.spread_active_tasks();
    assignor.balance_totals();
    let total =
        assignor.tasks.len() + standby_count(subtopologies, standby_replicas, processes.len());
    assignor.assign_standby_tasks(
        standby_replicas.min(processes.len() - 1),
        total.div_ceil(members.len()),
    );

    let ids: Vec<&Arc<str>> = subtopologies.keys().collect();
    let mut targets: Vec<_> = numbered
        .iter()
        .map(|(_, _, id, _)| (Arc::clone(id), TaskSet::new()))
        .collect();
    for task in assignor.tasks {
        let roles = std::iter::once(TaskRole::Active).chain(std::iter::repeat(TaskRole::Standby));
        for (member, role) in task.members.into_iter().zip(roles) {
            targets[member]
                .1
                .insert(((role, Arc::clone(ids[task.subtopology])), task.partition));
        }
    }
    targets
}

/// All tasks, ordered by subtopology and partition.
fn tasks_with_candidates(
    members: &[&StreamsGroupMember],
    subtopologies: &BTreeMap<Arc<str>, SubtopologyTasks>,
) -> Vec<Task> {
    let mut tasks = Vec::new();
    let mut ranges = BTreeMap::new();
    for (subtopology, (id, SubtopologyTasks { count, .. })) in subtopologies.iter().enumerate() {
        ranges.insert(id, tasks.len()..tasks.len() + count);
        tasks.extend((0..).take(*count).map(|partition| Task {
            subtopology,
            partition,
            candidates: Vec::new(),
            members: Vec::new(),
        }));
    }
    for (member, state) in members.iter().enumerate() {
        let targeted = state
            .target
            .iter()
            .map(|((role, id), partition)| match role {
                TaskRole::Active => (id, partition, Affinity::Active),
                TaskRole::Standby | TaskRole::Warmup => (id, partition, Affinity::Standby),
            });
        let offsets = state.task_offsets.iter();
        let reported = offsets
            .map(|((id, partition), offset)| (id, partition, Affinity::Reported(Reverse(*offset))));
        for (id, partition, affinity) in targeted.chain(reported) {
            let index = || {
                ranges
                    .get(id)?
                    .clone()
                    .nth(usize::try_from(*partition).ok()?)
            };
            if let Some(index) = index() {
                tasks[index].candidates.push(Candidate { affinity, member });
            }
        }
    }
    for task in &mut tasks {
        task.candidates.sort_unstable();
        task.candidates.truncate(ALTERNATIVES_MAX);
    }
    tasks
}

impl StickyAssignor {
    fn active_count(&self, member: usize, subtopology: usize) -> usize {
        self.active[member].get(&subtopology).map_or(0, Vec::len)
    }

    /// The number of the subtopology's active tasks that every member gets at least.
    fn even_share(&self, subtopology: usize) -> usize {
        self.subtopologies[subtopology].count / self.active.len()
    }

    fn has_room(&self, member: usize, subtopology: usize) -> bool {
        let limit = self.even_share(subtopology) + usize::from(self.remainders[subtopology] > 0);
        self.active_count(member, subtopology) < limit
    }

    fn set_active(&mut self, index: usize, member: usize) {
        let task = &mut self.tasks[index];
        task.members = vec![member];
        self.active[member]
            .entry(task.subtopology)
            .or_default()
            .push(index);
        self.loads.increment(member);
    }

    /// Gives each task to its former owner or else to its best candidate, as far as they have room in its subtopology.
    fn keep_active_tasks(&mut self, members: &[&StreamsGroupMember]) {
        // An owner that has too many tasks gives up those first whose state a new member has.
        let suits_new_member = |task: &Task| {
            task.candidates
                .iter()
                .any(|it| members[it.member].target.is_empty())
        };
        let mut order: Vec<usize> = (0..self.tasks.len()).collect();
        order.sort_by_cached_key(|index| suits_new_member(&self.tasks[*index]));
        for owners_only in [true, false] {
            for &index in &order {
                let task = &self.tasks[index];
                if !task.members.is_empty() {
                    continue;
                }
                let subtopology = task.subtopology;
                let has_room = |member: &usize| self.has_room(*member, subtopology);
                let candidates = task.candidates.iter();
                let member = match owners_only {
                    true => candidates
                        .filter(|it| it.affinity == Affinity::Active)
                        .map(|it| it.member)
                        .find(has_room),
                    false => candidates
                        .flat_map(|it| self.loads.with_siblings(it.member))
                        .find(has_room),
                };
                if let Some(member) = member {
                    if self.active_count(member, subtopology) == self.even_share(subtopology) {
                        self.remainders[subtopology] -= 1;
                    }
                    self.set_active(index, member);
                }
            }
        }
    }

    /// Gives each remaining task to the member with the fewest tasks of its subtopology, and then in total.
    fn spread_active_tasks(&mut self) {
        let mut remaining: BTreeMap<usize, Vec<usize>> = BTreeMap::new();
        for (index, task) in self
            .tasks
            .iter()
            .enumerate()
            .filter(|(_, task)| task.members.is_empty())
        {
            remaining.entry(task.subtopology).or_default().push(index);
        }
        for (subtopology, indexes) in remaining {
            let entry = |this: &Self, member| {
                Reverse((
                    this.active_count(member, subtopology),
                    this.loads.loads[member],
                    member,
                ))
            };
            let mut queue: BinaryHeap<_> = (0..self.active.len())
                .map(|member| entry(self, member))
                .collect();
            for index in indexes {
                if let Some(Reverse((.., member))) = queue.pop() {
                    self.set_active(index, member);
                    queue.push(entry(self, member));
                }
            }
        }
    }

    /// Moves active tasks from the most to the least loaded member until they differ by one at most. The task is of a
    /// subtopology of which the giver has more than the taker, so each subtopology stays balanced.
    fn balance_totals(&mut self) {
        let mut by_load: BTreeSet<(usize, usize)> =
            self.loads.loads.iter().copied().zip(0..).collect();
        while let (Some((least, taker)), Some((most, giver))) =
            (by_load.pop_first(), by_load.pop_last())
            && most > least + 1
        {
            let has_state = |member, task: &Task| {
                task.candidates
                    .iter()
                    .any(|it| self.loads.share_process(it.member, member))
            };
            let movable = self.active[giver]
                .iter()
                .filter(|(subtopology, tasks)| {
                    tasks.len() > self.active_count(taker, **subtopology)
                })
                .filter_map(|(_, tasks)| tasks.last().copied());
            let cost = |index: &usize| {
                (
                    !has_state(taker, &self.tasks[*index]),
                    has_state(giver, &self.tasks[*index]),
                )
            };
            let Some(index) = movable.take(ALTERNATIVES_MAX).min_by_key(cost) else {
                break;
            };
            self.active[giver]
                .entry(self.tasks[index].subtopology)
                .or_default()
                .pop();
            self.loads.set(giver, most - 1);
            self.set_active(index, taker);
            by_load.extend([(least + 1, taker), (most - 1, giver)]);
        }
    }

    /// Gives every stateful task `replicas` standby tasks: first to candidates whose load is below `load_limit`, then
    /// to the least loaded members.
    fn assign_standby_tasks(&mut self, replicas: usize, load_limit: usize) {
        for candidates_only in [true, false] {
            for task in self
                .tasks
                .iter_mut()
                .filter(|task| self.subtopologies[task.subtopology].is_stateful)
            {
                while task.members.len() <= replicas {
                    let loads = &self.loads;
                    let is_free = |member: &usize| {
                        !task
                            .members
                            .iter()
                            .any(|holder| loads.share_process(*holder, *member))
                    };
                    let member = if candidates_only {
                        let candidates = task.candidates.iter().map(|it| it.member).filter(is_free);
                        let mut members =
                            candidates.flat_map(|member| loads.with_siblings(member).take(2));
                        members.find(|member| loads.loads[*member] < load_limit)
                    } else {
                        loads
                            .least_of_processes
                            .iter()
                            .map(|(_, member)| *member)
                            .find(is_free)
                    };
                    let Some(member) = member else {
                        break;
                    };
                    task.members.push(member);
                    self.loads.increment(member);
                }
            }
        }
    }
}
