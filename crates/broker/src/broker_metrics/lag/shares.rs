//! The lag of share groups, which is measured with that of consumer groups.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use coordinator::GroupId;
use futures_util::{StreamExt as _, stream};
use metrics::names::share_groups as names;
use metrics::{MetricsPage, SampleSubject};
use types::{PartitionIndex, TopicId};

use crate::coordinators::group::share_lag;
use crate::state::BrokerState;

/// Groups whose lag is not known by then are left out.
const MEASURING_MAX: Duration = Duration::from_millis(1500);
const CONCURRENT_GROUPS_MAX: usize = 16;

/// A share group, and the partitions to measure.
pub(super) type ShareGroupPartitions = (GroupId, Vec<(TopicId, PartitionIndex)>);

/// The lag of one share partition.
#[derive(Debug)]
pub(crate) struct MeasuredShareLag {
    group: GroupId,
    topic: Box<str>,
    partition: PartitionIndex,
    lag: i64,
}

pub(super) async fn measure(
    state: &Arc<BrokerState>,
    groups: Vec<ShareGroupPartitions>,
) -> Vec<MeasuredShareLag> {
    if groups.is_empty() {
        return Vec::new();
    }
    let reads = stream::iter(groups).map(|(group, partitions)| async move {
        let lags = share_lag::read(&state.coordinators, &group, &partitions).await;
        let image = state.core.image();
        let known = partitions
            .into_iter()
            .zip(lags)
            .filter_map(|((topic_id, partition), lag)| {
                Some(MeasuredShareLag {
                    group: Arc::clone(&group),
                    topic: image.topic_by_id(topic_id)?.name().to_string().into(),
                    partition,
                    lag: Some(lag.ok()?.lag).filter(|lag| *lag >= 0)?,
                })
            });
        known.collect::<Vec<_>>()
    });
    let reads = reads.buffer_unordered(CONCURRENT_GROUPS_MAX);
    reads
        .take_until(tokio::time::sleep(MEASURING_MAX))
        .concat()
        .await
}

/// Returns the number of partitions that it has written for each group.
pub(super) fn write<'a>(
    page: &mut MetricsPage<'_>,
    lags: &'a [MeasuredShareLag],
) -> HashMap<&'a str, usize> {
    let visible: Vec<_> = (lags.iter())
        .filter(|lag| {
            page.may_see(SampleSubject::Group(&lag.group))
                && page.may_see(SampleSubject::Topic(&lag.topic))
        })
        .collect();
    let mut samples = page.family(&names::LAG);
    let mut counts = HashMap::new();
    for lag in visible {
        *counts.entry(&*lag.group).or_default() += 1;
        samples.add(
            &[
                (&*lag.group).into(),
                (&*lag.topic).into(),
                lag.partition.into(),
            ],
            lag.lag,
        );
    }
    counts
}
