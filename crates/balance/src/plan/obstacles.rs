//! The reasons why a goal is not reached, summarized so that their number does not grow with the partitions.

use std::collections::BTreeMap;

use super::disks::relieved_percent;
use super::layout::Layout;
use crate::steps::{BalanceGoal, UnmetGoal};

/// What prevents an edit. If the possible targets have different obstacles, the last one in this order is reported.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Obstacle {
    /// The partition is moving or cooling down. This ends without an operator, so it is never reported.
    Busy,
    TooFewBrokers {
        replicas: usize,
        brokers: usize,
    },
    EarlierGoal,
    NoSpareBroker,
    RackSpread,
    NoBrokerInRacks,
    TooHot,
    Cordoned,
    NoRoom,
    SmallGain,
    Regrowth,
    SpaceNotReleased,
    OtherFiles,
    NoLeader,
    OutOfSync,
    Reassigning,
    Pinned,
}

impl Obstacle {
    /// The obstacle for a replica that leaves a disk whose broker stays, and therefore counts as available.
    pub(super) const fn without_broker_count(self) -> Self {
        match self {
            Self::TooFewBrokers { .. } => Self::NoSpareBroker,
            other => other,
        }
    }
}

/// The first affected partition and the number of further ones, by goal, broker and obstacle.
pub(super) type UnmetEntries =
    BTreeMap<(BalanceGoal, Option<usize>, Obstacle), (Option<usize>, usize)>;

impl Layout<'_> {
    /// Reports the partitions that would relieve a broker but are blocked, or `fallback` if there are none.
    pub(super) fn report_all(
        &mut self,
        goal: BalanceGoal,
        broker: usize,
        blocked: Vec<(usize, Obstacle)>,
        fallback: Obstacle,
    ) {
        if blocked.is_empty() {
            self.report(goal, Some(broker), None, fallback);
        }
        for (partition, obstacle) in blocked {
            self.report(goal, Some(broker), Some(partition), obstacle);
        }
    }

    pub(super) fn report(
        &mut self,
        goal: BalanceGoal,
        broker: Option<usize>,
        partition: Option<usize>,
        obstacle: Obstacle,
    ) {
        if obstacle != Obstacle::Busy {
            let entry = self.unmet.entry((goal, broker, obstacle));
            entry
                .and_modify(|(first, more)| *more += usize::from(*first != partition))
                .or_insert((partition, 0));
        }
    }
}

pub(super) fn unmet_goals(layout: &Layout<'_>) -> Vec<UnmetGoal> {
    let entries = layout
        .unmet
        .iter()
        .map(|(&(goal, broker, obstacle), &(first, more))| {
            let subject = match first.map(|partition| layout.name(partition)) {
                Some(name) if more == 0 => format!("{}/{}", name.topic, name.partition),
                Some(name) => format!("{}/{} and {more} more", name.topic, name.partition),
                None => "the load".to_owned(),
            };
            UnmetGoal {
                goal,
                broker: broker.map(|broker| layout.brokers[broker].id.0),
                reason: explain(goal, obstacle, &subject, layout.rules.disk_percent),
            }
        });
    entries.collect()
}

fn explain(goal: BalanceGoal, obstacle: Obstacle, subject: &str, disk_percent: u8) -> String {
    let cause = match obstacle {
        Obstacle::TooFewBrokers { replicas, brokers } => {
            return format!(
                "{subject} cannot have {replicas} replicas: the number of available brokers is {brokers}"
            );
        }
        Obstacle::OtherFiles => return "files other than replicas fill the disk".to_owned(),
        Obstacle::Busy | Obstacle::Reassigning => "another reassignment is in progress",
        Obstacle::EarlierGoal => {
            "no step reduces the imbalance without making an earlier goal worse"
        }
        Obstacle::RackSpread => "the replicas would be in fewer racks",
        Obstacle::NoBrokerInRacks => "no broker is available in raudal.leader.racks",
        Obstacle::TooHot => "the partition alone exceeds a broker's share of the load",
        Obstacle::Cordoned => "the log directories of all suitable brokers are cordoned",
        Obstacle::NoSpareBroker => {
            "every available broker already has a replica; add a broker, or replace or enlarge the disk"
        }
        Obstacle::NoRoom if goal > BalanceGoal::DiskSpace => &format!(
            "{} (this goal fills disks only to {} %)",
            UnmetGoal::NO_ROOM,
            relieved_percent(disk_percent)
        ),
        Obstacle::NoRoom => &format!(
            "{} (the disk limit is {disk_percent} %)",
            UnmetGoal::NO_ROOM
        ),
        Obstacle::SmallGain => "the target would be almost as full as this disk",
        Obstacle::Regrowth => {
            "the target would be too full if its partitions returned to their recent peak sizes"
        }
        Obstacle::SpaceNotReleased => "other moves or deletions must release disk space first",
        Obstacle::NoLeader => "the partition has no leader",
        Obstacle::OutOfSync => {
            "the reassignment cannot complete while other replicas are out of sync; if their brokers or disks are lost, run `kcli balance heal`"
        }
        Obstacle::Pinned => {
            "pinned by a manual assignment (see kcli partition unpin) or by raudal.balance.enable=false"
        }
    };
    format!("{subject} cannot move: {cause}")
}
