//! Faults that only matter one after the other, closer together than chance would have them.

use std::time::Duration;

use super::{RunPlan, SimFault};
use crate::random::{SimRandom, ms};

/// How many kinds there are.
pub(super) const TRAPS: usize = 4;

impl RunPlan {
    /// Several faults in a row, each of which is rare enough: what some mistake needs to matter.
    pub(super) fn draw_trap(
        &self,
        random: &mut SimRandom,
        at: Duration,
        trap: usize,
    ) -> Vec<(Duration, SimFault)> {
        let node = self.broker(random);
        let down = ms(20);
        match trap {
            // It comes back, is about to join the ISR while there is no active controller, and loses its log.
            0 => {
                let undecided = at + random.duration(ms(100), ms(900));
                let lost = undecided + random.duration(ms(20), ms(500));
                let mut faults = vec![(at, SimFault::Kill { node, down })];
                for node in self.controllers() {
                    faults.push((
                        undecided,
                        SimFault::Kill {
                            node,
                            down: ms(900),
                        },
                    ));
                }
                let is_torn = false;
                faults.push((
                    lost,
                    SimFault::PowerCut {
                        node,
                        down,
                        survives: 0,
                        is_torn,
                    },
                ));
                faults
            }
            // It falls behind, catches up, and falls behind again while the proposal is late.
            1 => {
                let to = self.broker(random);
                let again = at + self.lag_max + random.duration(ms(500), ms(1800));
                let cut = |lasts| SimFault::Cut {
                    from: node,
                    to,
                    both_ways: true,
                    lasts,
                };
                vec![(at, cut(self.lag_max)), (again, cut(self.lag_max * 2))]
            }
            // A reassignment is cancelled and started again, while some broker is late with what was decided.
            2 => {
                let reassign = SimFault::Reassign {
                    topic: 0,
                    index: 0,
                    from: u8::try_from(random.below(self.broker_count)).unwrap_or(0),
                    count: *random.of(&[1, 2]),
                };
                let cancelled = at + random.duration(ms(50), ms(600));
                let again = cancelled + random.duration(ms(1), ms(300));
                let cancel = SimFault::Cancel { topic: 0 };
                vec![(at, reassign), (cancelled, cancel), (again, reassign)]
            }
            // Its disk goes back to what it was while it alone may lead.
            _ => {
                let later = at + random.duration(ms(800), ms(2500));
                let all = SimFault::KillAll {
                    controllers: false,
                    down: ms(200),
                };
                let faults = [
                    SimFault::Shutdown { node, down },
                    all,
                    SimFault::Rollback { node, down },
                ];
                let [stop, all, back] = faults;
                vec![(at, stop), (later, all), (later + ms(5), back)]
            }
        }
    }
}
