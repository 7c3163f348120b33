//! The client against brokers that are old, unreachable or replaced, and against servers that are no brokers.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use client::producer::Record;
use client::{Address, Client, Config, Consumer, ConsumerConfig, Error, Producer, ProducerConfig};
use protocol::messages::api_versions::ApiVersionsResponse;
use protocol::messages::delete_records::{
    DeleteRecordsPartitionResult, DeleteRecordsRequest, DeleteRecordsResponse,
    DeleteRecordsTopicResult,
};
use protocol::messages::fetch::{FetchResponse, FetchableTopicResponse, PartitionData};
use protocol::messages::init_producer_id::InitProducerIdResponse;
use protocol::messages::produce::{
    LeaderIdAndEpoch, NodeEndpoint, PartitionProduceResponse, ProduceRequest, ProduceResponse,
    TopicProduceResponse,
};
use protocol::records::Batch;
use protocol::wire::Reader;
use protocol::{ApiKey, Str, frame};
use tokio::io::AsyncWriteExt as _;
use tokio::net::TcpSocket;
use types::{ErrorCode, TopicPartition};

use crate::fake::{
    self, all_versions, listener, metadata, reply, reply_in, serve, serve_all_versions, versions,
};

fn config(address: std::net::SocketAddr) -> Config {
    let mut config = Config::new(vec![Address::new(address.ip().to_string(), address.port())]);
    config.connect_timeout = Duration::from_secs(2);
    config.api_timeout = Duration::from_secs(5);
    config.retry_backoff = Duration::from_millis(5);
    config
}

/// The only batch of a Produce request.
fn batch(mut body: Reader, version: i16) -> Batch {
    let request: ProduceRequest = frame::decode_request(&mut body, version).expect("decodes");
    let records = request.topic_data[0].partition_data[0].records.clone();
    Batch::parse(&records.expect("records").to_bytes()).expect("a batch")
}

fn produced(error_code: i16) -> ProduceResponse {
    ProduceResponse {
        responses: vec![TopicProduceResponse {
            topic_id: fake::TOPIC_ID,
            partition_responses: vec![PartitionProduceResponse {
                error_code,
                base_offset: 41,
                ..PartitionProduceResponse::default()
            }],
            ..TopicProduceResponse::default()
        }],
        ..ProduceResponse::default()
    }
}

/// A port that refuses connections, and that no other process gets as long as the socket is there.
fn port_without_a_listener() -> (TcpSocket, std::net::SocketAddr) {
    let socket = TcpSocket::new_v4().expect("a socket");
    let any_port = std::net::SocketAddr::from(([127, 0, 0, 1], 0));
    socket.bind(any_port).expect("binds");
    let address = socket.local_addr().expect("bound");
    (socket, address)
}

#[tokio::test]
async fn an_old_broker_is_asked_again_in_the_version_it_has() {
    let (listener, address) = listener().await;
    serve(listener, move |header, _body| match header.api_key {
        ApiKey::ApiVersions if header.api_version > 2 => {
            let own = versions(&[(ApiKey::ApiVersions, 0, 2)]);
            let refused = ApiVersionsResponse {
                error_code: ErrorCode::UnsupportedVersion.to_wire(),
                ..own
            };
            reply_in(header, 0, &refused)
        }
        ApiKey::ApiVersions => {
            assert_eq!(header.api_version, 2);
            reply(
                header,
                &versions(&[(ApiKey::ApiVersions, 0, 2), (ApiKey::Metadata, 0, 5)]),
            )
        }
        ApiKey::Metadata => {
            assert_eq!(header.api_version, 5);
            reply(header, &metadata(&[(1, address)], 1, 0))
        }
        _ => None,
    });
    let client = Client::connect(config(address)).await.expect("connects");
    assert_eq!(client.cluster().brokers.len(), 1);
    let admin = client::Admin::new(client);
    let error = admin
        .describe_quorum()
        .await
        .expect_err("old brokers have none");
    assert!(
        matches!(
            error,
            Error::Unsupported {
                api: "DescribeQuorum",
                ..
            }
        ),
        "{error}"
    );
}

#[tokio::test]
async fn an_unreachable_advertised_address_is_reported_with_the_bootstrap_address() {
    let (listener_1, address) = listener().await;
    let (_held, nowhere) = port_without_a_listener();
    serve_all_versions(listener_1, move |header, _body| match header.api_key {
        ApiKey::Metadata => reply(header, &metadata(&[(2, nowhere)], 2, 0)),
        _ => None,
    });
    let mut config = config(address);
    config.api_timeout = Duration::from_secs(2);
    let admin = client::Admin::new(Client::connect(config).await.expect("connects"));
    let asked = [(TopicPartition::new("t", 0), client::OffsetSpec::Latest)];
    let level = client::IsolationLevel::ReadUncommitted;
    let error = admin
        .list_offsets(&asked, level)
        .await
        .expect_err("unreachable");
    let Error::TimedOut {
        last: Some(last), ..
    } = error
    else {
        panic!("{error}")
    };
    let Error::BrokerUnreachable {
        node_id,
        bootstrap,
        attempt,
    } = &*last
    else {
        panic!("{last}")
    };
    assert_eq!((*node_id, bootstrap.port), (2, address.port()));
    assert_eq!(
        (attempt.address.port, attempt.reason.as_str()),
        (nowhere.port(), "connection refused")
    );
}

#[tokio::test]
async fn the_protocol_of_other_servers_is_reported() {
    let tls_alert: &[u8] = &[0x15, 3, 3, 0, 2, 2, 40];
    for (answer, who) in [
        (&b"HTTP/1.1 400 Bad Request\r\n\r\n"[..], "an HTTP server"),
        (tls_alert, "a TLS port"),
        (b"SSH-2.0-OpenSSH_9.2\r\n", "unrecognized data"),
    ] {
        let (listener, address) = listener().await;
        tokio::spawn(async move {
            while let Ok((mut socket, _)) = listener.accept().await {
                socket.write_all(answer).await.expect("writes");
                // These bytes, read as a length, announce a frame that never comes. The client must not wait for it.
                std::future::pending::<()>().await;
            }
        });
        let error = Client::connect(config(address))
            .await
            .expect_err("no Kafka");
        let text = error.to_string();
        assert!(text.contains("does not speak the Kafka protocol"), "{text}");
        assert!(text.contains(who), "{who}: {text}");
    }
}

#[tokio::test]
async fn a_silent_server_is_not_reported_as_another_protocol() {
    let (listener, address) = listener().await;
    tokio::spawn(async move {
        let mut silent = Vec::new();
        while let Ok(accepted) = listener.accept().await {
            silent.push(accepted);
        }
    });
    let mut config = config(address);
    // The shorter of the two timeouts counts.
    config.request_timeout = Duration::from_millis(50);
    config.connect_timeout = Duration::from_secs(60);
    let error = Client::connect(config).await.expect_err("no answer");
    let text = error.to_string();
    assert!(
        text.contains("connected, but received no response"),
        "{text}"
    );
}

#[tokio::test]
async fn records_follow_the_leader_with_the_sequence_numbers_they_had() {
    let ((listener_1, address_1), (listener_2, address_2)) = (listener().await, listener().await);
    let brokers = [(1, address_1), (2, address_2)];
    let refusals = Arc::new(AtomicUsize::new(0));
    let has_moved = Arc::clone(&refusals);
    serve_all_versions(listener_1, move |header, body| match header.api_key {
        ApiKey::Metadata => match has_moved.load(Ordering::SeqCst) {
            0 => reply(header, &metadata(&brokers, 1, 0)),
            _ => reply(header, &metadata(&brokers, 2, 1)),
        },
        ApiKey::InitProducerId => {
            let identity = InitProducerIdResponse {
                producer_id: 900,
                ..InitProducerIdResponse::default()
            };
            reply(header, &identity)
        }
        ApiKey::Produce => {
            assert_eq!(batch(body, header.api_version).header.base_sequence, 0);
            has_moved.fetch_add(1, Ordering::SeqCst);
            reply(header, &produced(ErrorCode::NotLeaderOrFollower.to_wire()))
        }
        _ => None,
    });
    serve_all_versions(listener_2, move |header, body| match header.api_key {
        ApiKey::Produce => {
            let header_of_batch = batch(body, header.api_version).header;
            assert_eq!(header_of_batch.base_sequence, 0);
            assert_eq!(
                (header_of_batch.producer_id.0, header_of_batch.record_count),
                (900, 1)
            );
            reply(header, &produced(0))
        }
        _ => None,
    });
    let client = Client::connect(config(address_1)).await.expect("connects");
    let producer = Producer::new(client, ProducerConfig::default()).expect("starts");
    let record = Record {
        topic: "t".into(),
        value: Some("v".into()),
        ..Record::default()
    };
    let receipt = producer
        .send(&record)
        .await
        .expect("taken")
        .wait()
        .await
        .expect("written");
    assert_eq!((receipt.partition, receipt.offset), (0, 41));
    // There may be more refusals if broker 1's refusal was read after an older response on another connection.
    assert!(refusals.load(Ordering::SeqCst) >= 1);
    producer.close().await;
}

/// The responses of broker 1, which is no longer the leader. Its metadata does not show that yet. Either it refuses
/// Produce and names the new leader, or it is silent, like a broker that is cut off from its followers.
fn deposed(
    brokers: [(i32, std::net::SocketAddr); 2],
    is_silent: bool,
    asked_count: Arc<AtomicUsize>,
) -> impl fake::Answer {
    move |header, _body| match header.api_key {
        ApiKey::Metadata => reply(header, &metadata(&brokers, 1, 0)),
        ApiKey::InitProducerId => reply(header, &InitProducerIdResponse::default()),
        ApiKey::Produce => {
            asked_count.fetch_add(1, Ordering::SeqCst);
            let mut answer = produced(ErrorCode::NotLeaderOrFollower.to_wire());
            answer.responses[0].partition_responses[0].current_leader = LeaderIdAndEpoch {
                leader_id: 2,
                leader_epoch: 1,
            };
            answer.node_endpoints = vec![NodeEndpoint {
                node_id: 2,
                host: Str::from(brokers[1].1.ip().to_string()),
                port: brokers[1].1.port().into(),
                rack: None,
            }];
            match is_silent {
                true => Some(protocol::Segments::default()),
                false => reply(header, &answer),
            }
        }
        _ => None,
    }
}

async fn time_until_written_past_a_deposed_leader(is_silent: bool) -> Duration {
    let ((listener_1, address_1), (listener_2, address_2)) = (listener().await, listener().await);
    let asked_count = Arc::new(AtomicUsize::new(0));
    let brokers = [(1, address_1), (2, address_2)];
    serve_all_versions(
        listener_1,
        deposed(brokers, is_silent, Arc::clone(&asked_count)),
    );
    serve_all_versions(listener_2, move |header, _body| match header.api_key {
        ApiKey::Metadata if is_silent => reply(header, &metadata(&brokers, 2, 1)),
        ApiKey::Produce => reply(header, &produced(0)),
        _ => None,
    });
    let mut config = config(address_1);
    // With this long pause, only a hint or newer metadata explains a quick success.
    config.retry_backoff = Duration::from_secs(20);
    let client = Client::connect(config).await.expect("connects");
    let producer = Producer::new(client, ProducerConfig::default()).expect("starts");
    let record = Record {
        topic: "t".into(),
        ..Record::default()
    };
    let start = tokio::time::Instant::now();
    let delivery = producer.send(&record).await.expect("taken");
    let receipt = tokio::time::timeout(Duration::from_secs(10), delivery.wait()).await;
    let receipt = receipt.expect("in time").expect("written");
    assert_eq!(asked_count.load(Ordering::SeqCst), 1);
    let troubles = producer.take_troubles();
    assert_eq!((troubles.len(), troubles[0].node_id), (1, 1));
    assert!(troubles[0].at <= receipt.acked_at);
    producer.close().await;
    receipt.acked_at - start
}

#[tokio::test]
async fn records_follow_a_hint_before_metadata_knows_of_it() {
    let took = time_until_written_past_a_deposed_leader(false).await;
    assert!(took < Duration::from_secs(2), "{took:?}");
}

#[tokio::test]
async fn a_silent_leader_is_left_when_another_leads() {
    let took = time_until_written_past_a_deposed_leader(true).await;
    assert!(took < Duration::from_secs(4), "{took:?}");
}

/// Broker 1 accepts one record, is replaced, and rejects the next one. It names its successor from the second rejection on,
/// and sends no metadata after the first. Returns the number of rejections.
async fn rejections_by_a_former_leader(is_refreshed_by_another_task: bool) -> usize {
    let ((listener_1, address_1), (listener_2, address_2)) = (listener().await, listener().await);
    let brokers = [(1, address_1), (2, address_2)];
    let produce_count = Arc::new(AtomicUsize::new(0));
    let count = Arc::clone(&produce_count);
    let with_hints = deposed(brokers, false, Arc::clone(&produce_count));
    serve_all_versions(listener_1, move |header, body| {
        match (header.api_key, count.load(Ordering::SeqCst)) {
            (ApiKey::Metadata, 1) if is_refreshed_by_another_task => {
                reply(header, &metadata(&brokers, 2, 1))
            }
            (ApiKey::Metadata, 2..) => None,
            (ApiKey::Produce, 0 | 1) => {
                let codes = [ErrorCode::None, ErrorCode::NotLeaderOrFollower];
                let code = codes[count.fetch_add(1, Ordering::SeqCst)];
                reply(header, &produced(code.to_wire()))
            }
            _ => with_hints(header, body),
        }
    });
    serve_all_versions(listener_2, |header, _body| match header.api_key {
        ApiKey::Produce => reply(header, &produced(0)),
        _ => None,
    });
    let client = Client::connect(config(address_1)).await.expect("connects");
    let producer = Producer::new(client.clone(), ProducerConfig::default()).expect("starts");
    let record = Record {
        topic: "t".into(),
        ..Record::default()
    };
    let produce = async || {
        let delivery = producer.send(&record).await.expect("taken");
        let receipt = tokio::time::timeout(Duration::from_secs(20), delivery.wait()).await;
        receipt.expect("in time").expect("written");
    };
    produce().await;
    if is_refreshed_by_another_task {
        client.fresh_topic("t").await.expect("refreshes");
    }
    produce().await;
    produce_count.load(Ordering::SeqCst) - 1
}

#[tokio::test]
async fn a_producer_writes_to_the_leader_that_another_task_has_found() {
    assert_eq!(rejections_by_a_former_leader(true).await, 0);
}

#[tokio::test]
async fn a_producer_follows_a_hint_while_its_metadata_refresh_fails() {
    assert_eq!(rejections_by_a_former_leader(false).await, 2);
}

#[tokio::test]
async fn a_consumer_asks_another_broker_for_metadata_when_its_leader_rejects_fetches() {
    let not_leader = FetchResponse {
        responses: vec![FetchableTopicResponse {
            topic: Str::from_static("t"),
            topic_id: fake::TOPIC_ID,
            partitions: vec![PartitionData {
                error_code: ErrorCode::NotLeaderOrFollower.to_wire(),
                ..PartitionData::default()
            }],
        }],
        ..FetchResponse::default()
    };
    // Without a response, the connection is closed.
    for response in [Some(not_leader), None] {
        let ((cut_off, address_1), (successor, address_2)) = (listener().await, listener().await);
        let brokers = [(1, address_1), (2, address_2)];
        let (fetched, mut fetches) = tokio::sync::mpsc::channel(1);
        for (leader, listener) in [(1, cut_off), (2, successor)] {
            let (fetched, response) = (fetched.clone(), response.clone());
            serve_all_versions(listener, move |header, _body| match header.api_key {
                ApiKey::Metadata => reply(header, &metadata(&brokers, leader, leader)),
                ApiKey::Fetch if leader == 1 => reply(header, response.as_ref()?),
                ApiKey::Fetch => fetched
                    .try_send(())
                    .ok()
                    .map(|()| protocol::Segments::default()),
                _ => None,
            });
        }
        let client = Client::connect(config(address_1)).await.expect("connects");
        let mut consumer = Consumer::new(client, ConsumerConfig::default());
        consumer.assign(TopicPartition::new("t", 0), 0);
        tokio::select! {
            polled = consumer.poll(Duration::from_secs(10)) => panic!("no fetch from the new leader: {polled:?}"),
            fetch = fetches.recv() => assert_eq!(fetch, Some(())),
        }
    }
}

#[tokio::test]
async fn a_record_that_times_out_fails_with_the_last_error() {
    let (listener, address) = listener().await;
    serve_all_versions(listener, move |header, _body| match header.api_key {
        ApiKey::Metadata => reply(header, &metadata(&[(1, address)], 1, 0)),
        ApiKey::InitProducerId => reply(header, &InitProducerIdResponse::default()),
        ApiKey::Produce => reply(header, &produced(ErrorCode::NotEnoughReplicas.to_wire())),
        _ => None,
    });
    let client = Client::connect(config(address)).await.expect("connects");
    let producer_config = ProducerConfig {
        delivery_timeout: Duration::from_millis(200),
        ..ProducerConfig::default()
    };
    let producer = Producer::new(client, producer_config).expect("starts");
    let record = Record {
        topic: "t".into(),
        ..Record::default()
    };
    let delivery = producer.send(&record).await.expect("taken");
    let error = delivery.wait().await.expect_err("too few replicas");
    assert_eq!(error.code(), Some(ErrorCode::NotEnoughReplicas), "{error}");
    producer.close().await;
}

async fn without_acks(address: std::net::SocketAddr) -> Producer {
    let client = Client::connect(config(address)).await.expect("connects");
    let config = ProducerConfig {
        acks: client::Acks::None,
        is_idempotent: false,
        ..ProducerConfig::default()
    };
    Producer::new(client, config).expect("starts")
}

/// At one batch a second it would take longer than a test may.
#[tokio::test]
async fn without_acks_each_batch_follows_the_one_before_at_once() {
    let (listener, address) = listener().await;
    let (arrived, mut batches) = tokio::sync::mpsc::channel(1000);
    serve_all_versions(listener, move |header, _body| match header.api_key {
        ApiKey::Metadata => reply(header, &metadata(&[(1, address)], 1, 0)),
        _ => arrived
            .try_send(())
            .ok()
            .map(|()| protocol::Segments::default()),
    });
    let producer = without_acks(address).await;
    let record = Record {
        topic: "t".into(),
        value: Some(vec![0; 20_000].into()),
        ..Record::default()
    };
    let mut deliveries = Vec::new();
    for _ in 0..1000 {
        deliveries.push(producer.send(&record).await.expect("taken"));
    }
    for delivery in deliveries {
        delivery.wait().await.expect("sent");
        batches.recv().await.expect("arrived");
    }
}

/// The metadata would be refreshed for its age only after longer than a test may take.
#[tokio::test]
async fn without_acks_a_closed_connection_makes_the_producer_look_for_the_leader() {
    let ((former, one), (next, two)) = (listener().await, listener().await);
    let (refused, taken) = (Arc::new(AtomicUsize::new(0)), Arc::new(AtomicUsize::new(0)));
    for (listener, leads) in [(former, false), (next, true)] {
        let (refused, taken) = (Arc::clone(&refused), Arc::clone(&taken));
        serve_all_versions(listener, move |header, _body| match header.api_key {
            ApiKey::Metadata => {
                let epoch = i32::from(refused.load(Ordering::Relaxed) > 0);
                reply(header, &metadata(&[(1, one), (2, two)], 1 + epoch, epoch))
            }
            _ => {
                if leads { &taken } else { &refused }.fetch_add(1, Ordering::Relaxed);
                leads.then(protocol::Segments::default)
            }
        });
    }
    let producer = without_acks(one).await;
    let record = Record {
        topic: "t".into(),
        ..Record::default()
    };
    while taken.load(Ordering::Relaxed) == 0 {
        let delivery = producer.send(&record).await.expect("taken");
        drop(delivery.wait().await);
    }
    assert!(refused.load(Ordering::Relaxed) > 0);
}

#[tokio::test]
async fn a_dropped_producer_fails_all_waiting_deliveries() {
    let (listener, address) = listener().await;
    serve_all_versions(listener, move |header, _body| match header.api_key {
        ApiKey::Metadata => reply(header, &metadata(&[(1, address)], 1, 0)),
        _ => None,
    });
    let client = Client::connect(config(address)).await.expect("connects");
    let producer = Producer::new(client, ProducerConfig::default()).expect("starts");
    let record = Record {
        topic: "t".into(),
        ..Record::default()
    };
    let delivery = producer.send(&record).await.expect("taken");
    drop(producer);
    let outcome = tokio::time::timeout(Duration::from_secs(5), delivery.wait()).await;
    assert!(matches!(outcome, Ok(Err(Error::Closed))));
}

#[tokio::test]
async fn a_leader_answers_a_deletion_before_the_client_stops_waiting() {
    let (listener, address) = listener().await;
    let asked = Arc::new(AtomicUsize::new(0));
    let count = Arc::clone(&asked);
    serve(listener, move |header, mut body| match header.api_key {
        ApiKey::ApiVersions => reply(
            header,
            &versions(&[
                (ApiKey::ApiVersions, 0, 4),
                (ApiKey::Metadata, 0, 12),
                (ApiKey::DeleteRecords, 0, 2),
            ]),
        ),
        ApiKey::Metadata => reply(header, &metadata(&[(1, address)], 1, 0)),
        ApiKey::DeleteRecords => {
            count.fetch_add(1, Ordering::SeqCst);
            let request: DeleteRecordsRequest =
                frame::decode_request(&mut body, header.api_version).expect("decodes");
            assert!((2000..4500).contains(&request.timeout_ms), "{request:?}");
            let partition = DeleteRecordsPartitionResult {
                partition_index: 0,
                low_watermark: 3,
                error_code: ErrorCode::RequestTimedOut.to_wire(),
            };
            let topic = DeleteRecordsTopicResult {
                name: Str::from("t"),
                partitions: vec![partition],
            };
            let answer = DeleteRecordsResponse {
                topics: vec![topic],
                ..DeleteRecordsResponse::default()
            };
            reply(header, &answer)
        }
        _ => None,
    });
    let client = Client::connect(config(address)).await.expect("connects");
    let admin = client::Admin::new(client);
    let partition = TopicPartition::new("t", 0);
    let below = [(partition.clone(), 5)];
    let deleted = admin.delete_records(&below);
    let deleted = deleted.await.expect("answered");
    let error = deleted[&partition].as_ref().expect_err("not certain");
    assert_eq!(error.code(), Some(ErrorCode::RequestTimedOut));
    assert_eq!(asked.load(Ordering::SeqCst), 1, "no time is left for more");
}

#[tokio::test]
async fn kafka_and_older_brokers_are_not_asked_about_themselves() {
    for (level, why) in [(None, "not a Raudal broker"), (Some(5), "an older version")] {
        let (listener, address) = listener().await;
        let feature =
            level.map(
                |max_version| protocol::messages::api_versions::SupportedFeatureKey {
                    name: "raudal.version".into(),
                    min_version: 1,
                    max_version,
                },
            );
        let mut known = all_versions();
        known.supported_features.extend(feature);
        serve(listener, move |header, _body| match header.api_key {
            ApiKey::ApiVersions => reply(header, &known),
            _ => reply(header, &metadata(&[(1, address)], 1, 0)),
        });
        let config = Config::new(vec![Address::new("127.0.0.1", address.port())]);
        let admin = client::Admin::new(Client::connect(config).await.expect("connects"));
        let refused = admin
            .ask::<()>(1, "events", &())
            .await
            .expect_err("not asked");
        assert!(refused.to_string().contains(why), "{refused}");
    }
}

#[tokio::test]
async fn a_consumer_that_is_not_polled_does_not_block_metadata_requests() {
    let (socket, address) = listener().await;
    serve_all_versions(socket, move |header, _body| {
        reply(header, &metadata(&[(1, address)], 1, 0))
    });
    let client = Client::connect(config(address)).await.expect("connects");
    let mut consumer = Consumer::new(client.clone(), ConsumerConfig::default());
    consumer.assign(TopicPartition::new("uncached", 0), 0);
    let wait = Duration::from_secs(30);
    assert!(futures_util::FutureExt::now_or_never(consumer.poll(wait)).is_none());
    let refreshed = tokio::time::timeout(wait, client.fresh_topic("t")).await;
    refreshed.expect("not blocked").expect("the topic exists");
}
