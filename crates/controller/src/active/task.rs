//! The deciding task. Waits until this node leads the quorum, then decides requests.

use std::ops::ControlFlow;
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::watch;
use tokio_util::sync::{CancellationToken, DropGuard};
use tokio_util::task::TaskTracker;
use types::Clock;

use super::balancer::BalancerRuntime;
use super::engine::{ControllerEngine, EngineConfig};
use super::event::ControllerRequestError;
use super::mailbox::{ControllerMailbox, MailboxReceiver};
use crate::controller_metrics::ControllerMetrics;
use crate::quorum::{LeadershipWatch, QuorumNode};
use crate::session::SelfCheck;

/// The configuration of the deciding task.
#[derive(Debug, Clone)]
pub(crate) struct ActiveConfig {
    pub(crate) engine: EngineConfig,
    /// Whether this node is the only voter. Requests then wait for its election instead of being refused.
    pub(crate) is_alone: bool,
}

/// The deciding task. Carries out on the quorum what the engine decides.
pub(crate) struct ActiveTask {
    pub(super) quorum: Arc<QuorumNode>,
    pub(super) config: ActiveConfig,
    pub(super) clock: Arc<dyn Clock>,
    pub(super) engine: ControllerEngine,
    pub(crate) controller_metrics: Arc<ControllerMetrics>,
    pub(crate) balancer: Arc<BalancerRuntime>,
    pub(super) mailbox: MailboxReceiver,
    /// Takes the results of the task's own checks.
    pub(super) own_mailbox: ControllerMailbox,
    pub(super) leadership: LeadershipWatch,
    pub(super) self_check: Arc<SelfCheck>,
    pub(super) checks: TaskTracker,
    /// How long the first commit of this term took.
    pub(super) activation_time: Duration,
    pub(super) stop: CancellationToken,
    /// Why the controller cannot continue.
    pub(super) failure: watch::Sender<Option<String>>,
}

impl ActiveTask {
    pub(crate) fn new(
        quorum: Arc<QuorumNode>,
        config: ActiveConfig,
        clock: Arc<dyn Clock>,
        (own_mailbox, mailbox): (ControllerMailbox, MailboxReceiver),
        stop: CancellationToken,
        failure: watch::Sender<Option<String>>,
    ) -> Self {
        let now = clock.monotonic();
        let engine_config = config.engine.clone();
        let controller_metrics = Arc::new(ControllerMetrics::new(
            Arc::clone(&quorum),
            Arc::clone(&clock),
        ));
        let balancer = BalancerRuntime::new(
            Arc::clone(&quorum),
            own_mailbox.clone(),
            Arc::clone(&clock),
            Arc::clone(&controller_metrics),
            engine_config.settings.file.clone(),
        );
        Self {
            leadership: quorum.watch_leadership(),
            engine: ControllerEngine::new(quorum.node_id(), engine_config, rand::random(), now),
            self_check: Arc::new(SelfCheck::new(Arc::clone(&clock))),
            controller_metrics,
            balancer: Arc::new(balancer),
            quorum,
            config,
            clock,
            mailbox,
            own_mailbox,
            checks: TaskTracker::new(),
            activation_time: Duration::ZERO,
            stop,
            failure,
        }
    }

    /// Runs until the controller stops.
    pub(crate) async fn run(mut self) {
        while !self.stop.is_cancelled() {
            let leadership = self.leadership.current();
            if leadership.is_self {
                self.lead_in_term(leadership.term).await;
            } else {
                let holds = self.config.is_alone && leadership.leader.is_none();
                if self.stand_by(holds).await.is_break() {
                    break;
                }
            }
        }
        self.mailbox.close();
        self.checks.close();
        self.checks.wait().await;
    }

    /// Detects while the guard lives whether this process was suspended. Only needed while this controller decides
    /// which brokers to fence.
    pub(super) fn start_self_check(&self) -> DropGuard {
        self.self_check.begin();
        let (check, quorum) = (Arc::clone(&self.self_check), Arc::clone(&self.quorum));
        let stop = self.stop.child_token();
        let guard = stop.clone().drop_guard();
        self.checks.spawn(async move {
            let beating = check.run(|| quorum.next_beat());
            stop.run_until_cancelled(beating).await
        });
        guard
    }

    /// Runs the balancer's rounds while the guard lives.
    pub(super) fn start_balancer(&self) -> DropGuard {
        let rounds = Arc::clone(&self.balancer).run_rounds(self.balancer.begin_term());
        let stop = self.stop.child_token();
        self.checks
            .spawn(stop.clone().run_until_cancelled_owned(rounds));
        stop.drop_guard()
    }

    /// Handles one event while this node does not lead.
    async fn stand_by(&mut self, holds_requests: bool) -> ControlFlow<()> {
        tokio::select! {
            () = self.stop.cancelled() => ControlFlow::Break(()),
            () = self.leadership.changed() => ControlFlow::Continue(()),
            message = self.mailbox.recv(), if !holds_requests => match message {
                Some(message) => {
                    message.refuse(ControllerRequestError::NotActive);
                    ControlFlow::Continue(())
                }
                None => ControlFlow::Break(()),
            },
        }
    }

    /// Refuses all requests, because this node cannot continue.
    pub(super) async fn refuse_until_stopped(&mut self) {
        loop {
            tokio::select! {
                () = self.stop.cancelled() => return,
                message = self.mailbox.recv() => match message {
                    Some(message) => message.refuse(ControllerRequestError::NotActive),
                    None => return,
                },
            }
        }
    }
}
