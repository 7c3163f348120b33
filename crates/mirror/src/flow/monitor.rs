//! The state of a flow in this process, for metrics and for the status record.

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::sleep;

use crate::flow_state::FlowState;
use crate::{ClusterPair, FlowNoticeListener, status, topics};

const LAG_INTERVAL: Duration = Duration::from_secs(5);

/// A snapshot of a flow in this process.
#[derive(Clone, Copy, Debug)]
pub struct FlowMetrics {
    /// Whether this process copies the flow.
    pub is_active: bool,
    /// Offsets that are not copied yet; `None` on standby, or if a source partition did not respond.
    pub lag: Option<i64>,
    /// Records that this process has copied since it started.
    pub record_count: u64,
    /// Partitions whose copying keeps failing.
    pub stalled_count: usize,
    /// Other tasks that keep failing.
    pub problem_count: usize,
}

/// Observes one flow while this process gains and loses it.
pub struct FlowMonitor {
    pub(super) listener: FlowNoticeListener,
    /// Holds the problems of connecting and of heartbeats, which outlast a turn.
    pub(super) log: FlowState,
    state: Mutex<MonitorState>,
}

#[derive(Default)]
struct MonitorState {
    /// `None` unless this process copies the flow.
    active: Option<(ClusterPair, Arc<FlowState>)>,
    lag: Option<i64>,
    /// Records of the turns that have ended.
    earlier_record_count: u64,
}

impl FlowMonitor {
    /// A monitor for a flow whose notes go to `listener`.
    #[must_use]
    pub fn new(listener: FlowNoticeListener) -> Self {
        Self {
            log: FlowState::new(Arc::clone(&listener)),
            listener,
            state: Mutex::default(),
        }
    }

    /// The current values. Sends no request.
    #[must_use]
    pub fn metrics(&self) -> FlowMetrics {
        let problem_count = self.problems().len();
        let state = self.state.lock();
        let flow_state = state.active.as_ref().map(|(_, flow_state)| &**flow_state);
        FlowMetrics {
            is_active: flow_state.is_some(),
            lag: flow_state.and(state.lag),
            record_count: state.earlier_record_count
                + flow_state.map_or(0, FlowState::record_count),
            stalled_count: flow_state.map_or(0, FlowState::stalled_count),
            problem_count,
        }
    }

    /// Keeps [`FlowMetrics::lag`] up to date for as long as it is polled.
    pub async fn measure_lag(&self) -> Infallible {
        loop {
            let active = self.state.lock().active.clone();
            let lag = match active {
                Some((pair, flow_state)) => Box::pin(lag(&pair, &flow_state)).await,
                None => None,
            };
            self.state.lock().lag = lag;
            sleep(LAG_INTERVAL).await;
        }
    }

    /// The last error of each task that keeps failing.
    pub(super) fn problems(&self) -> BTreeMap<String, String> {
        let mut problems = self.log.lasting_problems();
        if let Some((_, flow_state)) = &self.state.lock().active {
            problems.extend(flow_state.lasting_problems());
        }
        problems
    }

    pub(super) fn on_started(&self, pair: &ClusterPair, flow_state: &Arc<FlowState>) {
        self.state.lock().active = Some((pair.clone(), Arc::clone(flow_state)));
    }

    pub(super) fn on_stopped(&self) {
        let mut state = self.state.lock();
        if let Some((_, flow_state)) = state.active.take() {
            state.earlier_record_count += flow_state.record_count();
        }
    }
}

impl fmt::Debug for FlowMonitor {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("FlowMonitor").field(&self.metrics()).finish()
    }
}

async fn lag(pair: &ClusterPair, flow_state: &FlowState) -> Option<i64> {
    let listed = topics::list(pair).await.ok()?;
    let partitions = status::source_partitions(pair, &listed).await.ok()?;
    let lags = partitions
        .iter()
        .map(|source| source.lag(flow_state.known_end(&source.partition)));
    lags.sum()
}
