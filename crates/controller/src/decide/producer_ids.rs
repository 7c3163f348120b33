//! Allocates blocks of producer ids. Each id is given out only once.

use std::ops::Range;

use metadata::{MetadataImage, v1};
use rand::RngExt as _;
use rpc::ProducerIdBlock;
use types::{BrokerEpoch, NodeId, ProducerId};

use super::ControllerResult;
use super::liveness::{BrokerHeartbeatError, registered_as};

/// The number of ids in a block.
pub const BLOCK_LEN: i32 = 1000;

/// A cluster whose ids are below this range continues at a random block within it.
///
/// A producer that follows a failover keeps its id, and if the new cluster had given that to another producer, it would drop
/// batches as duplicates. Kafka counts from 0 and stays below the range. A restore continues above it, at the microseconds
/// since 1970, and JSON parsers read such numbers exactly.
const FIRST_IDS: Range<i64> = 1 << 40..1 << 50;

/// Decides to give the next block to a broker. A block that does not reach the broker is lost, and not given out
/// again. There are nine quintillion ids. After them the same block would be given out again, which replay refuses.
///
/// # Errors
/// The broker is not registered with that epoch.
pub fn allocate_producer_ids(
    image: &MetadataImage,
    random: &mut dyn rand::Rng,
    broker: NodeId,
    epoch: BrokerEpoch,
) -> Result<ControllerResult<ProducerIdBlock>, BrokerHeartbeatError> {
    registered_as(image, broker, epoch)?;
    let mut first = image.next_producer_id();
    if first < FIRST_IDS.start {
        let len = i64::from(BLOCK_LEN);
        first = (random.random_range(FIRST_IDS) / len + 1) * len;
    }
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
