//! Keeps the topics that wait for their schemas from the copier.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::watch;
use tokio::time::sleep;
use types::TopicPartition;

use crate::Error;
use crate::flow_state::FlowState;
use crate::topics::TopicRoutes;

/// The copier clears a partition's trouble when it loses the route, so the reason is reported again.
const REPORT_INTERVAL: Duration = Duration::from_secs(1);

/// Passes on the `prepared` routes that are not held up, and reports the partitions of the others as stalled.
pub(super) async fn run(
    flow_state: Arc<FlowState>,
    mut prepared: watch::Receiver<TopicRoutes>,
    admitted: watch::Sender<TopicRoutes>,
) {
    let (mut holds, mut held) = (flow_state.schema_hold.subscribe(), BTreeSet::new());
    loop {
        let hold = holds.borrow_and_update().clone();
        let mut routes = prepared.borrow_and_update().clone();
        let mut released = std::mem::take(&mut held);
        routes.retain(|topic, route| {
            let Some(reason) = hold.reason(topic) else {
                return true;
            };
            let error = Error::State(reason.clone());
            for index in 0..route.partition_count {
                let partition = TopicPartition::new(Arc::clone(topic), index);
                flow_state.track(&partition, |copy_state| copy_state.on_failure(&error));
                released.remove(&partition);
                held.insert(partition);
            }
            false
        });
        for partition in &released {
            flow_state.on_route_changed(partition);
        }
        admitted.send_if_modified(|known| std::mem::replace(known, routes) != *known);
        tokio::select! {
            Ok(()) = prepared.changed() => {}
            Ok(()) = holds.changed() => {}
            () = sleep(REPORT_INTERVAL), if !held.is_empty() => {}
            else => return,
        }
    }
}
