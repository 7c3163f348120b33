//! Where the producer meets its transaction: both are changed under one lock, so that no record is queued for a
//! transaction that has failed, and none is sent to a partition that the coordinator does not know.

use super::pass::key;
use super::{FlushGuard, Producer, SharedProducerState};
use crate::transaction::requests::TxnCoordinatorClient;
use crate::transaction::state::{AddedPartitions, TransactionManager};

impl Producer {
    /// From now on all records belong to transactions. None has been queued yet.
    pub(crate) fn make_transactional(&self, transaction: TransactionManager) {
        self.shared.accumulator.lock().transaction = Some(transaction);
    }

    /// Reads or changes the transaction, and lets the queues follow. `None` without a transactional id.
    pub(crate) fn with_transaction<T>(
        &self,
        act: impl FnOnce(&mut TransactionManager) -> T,
    ) -> Option<T> {
        let mut accumulator = self.shared.accumulator.lock();
        let transaction = accumulator.transaction.as_mut()?;
        let (identity, was_open) = (transaction.identity(), transaction.is_open());
        let result = act(transaction);
        if was_open && transaction.reason_to_drop().is_some() {
            self.shared.wake.notify_one();
        }
        if transaction.identity() != identity {
            let queues = accumulator.topics_mut().flat_map(|it| &mut it.partitions);
            queues.for_each(|queue| queue.on_new_epoch());
        }
        Some(result)
    }

    /// Batches do not wait for `linger.ms` until the result is dropped.
    pub(crate) fn hurry(&self) -> FlushGuard<'_> {
        FlushGuard::new(&self.shared)
    }
}

impl SharedProducerState {
    /// The request that tells the coordinator of all new partitions with a waiting batch, ready or not. `None` while
    /// another one is in flight.
    pub(super) fn add_to_transaction(
        &self,
    ) -> Option<impl Future<Output = AddedPartitions> + use<>> {
        let mut accumulator = self.accumulator.lock();
        let (topics, transaction) = accumulator.topics_and_transaction();
        let transaction = transaction.filter(|it| it.is_open() && !it.is_adding())?;
        let mut partitions = Vec::new();
        for queues in topics {
            let all = queues.partitions.iter().enumerate();
            let waiting = all.filter(|(_, queue)| !queue.is_idle());
            partitions.extend(waiting.map(|(index, _)| key(&queues.topic, index)));
        }
        partitions.retain(|it| transaction.must_add(|| it.clone()));
        let coordinator =
            TxnCoordinatorClient::new(self.client.clone(), transaction.transactional_id());
        let identity = transaction.identity();
        accumulator.transaction.as_mut()?.on_adding();
        Some(async move {
            let added = coordinator.add_partitions(identity, &partitions).await;
            added.map(|tries| (partitions, tries))
        })
    }

    pub(super) fn on_added(&self, added: AddedPartitions) {
        if let Some(transaction) = &mut self.accumulator.lock().transaction {
            transaction.on_added(added);
        }
        self.ended.notify_waiters();
    }
}
