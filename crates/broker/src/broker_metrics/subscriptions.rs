//! Client metrics subscriptions (KIP-714) and the clients that push them. Kafka: `ClientMetricsManager`.

use std::sync::Arc;

use config::client_metrics::{MetricsSubscription, SUBSCRIPTIONS_MAX};
use config::server::ClientTelemetry;
use metadata::{ConfigResourceType, MetadataImage, ResourceConfigs};
use parking_lot::Mutex;
use telemetry::{ClientMetricsManager, TelemetryLimits, TelemetryTopics};
use tracing::warn;
use types::Clock;

use crate::executor::workers::WorkerPool;
use crate::metadata_cache::MetadataCache;

/// Pushes that wait to be read. Each may hold `telemetry.max.bytes`.
const WAITING_PUSHES_MAX: usize = 128;

/// Shared by the metadata observer and all connections.
#[derive(Debug)]
pub(crate) struct ClientTelemetryState {
    pub(crate) clients: Arc<ClientMetricsManager>,
    /// Decodes pushes. They need no ACL and count towards no quota, so they get a single thread of their own.
    pub(crate) reader: WorkerPool,
    /// The configs last given to `clients`. Patterns are compiled only when they change.
    configs: Mutex<Vec<ResourceConfigs>>,
}

impl ClientTelemetryState {
    pub(crate) fn new(
        config: &ClientTelemetry,
        clock: &Arc<dyn Clock>,
        metadata_cache: &Arc<MetadataCache>,
    ) -> Self {
        let limits = TelemetryLimits {
            push_bytes: usize::try_from(config.telemetry_max_bytes).unwrap_or(0),
            series_count: usize::try_from(config.telemetry_max_series).unwrap_or(0),
        };
        let topics = Arc::clone(metadata_cache);
        Self {
            clients: Arc::new(ClientMetricsManager::new(limits, Arc::clone(clock), topics)),
            reader: WorkerPool::new("telemetry", 1, WAITING_PUSHES_MAX),
            configs: Mutex::default(),
        }
    }

    /// Whether the cluster has any subscription.
    pub(crate) fn exist(image: &MetadataImage) -> bool {
        let mut all = image.config_resources(ConfigResourceType::ClientMetrics);
        all.next().is_some()
    }

    /// Called before a new metadata image is published.
    pub(crate) fn on_image(&self, image: &MetadataImage) {
        let all = || image.config_resources(ConfigResourceType::ClientMetrics);
        let mut known = self.configs.lock();
        if all().map(|(_, configs)| configs).eq(known.iter()) {
            return;
        }
        *known = all().map(|(_, configs)| configs.clone()).collect();
        drop(known);
        // Controllers of earlier versions record any number.
        if let Some((first, _)) = all().nth(SUBSCRIPTIONS_MAX) {
            warn!(
                first,
                "ignoring client metrics subscriptions beyond the limit"
            );
        }
        let valid = all().take(SUBSCRIPTIONS_MAX).filter_map(|(name, configs)| {
            let read = MetricsSubscription::read(&|key| configs.get(key));
            read.inspect_err(|error| warn!(name, %error, "ignoring a client metrics subscription"))
                .ok()
        });
        self.clients.set_subscriptions(valid.collect());
    }
}

impl TelemetryTopics for MetadataCache {
    fn behind(&self, label: &str) -> Option<Arc<str>> {
        let image = self.newest();
        let topic = image.topic_colliding_with(label)?;
        Some(Arc::clone(topic.name()))
    }
}
