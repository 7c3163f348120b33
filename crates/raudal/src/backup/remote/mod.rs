//! The part of `raudal format --restore` that reads the bucket. It writes nothing there, and of all records it downloads only the latest offset commits.
//!
//! ```text
//! cluster ─► generation ─► newest backup ─► newest manifest of each partition ─► metadata with a new generation
//! ```

mod generations;
mod partitions;
mod pointer;
mod report;
mod rewind;

use std::collections::BTreeSet;

use bucket::BucketClient;
use config::remote::{BucketUrl, SYSTEM_ENABLE, URL, is_system_enabled};
use config::server::ServerConfig;
use metadata::backup::MetadataBackup;
use metadata::{MetadataImage, MetadataRecord, RemoteGeneration, TieringMode, replay_more, v1};
use types::{Clock, NodeId};

use self::partitions::RestoredPartition;
use self::rewind::RewindAdvice;
use crate::args::FormatArgs;
use crate::failure::FatalError;

/// The bucket in the configuration of the node that is restored.
pub(super) struct RestoreBucket {
    client: BucketClient,
    url: BucketUrl,
}

impl From<bucket::Error> for FatalError {
    fn from(error: bucket::Error) -> Self {
        Self::Other(format!("{URL}: {error}"))
    }
}

impl RestoreBucket {
    /// The bucket that `--restore` names. The restored cluster reads its records from there, so it must be configured.
    pub(super) fn named(text: &str, config: &ServerConfig) -> Result<Self, FatalError> {
        let url = text.parse::<BucketUrl>();
        let url = url.map_err(|error| FatalError::Config(format!("--restore: {error}")))?;
        let problem = match &config.remote {
            Some(remote) if remote.bucket.url == url => {
                let client = BucketClient::open(&remote.bucket)?;
                return Ok(Self { client, url });
            }
            Some(remote) => format!("the configuration has the bucket {}", remote.bucket.url),
            None => format!("the configuration has no bucket, or {SYSTEM_ENABLE}=false"),
        };
        Err(FatalError::Config(format!(
            "--restore {url}: {problem}; set {URL}={url} on every node, because the restored \
             cluster reads its records from that bucket"
        )))
    }

    /// The bucket that has to complete a backup file; `None` for a cluster without one.
    pub(super) async fn for_file(
        image: &MetadataImage,
        args: &FormatArgs,
        config: &ServerConfig,
    ) -> Result<Option<Self>, FatalError> {
        if let Some(remote) = &config.remote {
            let bucket = Self {
                client: BucketClient::open(&remote.bucket)?,
                url: remote.bucket.url.clone(),
            };
            bucket.check_generation_of(image, args.generation).await?;
            return Ok(image.remote_generation().map(|_| bucket));
        }
        let mut states = image.tiered_states();
        let is_given_up = config.properties.get(SYSTEM_ENABLE).is_some()
            && !is_system_enabled(&config.properties)
            // A switch that is on, but has no usable bucket, is turned off with a warning.
            && config.warnings.iter().all(|warning| warning.key != SYSTEM_ENABLE)
            && states.all(|(_, _, state)| state.mode != TieringMode::Tiered);
        if image.remote_generation().is_none() || is_given_up {
            return Ok(None);
        }
        Err(FatalError::Config(format!(
            "the backup belongs to a cluster with tiered storage, and the restore has to read its \
             bucket; set {URL} and the credentials as on the brokers. If the cluster has stopped \
             using its bucket and the backup has no tiered topic, set {SYSTEM_ENABLE}=false instead"
        )))
    }

    /// The backup's metadata with current pointers and a new generation, and the report for the operator.
    pub(super) async fn complete(
        &self,
        backup: &MetadataBackup,
        args: &FormatArgs,
        config: &ServerConfig,
        clock: &dyn Clock,
    ) -> Result<(MetadataImage, String), FatalError> {
        let image = &backup.image;
        let former = image.remote_generation().cloned().unwrap_or_default();
        let mut brokers: BTreeSet<_> = args.brokers.iter().copied().map(NodeId).collect();
        if brokers.is_empty() {
            brokers.extend(image.brokers().map(|broker| broker.id));
        }
        if brokers.is_empty() {
            let message = "the backup has no brokers; list their node IDs with --brokers";
            return Err(FatalError::Config(message.to_owned()));
        }
        let points = rewind::read_restore_points(&self.client, backup, former.current).await?;
        let mut partitions = partitions::find(&self.client, backup, former.current, clock).await?;
        for found in &mut partitions {
            rewind::apply_restore_points(&points, found);
        }
        self.check_damage(image, &partitions, args.accept_data_loss)
            .await?;
        let transaction_timeout = config.transactions.transaction_max_timeout;
        let rewind =
            RewindAdvice::find(&self.client, image, &partitions, transaction_timeout).await?;
        // The clock is read last, so that every restored offset commit is older than the generation.
        let generation = RemoteGeneration {
            current: clock.wall_ms().max(former.current.saturating_add(1)),
            ancestors: [former.ancestors, vec![former.current]].concat(),
            owns_ancestors: false,
            accepts_data_loss: args.accept_data_loss,
        };
        let mut records = vec![MetadataRecord::from(v1::RemoteGeneration::from(
            &generation,
        ))];
        for found in &partitions {
            let Some(state) = &found.state else { continue };
            records.push(v1::TieredPartition::new(found.topic.id(), found.index, state).into());
            if state.mode != TieringMode::Disabled {
                records.extend(pointer::enabling_config(image, found.topic.name()).map(Into::into));
            }
        }
        let (image, _) = replay_more(image, &records).map_err(|error| {
            FatalError::Other(format!("{} does not match the backup: {error}", self.url))
        })?;
        let image = metadata::relocated(&image, &brokers);
        let report = report::describe(
            &backup.image,
            &partitions,
            &generation,
            &brokers,
            rewind.as_ref(),
        );
        Ok((image, report))
    }

    /// Refuses a restore that loses records which the bucket should have, unless the operator has accepted that.
    async fn check_damage(
        &self,
        image: &MetadataImage,
        partitions: &[RestoredPartition<'_>],
        is_accepted: bool,
    ) -> Result<(), FatalError> {
        let damaged = partitions.iter().filter(|found| !found.problems.is_empty());
        let without_manifest = damaged
            .clone()
            .filter(|found| found.records().is_none())
            .count();
        let lost_segments: usize = damaged.map(|found| found.lost_segment_count).sum();
        if without_manifest + lost_segments == 0 {
            return Ok(());
        }
        let (url, cluster_id) = (&self.url, image.cluster_id().unwrap_or_default());
        if self.generations(cluster_id).await?.is_empty() {
            return Err(FatalError::Other(format!(
                "{url} no longer has objects of cluster {cluster_id}; check that it is mounted"
            )));
        }
        if is_accepted {
            return Ok(());
        }
        Err(FatalError::Other(format!(
            "{url} has missing or damaged objects:\n  {}\nsegments that cannot be read: \
             {lost_segments}; partitions without a readable manifest: {without_manifest}. Recover \
             the objects, or add --accept-data-loss to restore without the records of these \
             segments and partitions",
            report::problems(partitions).join("\n  ")
        )))
    }
}

/// Tells the operator of progress or of a problem that does not stop the restore.
#[expect(clippy::print_stderr, reason = "the command has no log")]
fn notify(text: &str) {
    eprintln!("{text}");
}
