//! Deadlines. `simcluster` tests the protocol.

use super::*;

#[test]
fn what_becomes_due_while_nobody_looks_is_not_forgotten() {
    let before = Duration::from_secs(1);
    let now = before + Duration::from_micros(1);
    assert_eq!(next_look([before].into_iter(), None, now), Some(before));
    assert_eq!(next_look([].into_iter(), Some(before), now), None);
    let due = now + IDLE_DELAY;
    assert_eq!(next_look([].into_iter(), Some(due), now), Some(due));
}
