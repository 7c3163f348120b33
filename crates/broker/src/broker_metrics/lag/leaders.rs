//! The coordinator's side of a lag measurement: queries all leaders concurrently.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;
use rpc::lag::{End, LagPosition};
use rpc::replication::IncarnationToken;
use tokio::time::timeout;
use tracing::debug;
use types::NodeId;

use super::leader;
use super::{LagMeasurement, MeasuredPartitionLag};
use crate::peers::address_of;
use crate::state::BrokerState;

/// How long a leader may take. A scrape waits 2 s for the whole measurement.
const ANSWER_MAX: Duration = Duration::from_millis(1500);

/// Fills in the high watermarks and timestamps from the leaders.
///
/// # Cancel safety
/// Cancel-safe.
pub(super) async fn ask(state: &Arc<BrokerState>, measurement: &mut LagMeasurement) {
    let mut by_leader = BTreeMap::<NodeId, Vec<&mut MeasuredPartitionLag>>::new();
    for behind in measurement.groups.iter_mut().flat_map(|it| &mut it.offsets) {
        if let Some(leader) = behind.leader {
            by_leader.entry(leader).or_default().push(behind);
        }
    }
    let asking = by_leader.into_iter();
    join_all(asking.map(|(leader, offsets)| fill_in(state, leader, offsets))).await;
}

async fn fill_in(
    state: &Arc<BrokerState>,
    leader: NodeId,
    offsets: Vec<&mut MeasuredPartitionLag>,
) {
    let mut positions = Vec::with_capacity(offsets.len());
    for behind in &offsets {
        positions.push(LagPosition {
            topic_id: behind.position.topic_id,
            partition: behind.position.partition,
            offset: behind.position.offset,
            wants_timestamp: behind.timestamp_ms.is_none(),
        });
    }
    let answer = timeout(ANSWER_MAX, ends(state, leader, positions)).await;
    match answer.unwrap_or_else(|elapsed| Err(elapsed.to_string())) {
        Ok(ends) => {
            for (behind, end) in offsets.into_iter().zip(ends) {
                behind.high_watermark = end.high_watermark;
                behind.timestamp_ms = behind.timestamp_ms.or(end.timestamp_ms);
            }
        }
        Err(reason) => {
            debug!(%leader, reason, "cannot measure consumer lag for a leader's partitions");
        }
    }
}

/// Uses a new connection each time, because an open one would keep an idle cluster busy with pings.
async fn ends(
    state: &Arc<BrokerState>,
    leader: NodeId,
    positions: Vec<LagPosition>,
) -> Result<Vec<End>, String> {
    if leader == state.core.node_id() {
        return Ok(leader::ends(Arc::clone(state), positions).await);
    }
    let broker = state.core.image().broker(leader).cloned();
    let broker = broker.ok_or("it is not registered")?;
    let address = address_of(&broker, &state.core.config.listeners.inter_broker_name);
    let connector = state
        .core
        .dialler
        .to(address.ok_or("it has no inter-broker listener")?);
    rpc::lag::ask(
        &connector,
        IncarnationToken::of(broker.incarnation),
        &positions,
    )
    .await
}
