//! Decides which request thread a task runs on, from the load of the threads.

/// The load of a thread or a task that keeps one processor busy. Loads are in millionths.
pub(super) const FULL_LOAD: u32 = 1_000_000;

/// The thread to which a task should move from `current`, if any. `loads` has the load of each thread, and the load of
/// `current` includes `task_load`.
///
/// Tasks fill the threads in order, because a wakeup between two threads costs more than most small requests. A task
/// returns to an earlier thread only if that stays well below `busy_load`, so that it does not move back and forth.
pub(super) fn next_thread(
    loads: impl Iterator<Item = u32> + Clone,
    current: usize,
    task_load: u32,
    busy_load: u32,
) -> Option<usize> {
    let own_load = loads.clone().nth(current)?;
    let with_task = loads.map(|load| load.saturating_add(task_load)).enumerate();
    if own_load <= busy_load {
        let mut earlier = with_task.take(current);
        let roomy = earlier.find(|(_, load)| *load <= busy_load / 3 * 2);
        return roomy.map(|(index, _)| index);
    }
    // A move has to relieve the busier of the two threads by more than the error of the measurement.
    let mut better = with_task.filter(|(_, load)| *load < own_load / 10 * 9);
    let least_loaded = better.clone().min_by_key(|(_, load)| *load);
    let first_with_room = better.find(|(_, load)| *load <= busy_load);
    first_with_room.or(least_loaded).map(|(index, _)| index)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    const PERCENT: u32 = FULL_LOAD / 100;
    const BUSY: u32 = 70;

    fn next(loads: &[u32], current: usize, task: u32) -> Option<usize> {
        let loads = loads.iter().map(|load| load * PERCENT);
        next_thread(loads, current, task * PERCENT, BUSY * PERCENT)
    }

    #[test]
    fn a_task_leaves_only_a_busy_thread_and_takes_the_first_with_room() {
        assert_eq!(next(&[70, 0, 0], 0, 10), None);
        assert_eq!(next(&[71, 50, 0], 0, 10), Some(1));
        assert_eq!(next(&[90, 65, 0], 0, 10), Some(2));
    }

    #[test]
    fn a_task_that_fills_a_thread_alone_stays() {
        assert_eq!(next(&[100, 0], 0, 95), None);
    }

    #[test]
    fn busy_threads_are_levelled() {
        assert_eq!(next(&[100, 80, 72], 0, 5), Some(2));
        assert_eq!(next(&[100, 95, 90], 0, 5), None);
    }

    #[test]
    fn a_task_returns_to_an_earlier_thread_that_has_plenty_of_room() {
        assert_eq!(next(&[60, 30, 10], 2, 10), Some(1));
        assert_eq!(next(&[40, 10], 1, 10), None);
        assert_eq!(next(&[30, 10], 1, 10), Some(0));
    }

    proptest! {
        #[test]
        fn a_steady_load_settles_and_a_light_one_ends_on_the_first_thread(
            mut tasks in prop::collection::vec((0..4_usize, 1..30_u32), 1..20),
        ) {
            let mut loads = [0; 4];
            for (thread, load) in &tasks {
                loads[*thread] += load;
            }
            let mut round = || {
                let mut has_moved = false;
                for (thread, load) in &mut tasks {
                    if let Some(target) = next(&loads, *thread, *load) {
                        loads[*thread] -= *load;
                        loads[target] += *load;
                        (*thread, has_moved) = (target, true);
                    }
                }
                has_moved
            };
            prop_assert!((0..20).any(|_| !round()));
            let total: u32 = loads.iter().sum();
            prop_assert!(total > BUSY / 3 * 2 || loads[0] == total);
        }
    }
}
