//! All shards of groups on this broker.

use std::sync::Arc;
use std::time::Duration;

use arc_swap::ArcSwap;
use config::server::ServerConfig;
use coordinator::host::{HostedShard, Pauses};
use coordinator::{Context, Loader, OFFSETS_TOPIC, Places, Settings};
use metadata::Delta;
use rpc::transport::Dialler;
use tokio::sync::{Notify, Semaphore};
use tokio_util::sync::CancellationToken;
use tracing::warn;
use types::{LeaderEpoch, Offset, PartitionIndex};

use super::host::{Broker, Client};
use super::settings;
use crate::coordinators::runtime::{Coordinator, Hosted, LoadError, Shards, Surroundings};

const PAUSES: Pauses = Pauses {
    grace: Duration::from_secs(5),
    retry_after: Duration::from_millis(200),
};

/// The coordinator of groups on this broker. Shared.
#[derive(Debug)]
pub(crate) struct Groups {
    pub(crate) shards: Shards<Self>,
    pub(super) config: Arc<ServerConfig>,
    pub(super) dialler: Dialler,
    pub(super) settings: ArcSwap<Settings>,
    /// A shard lacks groups that another partition kept.
    pub(super) lacking: Notify,
    /// Taken while groups are read for another partition.
    pub(super) giving: Arc<Semaphore>,
}

impl Groups {
    pub(crate) fn new(
        config: Arc<ServerConfig>,
        broker: Surroundings,
        dialler: Dialler,
    ) -> Arc<Self> {
        let settings = settings::of_file(&config);
        Arc::new_cyclic(|me| Self {
            shards: Shards::new(me.clone(), broker),
            config,
            dialler,
            settings: ArcSwap::from_pointee(settings),
            lacking: Notify::new(),
            giving: Arc::new(Semaphore::new(1)),
        })
    }

    /// Meets deadlines, and copies groups that belong here and are elsewhere, until `stop`.
    pub(crate) async fn run(self: &Arc<Self>, stop: CancellationToken) {
        tokio::select! {
            () = self.shards.meet_deadlines(self, stop) => {}
            () = self.copy_moved() => {}
        }
    }

    /// Another image is shown.
    pub(crate) fn on_image(&self, delta: &Delta) {
        if settings::are_concerned(delta) {
            let settings = settings::of(&self.config, &self.shards.broker.metadata_cache.newest());
            self.settings.store(Arc::new(settings));
        }
        if delta.topics.is_empty() && !delta.features {
            return;
        }
        for hosted in self.shards.all() {
            self.visit(&hosted, |shard, broker, at| {
                shard.on_image(broker, at, delta);
            });
        }
    }

    /// Where groups are kept now.
    pub(super) fn places(&self) -> Option<Places> {
        Places::of(&self.shards.broker.metadata_cache.newest())
    }

    /// As [`Hosted::visit`], with all that a step of the shard needs.
    pub(super) fn visit<T>(
        &self,
        hosted: &Hosted<Self>,
        act: impl FnOnce(&mut HostedShard<Client>, &mut Broker<'_>, &Context<'_>) -> T,
    ) -> Option<T> {
        hosted.visit(self, |shard| {
            self.with_context(|at| act(shard, &mut self.host(hosted), at))
        })
    }

    fn host<'a>(&'a self, hosted: &'a Hosted<Self>) -> Broker<'a> {
        Broker::new(&self.shards, hosted)
    }

    fn with_context<T>(&self, act: impl FnOnce(&Context<'_>) -> T) -> T {
        let broker = &self.shards.broker;
        act(&Context {
            now: broker.now(),
            image: &broker.metadata_cache.newest(),
            settings: &self.settings.load(),
        })
    }

    /// A decision of a test panics.
    #[cfg(test)]
    pub(crate) fn panic_in(&self, index: PartitionIndex) {
        let hosted = self.shards.get(index).expect("hosted here");
        let nothing: Option<()> = hosted.visit(self, |_shard| panic!("told to"));
        assert!(nothing.is_none());
    }
}

impl Coordinator for Groups {
    type Shard = HostedShard<Client>;
    const TOPIC: &'static str = OFFSETS_TOPIC;

    fn shards(&self) -> &Shards<Self> {
        &self.shards
    }

    fn loading(index: PartitionIndex, _led_since: LeaderEpoch) -> Self::Shard {
        HostedShard::loading(index, PAUSES)
    }

    fn load(&self, hosted: &Hosted<Self>, end_offset: Offset) -> Result<(), LoadError> {
        let partition = hosted.partition.topic_partition();
        let mut loader = Loader::new(self.places(), partition.partition);
        // Partitions may be added while the log is read. This image is not older than the election.
        let image = self.shards.broker.metadata_cache.coming();
        hosted.scan(
            end_offset,
            self.config.offsets.offsets_load_buffer_size,
            |entry| {
                if let Err(error) = loader.read(entry) {
                    warn!(%partition, %error, "a record of a group is not understood");
                }
            },
        )?;
        let mut loaded = loader.finish();
        loaded.find_orphaned_offsets(&image);
        self.visit(hosted, |shard, broker, at| {
            shard.on_loaded(broker, at, loaded, end_offset);
            if shard.awaited().is_some() {
                self.lacking.notify_one();
            }
        });
        Ok(())
    }

    fn on_high_watermark(
        &self,
        hosted: &Hosted<Self>,
        shard: &mut Self::Shard,
        high_watermark: Offset,
    ) -> Option<Duration> {
        self.with_context(|at| shard.on_high_watermark(&mut self.host(hosted), at, high_watermark))
    }

    fn on_time(&self, hosted: &Hosted<Self>) {
        self.visit(hosted, |shard, broker, at| shard.on_time(broker, at));
    }

    fn forget(&self, hosted: &Hosted<Self>, shard: &mut Self::Shard) {
        shard.forget(&mut self.host(hosted));
    }

    fn end(&self, hosted: &Hosted<Self>, shard: &mut Self::Shard) {
        shard.end(&mut self.host(hosted));
    }
}
