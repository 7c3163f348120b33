//! Runs the [`Balancer`] beside the deciding task, which only checks and records its proposals.
//!
//! ```text
//! ReportLoad ─▶ LoadTable ─┐                ┌─ rounds ──▶ proposals ─▶ mailbox ─▶ decisions
//!          committed image ┴─▶ blocking ────┤
//!                              threads      └─ queries ─▶ status, heal, what-if
//! ```

pub(super) mod decisions;
mod queries;
mod rounds;

use std::sync::Arc;

use arc_swap::ArcSwapOption;
use balance::balancer::{Balancer, BalancerInput};
use balance::load::{BrokerLoadReport, LoadReportResponse, LoadTable};
use balance::settings::BalanceSettings;
use metadata::MetadataImage;
use parking_lot::Mutex;
use tokio::sync::{Notify, Semaphore};
use types::Clock;

use super::{ControllerMailbox, ControllerRequestError};
use crate::controller_metrics::ControllerMetrics;
use crate::quorum::QuorumNode;

/// The number of queries that are computed at once. Each holds a model of all partitions.
const CONCURRENT_QUERIES_MAX: usize = 2;

/// The balancer of one controller, shared by its rounds and the control service.
pub(crate) struct BalancerRuntime {
    quorum: Arc<QuorumNode>,
    mailbox: ControllerMailbox,
    clock: Arc<dyn Clock>,
    metrics: Arc<ControllerMetrics>,
    file: config::Properties,
    query_permits: Arc<Semaphore>,
    /// Set while this controller is active.
    term: ArcSwapOption<BalancerTerm>,
}

/// The state that each term begins without.
#[derive(Default)]
pub(super) struct BalancerTerm {
    /// A round holds this lock while it plans, so queries take it only on blocking threads.
    balancer: Mutex<Balancer>,
    /// Held for one request of a report, or for a cheap clone.
    loads: Mutex<LoadTable>,
    /// Notified after a report and after a request to heal.
    changed: Notify,
}

impl BalancerRuntime {
    pub(super) fn new(
        quorum: Arc<QuorumNode>,
        mailbox: ControllerMailbox,
        clock: Arc<dyn Clock>,
        metrics: Arc<ControllerMetrics>,
        file: config::Properties,
    ) -> Self {
        Self {
            quorum,
            mailbox,
            clock,
            metrics,
            file,
            query_permits: Arc::new(Semaphore::new(CONCURRENT_QUERIES_MAX)),
            term: ArcSwapOption::empty(),
        }
    }

    /// Begins to accept reports and queries. The caller passes the result to [`Self::run_rounds`].
    pub(super) fn begin_term(&self) -> Arc<BalancerTerm> {
        let term = Arc::default();
        self.metrics.balancer.clear_plan();
        self.term.store(Some(Arc::clone(&term)));
        term
    }

    pub(super) fn end_term(&self) {
        self.term.store(None);
    }

    /// Applies one request of a broker's load report.
    pub(crate) fn on_report(
        &self,
        report: BrokerLoadReport,
    ) -> Result<LoadReportResponse, ControllerRequestError> {
        let (term, image) = (self.current_term()?, self.quorum.published().image());
        let (is_last, now) = (report.is_last, self.clock.monotonic());
        let response = term.loads.lock().on_report(&image, report, now);
        if is_last {
            term.changed.notify_one();
        }
        Ok(response)
    }

    fn current_term(&self) -> Result<Arc<BalancerTerm>, ControllerRequestError> {
        self.term
            .load_full()
            .ok_or(ControllerRequestError::NotActive)
    }

    fn settings(&self, image: &MetadataImage) -> BalanceSettings {
        BalanceSettings::of(image, |key| self.file.get(key))
    }

    /// Calls `work` with the newest reports and the committed image.
    fn with_input<T>(&self, term: &BalancerTerm, work: impl FnOnce(&BalancerInput<'_>) -> T) -> T {
        let loads = term.loads.lock().clone();
        let image = self.quorum.published().image();
        work(&BalancerInput {
            image: &image,
            loads: &loads,
            settings: &self.settings(&image),
            now: self.clock.monotonic(),
        })
    }
}
