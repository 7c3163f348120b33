//! Records to send, and their results.

use std::sync::{Arc, OnceLock};

use bytes::Bytes;
use protocol::records::RecordHeader;
use tokio::sync::Notify;
use tokio::time::Instant;
use types::{Offset, PartitionIndex, TimestampMs, TopicPartition};

use crate::{Error, Result};

/// A record to send.
#[derive(Debug, Clone, Default)]
#[doc(alias = "ProducerRecord")]
pub struct Record {
    /// The topic.
    pub topic: Arc<str>,
    /// The partition. `None`: the key decides.
    pub partition: Option<PartitionIndex>,
    /// The key. Records with the same key go to the same partition.
    pub key: Option<Bytes>,
    /// The value. `None` deletes the key in a compacted topic.
    pub value: Option<Bytes>,
    /// Headers, in order; names may repeat.
    pub headers: Vec<RecordHeader>,
    /// The record's timestamp; `None` for the current time.
    pub timestamp_ms: Option<TimestampMs>,
}

/// Where a record was written.
#[derive(Debug, Clone, PartialEq, Eq)]
#[doc(alias = "RecordMetadata")]
pub struct Receipt {
    /// The topic.
    pub topic: Arc<str>,
    /// The partition.
    pub partition: PartitionIndex,
    /// The offset; -1 with `acks=0`, or if the broker recognised a duplicate and does not know its offset.
    pub offset: Offset,
    /// When the broker appended the record, if the topic uses that time; else -1.
    pub append_time_ms: TimestampMs,
    /// When the response was read from the socket. This does not depend on when the application asks for it.
    pub acked_at: Instant,
}

/// An error of a request that may be retried.
#[derive(Debug, Clone)]
#[doc(alias = "RetriableError")]
pub struct Trouble {
    /// When the error occurred.
    pub at: Instant,
    /// The broker concerned.
    pub node_id: i32,
    /// The partition concerned; `None` if all that this broker leads are.
    pub partition: Option<TopicPartition>,
    /// The error.
    pub error: Error,
}

/// The future result of one record.
#[derive(Debug, Clone)]
#[doc(alias = "FutureRecordMetadata")]
pub struct Delivery {
    pub(super) topic: Arc<str>,
    pub(super) partition: PartitionIndex,
    pub(super) index: i32,
    pub(super) completion: Arc<BatchCompletion>,
}

impl Delivery {
    /// Waits for the result.
    ///
    /// # Errors
    /// The broker refused the record, or it was not delivered in time.
    ///
    /// # Cancel safety
    /// Cancel-safe. The record is sent even if the future is dropped.
    pub async fn wait(&self) -> Result<Receipt> {
        let (mut completion, mut index) = (Arc::clone(&self.completion), self.index);
        loop {
            let next = match completion.outcome().await {
                BatchOutcome::Failed(error) => return Err(error.clone()),
                BatchOutcome::Written(written) => return Ok(self.receipt(written, index)),
                BatchOutcome::Split {
                    first,
                    first_count,
                    second,
                } => match index < *first_count {
                    true => (Arc::clone(first), index),
                    false => (Arc::clone(second), index - first_count),
                },
            };
            (completion, index) = next;
        }
    }

    /// Whether there is a result.
    #[must_use]
    pub fn is_done(&self) -> bool {
        self.result().is_some()
    }

    /// The result, if there is one. Records of one partition get theirs in the order of their `send`.
    #[must_use]
    pub fn result(&self) -> Option<Result<Receipt>> {
        let (mut completion, mut index) = (&self.completion, self.index);
        loop {
            match completion.outcome.get()? {
                BatchOutcome::Failed(error) => return Some(Err(error.clone())),
                BatchOutcome::Written(written) => return Some(Ok(self.receipt(written, index))),
                BatchOutcome::Split {
                    first, first_count, ..
                } if index < *first_count => completion = first,
                BatchOutcome::Split {
                    first_count,
                    second,
                    ..
                } => (completion, index) = (second, index - first_count),
            }
        }
    }

    fn receipt(&self, written: &WrittenBatch, index: i32) -> Receipt {
        Receipt {
            topic: Arc::clone(&self.topic),
            partition: self.partition,
            offset: match written.base_offset {
                ..0 => -1,
                base => base + i64::from(index),
            },
            append_time_ms: written.append_time_ms,
            acked_at: written.at,
        }
    }
}

/// The result of a batch. Set once.
#[derive(Debug, Default)]
pub(super) struct BatchCompletion {
    outcome: OnceLock<BatchOutcome>,
    done: Notify,
}

/// A batch that was written.
#[derive(Debug, Clone, Copy)]
pub(super) struct WrittenBatch {
    /// Offset of the first record, -1 if the broker does not tell.
    pub(super) base_offset: Offset,
    /// The broker's timestamp, -1 if the topic uses the producer's.
    pub(super) append_time_ms: TimestampMs,
    /// When the response was read.
    pub(super) at: Instant,
}

#[derive(Debug)]
pub(super) enum BatchOutcome {
    Written(WrittenBatch),
    Failed(Error),
    /// The batch was too large and was split into two.
    Split {
        first: Arc<BatchCompletion>,
        first_count: i32,
        second: Arc<BatchCompletion>,
    },
}

impl BatchCompletion {
    /// Sets the result. Later calls are ignored.
    pub(super) fn set(&self, outcome: BatchOutcome) {
        if self.outcome.set(outcome).is_ok() {
            self.done.notify_waiters();
        }
    }

    async fn outcome(&self) -> &BatchOutcome {
        loop {
            let done = self.done.notified();
            if let Some(outcome) = self.outcome.get() {
                return outcome;
            }
            done.await;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn delivery(index: i32, completion: &Arc<BatchCompletion>) -> Delivery {
        Delivery {
            topic: "t".into(),
            partition: 0,
            index,
            completion: Arc::clone(completion),
        }
    }

    fn written(base_offset: Offset) -> BatchOutcome {
        BatchOutcome::Written(WrittenBatch {
            base_offset,
            append_time_ms: -1,
            at: Instant::now(),
        })
    }

    #[tokio::test]
    async fn each_record_of_a_batch_has_its_own_offset() {
        let completion = Arc::new(BatchCompletion::default());
        let waiting = delivery(2, &completion);
        assert!(!waiting.is_done());
        completion.set(written(40));
        assert_eq!(waiting.wait().await.expect("written").offset, 42);
        let result = waiting.result().expect("it is there");
        assert_eq!(result.expect("written").offset, 42);
    }

    #[tokio::test]
    async fn records_of_a_split_batch_follow_their_half() {
        let whole = BatchCompletion::default();
        let (first, second) = (
            Arc::<BatchCompletion>::default(),
            Arc::<BatchCompletion>::default(),
        );
        whole.set(BatchOutcome::Split {
            first: Arc::clone(&first),
            first_count: 2,
            second: Arc::clone(&second),
        });
        let whole = Arc::new(whole);
        first.set(written(10));
        second.set(BatchOutcome::Failed(Error::Closed));
        assert_eq!(
            delivery(1, &whole).wait().await.expect("written").offset,
            11
        );
        assert!(delivery(2, &whole).wait().await.is_err());
    }
}
