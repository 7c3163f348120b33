//! Reads the record at an offset.

use std::sync::Arc;

use client::consumer::{ConsumerRecord, FetchedBatch, SliceRequest};
use client::metadata::Topic;
use client::{Error, IsolationLevel};
use inspect::survey::ClusterSurvey;
use inspect::topics::chosen;
use types::{ErrorCode, Offset, PartitionIndex};

use super::{DECOMPRESSED_BYTES_MAX, FETCH_WITHIN, fetch_slices};
use crate::{ApiError, Result};

/// While a record is downloaded from tiered storage, each attempt waits for half a second and ends in a storage error.
const ATTEMPTS_MAX: u32 = 8;

/// The record, also if its transaction is open or was aborted.
///
/// # Errors
/// There is no such record, or it cannot be read.
pub(crate) async fn read_one(
    survey: &ClusterSurvey,
    topic: &Arc<Topic>,
    partition: PartitionIndex,
    offset: Offset,
) -> Result<ConsumerRecord> {
    chosen(topic, Some(&[partition]))?;
    let place = format!("{}-{partition}", topic.name);
    let gone = || ApiError::not_found(format!("{place} has no record at offset {offset}"));
    let Some(led) = topic.partition(partition).filter(|it| it.has_leader()) else {
        let code = ErrorCode::LeaderNotAvailable.to_wire();
        return Err(Error::refused(code, None, format!("fetch {place}")).into());
    };
    // The first batch comes whatever its size.
    let asked = [SliceRequest {
        topic: Arc::clone(topic),
        partition,
        offset,
        bytes_max: 1,
    }];
    let client = survey.admin().client();
    let call = async {
        let mut attempts = 1..ATTEMPTS_MAX;
        loop {
            let outcome = fetch_slices(
                client,
                led.leader,
                &asked,
                IsolationLevel::ReadUncommitted,
                1,
            )
            .await?;
            let code = outcome
                .slices
                .first()
                .and_then(|(_, slice)| slice.as_ref().err()?.code());
            if code != Some(ErrorCode::KafkaStorageError) || attempts.next().is_none() {
                return Ok(outcome);
            }
        }
    };
    let mut outcome = survey.ask(led.leader, FETCH_WITHIN, call).await?;
    let slice = match outcome.slices.pop() {
        Some((_, Err(error))) if error.code() == Some(ErrorCode::OffsetOutOfRange) => {
            return Err(gone());
        }
        Some((_, slice)) => slice?,
        None => {
            let message = "the fetch quota is exceeded";
            return Err(ApiError::new(
                axum::http::StatusCode::TOO_MANY_REQUESTS,
                message,
            ));
        }
    };
    let found = first_from(&slice.batches, offset).await?;
    found.filter(|it| it.offset == offset).ok_or_else(gone)
}

/// The first record at or after an offset.
pub(super) async fn first_from(
    batches: &[FetchedBatch],
    offset: Offset,
) -> client::Result<Option<ConsumerRecord>> {
    for batch in batches {
        for record in batch.records(DECOMPRESSED_BYTES_MAX)? {
            let record = record?;
            tokio::task::coop::consume_budget().await;
            if record.offset >= offset {
                return Ok(Some(record));
            }
        }
    }
    Ok(None)
}
