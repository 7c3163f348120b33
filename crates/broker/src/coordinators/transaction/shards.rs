//! All shards of transactions on this broker.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use config::server::ServerConfig;
use coordinator::Entry;
use coordinator::transaction::{
    Answer, Context, HostedShard, Request, Settings, TRANSACTIONS_TOPIC, Table, Transaction,
    partition_of,
};
use metadata::Delta;
use tokio::sync::oneshot;
use tracing::warn;
use types::{ErrorCode, LeaderEpoch, Offset, PartitionIndex};

use super::host::{Broker, Chores, Client};
use crate::coordinators::producer_ids::ProducerIds;
use crate::coordinators::runtime::{Coordinator, Hosted, LoadError, Shards, Surroundings};

/// The coordinator of transactions on this broker. Shared.
#[derive(Debug)]
pub(crate) struct Transactions {
    pub(crate) shards: Shards<Self>,
    pub(super) producer_ids: Arc<ProducerIds>,
    pub(super) chores: Chores,
    pub(super) timed_out: AtomicU64,
    settings: Settings,
    load_buffer_bytes: i32,
}

impl Transactions {
    pub(crate) fn new(
        config: &Arc<ServerConfig>,
        broker: Surroundings,
        producer_ids: Arc<ProducerIds>,
    ) -> Arc<Self> {
        Arc::new_cyclic(|me| Self {
            shards: Shards::new(me.clone(), broker),
            producer_ids,
            chores: Chores::default(),
            timed_out: AtomicU64::new(0),
            settings: Settings {
                timeout_max: config.transactions.transaction_max_timeout,
                id_expiration: config.transactions.transactional_id_expiration,
                commit_timeout: config.offsets.offsets_commit_timeout,
            },
            load_buffer_bytes: config.transactions.transaction_state_log_load_buffer_size,
        })
    }

    /// Asks about a transactional id. The request is decided, or waits at its shard, before this returns.
    ///
    /// # Cancel safety
    /// What was decided stays decided. A request that still waits is dropped with the future.
    pub(crate) fn ask(
        &self,
        id: &str,
        request: Request,
    ) -> impl Future<Output = Answer> + Send + use<> {
        let (client, answer) = oneshot::channel();
        let index = partition_of(&self.shards.broker.metadata_cache.newest(), id);
        if id.is_empty() {
            drop(client.send(Answer::Refused(ErrorCode::InvalidRequest)));
        } else if let Some(hosted) = index.and_then(|index| self.shards.get(index)) {
            self.visit(&hosted, |shard, broker, at| {
                shard.ask(broker, at, id, request, client);
            });
        }
        async move {
            answer
                .await
                .unwrap_or(Answer::Refused(ErrorCode::NotCoordinator))
        }
    }

    /// Shows every id under the lock of its shard.
    ///
    /// # Errors
    /// The code to answer instead, after all that could be shown: a list without the ids that are still being loaded, or
    /// that another broker coordinates by now, would pass for a whole one.
    pub(crate) fn for_each(
        &self,
        mut show: impl FnMut(&str, &Transaction),
    ) -> Result<(), ErrorCode> {
        let mut result = match self.shards.is_closed() {
            true => Err(ErrorCode::CoordinatorNotAvailable),
            false => Ok(()),
        };
        for hosted in self.shards.all() {
            if !self.shards.broker.surely_leads(&hosted.partition) {
                result = Err(ErrorCode::CoordinatorNotAvailable);
            }
            hosted.look(self, |shard| match shard.table() {
                Ok(table) => table.iter().for_each(|(id, it)| show(id, it)),
                Err(code) => result = Err(code),
            });
        }
        result
    }

    /// Transactions that have passed their timeout, since the broker started.
    pub(crate) fn timed_out_count(&self) -> u64 {
        self.timed_out.load(Ordering::Relaxed)
    }

    /// Another image is shown.
    pub(crate) fn on_image(&self, delta: &Delta) {
        if delta.topics.is_empty() {
            return;
        }
        for hosted in self.shards.all() {
            self.visit(&hosted, |shard, broker, at| shard.on_topics(broker, at));
        }
    }

    /// As [`Hosted::visit`], with all that a step of the shard needs.
    pub(super) fn visit(
        &self,
        hosted: &Hosted<Self>,
        act: impl FnOnce(&mut HostedShard<Client>, &mut Broker<'_>, &Context<'_>),
    ) {
        hosted.visit(self, |shard| {
            self.with_context(|at| act(shard, &mut Broker::new(self, hosted), at));
        });
    }

    fn with_context<T>(&self, act: impl FnOnce(&Context<'_>) -> T) -> T {
        let broker = &self.shards.broker;
        act(&Context {
            now: broker.now(),
            // A shard may serve before the image that has elected it is shown. The one before may lack a new topic, whose
            // partitions would pass for deleted and get no marker.
            image: &broker.metadata_cache.coming(),
            settings: &self.settings,
        })
    }
}

impl Coordinator for Transactions {
    type Shard = HostedShard<Client>;
    const TOPIC: &'static str = TRANSACTIONS_TOPIC;

    fn shards(&self) -> &Shards<Self> {
        &self.shards
    }

    fn loading(_index: PartitionIndex, led_since: LeaderEpoch) -> Self::Shard {
        HostedShard::loading(led_since)
    }

    fn load(&self, hosted: &Hosted<Self>, end_offset: Offset) -> Result<(), LoadError> {
        let partition = hosted.partition.topic_partition();
        let mut table = Table::default();
        hosted.scan(end_offset, self.load_buffer_bytes, |entry| {
            if let Entry::Record(key, value) = entry
                && let Err(error) = table.replay(key, value)
            {
                warn!(%partition, %error, "a record of a transaction is not understood");
            }
        })?;
        hosted.visit(self, |shard| shard.on_loaded(table, end_offset));
        Ok(())
    }

    fn on_high_watermark(
        &self,
        hosted: &Hosted<Self>,
        shard: &mut Self::Shard,
        high_watermark: Offset,
    ) -> Option<Duration> {
        self.with_context(|at| {
            shard.on_high_watermark(&mut Broker::new(self, hosted), at, high_watermark)
        })
    }

    fn on_time(&self, hosted: &Hosted<Self>) {
        self.visit(hosted, |shard, broker, at| shard.on_time(broker, at));
    }

    fn forget(&self, hosted: &Hosted<Self>, shard: &mut Self::Shard) {
        shard.forget(&mut Broker::new(self, hosted));
    }

    fn end(&self, hosted: &Hosted<Self>, shard: &mut Self::Shard) {
        shard.end(&mut Broker::new(self, hosted));
    }
}
