//! Collects a producer's send results in the order in which they arrive.

use std::collections::{BTreeMap, VecDeque};
use std::future::pending;

use client::Result;
use client::producer::{Delivery, Receipt};
use futures_util::StreamExt as _;
use futures_util::stream::FuturesUnordered;
use types::PartitionIndex;

/// Sends that have not completed yet. `M` is the caller's context for each, which is returned with
/// the result.
///
/// A stalled partition does not delay the others, as long as records name their partitions.
#[derive(Debug)]
pub struct PendingSends<M> {
    /// The sends to one partition complete in order.
    open: BTreeMap<Option<PartitionIndex>, VecDeque<(M, Delivery)>>,
    count: usize,
}

impl<M> Default for PendingSends<M> {
    fn default() -> Self {
        Self {
            open: BTreeMap::new(),
            count: 0,
        }
    }
}

impl<M> PendingSends<M> {
    /// Adds a record. `partition` is the one that it named.
    pub fn add(&mut self, partition: Option<PartitionIndex>, mark: M, delivery: Delivery) {
        let open = self.open.entry(partition).or_default();
        open.push_back((mark, delivery));
        self.count += 1;
    }

    /// How many records have no answer yet.
    #[must_use]
    pub fn open_count(&self) -> usize {
        self.count
    }

    /// Hands over all answers that are there already.
    pub fn take_ready(&mut self, mut on_answer: impl FnMut(M, Result<Receipt>)) {
        for open in self.open.values_mut() {
            while let Some((mark, answer)) = first_answer(open) {
                self.count -= 1;
                on_answer(mark, answer);
            }
        }
    }

    /// Waits for the next answer; for ever if there is nothing to wait for.
    ///
    /// # Cancel safety
    /// Cancel-safe.
    pub async fn next(&mut self) -> (M, Result<Receipt>) {
        loop {
            if let Some(found) = self.open.values_mut().find_map(first_answer) {
                self.count -= 1;
                return found;
            }
            let oldest = self.open.values().filter_map(VecDeque::front);
            let mut oldest: FuturesUnordered<_> =
                oldest.map(|(_, delivery)| delivery.wait()).collect();
            if oldest.next().await.is_none() {
                pending::<()>().await;
            }
        }
    }
}

/// Removes the oldest record if it has an answer.
fn first_answer<M>(open: &mut VecDeque<(M, Delivery)>) -> Option<(M, Result<Receipt>)> {
    let answer = open.front()?.1.result()?;
    Some((open.pop_front()?.0, answer))
}
