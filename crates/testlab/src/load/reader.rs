//! A reader of all partitions, from offset 0 on.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use anyhow::Result;
use client::{Address, Consumer, ConsumerConfig, IsolationLevel};
use tokio_util::sync::CancellationToken;
use types::ErrorCode;

use super::spec::LoadSpec;
use super::value::from_bytes;
use crate::clients::connect;
use crate::history::{HistoryEventKind, HistoryRecorder, ObservedRecord, TransactionEvent};

/// The pause after an error that the consumer does not retry.
const PAUSE: Duration = Duration::from_millis(100);

/// Reads until `stop`, from the replica in its rack if it has one.
pub(super) async fn run(
    spec: Arc<LoadSpec>,
    rack: String,
    bootstrap: Vec<Address>,
    recorder: HistoryRecorder,
    stop: CancellationToken,
) -> Result<()> {
    let id = recorder.new_client();
    let client = connect(bootstrap, &format!("reader-{id}")).await?;
    let mut config = ConsumerConfig {
        // A position that was reached by reading must never be out of range.
        reset: None,
        fetch_wait_max: spec.fetch_wait,
        rack,
        ..ConsumerConfig::default()
    };
    if spec.is_read_committed {
        config.isolation_level = IsolationLevel::ReadCommitted;
        recorder.record(id, HistoryEventKind::Txn(TransactionEvent::ReadsCommitted));
    }
    let mut reader = Reader {
        spec,
        recorder,
        consumer: Consumer::new(client, config),
        id,
    };
    for index in 0..reader.spec.partition_count {
        reader.assign(index, 0);
    }
    loop {
        let polled = tokio::select! {
            () = stop.cancelled() => return Ok(()),
            polled = reader.consumer.poll(reader.spec.fetch_wait) => polled,
        };
        match polled {
            Ok(records) => reader.on_records(&records),
            Err(error) => {
                reader.on_error(&error);
                tokio::time::sleep(PAUSE).await;
            }
        }
    }
}

struct Reader {
    spec: Arc<LoadSpec>,
    recorder: HistoryRecorder,
    consumer: Consumer,
    id: u32,
}

impl Reader {
    fn assign(&mut self, index: i32, offset: i64) {
        let tp = self.spec.tp(index);
        self.recorder
            .record(self.id, HistoryEventKind::Assign { tp, offset });
        self.consumer.assign(self.spec.partition(index), offset);
    }

    fn on_records(&self, records: &[client::consumer::ConsumerRecord]) {
        let mut by_partition: BTreeMap<i32, Vec<ObservedRecord>> = BTreeMap::new();
        for record in records {
            let observed_record = ObservedRecord {
                offset: record.offset,
                epoch: record.leader_epoch,
                value: from_bytes(record.value.as_deref()),
            };
            by_partition
                .entry(record.partition)
                .or_default()
                .push(observed_record);
        }
        for (index, records) in by_partition {
            let tp = self.spec.tp(index);
            self.recorder
                .record(self.id, HistoryEventKind::Poll { tp, records });
        }
    }

    /// The consumer retries errors that may pass. Of the others only one proves an anomaly: a position that was
    /// reached is out of range.
    fn on_error(&mut self, error: &client::Error) {
        if error.code() != Some(ErrorCode::OffsetOutOfRange) {
            return;
        }
        for index in 0..self.spec.partition_count {
            let named = format!("{}-{index} ", self.spec.topic);
            let Some(offset) = self.consumer.position(&self.spec.partition(index)) else {
                continue;
            };
            if error.to_string().contains(&named) {
                let tp = self.spec.tp(index);
                self.recorder
                    .record(self.id, HistoryEventKind::OutOfRange { tp, offset });
                self.assign(index, 0);
            }
        }
    }
}
