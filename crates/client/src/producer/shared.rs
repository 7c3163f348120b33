//! What the application's calls and the sender's task share.

use std::collections::VecDeque;

use parking_lot::Mutex;
use tokio::sync::{Notify, Semaphore};
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;
use types::{SystemClock, TopicPartition};

use super::accumulator::RecordAccumulator;
use super::record::Trouble;
use crate::{Client, Error, ProducerConfig};

#[derive(Debug)]
pub(super) struct SharedProducerState {
    pub(super) client: Client,
    pub(super) config: ProducerConfig,
    pub(super) accumulator: Mutex<RecordAccumulator>,
    /// The free bytes of the buffer.
    pub(super) buffer: Semaphore,
    /// Wakes the sender.
    pub(super) wake: Notify,
    /// Signals that a batch has a result.
    pub(super) ended: Notify,
    pub(super) stop: CancellationToken,
    pub(super) clock: SystemClock,
    /// Errors that the application has not taken yet, oldest first.
    pub(super) troubles: Mutex<VecDeque<Trouble>>,
}

/// How many errors are kept until the application takes them. Further ones are dropped.
const TROUBLES_MAX: usize = 1024;

impl SharedProducerState {
    pub(super) fn note_trouble(
        &self,
        at: Instant,
        node_id: i32,
        partition: Option<TopicPartition>,
        error: &Error,
    ) {
        let mut troubles = self.troubles.lock();
        if troubles.len() < TROUBLES_MAX {
            troubles.push_back(Trouble {
                at,
                node_id,
                partition,
                error: error.clone(),
            });
        }
    }
}
