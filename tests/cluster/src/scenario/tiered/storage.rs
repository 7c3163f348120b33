//! The bucket of a scenario: a folder, or the S3 server of `tests/buckets/run` behind a fault proxy.

use std::env;
use std::process::Command;

use anyhow::{Context as _, Result, ensure};
use bucket::BucketClient;
use config::remote::{BucketConfig, BucketCredentials, BucketSecret};
use tempfile::TempDir;
use testlab::cluster::{ClusterLayout, java_libs};
use testlab::proxy::{FaultProxy, OUTSIDE, TrafficFlow, TrafficPlane, TrafficRule};

/// The server's node ID in its own proxy, for which all brokers are outside.
const SERVER: i32 = 1;
const PLANE: TrafficPlane = TrafficPlane::Brokers;
pub(super) const REQUESTS: TrafficFlow = TrafficFlow {
    from: OUTSIDE,
    to: SERVER,
    plane: PLANE,
};
pub(super) const RESPONSES: TrafficFlow = TrafficFlow {
    from: SERVER,
    to: OUTSIDE,
    plane: PLANE,
};
pub(super) const SEGMENT_BYTES: u64 = 1 << 20;

pub(super) struct ScenarioBucket {
    config: BucketConfig,
    proxy: FaultProxy,
    folder: TempDir,
}

impl ScenarioBucket {
    pub(super) fn in_folder() -> Result<Self> {
        let folder = TempDir::new()?;
        Ok(Self {
            config: BucketConfig::new(format!("file://{}", folder.path().display()).parse()?),
            proxy: FaultProxy::default(),
            folder,
        })
    }

    pub(super) fn in_s3() -> Result<Self> {
        let endpoint = env::var("BUCKET_ENDPOINT").context("needs tests/buckets/run s3")?;
        let (_, port) = endpoint
            .rsplit_once(':')
            .context("the endpoint has no port")?;
        let mut proxy = FaultProxy::default();
        let gate = proxy.add_gate(SERVER, PLANE, port.parse()?);
        proxy.on_start(SERVER, env::var("BUCKET_PID")?.parse()?);
        let config = BucketConfig {
            endpoint: Some(format!("http://127.0.0.1:{gate}")),
            is_path_style: true,
            credentials: BucketCredentials::S3AccessKey {
                id: BucketSecret::new("raudal"),
                secret: BucketSecret::new(&env::var("BUCKET_SECRET")?),
                session_token: None,
            },
            ..BucketConfig::new(format!("s3://raudal/{:x}", rand::random::<u64>()).parse()?)
        };
        Ok(Self {
            config,
            proxy,
            folder: TempDir::new()?,
        })
    }

    pub(super) fn url(&self) -> String {
        self.config.url.to_string()
    }

    /// The layout with this bucket, small segments and short intervals.
    pub(super) fn configure(&self, mut layout: ClusterLayout) -> ClusterLayout {
        if let Some(endpoint) = &self.config.endpoint
            && let BucketCredentials::S3AccessKey { id, secret, .. } = &self.config.credentials
        {
            layout = layout
                .with("raudal.remote.endpoint", endpoint)
                .with("raudal.remote.s3.access.key.id", id.expose())
                .with("raudal.remote.s3.secret.access.key", secret.expose())
                .with("raudal.remote.request.timeout.ms", "4000");
        }
        layout
            .with("raudal.remote.url", &self.url())
            .with("raudal.remote.backup.interval.ms", "500")
            .with("raudal.remote.delete.delay.ms", "2000")
            .with("remote.log.manager.task.interval.ms", "200")
            .with("remote.log.manager.task.retry.backoff.max.ms", "1000")
            .with("log.segment.bytes", &SEGMENT_BYTES.to_string())
    }

    pub(super) fn cut(&self, flow: TrafficFlow) {
        self.proxy.rules().set([flow], TrafficRule::Cut);
    }

    /// Delivers what was held back, including the writes of brokers that have died since.
    pub(super) fn heal(&self) {
        self.proxy.rules().clear_all();
    }

    pub(super) fn reset_connections(&self) {
        self.proxy.rules().reset(OUTSIDE, SERVER);
    }

    /// Has Kafka's `DumpLogSegments` read the largest segment of a topic, and returns the number of its batches.
    pub(super) async fn dump_with_kafka(&self, topic_id: &str) -> Result<usize> {
        let bucket = BucketClient::open(&self.config)?;
        let mut logs = bucket.list("").await?;
        logs.retain(|object| object.name.contains(topic_id) && object.name.ends_with(".log"));
        let largest = logs.iter().max_by_key(|object| object.bytes);
        let largest = largest.context("the bucket has no segment of the topic")?;
        let (_, name) = largest
            .name
            .rsplit_once('/')
            .context("the segment has no folder")?;
        let file = self.folder.path().join(name);
        std::fs::write(&file, bucket.get(&largest.name).await?)?;
        let output = Command::new("java")
            .arg("-cp")
            .arg(java_libs().context("needs KAFKA_LIBS")?.join("*"))
            .args([
                "org.apache.kafka.tools.DumpLogSegments",
                "--deep-iteration",
                "--files",
            ])
            .arg(file)
            .output()?;
        ensure!(
            output.status.success(),
            "{}",
            String::from_utf8_lossy(&output.stderr)
        );
        let dump = String::from_utf8(output.stdout)?;
        let valid = dump.lines().filter(|line| line.ends_with("isvalid: true"));
        let size = |line: &str| {
            line.split_once(" size: ")?
                .1
                .split(' ')
                .next()?
                .parse()
                .ok()
        };
        let sizes: Vec<u64> = valid.filter_map(size).collect();
        ensure!(
            sizes.iter().sum::<u64>() == largest.bytes,
            "the valid batches do not fill {largest:?}:\n{dump}"
        );
        Ok(sizes.len())
    }
}
