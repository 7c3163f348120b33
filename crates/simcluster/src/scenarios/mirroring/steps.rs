//! What applications and the operator do in the scenarios of this folder. A record's timestamp is its serial number.

use std::fmt::Debug;
use std::ops::RangeInclusive;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context as _, Result};
use client::admin::NewOffset;
use client::producer::SealedBatch;
use mirror::ClusterPair;
use mirror::failover::{FailoverOutcome, FailoverRequest, fail_over};
use mirror::settings::FlowConfig;
use mirror::status::FlowStatus;
use mirror::verify::VerificationFindings;
use protocol::records::{BatchBuilder, Compression};
use tokio::time::sleep;
use types::{Offset, ProducerIdAndEpoch, TopicPartition};

use crate::mirrored_clusters::MirroredClusterLayout::{self, SingleNode};
use crate::mirrored_clusters::{LogContents, MIRROR_HOST, MirroredCluster, flows, spawn_mirror};
use crate::topic::{create_topic, only_result};
use crate::violation::{check, report, within};
use crate::workloads::client_process::ClientProcess;

pub(super) const TOPIC: &str = "t";
pub(super) const COPY: &str = "A.t";
pub(super) const GROUP: &str = "g";
pub(super) const POSITIONS: &str = "mm2-offsets.A.internal";
const OFFSET_SYNCS: &str = "mm2-offset-syncs.B.internal";
pub(super) const COMPACTED: &str = "cleanup.policy=compact";
pub(super) const NO_OFFSET_SYNC: &str = "sync.group.offsets.enabled=false";

/// The serial number of the records that applications write to the target.
pub(super) const FOREIGN: i64 = 0;
/// Long enough for a mirror to start, to copy a few records, to store its position and to sync offsets.
pub(super) const SETTLE: Duration = Duration::from_secs(5);

/// How a scenario differs from two single nodes with a plain topic and a flow that syncs offsets.
#[derive(Clone, Copy)]
pub(super) struct FlowOptions {
    pub(super) layouts: [MirroredClusterLayout; 2],
    pub(super) topic_configs: &'static str,
    pub(super) mirror_settings: &'static str,
    pub(super) target_settings: &'static str,
}

pub(super) const DEFAULTS: FlowOptions = FlowOptions {
    layouts: [SingleNode; 2],
    topic_configs: "",
    mirror_settings: "",
    target_settings: "",
};

/// The flow from A, which has [`TOPIC`], to B.
pub(super) struct MirrorFixture {
    pub(super) source: MirroredCluster,
    pub(super) target: MirroredCluster,
    pub(super) flow: FlowConfig,
    /// It is not enabled.
    pub(super) back: FlowConfig,
}

impl MirrorFixture {
    pub(super) async fn new(options: FlowOptions) -> Result<Self> {
        let common = "log.retention.ms=-1";
        let of_target = format!("{common} {}", options.target_settings);
        let [a, b] = options.layouts;
        let [source, target] = MirroredCluster::start_pair((a, common), (b, &of_target)).await?;
        create_topic(&source.admin, TOPIC, 1, options.topic_configs).await?;
        let settings = format!(
            "sync.group.offsets.enabled=true {}",
            options.mirror_settings
        );
        let [flow, back] = flows([&source, &target], &settings)?;
        Ok(Self {
            source,
            target,
            flow,
            back,
        })
    }

    /// The source has the records 1 to 20, and [`GROUP`] is at this offset.
    pub(super) async fn with_group_at(offset: Offset, options: FlowOptions) -> Result<Self> {
        let this = Self::new(options).await?;
        this.produce(1..=20).await?;
        this.source.commit(TOPIC, offset).await?;
        Ok(this)
    }

    /// Appends one batch for each serial number, which is also the key.
    pub(super) async fn produce(&self, serials: RangeInclusive<i64>) -> Result<()> {
        for serial in serials {
            let record = (serial, &*serial.to_string(), "v");
            self.source.append(TOPIC, None, &[record]).await?;
        }
        Ok(())
    }

    pub(super) async fn start_mirror(&self) -> ClientProcess {
        let mirror = spawn_mirror(MIRROR_HOST, std::slice::from_ref(&self.flow));
        sleep(SETTLE).await;
        mirror
    }

    pub(super) async fn run_mirror(&self) {
        self.start_mirror().await.stop().await;
    }

    /// Appends a record with the producer ID and the next sequence of a copy that only mirrors have written to.
    pub(super) async fn append_as_other_mirror(&self, record: (i64, &str, &str)) -> Result<()> {
        let copy = self.target.log(COPY).await;
        let first = copy.records.first().context("the copy is empty")?;
        let producer = Some((first.producer_id, copy.end.try_into()?));
        self.target.append(COPY, producer, &[record]).await
    }

    /// The next mirror has to compare the whole logs.
    pub(super) async fn lose_positions(&self) -> Result<()> {
        self.source.delete_topic(OFFSET_SYNCS).await?;
        self.target.delete_topic(POSITIONS).await
    }

    /// The serial numbers in the copy.
    pub(super) async fn copied(&self) -> Vec<i64> {
        let records = self.target.log(COPY).await.records;
        records.iter().map(|record| record.timestamp_ms).collect()
    }

    pub(super) async fn offset_in_copy(&self) -> Result<Offset> {
        let copy = partition(COPY);
        let committed = self.target.committed_offset(GROUP, &copy).await?;
        Ok(committed.context("the group has no offset")?.offset)
    }

    pub(super) fn request(&self) -> FailoverRequest<'_> {
        FailoverRequest {
            flow: &self.flow,
            back: None,
            groups: None,
            is_dry_run: false,
        }
    }

    pub(super) async fn fail_over(&self) -> Result<FailoverOutcome> {
        Ok(Box::pin(fail_over(&self.request())).await?)
    }

    pub(super) async fn fail_over_without_source(&self) -> Result<FailoverOutcome> {
        self.source.kill();
        let outcome = self.fail_over().await;
        self.source.cluster.start_all().await;
        outcome
    }

    pub(super) async fn fail_back(&self) -> Result<FailoverOutcome> {
        let request = FailoverRequest {
            flow: &self.back,
            back: Some(&self.flow),
            ..self.request()
        };
        Ok(Box::pin(fail_over(&request)).await?)
    }

    pub(super) async fn status(&self) -> Result<FlowStatus> {
        Ok(Box::pin(mirror::status::status(&self.flow)).await?)
    }

    pub(super) async fn connect(&self) -> Result<ClusterPair> {
        Ok(Box::pin(ClusterPair::connect(&self.flow)).await?)
    }

    pub(super) async fn verify(&self) -> Result<VerificationFindings> {
        let pair = self.connect().await?;
        let mut verified = Box::pin(mirror::verify::verify(&pair, |_| true, |_, _| ())).await?;
        Ok(verified.pop().context("no partition")?.findings?)
    }
}

impl MirroredCluster {
    pub(super) async fn log(&self, topic: &str) -> LogContents {
        let partition = partition(topic);
        within("read", 30, async || self.read(&partition).await).await
    }

    /// Appends one batch of serial numbers, keys and values, optionally with a producer ID and a sequence.
    pub(super) async fn append(
        &self,
        topic: &str,
        producer: Option<(i64, i32)>,
        records: &[(i64, &str, &str)],
    ) -> Result<()> {
        let mut builder = BatchBuilder::new(Compression::None);
        if let Some((id, sequence)) = producer {
            let producer = ProducerIdAndEpoch::new(id, 0);
            builder.set_producer(producer.id, producer.epoch, sequence);
        }
        for &(serial, key, value) in records {
            builder.append(serial, Some(key.as_bytes()), Some(value.as_bytes()), &[])?;
        }
        let (client, bytes) = (self.admin.client(), builder.build()?.bytes);
        within("produce", 30, async || {
            let metadata = client.all_topics().await?;
            let topic = metadata.topics.get(topic).context("no such topic")?;
            let appender = client.appender(topic.partitions[0].leader).await?;
            let batch = SealedBatch {
                topic: Arc::clone(topic),
                partition: 0,
                records: bytes.clone().into(),
            };
            Ok(appender.append(vec![batch]).await.remove(0)?)
        })
        .await;
        Ok(())
    }

    pub(super) async fn write_foreign(&self, topic: &str, count: usize) -> Result<()> {
        let records = vec![(FOREIGN, "other", ""); count];
        self.append(topic, None, &records).await
    }

    pub(super) async fn trim(&self, topic: &str, start: Offset) -> Result<()> {
        self.delete_records(&partition(topic), start).await
    }

    /// Commits without a leader epoch.
    pub(super) async fn commit(&self, topic: &str, offset: Offset) -> Result<()> {
        self.commit_with_epoch(topic, offset, -1).await
    }

    pub(super) async fn commit_with_epoch(
        &self,
        topic: &str,
        offset: Offset,
        leader_epoch: i32,
    ) -> Result<()> {
        let offset = NewOffset {
            leader_epoch,
            ..offset.into()
        };
        let offsets = [(partition(topic), offset)];
        let results = self.admin.alter_offsets(GROUP, &offsets).await?;
        only_result(Vec::from_iter(results))
    }

    /// Makes the topic lose what it has got since [`Self::kill_second_broker`].
    pub(super) async fn lose_latest_records(&self, topic: &str) {
        self.swap_brokers().await;
        self.elect_unclean(|name| name == topic).await;
        self.cluster.start_all().await;
    }
}

pub(super) fn partition(topic: &str) -> TopicPartition {
    TopicPartition::new(topic, 0)
}

#[track_caller]
pub(super) fn check_equal<T: Debug + PartialEq>(found: T, expected: T) {
    let at = std::panic::Location::caller();
    check!("X1", found == expected, "{at}: {found:?}, not {expected:?}");
}

/// Checks that one of the sentences contains the text.
#[track_caller]
pub(super) fn check_reports(sentences: &[String], text: &str) {
    if !sentences.iter().any(|sentence| sentence.contains(text)) {
        let at = std::panic::Location::caller();
        report("X1", format_args!("{at}: {sentences:?} lack \"{text}\""));
    }
}

/// Checks that no sentence says that a group skips records.
#[track_caller]
pub(super) fn check_no_skip(sentences: &[String]) {
    let skip = sentences.iter().find(|sentence| sentence.contains("skips"));
    check_equal(skip, None);
}
