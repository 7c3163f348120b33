//! Transaction metrics.

use std::time::Duration;

use coordinator::transaction::TransactionPhase;
use metrics::MetricsPage;
use metrics::names::transactions as names;

use super::replicas::ScannedReplica;
use crate::state::BrokerState;

/// How long after the maximum timeout an open transaction counts as late, as in Kafka.
const LATE_AFTER: Duration = Duration::from_mins(5);

pub(super) fn write(
    state: &BrokerState,
    page: &mut MetricsPage<'_>,
    partitions: &[ScannedReplica<'_>],
) {
    let mut counts = TransactionPhase::ALL.map(|phase| (phase, 0_usize));
    // Ids that are still being loaded are left out.
    let _is_whole = state
        .coordinators
        .transactions
        .for_each(|_id, transaction| {
            if let Some((_, count)) = counts
                .iter_mut()
                .find(|(phase, _)| *phase == transaction.phase)
            {
                *count += 1;
            }
        });
    let mut samples = page.family(&names::IDS);
    for (phase, count) in counts {
        samples.add(&[phase.name().into()], count);
    }
    page.one(
        &names::TIMED_OUT,
        state.coordinators.transactions.timed_out_count(),
    );

    let now_ms = state.core.clock.wall_ms();
    let led = partitions.iter().filter(|it| it.high_watermark.is_some());
    let began = led.filter_map(|it| it.log?.oldest_transaction_ms);
    let ages = began
        .map(|ms| Duration::from_millis(u64::try_from(now_ms.saturating_sub(ms)).unwrap_or(0)));
    let late_after = state.core.config.transactions.transaction_max_timeout + LATE_AFTER;
    page.one(
        &names::OLDEST,
        ages.clone().max().unwrap_or_default().as_secs_f64(),
    );
    page.one(&names::LATE, ages.filter(|age| *age > late_after).count());
}
