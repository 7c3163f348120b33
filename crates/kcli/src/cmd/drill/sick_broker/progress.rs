//! The steps that both drills share, and the record of their fault.

use std::time::Duration;

use client::Admin;
use lab::cluster::LabNode;
use lab::drill::{DrillEvent, DrillEventKind, InjectedFault};

use crate::cmd::drill::cluster_state::DrillClusterState;
use crate::cmd::drill::kill::{RECOVERY_TIMEOUT, tell};
use crate::cmd::drill::recovery::are_back;
use crate::cmd::drill::session::DrillSession;
use crate::cmd::drill::victim::named;
use crate::context::CommandContext;
use crate::failure::{CommandFailure, Result};

/// How long the cluster may take for each reaction to the fault.
pub(super) const REACTION_TIMEOUT: Duration = Duration::from_secs(60);

/// A running drill. Once `injected` has an entry, a step that fails becomes part of the verdict.
pub(super) struct FaultProgress<'a> {
    pub(super) admin: &'a Admin,
    pub(super) cluster_state: &'a DrillClusterState,
    pub(super) context: &'a CommandContext,
    /// One broker, or the nodes of a rack.
    pub(super) nodes: &'a [LabNode],
    pub(super) session: DrillSession,
    pub(super) events: Vec<DrillEvent>,
    pub(super) injected: Vec<InjectedFault>,
    /// Whether the drill has to start its broker again.
    pub(super) is_stopped: bool,
}

impl FaultProgress<'_> {
    pub(super) fn node_ids(&self) -> Vec<i32> {
        self.nodes.iter().map(|node| node.id).collect()
    }

    /// Records and prints an event, and returns its time.
    pub(super) fn record(&mut self, what: DrillEventKind) -> Duration {
        let at = self.session.zero.elapsed();
        tell(&mut self.events, at, what, self.context);
        at
    }

    pub(super) fn on_injected(&mut self, node: i32, how: &'static str) {
        let at = self.record(DrillEventKind::Struck { node, how });
        self.injected.push(InjectedFault {
            node,
            how,
            at,
            restored_at: None,
        });
    }

    /// Records the event that has ended the fault of its node.
    pub(super) fn on_ended(&mut self, what: DrillEventKind) {
        let node = what.node();
        let at = self.record(what);
        if let Some(injected) = self
            .injected
            .iter_mut()
            .find(|fault| Some(fault.node) == node)
        {
            injected.restored_at = Some(at);
        }
    }

    pub(super) async fn wait_until_in_sync(&mut self) -> Result {
        self.context
            .remark("waiting until all replicas are in sync");
        let (ids, cluster) = (self.node_ids(), (self.admin, self.cluster_state));
        if are_back(
            &ids,
            RECOVERY_TIMEOUT,
            &mut self.session,
            cluster,
            self.context,
        )
        .await
        {
            return Ok(());
        }
        let message = format!("{} did not fully recover", named(&ids));
        Err(CommandFailure::failed(message))
    }
}
