//! Where the digests of a replica come from: the broker's audit service, or batches that are fetched and digested
//! here.

use std::time::Duration;

use client::{Address, Admin, OffsetSpec};
use inspect::audit::audit_service;
use rpc::audit::{
    AuditClient, AuditRange, BatchStream, BatchSummary, ChunkDigest, ChunkDigester, DigestStream,
    PartitionId, ReplicaState,
};
use types::{ErrorCode, Offset, TopicId, TopicPartition};

use super::fetch::ReplicaFetchClient;

/// How long the audit service may take to answer. After that the broker is read with Fetch requests.
const SERVICE_TIMEOUT: Duration = Duration::from_secs(3);
/// Offsets in one chunk. All batches are listed only for the first chunk that differs.
pub(super) const CHUNK_OFFSETS: i64 = 20_000;
/// At most so many batches are listed for one chunk.
const BATCHES_MAX: usize = 1_000_000;

/// Why a replica was not compared.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct ReplicaAuditError {
    /// The reason, as a sentence.
    pub(super) why: String,
    /// Whether the replica's data on disk cannot be read.
    pub(super) is_damage: bool,
}

impl ReplicaAuditError {
    pub(super) fn new(why: impl Into<String>) -> Self {
        Self {
            why: why.into(),
            is_damage: false,
        }
    }

    pub(super) fn corrupt(offset: Offset) -> Self {
        Self {
            why: format!("the batch at offset {offset} does not match its checksum"),
            is_damage: true,
        }
    }

    pub(super) fn changed() -> Self {
        Self::new("the replica changed during the audit")
    }
}

impl From<rpc::audit::Error> for ReplicaAuditError {
    fn from(error: rpc::audit::Error) -> Self {
        use rpc::audit::{AuditError, Error};
        Self {
            is_damage: matches!(error, Error::Refused(AuditError::Unreadable(_))),
            why: error.to_string(),
        }
    }
}

impl From<client::Error> for ReplicaAuditError {
    fn from(error: client::Error) -> Self {
        Self {
            is_damage: error.code() == Some(ErrorCode::CorruptMessage),
            why: error.to_string(),
        }
    }
}

type Result<T, E = ReplicaAuditError> = std::result::Result<T, E>;

/// A broker that may have replicas.
#[derive(Debug, Clone)]
pub struct AuditBroker {
    /// Its node id.
    pub id: i32,
    service: Option<AuditClient>,
    admin: Admin,
}

/// A partition by topic name, topic id and index.
#[derive(Debug, Clone)]
pub(super) struct AuditPartition {
    pub(super) topic: String,
    pub(super) topic_id: TopicId,
    pub(super) partition: i32,
}

impl AuditPartition {
    fn id(&self) -> PartitionId {
        PartitionId {
            topic_id: self.topic_id,
            partition: self.partition,
        }
    }
}

/// A replica's log start offset and high watermark.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct ReplicaLogRange {
    pub(super) log_start_offset: Offset,
    pub(super) high_watermark: Offset,
}

/// A replica that can be compared.
#[derive(Debug, Clone)]
pub(super) struct DigestSource {
    pub(super) broker: i32,
    pub(super) position: ReplicaLogRange,
    method: DigestMethod,
}

#[derive(Debug, Clone)]
enum DigestMethod {
    Service(AuditClient, PartitionId),
    Fetch(ReplicaFetchClient),
}

impl AuditBroker {
    /// With an address, the broker's audit service is tried first.
    #[must_use]
    pub fn new(id: i32, address: Option<&Address>, admin: &Admin) -> Self {
        let service = address.map(|address| audit_service(admin.client(), address));
        Self {
            id,
            service,
            admin: admin.clone(),
        }
    }

    /// The broker's replica with its offsets.
    ///
    /// # Errors
    /// A sentence on why the replica cannot be compared.
    pub(super) async fn replica(&self, which: &AuditPartition) -> Result<DigestSource> {
        if let Some(service) = &self.service {
            match service.positions(&[which.id()], SERVICE_TIMEOUT).await {
                Ok(replicas) => {
                    let replica = replicas
                        .first()
                        .ok_or_else(|| ReplicaAuditError::new("no response"))?;
                    return match replica.state {
                        ReplicaState::Leader | ReplicaState::Follower => Ok(DigestSource {
                            broker: self.id,
                            position: ReplicaLogRange {
                                log_start_offset: replica.log_start_offset,
                                high_watermark: replica.high_watermark,
                            },
                            method: DigestMethod::Service(service.clone(), which.id()),
                        }),
                        ReplicaState::Absent => Err(ReplicaAuditError::new(
                            "the broker has no replica of the partition (yet)",
                        )),
                        ReplicaState::Offline => Err(ReplicaAuditError::new(
                            "the replica's log directory is offline",
                        )),
                    };
                }
                Err(error) => {
                    tracing::debug!(broker = self.id, %error, "the audit service is unavailable");
                }
            }
        }
        let replica = self.fetch_client(which);
        let first = self.first_offset(which).await?;
        let position = replica.position(first).await?;
        Ok(DigestSource {
            broker: self.id,
            position: ReplicaLogRange {
                log_start_offset: position.log_start_offset,
                high_watermark: position.high_watermark,
            },
            method: DigestMethod::Fetch(replica),
        })
    }

    pub(super) fn fetch_client(&self, which: &AuditPartition) -> ReplicaFetchClient {
        ReplicaFetchClient {
            admin: self.admin.clone(),
            broker: self.id,
            topic: which.topic.clone(),
            partition: which.partition,
        }
    }

    /// Asks the leader for the log start offset: followers do not answer `ListOffsets`.
    async fn first_offset(&self, which: &AuditPartition) -> Result<Offset> {
        let key = TopicPartition::new(which.topic.as_str(), which.partition);
        let asked = [(key.clone(), OffsetSpec::Earliest)];
        let level = client::IsolationLevel::ReadUncommitted;
        let mut found = self.admin.list_offsets(&asked, level).await?;
        match found.remove(&key) {
            Some(found) => Ok(found?.offset),
            None => Err(ReplicaAuditError::new(
                "the leader did not report the log start offset",
            )),
        }
    }
}

/// A range of offsets to read.
#[derive(Debug, Clone, Copy)]
pub(super) struct DigestRange {
    pub(super) from: Offset,
    /// The end offset (exclusive).
    pub(super) end: Offset,
    pub(super) is_deep: bool,
}

impl DigestSource {
    /// How the replica is read, as one word.
    pub(super) fn method_name(&self) -> &'static str {
        match self.method {
            DigestMethod::Service(..) => "audit",
            DigestMethod::Fetch(_) => "fetch",
        }
    }

    /// Makes a broker with the audit service verify all its batches. A fetch does not verify those that it has cached.
    pub(super) async fn verify(&self, span: DigestRange) -> Result<()> {
        match self.method {
            DigestMethod::Service(..) => {
                self.digests(span, CHUNK_OFFSETS).await?.verify_rest().await
            }
            DigestMethod::Fetch(_) => Ok(()),
        }
    }

    /// Digests of chunks, in order.
    pub(super) async fn digests(
        &self,
        span: DigestRange,
        chunk_offsets: i64,
    ) -> Result<ReplicaDigests> {
        match &self.method {
            DigestMethod::Service(service, id) => {
                let opened = service.digests(&range(*id, span), chunk_offsets).await;
                Ok(ReplicaDigests::Service(Box::new(opened?)))
            }
            DigestMethod::Fetch(replica) => Ok(ReplicaDigests::Fetch(Box::new(FetchedDigests {
                replica: replica.clone(),
                next: span.from,
                end: span.end,
                digester: ChunkDigester::new(span.from, chunk_offsets),
                ready: Vec::new().into(),
                is_over: false,
            }))),
        }
    }

    /// All batches of a span, in order.
    pub(super) async fn batches(&self, span: DigestRange) -> Result<Vec<BatchSummary>> {
        let mut all = Vec::new();
        match &self.method {
            DigestMethod::Service(service, id) => {
                let opened = service.batches(&range(*id, span)).await;
                let mut stream: BatchStream = opened?;
                while let Some(batch) = stream.next().await? {
                    all.push(batch);
                    if all.len() >= BATCHES_MAX {
                        break;
                    }
                }
            }
            DigestMethod::Fetch(replica) => {
                let mut next = span.from;
                while next < span.end && all.len() < BATCHES_MAX {
                    let found = replica.batches(next).await?;
                    let Some(last) = found.last() else { break };
                    next = last.last_offset.saturating_add(1).max(next + 1);
                    all.extend(found.into_iter().filter(|it| it.base_offset < span.end));
                }
            }
        }
        Ok(all)
    }
}

fn range(partition: PartitionId, span: DigestRange) -> AuditRange {
    AuditRange {
        partition,
        from_offset: span.from,
        end_offset: span.end,
        is_deep: span.is_deep,
    }
}

/// Digests of one replica, in order of offset.
#[derive(Debug)]
pub(super) enum ReplicaDigests {
    Service(Box<DigestStream>),
    Fetch(Box<FetchedDigests>),
}

/// Digests that are computed here from fetched batches.
#[derive(Debug)]
pub(super) struct FetchedDigests {
    replica: ReplicaFetchClient,
    next: Offset,
    end: Offset,
    digester: ChunkDigester,
    ready: std::collections::VecDeque<ChunkDigest>,
    is_over: bool,
}

impl ReplicaDigests {
    /// Reads to the end, so that the broker finds and marks all damaged segments.
    ///
    /// # Errors
    /// The first damage, or why the rest cannot be read.
    pub(super) async fn verify_rest(&mut self) -> Result<()> {
        let mut first = None;
        while let Some(chunk) = self.next().await? {
            first = first.or(chunk.damaged_offset);
        }
        first.map_or(Ok(()), |offset| Err(ReplicaAuditError::corrupt(offset)))
    }

    /// The next digest; `None` at the end.
    pub(super) async fn next(&mut self) -> Result<Option<ChunkDigest>> {
        match self {
            Self::Service(stream) => Ok(stream.next().await?),
            Self::Fetch(fetched) => Ok(fetched.next().await?),
        }
    }
}

impl FetchedDigests {
    async fn next(&mut self) -> client::Result<Option<ChunkDigest>> {
        while self.ready.is_empty() && !self.is_over {
            let found = match self.next < self.end {
                true => self.replica.batches(self.next).await?,
                false => Vec::new(),
            };
            let Some(last) = found.last() else {
                self.is_over = true;
                self.ready.extend(self.digester.finish());
                break;
            };
            self.next = last.last_offset.saturating_add(1).max(self.next + 1);
            for batch in found.iter().filter(|batch| batch.base_offset < self.end) {
                self.ready.extend(self.digester.on_batch(batch));
            }
        }
        Ok(self.ready.pop_front())
    }
}
