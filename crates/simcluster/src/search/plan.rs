//! What a seed draws before its cluster starts.
//!
//! Each seed leaves out many workloads and kinds of faults (swarm testing). The others then happen often, and do not mask
//! each other.

use std::fmt;
use std::time::Duration;

use clap::ValueEnum as _;
use clap::builder::PossibleValuesParser;

use super::choose;
use super::faults::FaultKind;
use super::file_damage::FAST_SCRUBBER;
use crate::workloads::{self, WorkloadKind};

const ALL_WORKLOADS: &str = "all";

const COMMON_SETTINGS: &str = "
    default.replication.factor=3
    log.retention.check.interval.ms=3000
    raudal.quorum.auto.replace.enable=true
    raudal.quorum.auto.replace.delay.ms=5000";

/// Each of these makes something happen within a run that takes longer by default.
const OPTIONAL_SETTINGS: &[&str] = &[
    "leader.imbalance.check.interval.seconds=5",
    "metadata.log.max.record.bytes.between.snapshots=4096",
    "log.flush.offset.checkpoint.interval.ms=2000",
    "replica.lag.time.max.ms=10000",
];

/// With racks, these send all consumers to the replicas of one rack.
const LOCAL_READS: &str = "replica.selector.class=org.apache.kafka.common.replica.RackAwareReplicaSelector \
    raudal.client.rack.ranges=zone-1:*";

#[derive(Debug, clap::Args)]
pub(crate) struct SearchArgs {
    /// Run a mirror between two clusters, with preserved or translated offsets
    #[arg(long, conflicts_with_all = ["scenario", "workloads", "faults", "overlap"])]
    pub(super) mirror: bool,
    /// Damage any files of a small cluster, and account for every committed record
    #[arg(long, conflicts_with_all = ["scenario", "workloads", "faults", "overlap", "mirror"])]
    pub(super) damage: bool,
    /// Run the histories of --damage without their damage, as a control
    #[arg(long, requires = "damage")]
    pub(super) intact: bool,
    /// Run these workloads instead of drawing some
    #[arg(
        long,
        value_name = "NAMES",
        value_delimiter = ',',
        conflicts_with = "scenario"
    )]
    #[arg(value_parser = PossibleValuesParser::new(workloads::ALL.iter().map(|kind| kind.name).chain([ALL_WORKLOADS])))]
    workloads: Vec<String>,
    /// Use these kinds of faults instead of drawing some
    #[arg(
        long,
        value_name = "KINDS",
        value_delimiter = ',',
        conflicts_with = "scenario"
    )]
    faults: Vec<FaultKind>,
    /// The simulated time during which faults overlap
    #[arg(
        long,
        value_name = "SECONDS",
        default_value_t = 20,
        conflicts_with = "scenario"
    )]
    #[arg(value_parser = clap::value_parser!(u64).range(..=120))]
    overlap: u64,
    /// Leave out these faults, such as 1.1,2.3
    #[arg(
        long,
        value_name = "FAULTS",
        value_delimiter = ',',
        conflicts_with = "scenario"
    )]
    pub(super) without: Vec<String>,
}

#[derive(Debug)]
pub(super) struct SearchPlan {
    pub(super) brokers: Vec<u8>,
    pub(super) has_racks: bool,
    pub(super) controllers: Vec<u8>,
    pub(super) workloads: Vec<&'static WorkloadKind>,
    pub(super) faults: Vec<FaultKind>,
    pub(super) overlap: Duration,
    settings: Vec<&'static str>,
}

impl SearchPlan {
    pub(super) fn draw(args: &SearchArgs) -> Self {
        let mut workloads: Vec<_> = workloads::ALL.iter().collect();
        if args.workloads.is_empty() {
            workloads = draw_some(&workloads);
        } else {
            workloads.retain(|kind| {
                args.workloads
                    .iter()
                    .any(|name| name == kind.name || name == ALL_WORKLOADS)
            });
        }
        let mut faults = if args.faults.is_empty() {
            draw_some(FaultKind::value_variants())
        } else {
            args.faults.clone()
        };
        // After both, a partition may have to wait for an operator.
        let exclusive = [FaultKind::TotalPowerLoss, FaultKind::LostDisk];
        if exclusive.iter().all(|kind| faults.contains(kind)) {
            let dropped = choose(&exclusive);
            faults.retain(|&kind| kind != dropped);
        }
        let mut settings = OPTIONAL_SETTINGS.to_vec();
        settings.retain(|_| rand::random());
        if !faults.contains(&FaultKind::TotalPowerLoss) && rand::random() {
            settings.push("log.flush.interval.messages=1000000");
        }
        if faults.iter().any(|kind| kind.is_damage()) {
            settings.push(FAST_SCRUBBER);
        }
        // Runs with quiet periods check that tombstones stay.
        if !faults.contains(&FaultKind::None) {
            settings.push("log.cleaner.delete.retention.ms=1000");
        }
        let broker_count = choose(&[3, 3, 3, 3, 4, 4, 5, 6, 6, 9]);
        settings.extend(rand::random::<bool>().then_some(LOCAL_READS));
        Self {
            brokers: (1..=broker_count).collect(),
            has_racks: broker_count > 5 || rand::random(),
            controllers: if rand::random_bool(0.3) {
                vec![11, 12, 13]
            } else {
                vec![1, 2, 3]
            },
            workloads,
            faults,
            overlap: Duration::from_secs(args.overlap),
            settings,
        }
    }

    pub(super) fn server_settings(&self) -> String {
        let of_workloads: Vec<_> = self
            .workloads
            .iter()
            .map(|kind| (kind.server_settings)())
            .collect();
        format!(
            "{COMMON_SETTINGS} {} {}",
            self.settings.join(" "),
            of_workloads.join(" ")
        )
    }
}

impl fmt::Display for SearchPlan {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let workloads: Vec<_> = self.workloads.iter().map(|kind| kind.name).collect();
        let faults: Vec<_> = self.faults.iter().map(FaultKind::to_string).collect();
        write!(
            f,
            "brokers {:?}; racks {}; controllers {:?}; workloads {}; faults {}; settings {:?}",
            self.brokers,
            self.has_racks,
            self.controllers,
            workloads.join(","),
            faults.join(","),
            self.settings
        )
    }
}

/// A subset that is not empty.
pub(super) fn draw_some<T: Copy>(options: &[T]) -> Vec<T> {
    let (probability, certain) = (
        rand::random_range(0.1..0.6),
        rand::random_range(0..options.len()),
    );
    let drawn = options
        .iter()
        .enumerate()
        .filter(|&(index, _)| index == certain || rand::random_bool(probability));
    drawn.map(|(_, &option)| option).collect()
}
