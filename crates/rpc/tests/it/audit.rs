//! An audit over TCP of a log that consists of computed batches.

use std::sync::Arc;
use std::time::Duration;

use rpc::audit::{
    AuditClient, AuditError, AuditPortion, AuditPortionFuture, AuditRange, AuditSource,
    AuditedReplica, BatchSummary, DataLossFuture, DataLossReport, Error, MissingRecords,
    PartitionId, ReplicaState, SCANS_MAX, service,
};
use rpc::transport::{IncomingConnections, PeerConnector, RpcConnection, TransportConfig, serve};
use tokio::net::TcpListener;
use tonic::service::Routes;
use types::{LeaderEpoch, TopicId, Uuid};

/// Batches of ten offsets each, up to the high watermark.
#[derive(Debug, Clone, Copy)]
struct NumberedBatches {
    high_watermark: i64,
    spoilt_offset: Option<i64>,
    hangs: bool,
}

const HERE: PartitionId = PartitionId {
    topic_id: TopicId(Uuid::ONE),
    partition: 0,
};

const MISSING: MissingRecords = MissingRecords {
    partition: HERE,
    from_offset: 20,
    end_offset: 90,
};

fn data_loss() -> DataLossReport {
    DataLossReport {
        missing: vec![MISSING],
        discarded: vec![(MISSING, LeaderEpoch(4))],
        recovery_blockers: vec!["t-0: the logs diverge".to_owned()],
        offline: vec![HERE],
    }
}

impl AuditSource for NumberedBatches {
    fn data_loss(&self) -> DataLossFuture {
        Box::pin(async { Ok(data_loss()) })
    }

    fn position(&self, partition: PartitionId) -> AuditedReplica {
        let is_here = partition == HERE;
        AuditedReplica {
            state: if is_here {
                ReplicaState::Leader
            } else {
                ReplicaState::Absent
            },
            leader_epoch: LeaderEpoch(4),
            log_start_offset: 0,
            high_watermark: self.high_watermark,
            log_end_offset: self.high_watermark,
        }
    }

    fn read(&self, range: AuditRange) -> AuditPortionFuture {
        let own = *self;
        Box::pin(async move {
            if own.hangs {
                std::future::pending::<()>().await;
            }
            if range.partition != HERE {
                return Err(AuditError::Absent);
            }
            if range.end_offset > own.high_watermark {
                return Err(AuditError::OutOfRange {
                    log_start_offset: 0,
                    high_watermark: own.high_watermark,
                });
            }
            let first = range.from_offset / 10 * 10;
            let bases = (first..range.end_offset).step_by(10).take(7);
            let batches: Vec<_> = bases.map(|base| own.batch(base)).collect();
            let next_offset = batches.last().map_or(first, |b| b.last_offset + 1);
            Ok(AuditPortion {
                batches,
                next_offset,
            })
        })
    }
}

impl NumberedBatches {
    fn batch(self, base_offset: i64) -> BatchSummary {
        BatchSummary {
            base_offset,
            last_offset: base_offset + 9,
            leader_epoch: LeaderEpoch(4),
            crc: if self.spoilt_offset == Some(base_offset) {
                1
            } else {
                2
            },
            size_bytes: 500,
            is_damaged: false,
        }
    }
}

/// A batch whose last offset is damaged.
#[derive(Debug)]
struct Damaged;

impl AuditSource for Damaged {
    fn data_loss(&self) -> DataLossFuture {
        SOUND.data_loss()
    }

    fn position(&self, partition: PartitionId) -> AuditedReplica {
        SOUND.position(partition)
    }

    fn read(&self, range: AuditRange) -> AuditPortionFuture {
        let batch = BatchSummary {
            last_offset: range.from_offset - 1,
            is_damaged: true,
            ..SOUND.batch(range.from_offset)
        };
        Box::pin(async move {
            Ok(AuditPortion {
                batches: vec![batch],
                next_offset: range.from_offset,
            })
        })
    }
}

async fn client(auditor: impl AuditSource) -> AuditClient {
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
    let address = listener.local_addr().expect("bound").to_string();
    let config = TransportConfig::default();
    let client = AuditClient::new(&PeerConnector::tcp(address), &config);
    tokio::spawn(async move {
        let mut routes = Routes::builder();
        routes.add_service(service(Arc::new(auditor)));
        let incoming = IncomingConnections::tcp(listener);
        let served = serve(routes.routes(), incoming, &config, std::future::pending()).await;
        served.expect("connections");
    });
    client
}

const SOUND: NumberedBatches = NumberedBatches {
    high_watermark: 10_000,
    spoilt_offset: None,
    hangs: false,
};

const fn range(from_offset: i64, end_offset: i64) -> AuditRange {
    AuditRange {
        partition: HERE,
        from_offset,
        end_offset,
        is_deep: false,
    }
}

async fn digests(client: &AuditClient, range: AuditRange) -> Vec<rpc::audit::ChunkDigest> {
    let mut stream = client.digests(&range, 100).await.expect("asked");
    let mut all = Vec::new();
    while let Some(digest) = stream.next().await.expect("readable") {
        all.push(digest);
    }
    all
}

#[tokio::test]
async fn a_different_batch_is_found_with_two_requests() {
    let sound = client(SOUND).await;
    let spoilt = client(NumberedBatches {
        spoilt_offset: Some(4_320),
        ..SOUND
    })
    .await;
    let (ours, theirs) = tokio::join!(
        digests(&sound, range(0, 10_000)),
        digests(&spoilt, range(0, 10_000))
    );
    assert_eq!(ours.len(), 100);
    let differ: Vec<_> = ours.iter().zip(&theirs).filter(|(a, b)| a != b).collect();
    assert_eq!(differ.len(), 1);
    let chunk = differ[0].0.from_offset;
    assert_eq!(chunk, 4_300);

    let mut ours = sound
        .batches(&range(chunk, chunk + 100))
        .await
        .expect("asked");
    let mut theirs = spoilt
        .batches(&range(chunk, chunk + 100))
        .await
        .expect("asked");
    let mut first_divergent = None;
    let mut count = 0;
    while let Some(batch) = ours.next().await.expect("readable") {
        count += 1;
        let other = theirs.next().await.expect("readable");
        if other != Some(batch) && first_divergent.is_none() {
            first_divergent = Some(batch.base_offset);
        }
    }
    assert_eq!((count, first_divergent), (10, Some(4_320)));
}

#[tokio::test]
async fn positions_are_returned_in_the_order_of_the_request() {
    let client = client(SOUND).await;
    let elsewhere = PartitionId {
        partition: 9,
        ..HERE
    };
    let timeout = Duration::from_secs(10);
    let positions = client.positions(&[elsewhere, HERE], timeout).await;
    let states: Vec<_> = positions
        .expect("answered")
        .iter()
        .map(|r| r.state)
        .collect();
    assert_eq!(states, vec![ReplicaState::Absent, ReplicaState::Leader]);
}

#[tokio::test]
async fn a_range_beyond_the_high_watermark_is_refused_with_the_readable_range() {
    let client = client(SOUND).await;
    let mut stream = client.batches(&range(0, 10_001)).await.expect("asked");
    let refused = stream.next().await;
    let expected = AuditError::OutOfRange {
        log_start_offset: 0,
        high_watermark: 10_000,
    };
    assert_eq!(refused, Err(Error::Refused(expected)));
}

#[tokio::test]
async fn too_many_audits_at_once_are_refused_until_one_ends() {
    let client = client(NumberedBatches {
        hangs: true,
        ..SOUND
    })
    .await;
    let mut open = Vec::new();
    for _ in 0..SCANS_MAX {
        open.push(client.batches(&range(0, 10)).await.expect("room"));
    }
    let refused = client.batches(&range(0, 10)).await;
    assert_eq!(refused.err(), Some(Error::Refused(AuditError::Busy)));
}

#[tokio::test]
async fn an_unreachable_broker_has_its_own_error() {
    let client = AuditClient::new(
        &PeerConnector::tcp("127.0.0.1:1"),
        &TransportConfig::default(),
    );
    let asked = client.positions(&[HERE], Duration::from_secs(10)).await;
    assert!(matches!(asked, Err(Error::Unreachable(_))), "{asked:?}");
}

#[tokio::test]
async fn batches_with_damaged_offsets_end_with_an_error() {
    let client = client(Damaged).await;
    let mut batches = client.batches(&range(0, 100)).await.expect("begun");
    let error = batches.next().await.expect_err("damaged");
    assert!(
        matches!(error, Error::Refused(AuditError::Unreadable(_))),
        "{error}"
    );
}

#[tokio::test]
async fn a_broker_reports_records_that_its_replicas_have_lost() {
    let client = client(SOUND).await;
    let missing = client.data_loss(Duration::from_secs(20)).await;
    assert_eq!(missing, Ok(data_loss()));
}

#[tokio::test]
async fn a_caller_that_may_not_see_all_topics_is_refused_whatever_it_asks() {
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
    let address = listener.local_addr().expect("bound").to_string();
    let config = TransportConfig::default();
    let client = AuditClient::new(&PeerConnector::tcp(address), &config);
    let (sender, incoming) = IncomingConnections::queue(1);
    tokio::spawn(async move {
        while let Ok((socket, _peer)) = listener.accept().await {
            let connection = RpcConnection::from(socket).without_audits();
            sender.send(connection).await.expect("it serves");
        }
    });
    tokio::spawn(async move {
        let routes = Routes::new(service(Arc::new(SOUND)));
        serve(routes, incoming, &config, std::future::pending()).await
    });
    let timeout = Duration::from_secs(20);
    let refusals = [
        client.positions(&[HERE], timeout).await.err(),
        client.data_loss(timeout).await.err(),
        client.digests(&range(0, 10), 10).await.err(),
        client.batches(&range(0, 10)).await.err(),
    ];
    for refusal in refusals {
        let refusal = refusal.expect("refused").to_string();
        assert!(refusal.contains("ClusterAction"), "{refusal}");
    }
}
