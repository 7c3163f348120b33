//! Remembers how large each partition has recently been.

use std::collections::BTreeMap;
use std::time::Duration;

use super::BalancerInput;
use crate::load::LoadKey;
use crate::model::ClusterModel;

/// The largest sizes in the current and the previous period. Partitions without data have no entry.
#[derive(Clone, Debug, Default)]
pub(super) struct PeakSizes {
    current: BTreeMap<LoadKey, u64>,
    previous: BTreeMap<LoadKey, u64>,
    period_start: Duration,
}

impl PeakSizes {
    pub(super) fn get(&self, key: LoadKey) -> u64 {
        let peak = self.current.get(&key).max(self.previous.get(&key));
        peak.copied().unwrap_or(0)
    }

    pub(super) fn is_period_over(&self, input: &BalancerInput<'_>) -> bool {
        input.now.saturating_sub(self.period_start) >= input.settings.peak_period()
    }

    pub(super) fn expire(&mut self, input: &BalancerInput<'_>) {
        if self.is_period_over(input) {
            self.previous = std::mem::take(&mut self.current);
            self.period_start = input.now;
        }
    }

    /// Notes the sizes in a model of the input's image.
    pub(super) fn observe(&mut self, input: &BalancerInput<'_>, model: &ClusterModel) {
        for (topic, sized) in input.image.topics().zip(&model.topics) {
            for partition in sized
                .partitions
                .iter()
                .filter(|partition| partition.bytes > 0)
            {
                let peak = self
                    .current
                    .entry((topic.id(), partition.index))
                    .or_default();
                *peak = partition.bytes.max(*peak);
            }
        }
    }
}
