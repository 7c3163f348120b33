//! The broker as a source of `/metrics`.

use std::sync::Arc;
use std::time::Duration;

use metadata::MetadataImage;
use metrics::names::{limits, replicas as replica_names, requests, traffic};
use metrics::{
    LabelSet, MetricsPage, MetricsSource, SampleSubject, SampleWindow, ScrapePreparation,
};
use tokio::runtime::Handle;
use tokio::sync::watch;

use super::limit;
use super::replicas::ReplicaMetricsScan;
use super::{cluster, disks, lag, partitions, remote, share_groups, transactions};
use crate::stage::BrokerStage;
use crate::state::BrokerState;

/// Exports the metrics of one broker until it is dropped.
#[derive(Debug)]
pub(crate) struct BrokerMetricsExporter {
    state: Arc<BrokerState>,
    stage: watch::Receiver<BrokerStage>,
    /// The metrics of the runtime that serves clients.
    runtimes: Vec<Handle>,
    busy: SampleWindow<Duration>,
}

impl BrokerMetricsExporter {
    /// Adds the broker to its registry. To be called on a request thread.
    pub(crate) fn register(
        state: Arc<BrokerState>,
        stage: watch::Receiver<BrokerStage>,
    ) -> Arc<Self> {
        let runtimes = net::threads::runtimes();
        let scrape = Arc::new(Self {
            busy: SampleWindow::new(state.core.clock.monotonic(), busy_time(&runtimes)),
            state,
            stage,
            runtimes,
        });
        let source = Arc::<Self>::downgrade(&scrape);
        scrape.state.metrics.registry.add(source);
        scrape
    }

    fn write_service(&self, page: &mut MetricsPage<'_>) {
        let (state, now) = (&*self.state, self.state.core.clock.monotonic());
        // The numbers of Kafka's `BrokerState`.
        let stage = match *self.stage.borrow() {
            BrokerStage::Registering | BrokerStage::ReadingMetadata => 1,
            BrokerStage::OpeningLogs { .. } | BrokerStage::Fenced => 2,
            BrokerStage::Serving | BrokerStage::DiskFull => 3,
            BrokerStage::HandingOver => 6,
            BrokerStage::ClosingLogs => 7,
        };
        page.one(&replica_names::STATE, stage);
        page.one(&replica_names::FENCED, !state.core.is_in_service());
        let busy = busy_time(&self.runtimes);
        let (span, busy_before) = self.busy.earlier(now, &busy);
        let busy_s = busy.saturating_sub(busy_before).as_secs_f64();
        let idle = (1.0 - busy_s / span.as_secs_f64().max(1.0)).max(0.0);
        page.one(&requests::HANDLER_IDLE, idle);
        page.one(&requests::NETWORK_IDLE, idle);
        page.one(&requests::DENIED, state.audit.denied_count());
        page.one(&requests::FETCH_SESSIONS, state.fetch_sessions.len());
        let cut_short_count = state.response_budget.cut_short_count();
        page.one(&requests::FETCHES_CUT_SHORT, cut_short_count);
        state.metrics.requests.write(page, now);
        let mut budgets = vec![
            ("responses", state.response_budget.used_and_limit_bytes()),
            (
                "replication",
                state.replication.tail_budget.used_and_limit_bytes(),
            ),
            ("events", state.core.events.used_and_limit_bytes()),
        ];
        if let Some(objects) = &state.replication.objects {
            budgets.push(("replication_objects", objects.used_and_limit_bytes()));
        }
        state.metrics.listeners.write(page, &budgets);
        page.one(&limits::EVENTS_DROPPED, state.core.events.dropped_count());
    }
}

/// Every broker exports the demotion, because the one that exports the cluster-wide metrics may be the sick one. A broker
/// without a lease names nobody, because its metadata may be stale.
fn write_demoted(state: &BrokerState, page: &mut MetricsPage<'_>, image: &MetadataImage) {
    let has_lease = state
        .core
        .lease
        .is_valid(&*state.core.clock, &state.core.metadata_cache);
    let mut samples = page.family(&replica_names::DEMOTED);
    let mut demoted = image.demoted().filter(|_| has_lease).peekable();
    if demoted.peek().is_none() {
        samples.add(&[], false);
    }
    for (broker, cause) in demoted {
        samples.add(&[broker.0.into(), cause.code().into()], true);
    }
}

/// How long a request thread has worked, on average.
fn busy_time(runtimes: &[Handle]) -> Duration {
    let times = runtimes
        .iter()
        .map(|runtime| runtime.metrics().worker_total_busy_duration(0));
    times.sum::<Duration>() / u32::try_from(runtimes.len()).unwrap_or(u32::MAX)
}

impl MetricsSource for BrokerMetricsExporter {
    fn prepare(&self) -> Option<ScrapePreparation> {
        let state = Arc::clone(&self.state);
        Some(Box::pin(async move { drop(lag::measure(&state).await) }))
    }

    fn write(&self, page: &mut MetricsPage<'_>) {
        let state = &*self.state;
        let image = Arc::clone(&state.core.image());
        let topics_max = limit(state.core.config.metrics.topics_max);
        let partitions_max = limit(state.core.config.metrics.partitions_max);
        self.write_service(page);
        page.one(&replica_names::METADATA_OFFSET, image.offset());
        write_demoted(state, page, &image);

        let tells_of_cluster = cluster::is_exported_here(state, &image);
        let census = ReplicaMetricsScan::take(state, &image, tells_of_cluster);
        census.write(state, page);
        transactions::write(state, page, &census.partitions);
        disks::write(state, page, &census);
        remote::write(state, page, topics_max);
        let mut topic_count = census.topics.len();
        if tells_of_cluster {
            cluster::write(page, &image, topics_max);
            topic_count = image.topic_count();
        }
        let mut topics = Vec::new();
        for (topic, traffic) in census.topics.iter().take(topics_max) {
            let name: &str = topic.name();
            if page.may_see(SampleSubject::Topic(name)) {
                topics.push((LabelSet::of(&traffic::BYTES_IN, &[name.into()]), &**traffic));
            }
        }
        state.core.partitions.traffic().write(page, &topics);
        state.core.zones.traffic.write(page);
        let (shown, rest) = census
            .partitions
            .split_at(partitions_max.min(census.partitions.len()));
        let has_lease = state
            .core
            .lease
            .is_valid(&*state.core.clock, &state.core.metadata_cache);
        partitions::write(page, shown, has_lease);

        let share_partitions_left_out = share_groups::write(&state.shares, page, partitions_max);

        let mut left_out = vec![
            (
                "raudal.metrics.topics.max",
                topic_count.saturating_sub(topics_max),
            ),
            (
                "raudal.metrics.partitions.max",
                rest.len() + share_partitions_left_out,
            ),
        ];
        if let Some(measurement) = state.metrics.lags.fresh(state.core.clock.monotonic()) {
            lag::write(page, &measurement);
            left_out.push(("raudal.metrics.groups.max", measurement.groups_left_out));
            left_out.push(("raudal.metrics.offsets.max", measurement.offsets_left_out));
        }
        let mut samples = page.family(&limits::LEFT_OUT);
        for (key, count) in left_out {
            samples.add(&[key.into()], count);
        }
    }
}
