//! The mirror that runs inside a node that has `raudal.mirror.*` keys.
//!
//! It is a client of both clusters, on a thread of its own: packing and comparing records must not delay the broker's
//! requests. Every node with the keys stands by, and one of them copies.

use std::sync::{Arc, Once};

use config::server::ServerConfig;
use futures_util::future::join_all;
use metrics::names::mirror as names;
use metrics::{MetricFamily, MetricsPage, MetricsRegistry, MetricsSource, SampleValue};
use mirror::flow::{FlowMetrics, FlowMonitor};
use mirror::settings::{FlowConfig, MirrorSettings};
use mirror::{FlowNotice, FlowNoticeListener};
use rpc::ControllerClient;
use tokio::runtime::Builder;
use tokio::sync::oneshot;
use tokio_util::sync::{CancellationToken, DropGuard};
use tracing::{info, warn};

use crate::failure::FatalError;
use crate::host_environment::HostEnvironment;
use crate::quorum::first_image;

/// The node's mirror, if it has one.
pub(crate) fn settings(config: &ServerConfig) -> Result<Option<MirrorSettings>, FatalError> {
    let read = MirrorSettings::of_node(&config.properties, &HostEnvironment);
    read.map_err(|wrong| FatalError::Config(wrong.to_string()))
}

/// Waits while the cluster may be the rehearsal of a restore, whose mirror would act on the same clusters as the original's.
pub(crate) async fn wait_for_take_over(
    config: &ServerConfig,
    controllers: &ControllerClient,
) -> Result<(), FatalError> {
    if config.remote.is_none() {
        return Ok(());
    }
    let warning = Once::new();
    let taken_over = first_image(controllers, |image| {
        let is_pending = (image.remote_generation())
            .is_some_and(|own| !own.ancestors.is_empty() && !own.owns_ancestors);
        if is_pending {
            warning.call_once(|| {
                warn!("mirror: a restored cluster mirrors only after `kcli remote take-over`");
            });
        }
        image.cluster_id().is_some() && !is_pending
    });
    (taken_over.await).map_err(|error| FatalError::Cluster(error.to_string()))?;
    if warning.is_completed() {
        info!("mirror: starting, because this cluster has taken over");
    }
    Ok(())
}

/// The running mirror flows. They stop when this value is dropped.
#[derive(Debug)]
pub(crate) struct EmbeddedMirror {
    stop: DropGuard,
    /// Closed when the flows have ended.
    ended: oneshot::Receiver<()>,
}

impl EmbeddedMirror {
    pub(crate) fn start(
        settings: MirrorSettings,
        metrics: &MetricsRegistry,
    ) -> Result<Self, FatalError> {
        for note in &settings.notes {
            warn!("mirror: {note}");
        }
        let no_thread = |error| FatalError::Other(format!("cannot start threads: {error}"));
        let runtime = Builder::new_current_thread().enable_all().build();
        let runtime = runtime.map_err(no_thread)?;
        let (stop, (running, ended)) = (CancellationToken::new(), oneshot::channel());
        let monitored = settings.flows.into_iter().map(|flow| {
            let monitor = FlowMonitor::new(to_log(&flow));
            (flow, monitor)
        });
        let flows = Arc::new(MonitoredFlows(monitored.collect()));
        metrics.add(Arc::downgrade(
            &(Arc::clone(&flows) as Arc<dyn MetricsSource>),
        ));
        let stopped = stop.clone();
        let thread = std::thread::Builder::new().name("raudal-mirror".to_owned());
        let spawned = thread.spawn(move || {
            runtime.block_on(flows.run(&stopped));
            drop(running);
        });
        spawned.map_err(no_thread)?;
        let stop = stop.drop_guard();
        Ok(Self { stop, ended })
    }

    /// Lets the flows write their positions and hand over, which needs this node's broker if it is the only one.
    pub(crate) async fn stop(self) {
        drop(self.stop);
        drop(self.ended.await);
    }
}

/// The node's flows, as a source of metrics.
struct MonitoredFlows(Vec<(FlowConfig, FlowMonitor)>);

impl MonitoredFlows {
    async fn run(&self, stop: &CancellationToken) {
        let running = self.0.iter().map(|(flow, monitor)| async move {
            tokio::select! {
                () = mirror::flow::run_monitored(flow, monitor, stop) => {}
                never = monitor.measure_lag() => match never {},
            }
        });
        join_all(running).await;
    }
}

impl MetricsSource for MonitoredFlows {
    fn write(&self, page: &mut MetricsPage<'_>) {
        // A disabled flow only writes heartbeats.
        let enabled = self.0.iter().filter(|(flow, _)| flow.is_enabled);
        let flows: Vec<_> = enabled
            .map(|(flow, monitor)| (flow.name(), monitor.metrics()))
            .collect();
        let mut write = |family: &'static MetricFamily,
                         value: fn(&FlowMetrics) -> Option<SampleValue>| {
            let mut samples = page.family(family);
            for (name, metrics) in &flows {
                if let Some(value) = value(metrics) {
                    samples.add(&[name.as_str().into()], value);
                }
            }
        };
        write(&names::ACTIVE, |flow| Some(flow.is_active.into()));
        write(&names::LAG, |flow| flow.lag.map(SampleValue::from));
        write(&names::RECORDS, |flow| Some(flow.record_count.into()));
        write(&names::STALLED, |flow| Some(flow.stalled_count.into()));
        write(&names::PROBLEMS, |flow| Some(flow.problem_count.into()));
    }
}

fn to_log(flow: &FlowConfig) -> FlowNoticeListener {
    let flow = flow.name();
    Arc::new(move |note| match note {
        FlowNotice::News(text) => info!(flow, "mirror: {text}"),
        FlowNotice::Warning(text) => warn!(flow, "mirror: {text}"),
    })
}
