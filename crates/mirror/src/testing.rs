//! Batches for tests.

use protocol::records::{Batch, BatchBuilder, Compression};
use types::{Offset, Uuid};

use crate::records::PositionedRecords;
use crate::topics::TopicRoute;

/// The route of a topic with one partition.
pub(crate) const fn route(is_compacted: bool, batch_bytes_max: usize) -> TopicRoute {
    TopicRoute {
        ids: (Uuid::ZERO, Uuid::ZERO),
        partition_count: 1,
        is_compacted,
        delete_retention: std::time::Duration::ZERO,
        batch_bytes_max,
        is_refused: false,
    }
}

/// A batch with these values, all of the same time.
pub(crate) fn batch(base_offset: Offset, values: &[&str]) -> Batch {
    let mut builder = BatchBuilder::new(Compression::None);
    builder.set_base_offset(base_offset);
    for value in values {
        let value = Some(value.as_bytes());
        builder.append(1, None, value, &[]).unwrap();
    }
    builder.build().unwrap()
}

/// The value of each record.
pub(crate) fn values(batches: &[Batch]) -> Vec<String> {
    let items = batches
        .iter()
        .flat_map(|batch| PositionedRecords::of(batch).unwrap());
    let text = |value: &[u8]| String::from_utf8_lossy(value).into_owned();
    items
        .map(|item| text(&item.unwrap().record.value.unwrap()))
        .collect()
}
