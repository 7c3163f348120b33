//! The balancer's configuration.

use std::time::Duration;

use metadata::{ConfigResourceType, MetadataImage, PartitionRegistration};
use serde::{Deserialize, Serialize};

use crate::steps::{BalanceGoal, PlanRules};

/// The key of [`BalanceSettings::mode`].
pub const MODE_KEY: &str = "raudal.balance.mode";
/// The broker config that makes the controller empty a broker.
pub const LEAVING_KEY: &str = metadata::BROKER_LEAVING;
/// The broker config that replaces [`BalanceSettings::bytes_per_second`] for the moves off a leaving broker.
pub const LEAVING_RATE_KEY: &str = "raudal.broker.leaving.bytes.per.second";
/// The topic config that pins all partitions if it is `false`.
pub const TOPIC_ENABLE_KEY: &str = "raudal.balance.enable";
/// The topic config that names the racks of preferred leaders.
pub const LEADER_RACKS_KEY: &str = "raudal.leader.racks";

/// `raudal.balance.mode`. Leaving brokers are emptied in every mode.
#[derive(
    Clone,
    Copy,
    Debug,
    Default,
    PartialEq,
    Eq,
    PartialOrd,
    Ord,
    Serialize,
    Deserialize,
    utoipa::ToSchema,
)]
#[serde(rename_all = "camelCase")]
pub enum BalanceMode {
    /// Plans only on request.
    Off,
    /// Plans, but moves nothing.
    #[default]
    Advise,
    /// Repairs dead brokers, full disks and racks.
    Heal,
    /// Pursues all goals.
    Auto,
}

impl BalanceMode {
    /// The config value.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Off => "off",
            Self::Advise => "advise",
            Self::Heal => "heal",
            Self::Auto => "auto",
        }
    }

    /// The last goal for which this mode moves replicas.
    #[must_use]
    pub const fn last_goal(self) -> BalanceGoal {
        match self {
            Self::Off | Self::Advise => BalanceGoal::Evacuation,
            Self::Heal => BalanceGoal::LeaderRacks,
            Self::Auto => BalanceGoal::DiskUsage,
        }
    }
}

/// The values of the cluster's `raudal.balance.*` keys.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct BalanceSettings {
    /// `raudal.balance.mode`.
    pub mode: BalanceMode,
    /// `raudal.balance.dead.broker.ms`.
    pub dead_after: Duration,
    /// `raudal.balance.disk.percent`.
    pub disk_percent: u8,
    /// `raudal.balance.bytes.per.second`.
    pub bytes_per_second: u64,
    /// `raudal.balance.moves.per.broker`.
    pub moves_per_broker: usize,
    /// `raudal.balance.interval.ms`: the time between load reports.
    pub interval: Duration,
}

impl Default for BalanceSettings {
    fn default() -> Self {
        Self::read(|_key| None)
    }
}

impl BalanceSettings {
    /// Reads validated config values. A missing key has its default.
    pub fn read<'a>(value: impl Fn(&str) -> Option<&'a str>) -> Self {
        let number = |key, default: u64| {
            value(key)
                .and_then(|text| text.trim().parse().ok())
                .unwrap_or(default)
        };
        let mode = value(MODE_KEY).unwrap_or_default().trim();
        let mut modes = [BalanceMode::Off, BalanceMode::Heal, BalanceMode::Auto].into_iter();
        Self {
            mode: modes
                .find(|known| known.name().eq_ignore_ascii_case(mode))
                .unwrap_or_default(),
            dead_after: Duration::from_millis(number("raudal.balance.dead.broker.ms", 1_800_000)),
            disk_percent: number("raudal.balance.disk.percent", 80)
                .try_into()
                .unwrap_or(100),
            bytes_per_second: number("raudal.balance.bytes.per.second", 50 << 20),
            moves_per_broker: number("raudal.balance.moves.per.broker", 5)
                .try_into()
                .unwrap_or(usize::MAX),
            interval: Duration::from_millis(number("raudal.balance.interval.ms", 10_000)),
        }
    }

    /// Reads the cluster's dynamic configs, and the node's `file` for keys that are not set there.
    pub fn of<'a>(image: &'a MetadataImage, file: impl Fn(&str) -> Option<&'a str>) -> Self {
        Self::read(|key| {
            image
                .config(ConfigResourceType::Broker, "", key)
                .or_else(|| file(key))
        })
    }

    /// The rules for a complete plan of the goals up to `last_goal`.
    #[must_use]
    pub fn rules(&self, last_goal: BalanceGoal) -> PlanRules {
        PlanRules {
            last_goal,
            disk_percent: self.disk_percent,
            // The concurrent moves of a broker share its throttle.
            bytes_per_second: self
                .bytes_per_second
                .div_ceil(self.moves_per_broker.max(1) as u64),
            slot_bytes_min: 0,
            moves_per_broker: None,
            steps_max: usize::MAX,
            moves_between_directories: true,
            active_imbalances: None,
        }
    }

    /// The throttle for the balancer's reassignment of this partition, in bytes per second.
    #[must_use]
    pub fn move_rate(&self, image: &MetadataImage, partition: &PartitionRegistration) -> u64 {
        let leaving = partition
            .removing_replicas
            .iter()
            .filter(|id| image.is_leaving(**id));
        leaving
            .filter_map(|id| {
                image.config(
                    ConfigResourceType::Broker,
                    &id.to_string(),
                    LEAVING_RATE_KEY,
                )
            })
            .filter_map(|rate| rate.trim().parse().ok())
            .min()
            .unwrap_or(self.bytes_per_second)
    }

    /// The time between routine rounds, and the pause after a broker has restarted: one minute by default.
    pub(crate) const fn round_period(&self) -> Duration {
        self.interval.saturating_mul(6)
    }

    /// The age at which a load report is outdated: 35 seconds by default.
    pub(crate) fn report_lifetime(&self) -> Duration {
        self.interval.saturating_mul(3) + Duration::from_secs(5)
    }

    /// The half-life of smoothed rates: 5 minutes by default.
    pub(crate) const fn half_life(&self) -> Duration {
        self.interval.saturating_mul(30)
    }

    /// How long the load must be uneven before it is balanced: 15 minutes by default.
    pub(crate) const fn imbalance_delay(&self) -> Duration {
        self.interval.saturating_mul(90)
    }

    /// The least time for which the peak size of a partition is remembered: one day by default.
    pub(crate) const fn peak_period(&self) -> Duration {
        self.interval.saturating_mul(8640)
    }

    /// How long a changed partition is exempt from load balancing: one hour by default.
    pub(crate) const fn cooldown(&self) -> Duration {
        self.interval.saturating_mul(360)
    }
}
