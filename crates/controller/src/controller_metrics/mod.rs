//! The controller's metrics for `/metrics`.

mod balancer;
mod decision_counts;

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use metadata::MetadataImage;
use metrics::names::{controller as names, quorum};
use metrics::{
    Counter, DurationHistogram, HistogramSnapshot, MetricsPage, MetricsSource, SampleWindow, real,
};
use types::{Clock, NodeId};

use crate::quorum::{QuorumNode, QuorumNodeView};
use balancer::BalancerMetrics;
use decision_counts::DecisionCounts;

/// The metrics of one controller, shared between tasks.
pub(crate) struct ControllerMetrics {
    quorum: Arc<QuorumNode>,
    clock: Arc<dyn Clock>,
    elections: Counter,
    unclean_elections: Counter,
    fencings: Counter,
    pub(crate) balancer: BalancerMetrics,
    commits: DurationHistogram,
    /// The commits, and the number of entries received.
    lately: SampleWindow<(HistogramSnapshot, u64)>,
}

impl ControllerMetrics {
    pub(crate) fn new(quorum: Arc<QuorumNode>, clock: Arc<dyn Clock>) -> Self {
        Self {
            quorum,
            lately: SampleWindow::new(clock.monotonic(), Default::default()),
            clock,
            elections: Counter::default(),
            unclean_elections: Counter::default(),
            fencings: Counter::default(),
            balancer: BalancerMetrics::default(),
            commits: DurationHistogram::new(),
        }
    }

    /// An entry of this controller is committed. Takes time in proportion to what differs between the images.
    pub(crate) fn on_committed(
        &self,
        took: Duration,
        entry: Bytes,
        (before, after): (&MetadataImage, &MetadataImage),
    ) {
        // The state machine has decoded the same bytes.
        let records = rpc::batch::decode(entry).unwrap_or_default();
        let outcome = DecisionCounts::of_records(before, &records).with_images(before, after);
        self.commits.record(took);
        self.elections.add_len(outcome.elections);
        self.unclean_elections.add_len(outcome.unclean_elections);
        self.fencings.add_len(outcome.fencings);
    }

    fn write_log(&self, page: &mut MetricsPage<'_>) {
        let exchanged = self.quorum.exchanged();
        page.one(&quorum::BYTES_IN, exchanged.bytes_received.get());
        page.one(&quorum::BYTES_OUT, exchanged.bytes_sent.get());
        page.one(&quorum::REQUESTS, exchanged.requests_sent.get());
        page.one(&quorum::RESPONSES, exchanged.responses_received.get());
        let present = (self.commits.get(), exchanged.entries_received.get());
        let (span, earlier) = self.lately.earlier(self.clock.monotonic(), &present);
        let span_s = span.as_secs_f64().max(1.0);
        let commits = present.0.since(&earlier.0);
        let mean_ms = 1000.0 * commits.sum().as_secs_f64() / real(commits.count().max(1));
        let received = present.1.saturating_sub(earlier.1);
        page.one(&quorum::COMMIT_LATENCY, mean_ms);
        page.one(&quorum::APPEND_RATE, real(commits.count()) / span_s);
        page.one(&quorum::FETCH_RATE, real(received) / span_s);
        let mut samples = page.family(&quorum::COMMIT_TIME);
        samples.add_durations(&[], &present.0);
    }

    fn write_voters(&self, page: &mut MetricsPage<'_>, view: &QuorumNodeView) {
        let mut voters = self.quorum.members();
        voters.retain(|member| member.is_voter);
        let majority = voters.len() / 2 + 1;
        let alive_count = view.voters.iter().filter(|(_, is_alive)| *is_alive).count();
        page.one(&quorum::VOTERS, voters.len());
        page.one(&quorum::VOTERS_ALIVE, alive_count);
        page.one(&quorum::MARGIN, alive_count.saturating_sub(majority));
        let mut samples = page.family(&quorum::VOTER_LAG);
        for voter in voters {
            if let Some(end) = voter.log_end_offset {
                let lag = (view.log_end_offset - end).max(0);
                samples.add(&[voter.node_id.0.into()], lag);
            }
        }
    }
}

impl MetricsSource for ControllerMetrics {
    fn write(&self, page: &mut MetricsPage<'_>) {
        let (view, image) = (self.quorum.view(), self.quorum.published().image());
        let leads = self.quorum.leadership().is_self;
        let own = self.quorum.node_id();
        let is_active = leads && image.controller().is_some_and(|it| it.node_id == own);
        page.one(&names::ACTIVE, is_active);
        match is_active {
            true => write_cluster(page, &image),
            false => write_cluster(page, &MetadataImage::empty()),
        }
        page.one(&names::ELECTIONS, self.elections.get());
        page.one(&names::UNCLEAN_ELECTIONS, self.unclean_elections.get());
        page.one(&names::FENCINGS, self.fencings.get());
        self.balancer.write(page, is_active.then_some(&*image));

        page.family(&quorum::STATE).add(&[view.state.into()], true);
        page.one(&quorum::LEADER, view.leader.unwrap_or(NodeId::NONE).0);
        page.one(&quorum::VOTE, view.vote.unwrap_or(NodeId::NONE).0);
        page.one(&quorum::EPOCH, view.term);
        page.one(&quorum::HIGH_WATERMARK, image.offset() + 1);
        page.one(&quorum::LOG_END, view.log_end_offset);
        self.write_log(page);
        if leads {
            self.write_voters(page, &view);
        }
    }
}

fn write_cluster(page: &mut MetricsPage<'_>, image: &MetadataImage) {
    let fenced_count = image.brokers().filter(|broker| broker.fenced).count();
    page.one(&names::FENCED, fenced_count);
    page.one(&names::BROKERS, image.brokers().count() - fenced_count);
    let mut samples = page.family(&names::BROKER_STATE);
    for broker in image.brokers() {
        let state = match (broker.fenced, broker.in_controlled_shutdown) {
            (true, _) => 10,
            (false, true) => 20,
            (false, false) => 30,
        };
        samples.add(&[broker.id.0.into()], state);
    }
    let offline_count = image.offline_partitions().count();
    let imbalance_count = offline_count + image.imbalanced_count();
    page.one(&names::TOPICS, image.topic_count());
    page.one(&names::PARTITIONS, image.partition_count());
    page.one(&names::OFFLINE, offline_count);
    page.one(&names::IMBALANCE, imbalance_count);
}
