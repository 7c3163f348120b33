//! The client with scripted controllers. They break streams, repeat and omit entries, refuse, and name each other.

use std::collections::VecDeque;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use metadata::v1;
use parking_lot::Mutex;
use rpc::proto::control::v1::control_server::{Control, ControlServer};
use rpc::proto::control::v1::tail_response::Event;
use rpc::proto::control::v1::{self as wire, Entries, Position, SnapshotChunk, TailResponse};
use rpc::transport::{PeerConnector, TransportConfig, in_process, serve};
use rpc::{
    ClientConfig, ControllerClient, ControllerEndpoint, Error, ForwardRequest, HeartbeatState,
    LeaderHint, MetadataTail, ShutdownRequest, ShutdownVerdict, TailEvent, batch, status,
};
use tokio::time::Instant;
use tokio_stream::{Stream, StreamExt as _};
use tonic::service::Routes;
use tonic::{Request, Response, Status, Streaming};
use types::{BrokerEpoch, ErrorCode, NodeId};

const TIMEOUT: Duration = Duration::from_secs(20);

type BoxStream<T> = Pin<Box<dyn Stream<Item = Result<T, Status>> + Send>>;

/// What a controller does, call by call.
#[derive(Clone, Default)]
struct Script {
    /// The streams of metadata. Each ends after its events; the last one stays open and silent.
    tails: Arc<Mutex<VecDeque<Vec<Event>>>>,
    /// Whether these streams keep sending their high watermark.
    stands_at: Arc<Mutex<Option<i64>>>,
    /// The offsets from which streams were requested.
    asked_from: Arc<Mutex<Vec<i64>>>,
    /// The answers to forwarded requests.
    forwards: Arc<Mutex<VecDeque<Status>>>,
    forward_count: Arc<Mutex<usize>>,
    /// Refuses heartbeats with this hint, if there is one.
    moved_to: Arc<Mutex<Option<LeaderHint>>>,
    /// The response to requests for a shutdown permit; `None` for a version without them.
    verdict: Option<ShutdownVerdict>,
}

#[tonic::async_trait]
impl Control for Script {
    type SessionStream = BoxStream<wire::HeartbeatReply>;
    type TailStream = BoxStream<TailResponse>;

    async fn register(
        &self,
        _request: Request<wire::RegisterRequest>,
    ) -> Result<Response<wire::RegisterResponse>, Status> {
        Err(Status::unimplemented("not in the script"))
    }

    async fn record_logout(
        &self,
        _request: Request<wire::RecordLogoutRequest>,
    ) -> Result<Response<wire::RecordLogoutResponse>, Status> {
        Err(Status::unimplemented("not in the script"))
    }

    async fn report_load(
        &self,
        _request: Request<wire::ReportLoadRequest>,
    ) -> Result<Response<wire::ReportLoadResponse>, Status> {
        Err(Status::unimplemented("not in the script"))
    }

    async fn query_balancer(
        &self,
        request: Request<wire::QueryBalancerRequest>,
    ) -> Result<Response<wire::QueryBalancerResponse>, Status> {
        let json = request.into_inner().json;
        tokio::time::sleep(ClientConfig::default().try_timeout * 2).await;
        Ok(Response::new(wire::QueryBalancerResponse { json }))
    }

    async fn permit_shutdown(
        &self,
        _request: Request<wire::PermitShutdownRequest>,
    ) -> Result<Response<wire::PermitShutdownResponse>, Status> {
        let verdict = self
            .verdict
            .clone()
            .ok_or_else(|| Status::unimplemented("not in the script"))?;
        Ok(Response::new(verdict.into()))
    }

    async fn session(
        &self,
        request: Request<Streaming<wire::Heartbeat>>,
    ) -> Result<Response<Self::SessionStream>, Status> {
        let moved_to = Arc::clone(&self.moved_to);
        let replies = request.into_inner().map(move |heartbeat| {
            let sequence = heartbeat?.sequence;
            if let Some(hint) = &*moved_to.lock() {
                return Err(status::not_leader(Some(hint)));
            }
            Ok(wire::HeartbeatReply {
                sequence,
                fenced: false,
                should_shutdown: false,
                caught_up: true,
                proven_offset: Some(7),
                session_timeout_ms: None,
                cluster_time_ms: None,
            })
        });
        Ok(Response::new(Box::pin(replies)))
    }

    async fn tail(
        &self,
        request: Request<wire::TailRequest>,
    ) -> Result<Response<Self::TailStream>, Status> {
        self.asked_from
            .lock()
            .push(request.into_inner().from_offset);
        if let Some(high_watermark) = *self.stands_at.lock() {
            let position = move || TailResponse {
                event: Some(Event::Position(Position { high_watermark })),
            };
            let positions = tokio_stream::iter(std::iter::repeat_with(move || Ok(position())));
            let positions = positions.throttle(Duration::from_millis(600));
            return Ok(Response::new(Box::pin(positions)));
        }
        let Some(events) = self.tails.lock().pop_front() else {
            return Ok(Response::new(Box::pin(tokio_stream::pending())));
        };
        let responses = events
            .into_iter()
            .map(|e| Ok(TailResponse { event: Some(e) }));
        let responses: Vec<_> = responses.collect();
        Ok(Response::new(Box::pin(tokio_stream::iter(responses))))
    }

    async fn forward(
        &self,
        request: Request<wire::ForwardRequest>,
    ) -> Result<Response<wire::ForwardResponse>, Status> {
        *self.forward_count.lock() += 1;
        match self.forwards.lock().pop_front() {
            Some(error) => Err(error),
            None => Ok(Response::new(wire::ForwardResponse {
                body: request.into_inner().body,
                metadata_offset: 7,
            })),
        }
    }

    async fn allocate_producer_ids(
        &self,
        _request: Request<wire::AllocateProducerIdsRequest>,
    ) -> Result<Response<wire::AllocateProducerIdsResponse>, Status> {
        Err(Status::unimplemented("not in the script"))
    }

    async fn alter_partitions(
        &self,
        _request: Request<wire::AlterPartitionsRequest>,
    ) -> Result<Response<wire::AlterPartitionsResponse>, Status> {
        Err(Status::unimplemented("not in the script"))
    }

    async fn assign_directories(
        &self,
        _request: Request<wire::AssignDirectoriesRequest>,
    ) -> Result<Response<wire::AssignDirectoriesResponse>, Status> {
        Err(Status::unimplemented("not in the script"))
    }

    async fn alter_remote_storage(
        &self,
        _request: Request<wire::AlterRemoteStorageRequest>,
    ) -> Result<Response<wire::AlterRemoteStorageResponse>, Status> {
        Err(Status::unimplemented("not in the script"))
    }

    async fn tell_logs(
        &self,
        _request: Request<wire::TellLogsRequest>,
    ) -> Result<Response<wire::TellLogsResponse>, Status> {
        Err(Status::unimplemented("not in the script"))
    }

    async fn describe_quorum(
        &self,
        _request: Request<wire::DescribeQuorumRequest>,
    ) -> Result<Response<wire::DescribeQuorumResponse>, Status> {
        Err(Status::unimplemented("not in the script"))
    }
}

/// Serves a script until the test ends.
fn play(script: &Script) -> PeerConnector {
    let (connector, incoming) = in_process();
    let mut routes = Routes::builder();
    routes.add_service(ControlServer::new(script.clone()));
    let routes = routes.routes();
    tokio::spawn(async move {
        let config = TransportConfig::default();
        let served = serve(routes, incoming, &config, std::future::pending()).await;
        served.expect("a pipe");
    });
    connector
}

fn client(controllers: &[(i32, PeerConnector)]) -> ControllerClient {
    let endpoints = controllers
        .iter()
        .map(|(id, connector)| ControllerEndpoint {
            node_id: Some(NodeId(*id)),
            connector: connector.clone(),
        });
    ControllerClient::new(endpoints.collect(), ClientConfig::default())
}

/// An address without a server.
fn dead() -> PeerConnector {
    let (connector, _) = in_process();
    connector
}

fn hint(id: i32) -> LeaderHint {
    LeaderHint {
        node_id: NodeId(id),
        address: String::new(),
    }
}

fn request() -> ForwardRequest {
    ForwardRequest {
        api_key: 19,
        api_version: 7,
        body: Bytes::from_static(b"body"),
        principal: "User:ANONYMOUS".to_owned(),
        client_host: "127.0.0.1".to_owned(),
        listener: "PLAINTEXT".to_owned(),
        client_id: String::new(),
    }
}

/// Entries from `base` on, each with one record that contains its offset.
fn entries(base: i64, count: i64, high_watermark: i64) -> Event {
    let batches = (base..base + count).map(|offset| batch::encode(vec![record(offset)]));
    Event::Entries(Entries {
        base_offset: base,
        batches: batches.collect(),
        high_watermark,
    })
}

fn record(offset: i64) -> metadata::MetadataRecord {
    let id = offset.to_string();
    v1::ClusterId { id }.into()
}

fn chunk(offset: i64, data: Bytes, last: bool) -> Event {
    Event::Snapshot(SnapshotChunk { offset, data, last })
}

/// The offsets of the next events, without the high watermarks. Snapshots have negative numbers.
async fn read(tail: &mut MetadataTail, count: usize) -> Vec<i64> {
    let mut offsets = Vec::new();
    while offsets.len() < count {
        let event = tokio::time::timeout(TIMEOUT, tail.next()).await;
        match event.expect("in time").expect("sound records") {
            TailEvent::Entry { offset, records } => {
                assert_eq!(records, [record(offset)]);
                offsets.push(offset);
            }
            TailEvent::Snapshot { offset, .. } => offsets.push(-offset),
            TailEvent::HighWatermark(_) => {}
        }
    }
    offsets
}

#[tokio::test(start_paused = true)]
async fn a_tail_continues_after_a_broken_connection_without_gaps_or_repetitions() {
    let script = Script::default();
    script.tails.lock().extend([
        vec![entries(0, 3, 9)],
        vec![],
        // Some entries are repeated.
        vec![entries(1, 4, 9)],
        // One entry is missing, so the later ones are ignored.
        vec![entries(6, 2, 9)],
        vec![entries(5, 3, 9)],
    ]);
    let mut tail = client(&[(1, play(&script))]).tail(0, NodeId(1));
    assert_eq!(read(&mut tail, 8).await, [0, 1, 2, 3, 4, 5, 6, 7]);
    assert_eq!(tail.next_offset(), 8);
    assert_eq!(*script.asked_from.lock(), [0, 3, 3, 5, 5]);
}

#[tokio::test(start_paused = true)]
async fn incomplete_and_old_snapshots_are_ignored() {
    let whole = batch::encode(vec![record(0), record(1)]);
    let (first, second) = (whole.slice(..3), whole.slice(3..));
    let script = Script::default();
    script.tails.lock().extend([
        vec![chunk(5, first.clone(), false)],
        vec![
            chunk(6, first.clone(), false),
            chunk(6, second.clone(), true),
            entries(7, 1, 9),
        ],
        // A controller that lags behind begins again with an older image.
        vec![chunk(4, first, false), chunk(4, second, true)],
        vec![entries(8, 1, 9)],
    ]);
    let mut tail = client(&[(1, play(&script))]).tail(0, NodeId(1));
    assert_eq!(read(&mut tail, 3).await, [-6, 7, 8]);
}

#[tokio::test(start_paused = true)]
async fn a_large_snapshot_comes_in_its_place_also_if_the_wait_for_it_is_cancelled() {
    let id = "x".repeat(2 << 20);
    let large = batch::encode(vec![v1::ClusterId { id }.into()]);
    let script = Script::default();
    let events = vec![entries(0, 1, 9), chunk(6, large, true), entries(7, 1, 9)];
    script.tails.lock().push_back(events);
    let mut tail = client(&[(1, play(&script))]).tail(0, NodeId(1));
    let mut offsets = Vec::new();
    while offsets.len() < 3 {
        tokio::select! {
            biased;
            next = read(&mut tail, 1) => offsets.extend(next),
            () = tokio::task::yield_now(), if !offsets.is_empty() => {}
        }
    }
    assert_eq!(offsets, [0, -6, 7]);
}

#[tokio::test(start_paused = true)]
async fn records_that_cannot_be_read_stop_the_reader() {
    let script = Script::default();
    let damaged = Event::Entries(Entries {
        base_offset: 0,
        batches: vec![Bytes::from_static(&[0xff; 7])],
        high_watermark: 0,
    });
    script.tails.lock().push_back(vec![damaged]);
    let mut tail = client(&[(1, play(&script))]).tail(0, NodeId(1));
    let error = tail.next().await.expect_err("damaged");
    assert!(matches!(error, Error::Malformed(_)), "{error:?}");
}

#[tokio::test(start_paused = true)]
async fn a_silent_tail_is_opened_again() {
    let script = Script::default();
    // The first stream sends its high watermark, and then nothing.
    let position = Event::Position(Position { high_watermark: 0 });
    script.tails.lock().push_back(vec![position]);
    let mut tail = client(&[(1, play(&script))]).tail(1, NodeId(1));
    assert_eq!(
        tail.next().await.expect("sound"),
        TailEvent::HighWatermark(0)
    );
    let script_after_silence = async {
        tokio::time::sleep(Duration::from_secs(9)).await;
        script.tails.lock().push_back(vec![entries(1, 1, 1)]);
    };
    let (offsets, ()) = tokio::join!(read(&mut tail, 1), script_after_silence);
    assert_eq!(offsets, [1]);
}

#[tokio::test(start_paused = true)]
async fn a_tail_leaves_a_controller_that_lags_behind_the_active_one() {
    let (hung, active) = (Script::default(), Script::default());
    *hung.stands_at.lock() = Some(3);
    let client = client(&[(1, play(&hung)), (2, play(&active))]);
    let mut tail = client.tail(4, NodeId(1));
    let event = tail.next().await.expect("sound");
    assert_eq!(event, TailEvent::HighWatermark(3));

    // Another controller leads and has more entries, as its answers show.
    *hung.moved_to.lock() = Some(hint(2));
    active.tails.lock().push_back(vec![entries(4, 4, 7)]);
    let mut session = client.session(NodeId(1), BrokerEpoch(3));
    let answer = session.heartbeat(&alive(), TIMEOUT).await;
    assert_eq!(answer.expect("answered").proven_offset, Some(7));
    let since = Instant::now();
    assert_eq!(read(&mut tail, 4).await, [4, 5, 6, 7]);
    assert!(since.elapsed() <= ClientConfig::default().backoff_max);
    // The client still believes that the controller that answers heartbeats is the active one.
    client.forward(request(), TIMEOUT).await.expect("answered");
    assert_eq!(*hung.forward_count.lock(), 0);
}

#[tokio::test(start_paused = true)]
async fn a_request_follows_the_hint_to_the_active_controller() {
    let (one, three) = (Script::default(), Script::default());
    one.forwards
        .lock()
        .push_back(status::not_leader(Some(&hint(3))));
    let client = client(&[(1, play(&one)), (2, dead()), (3, play(&three))]);
    let before = Instant::now();
    let forwarded = client.forward(request(), TIMEOUT).await.expect("answered");
    assert_eq!(
        (&forwarded.body[..], forwarded.metadata_offset),
        (&b"body"[..], 7)
    );
    assert!(
        before.elapsed() < Duration::from_millis(2),
        "a hint costs no pause"
    );
    // From now on the active controller is asked first.
    client.forward(request(), TIMEOUT).await.expect("answered");
    assert_eq!(
        (*one.forward_count.lock(), *three.forward_count.lock()),
        (1, 2)
    );
}

#[tokio::test(start_paused = true)]
async fn without_a_hint_every_controller_is_asked_in_turn() {
    let (one, three) = (Script::default(), Script::default());
    one.forwards.lock().push_back(status::not_leader(None));
    let client = client(&[(1, play(&one)), (2, dead()), (3, play(&three))]);
    client.forward(request(), TIMEOUT).await.expect("answered");
    assert_eq!(
        (*one.forward_count.lock(), *three.forward_count.lock()),
        (1, 1)
    );
}

#[tokio::test(start_paused = true)]
async fn refused_requests_are_not_repeated_and_failed_ones_only_until_the_deadline() {
    let script = Script::default();
    let error = status::refused(ErrorCode::StaleBrokerEpoch, "an old process");
    script.forwards.lock().push_back(error);
    let asked = client(&[(1, play(&script))])
        .forward(request(), TIMEOUT)
        .await;
    assert_eq!(
        asked.expect_err("refused").code(),
        Some(ErrorCode::StaleBrokerEpoch)
    );
    assert_eq!(*script.forward_count.lock(), 1);

    let before = Instant::now();
    let asked = client(&[(1, dead()), (2, dead())])
        .forward(request(), TIMEOUT)
        .await;
    assert!(
        matches!(asked, Err(Error::NoController { .. })),
        "{asked:?}"
    );
    let waited = before.elapsed();
    assert!(waited <= TIMEOUT && waited > TIMEOUT / 2, "{waited:?}");
}

#[tokio::test(start_paused = true)]
async fn controllers_of_another_cluster_are_reported_although_one_does_not_answer() {
    let elsewhere = "this is a controller of cluster b, not of a";
    let refusal = || status::refused(ErrorCode::InconsistentClusterId, elsewhere);
    let (one, two, late) = (Script::default(), Script::default(), Script::default());
    for script in [&one, &two, &late] {
        let refusals = std::iter::repeat_with(refusal).take(1000);
        script.forwards.lock().extend(refusals);
    }
    let controllers = [(1, play(&one)), (2, play(&two)), (3, dead())];
    let asked = client(&controllers).forward(request(), TIMEOUT).await;
    let error = asked.expect_err("no controller of this cluster");
    // The controller that is down may be the right one, so the client waits for it.
    assert!(matches!(error, Error::NoController { .. }), "{error:?}");
    assert!(error.to_string().contains(elsewhere), "{error}");

    // It starts, and belongs to the other cluster too.
    let starting = Status::unavailable("starting");
    late.forwards.lock().push_front(starting);
    let controllers = [(1, play(&one)), (2, play(&two)), (3, play(&late))];
    let before = *one.forward_count.lock();
    let asked = client(&controllers).forward(request(), TIMEOUT).await;
    let code = asked.expect_err("another cluster").code();
    assert_eq!(code, Some(ErrorCode::InconsistentClusterId));
    assert_eq!(*one.forward_count.lock() - before, 2);
}

#[tokio::test(start_paused = true)]
async fn query_balancer_outlasts_the_timeout_of_one_attempt() {
    let client = client(&[(1, play(&Script::default()))]);
    let query =
        |subject| client.query_balancer(subject, "{}".into(), v1::Cause::default(), TIMEOUT * 2);
    assert_eq!(query("slow").await.unwrap(), "{}");
}

#[tokio::test(start_paused = true)]
async fn permit_shutdown_skips_a_hanging_controller() {
    let denied = ShutdownVerdict::Denied("a reason".to_owned());
    for verdict in [
        ShutdownVerdict::Granted,
        ShutdownVerdict::ClusterStopping,
        denied,
    ] {
        let (hanging, _nobody_serves) = in_process();
        let active = Script {
            verdict: Some(verdict.clone()),
            ..Script::default()
        };
        let client = client(&[(1, hanging), (3, play(&active))]);
        let request = ShutdownRequest {
            node_id: NodeId(4),
            broker_epoch: None,
        };
        let response = client.permit_shutdown(request, Duration::from_secs(3));
        assert_eq!(response.await.unwrap(), verdict);
    }
}

const fn alive() -> HeartbeatState {
    HeartbeatState {
        metadata_offset: 3,
        want_fence: false,
        want_shutdown: false,
        offline_log_dirs: Vec::new(),
        cordoned_log_dirs: Vec::new(),
        image_hash: None,
        health: None,
    }
}

#[tokio::test(start_paused = true)]
async fn a_heartbeat_does_not_wait_long_for_a_hanging_controller() {
    let (hanging, _nobody_serves) = in_process();
    let second = play(&Script::default());
    let client = client(&[(1, hanging), (2, second)]);
    let mut session = client.session(NodeId(4), BrokerEpoch(9));
    let started = Instant::now();
    let answer = session.heartbeat(&alive(), TIMEOUT).await;
    assert!(answer.expect("the second answers").caught_up);
    assert!(started.elapsed() < Duration::from_secs(3));
}

#[tokio::test(start_paused = true)]
async fn on_end_is_called_if_the_stream_ends_during_a_heartbeat() {
    let (one, two) = (Script::default(), Script::default());
    let client = client(&[(1, play(&one)), (2, play(&two))]);
    let ends = Arc::new(Mutex::new(0));
    let told = Arc::clone(&ends);
    let session = client.session(NodeId(7), BrokerEpoch(3));
    let mut session = session.on_end(move || *told.lock() += 1);
    let answered = session.heartbeat(&alive(), TIMEOUT).await;
    answered.expect("answered");
    assert_eq!(*ends.lock(), 0);
    *one.moved_to.lock() = Some(hint(2));
    let answered = session.heartbeat(&alive(), TIMEOUT).await;
    answered.expect("answered on another stream");
    assert_eq!(*ends.lock(), 1);
}

#[tokio::test(start_paused = true)]
async fn a_session_moves_with_the_active_controller() {
    let (one, two) = (Script::default(), Script::default());
    let client = client(&[(1, play(&one)), (2, play(&two))]);
    let mut session = client.session(NodeId(7), BrokerEpoch(3));
    let state = alive();
    session.heartbeat(&state, TIMEOUT).await.expect("answered");
    *one.moved_to.lock() = Some(hint(2));
    session
        .heartbeat(&state, TIMEOUT)
        .await
        .expect("answered elsewhere");
    // The session stays there.
    *one.moved_to.lock() = None;
    *two.moved_to.lock() = Some(hint(1));
    session
        .heartbeat(&state, TIMEOUT)
        .await
        .expect("answered elsewhere");
}
