//! Allocates blocks of producer ids. Each id is given out only once.

use metadata::{MetadataImage, v1};
use rpc::ProducerIdBlock;
use types::{BrokerEpoch, NodeId, ProducerId};

use super::ControllerResult;
use super::liveness::{BrokerHeartbeatError, registered_as};

/// The number of ids in a block.
pub const BLOCK_LEN: i32 = 1000;

/// Decides to give the next block to a broker. A block that does not reach the broker is lost, and not given out
/// again. There are nine quintillion ids. After them the same block would be given out again, which replay refuses.
///
/// # Errors
/// The broker is not registered with that epoch.
pub fn allocate_producer_ids(
    image: &MetadataImage,
    broker: NodeId,
    epoch: BrokerEpoch,
) -> Result<ControllerResult<ProducerIdBlock>, BrokerHeartbeatError> {
    registered_as(image, broker, epoch)?;
    let first = image.next_producer_id();
    let record = v1::ProducerIdBlock {
        broker_id: broker.0,
        broker_epoch: epoch.0,
        next_producer_id: first.saturating_add(i64::from(BLOCK_LEN)),
    };
    Ok(ControllerResult {
        records: vec![record.into()],
        response: ProducerIdBlock {
            first: ProducerId(first),
            count: BLOCK_LEN,
        },
    })
}
