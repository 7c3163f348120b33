//! Produces records so that one which its topic rejects does not fail the others.

use std::time::Duration;

use client::producer::{Compression, Record};
use client::{Acks, Client, Error, Producer, ProducerConfig, Result};
use types::ErrorCode;

/// Records up to this total size form one batch for each partition. No later batch can then overtake a rejected one.
pub(super) const ROUND_BYTES: usize = 512 * 1024;
/// The most that a broker decompresses.
const RECORD_BYTES_MAX: usize = 100 * 1024 * 1024;

/// A producer with a result for each record.
#[derive(Debug)]
pub(super) struct RedriveSender {
    client: Client,
    config: ProducerConfig,
    producer: Producer,
}

impl RedriveSender {
    pub(super) fn new(client: &Client, config: &ProducerConfig) -> Result<Self> {
        let config = ProducerConfig {
            acks: Acks::All,
            may_create_topics: false,
            batch_bytes: 2 * ROUND_BYTES,
            // Each round ends with a flush.
            linger: Duration::from_secs(1),
            ..config.clone()
        };
        Ok(Self {
            producer: Producer::new(client.clone(), config.clone())?,
            client: client.clone(),
            config,
        })
    }

    /// Produces the records and waits for their results. Those of a rejected batch are resent one by one.
    pub(super) async fn send(&self, records: &[&Record]) -> Vec<Result<()>> {
        let mut deliveries = Vec::new();
        for record in records {
            deliveries.push(self.producer.send(record).await);
        }
        self.producer.flush().await;
        let mut results = Vec::new();
        for (record, delivery) in records.iter().zip(deliveries) {
            results.push(match async { delivery?.wait().await }.await {
                Err(error) if is_due_to_record(&error) => self.resend(record).await,
                result => result.map(drop),
            });
        }
        results
    }

    /// A record that is too large is compressed, as its first producer may have done.
    async fn resend(&self, record: &Record) -> Result<()> {
        let mut result = send_alone(&self.producer, record).await;
        for compression in [Compression::Gzip, Compression::Zstd] {
            if result.as_ref().is_err_and(is_too_large) {
                let config = ProducerConfig {
                    compression,
                    request_bytes_max: RECORD_BYTES_MAX,
                    buffer_bytes: RECORD_BYTES_MAX,
                    ..self.config.clone()
                };
                result = send_alone(&Producer::new(self.client.clone(), config)?, record).await;
            }
        }
        result
    }
}

async fn send_alone(producer: &Producer, record: &Record) -> Result<()> {
    let delivery = producer.send(record).await?;
    producer.flush().await;
    delivery.wait().await.map(drop)
}

/// Whether a batch was not written because of what one of its records contains.
pub(super) fn is_due_to_record(error: &Error) -> bool {
    is_too_large(error) || error.code() == Some(ErrorCode::InvalidRecord)
}

fn is_too_large(error: &Error) -> bool {
    matches!(error, Error::RecordTooLarge { .. })
        || matches!(
            error.code(),
            Some(ErrorCode::MessageTooLarge | ErrorCode::RecordListTooLarge)
        )
}
