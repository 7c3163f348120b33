//! Restarts the servers that exit, as a service manager does.

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::convert::Infallible;
use std::time::Duration;

use tokio::time::sleep;

use crate::cluster::SimCluster;
use crate::node::SimulatedNode;
use crate::violation::check;

const CHECK_INTERVAL: Duration = Duration::from_millis(250);

#[derive(Debug)]
pub(super) struct NodeSupervisor<'a> {
    cluster: &'a SimCluster,
    /// A node's ID appears once for each fault that keeps it down.
    kept_down: RefCell<Vec<i32>>,
    may_fail: RefCell<BTreeSet<i32>>,
}

impl<'a> NodeSupervisor<'a> {
    pub(super) fn new(cluster: &'a SimCluster) -> Self {
        Self {
            cluster,
            kept_down: RefCell::default(),
            may_fail: RefCell::default(),
        }
    }

    pub(super) async fn run(&self) -> Infallible {
        loop {
            sleep(CHECK_INTERVAL).await;
            self.cluster
                .nodes
                .iter()
                .for_each(|node| self.maybe_restart(node));
        }
    }

    /// Does not restart the node until `outage` is complete.
    pub(super) async fn keep_down(&self, node: &SimulatedNode, outage: impl Future<Output = ()>) {
        self.kept_down.borrow_mut().push(node.id);
        outage.await;
        self.kept_down
            .borrow_mut()
            .extract_if(.., |id| *id == node.id)
            .next();
        self.maybe_restart(node);
    }

    /// Allows the node's current process to exit with an error, which is otherwise a violation.
    pub(super) fn allow_failure(&self, node: &SimulatedNode) {
        self.may_fail.borrow_mut().insert(node.id);
    }

    fn maybe_restart(&self, node: &SimulatedNode) {
        if node.process().is_some() || self.kept_down.borrow().contains(&node.id) {
            return;
        }
        let may_fail = self.may_fail.borrow_mut().remove(&node.id) || node.has_failed_replay();
        if let Some(error) = node.exit_error() {
            check!("no-exit", may_fail, "node {} has exited: {error}", node.id);
        }
        node.start();
    }
}
