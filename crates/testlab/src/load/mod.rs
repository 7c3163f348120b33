//! Clients that write and read all the time, and record what they see.
//!
//! ```text
//! producers: unique values, idempotent, acks=all, at a steady rate, spread over the partitions
//! readers:   read all partitions from offset 0 on
//! watcher:   asks every broker for the leaders and the topics
//! ```

mod producer;
mod reader;
mod replica;
pub mod scan;
mod spec;
pub mod stable;
mod value;
mod watcher;

use std::sync::Arc;
use std::time::Duration;

use anyhow::Result;
use client::Address;
use tokio::task::JoinSet;
use tokio_util::sync::CancellationToken;

pub use spec::LoadSpec;
pub use value::{from_bytes, of_java, to_bytes};

use crate::cluster::rack;
use crate::history::HistoryRecorder;

/// The running clients.
#[derive(Debug)]
pub struct RunningLoad {
    spec: LoadSpec,
    producers: JoinSet<Result<()>>,
    others: JoinSet<Result<()>>,
    stop_producers: CancellationToken,
    stop_others: CancellationToken,
}

impl RunningLoad {
    /// Starts the clients. Each has its own connections.
    #[must_use]
    pub fn start(spec: LoadSpec, bootstrap: &[Address], recorder: &HistoryRecorder) -> Self {
        let (stop_producers, stop_others) = (CancellationToken::new(), CancellationToken::new());
        let (mut producers, mut others) = (JoinSet::new(), JoinSet::new());
        let shared = Arc::new(spec.clone());
        for _ in 0..spec.producer_count {
            producers.spawn(producer::run(
                Arc::clone(&shared),
                bootstrap.to_vec(),
                recorder.clone(),
                stop_producers.clone(),
            ));
        }
        for broker in (1..).take(usize::try_from(spec.reader_count).unwrap_or(0)) {
            others.spawn(reader::run(
                Arc::clone(&shared),
                match spec.has_racks {
                    true => rack(broker),
                    false => String::new(),
                },
                bootstrap.to_vec(),
                recorder.clone(),
                stop_others.clone(),
            ));
        }
        others.spawn(watcher::run(
            shared,
            bootstrap.to_vec(),
            recorder.clone(),
            stop_others.clone(),
        ));
        Self {
            spec,
            producers,
            others,
            stop_producers,
            stop_others,
        }
    }

    /// The settings of the load.
    #[must_use]
    pub fn spec(&self) -> &LoadSpec {
        &self.spec
    }

    /// Stops the producers, waits until every record has an outcome, lets the readers read the last records, and
    /// stops them.
    ///
    /// # Errors
    /// A client got an error that must never occur.
    pub async fn finish(mut self) -> Result<()> {
        self.stop_producers.cancel();
        let mut written = Ok(());
        while let Some(ended) = self.producers.join_next().await {
            written = written.and(ended?);
        }
        tokio::time::sleep(LAST_READS).await;
        self.stop_others.cancel();
        while let Some(ended) = self.others.join_next().await {
            written = written.and(ended?);
        }
        written
    }
}

/// How long the readers get for the last records.
const LAST_READS: Duration = Duration::from_millis(500);
