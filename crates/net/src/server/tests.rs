//! The server on real sockets, with a service that does what the test's requests say.

use std::collections::HashMap;
use std::io;
use std::net::SocketAddr;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use parking_lot::Mutex;
use protocol::wire::Segments;
use testkit::{eventually_async, ok_if};
use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _};
use tokio::net::TcpStream;
use tokio::sync::oneshot;
use tokio::task::JoinHandle;
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;

use super::*;
use bytes::Bytes;
use std::sync::Arc;

mod counts;
mod encrypted;
mod fairness;
mod gate;
mod handed_over;
mod reassignment;
mod regions;
mod resting;
mod revoked_credentials;

/// The first byte of a frame says what the service does; the rest is the response.
#[derive(Default)]
struct TestService {
    /// Responses that wait until the test releases them, by their second byte.
    waiting: Mutex<HashMap<u8, oneshot::Sender<Segments>>>,
    dispatched: Mutex<Vec<Bytes>>,
    /// The request thread that has dispatched the last frame.
    last_thread: AtomicUsize,
}

fn reply_to(frame: &[u8]) -> Segments {
    let length = u32::try_from(frame.len()).expect("small");
    let mut segments = Segments::from(Bytes::copy_from_slice(&length.to_be_bytes()));
    segments.push(Bytes::copy_from_slice(frame));
    segments
}

impl TestService {
    fn complete(&self, key: u8) {
        let waiting = self.waiting.lock().remove(&key).expect("it waits");
        waiting
            .send(reply_to(&[b'l', key]))
            .expect("the connection is there");
    }

    async fn wait_for_dispatched(self: &Arc<Self>, count: usize) {
        // The compiler cannot prove that the future is `Send` if the closure borrows.
        let service = Arc::clone(self);
        eventually_async(testkit::TIMEOUT, move || {
            let dispatched = service.dispatched.lock().len();
            std::future::ready(ok_if(dispatched >= count, dispatched))
        })
        .await;
    }
}

impl RequestService for TestService {
    fn dispatch(&self, connection: &ConnectionContext, frame: Bytes) -> ServiceReply {
        self.dispatched.lock().push(frame.clone());
        let thread = crate::threads::current_index();
        self.last_thread.store(thread, Ordering::Relaxed);
        match frame.first() {
            Some(b'l') => {
                let (sender, receiver) = oneshot::channel();
                self.waiting.lock().insert(frame[1], sender);
                ServiceReply::Later(Box::pin(async move {
                    receiver.await.ok().map(ResponseFrame::from)
                }))
            }
            Some(b'w') => ServiceReply::Waiting {
                held_bytes: 10,
                response_frame: Box::pin(std::future::pending()),
            },
            Some(b'D') => {
                let (sender, receiver) = oneshot::channel();
                self.waiting.lock().insert(frame[1], sender);
                ServiceReply::Deferred(Box::pin(async move {
                    receiver
                        .await
                        .map_or(ServiceReply::None, |it| ServiceReply::Now(it.into()))
                }))
            }
            Some(b'0') => ServiceReply::None,
            Some(b'@') => {
                ServiceReply::Now(reply_to(connection.peer.ip().to_string().as_bytes()).into())
            }
            Some(b'G') => {
                let groups: String = connection
                    .principal
                    .iter()
                    .flat_map(|user| user.groups().cloned())
                    .collect();
                ServiceReply::Now(reply_to(format!("G{groups}").as_bytes()).into())
            }
            Some(b's') => {
                std::thread::park_timeout(Duration::from_millis(10));
                ServiceReply::None
            }
            Some(b'c') => ServiceReply::Close("told to"),
            Some(b'p') => panic!("told to"),
            Some(b'b') => ServiceReply::Now(reply_to(&vec![0; 1 << 20]).into()),
            Some(b'R') => ServiceReply::Now(regions::response(frame[1], usize::MAX).into()),
            // The last region fails after its first part was sent.
            Some(b'F') => ServiceReply::Now(regions::response(frame[1], 100_000).into()),
            // Lets the client pause for so many tenths of a second.
            Some(b'q') => ServiceReply::Now(ResponseFrame {
                frame: reply_to(&frame),
                pause: Duration::from_millis(100) * u32::from(frame[1]),
            }),
            _ => ServiceReply::Now(reply_to(&frame).into()),
        }
    }
}

struct Running {
    address: SocketAddr,
    orders: Arc<TestService>,
    counters: Arc<ListenerCounters>,
    stop: CancellationToken,
    task: JoinHandle<()>,
}

fn start(limits: ListenerLimits) -> Running {
    start_with(limits, None)
}

fn start_with(limits: ListenerLimits, preface: Option<Arc<dyn PrefaceHandler>>) -> Running {
    start_server(limits, |server| match preface {
        Some(handler) => server.with_preface(handler),
        None => server,
    })
}

fn start_server(
    limits: ListenerLimits,
    configure: impl FnOnce(SocketServer<TestService>) -> SocketServer<TestService>,
) -> Running {
    let listener = bind(SocketAddr::from(([127, 0, 0, 1], 0))).expect("bound");
    let address = listener.local_addr().expect("bound");
    let orders = Arc::new(TestService::default());
    let server = configure(SocketServer::new("TEST", limits, Arc::clone(&orders)));
    let counters = server.counters();
    let stop = CancellationToken::new();
    let task = tokio::spawn(server.serve(listener, stop.clone()));
    Running {
        address,
        orders,
        counters,
        stop,
        task,
    }
}

struct Peer<IO = TcpStream>(IO);

impl Peer {
    async fn connect(server: &Running) -> Self {
        Self(TcpStream::connect(server.address).await.expect("connected"))
    }

    async fn has_nothing_to_read(&mut self) -> bool {
        let mut byte = [0];
        timeout(Duration::from_millis(50), self.0.peek(&mut byte))
            .await
            .is_err()
    }
}

impl<IO: AsyncRead + AsyncWrite + Unpin> Peer<IO> {
    async fn send(&mut self, frames: &[&[u8]]) {
        let bytes: Vec<u8> = frames
            .iter()
            .flat_map(|frame| {
                let length = u32::try_from(frame.len()).expect("small");
                [&length.to_be_bytes()[..], frame].concat()
            })
            .collect();
        self.0.write_all(&bytes).await.expect("written");
    }

    async fn receive(&mut self) -> io::Result<Vec<u8>> {
        let length = self.0.read_u32().await?;
        let mut frame = vec![0; usize::try_from(length).expect("small")];
        self.0.read_exact(&mut frame).await?;
        Ok(frame)
    }

    /// Whether the server has closed the connection without sending a byte.
    async fn is_closed(&mut self) -> bool {
        let read = timeout(Duration::from_secs(5), self.0.read(&mut [0; 16])).await;
        matches!(read.expect("closed in time"), Ok(0) | Err(_))
    }
}

#[tokio::test]
async fn replies_come_in_the_order_of_requests_whatever_completes_first() {
    let server = start(ListenerLimits::default());
    let mut peer = Peer::connect(&server).await;
    peer.send(&[b"l1", b"now", b"0none", b"l2", b"end"]).await;
    server.orders.wait_for_dispatched(5).await;
    server.orders.complete(b'2');
    assert!(
        peer.has_nothing_to_read().await,
        "the first reply is outstanding"
    );
    server.orders.complete(b'1');
    for expected in ["l1", "now", "l2", "end"] {
        assert_eq!(peer.receive().await.expect("a reply"), expected.as_bytes());
    }
}

#[tokio::test]
async fn a_deferred_request_is_not_overtaken_and_does_not_wait_for_earlier_replies() {
    let server = start(ListenerLimits::default());
    let mut peer = Peer::connect(&server).await;
    peer.send(&[b"l1", b"D2", b"end"]).await;
    server.orders.wait_for_dispatched(2).await;
    assert!(peer.has_nothing_to_read().await);
    assert_eq!(server.orders.dispatched.lock().len(), 2);
    server.orders.complete(b'2');
    server.orders.wait_for_dispatched(3).await;
    server.orders.complete(b'1');
    for expected in ["l1", "l2", "end"] {
        assert_eq!(peer.receive().await.expect("a reply"), expected.as_bytes());
    }
}

#[tokio::test]
async fn a_refused_request_closes_after_the_earlier_replies_and_before_the_later_ones() {
    let server = start(ListenerLimits::default());
    let mut peer = Peer::connect(&server).await;
    peer.send(&[b"l1", b"a", b"c", b"after"]).await;
    server.orders.wait_for_dispatched(3).await;
    server.orders.complete(b'1');
    assert_eq!(peer.receive().await.expect("a reply"), b"l1");
    assert_eq!(peer.receive().await.expect("a reply"), b"a");
    assert!(peer.is_closed().await);
    assert_eq!(server.orders.dispatched.lock().len(), 3);
}

#[tokio::test]
async fn a_client_that_has_to_pause_is_answered_and_then_ignored() {
    let server = start(ListenerLimits::default());
    let mut peer = Peer::connect(&server).await;
    peer.send(&[b"q\x01", b"x"]).await;
    assert_eq!(peer.receive().await.expect("a reply"), b"q\x01");
    assert_eq!(peer.receive().await.expect("after the pause"), b"x");
    // What is under way when the pause begins is answered.
    peer.send(&[b"l1", b"q\xff", b"y"]).await;
    server.orders.wait_for_dispatched(5).await;
    server.orders.complete(b'1');
    for expected in [&b"l1"[..], b"q\xff", b"y"] {
        assert_eq!(peer.receive().await.expect("a reply"), expected);
    }
    peer.send(&[b"z"]).await;
    assert!(peer.has_nothing_to_read().await);
    server.stop.cancel();
    assert!(peer.is_closed().await, "a pause does not hold up the end");
}

#[tokio::test]
async fn an_upload_that_was_begun_before_a_pause_is_read_and_the_next_one_is_not() {
    let server = start(ListenerLimits::default());
    let mut peer = Peer::connect(&server).await;
    peer.send(&[b"l1", b"q\xff"]).await;
    server.orders.wait_for_dispatched(2).await;
    let upload = vec![b'x'; 100_000];
    peer.0.write_u32(100_000).await.expect("written");
    tokio::time::sleep(Duration::from_millis(20)).await;
    server.orders.complete(b'1');
    for expected in [&b"l1"[..], b"q\xff"] {
        assert_eq!(peer.receive().await.expect("a reply"), expected);
    }
    peer.0.write_all(&upload).await.expect("written");
    assert!(peer.receive().await.expect("a reply") == upload);
    peer.send(&[b"z"]).await;
    assert!(peer.has_nothing_to_read().await);
}

#[tokio::test]
async fn a_client_that_waits_for_memory_when_its_pause_begins_is_served_afterwards() {
    let limits = ListenerLimits {
        max_listener_bytes: 200,
        ..ListenerLimits::default()
    };
    let server = start(limits);
    let (mut peer, mut other) = (Peer::connect(&server).await, Peer::connect(&server).await);
    peer.send(&[b"l2", b"q\x01"]).await;
    server.orders.wait_for_dispatched(2).await;
    other.send(&[&[b"l1", &[b'.'; 200][..]].concat()]).await;
    server.orders.wait_for_dispatched(3).await;
    peer.send(&[b"x"]).await;
    tokio::time::sleep(Duration::from_millis(20)).await;
    server.orders.complete(b'2');
    for expected in [&b"l2"[..], b"q\x01"] {
        assert_eq!(peer.receive().await.expect("a reply"), expected);
    }
    server.orders.complete(b'1');
    assert_eq!(peer.receive().await.expect("after the pause"), b"x");
}

#[tokio::test]
async fn dropping_a_request_closes_the_connection() {
    let server = start(ListenerLimits::default());
    let mut peer = Peer::connect(&server).await;
    peer.send(&[b"l1", b"x"]).await;
    server.orders.wait_for_dispatched(2).await;
    server.orders.waiting.lock().clear();
    assert!(peer.is_closed().await);
}

#[tokio::test]
async fn reading_stops_at_the_maximum_of_requests_in_flight() {
    let limits = ListenerLimits {
        max_in_flight_count: 2,
        ..ListenerLimits::default()
    };
    let server = start(limits);
    let mut peer = Peer::connect(&server).await;
    peer.send(&[b"l1", b"l2", b"l3", b"a"]).await;
    server.orders.wait_for_dispatched(2).await;
    tokio::time::sleep(Duration::from_millis(20)).await;
    assert_eq!(server.orders.dispatched.lock().len(), 2);
    server.orders.complete(b'1');
    server.orders.wait_for_dispatched(3).await;
    server.orders.complete(b'2');
    server.orders.complete(b'3');
    for expected in ["l1", "l2", "l3", "a"] {
        assert_eq!(peer.receive().await.expect("a reply"), expected.as_bytes());
    }
}

#[tokio::test]
async fn no_requests_are_read_while_the_peer_does_not_read_responses() {
    let server = start(ListenerLimits::default());
    let mut peer = Peer::connect(&server).await;
    // Each request asks for 1 MiB. The kernel takes some of it, and the server buffers 2 MiB at most.
    let requests = vec![&b"b"[..]; 200];
    peer.send(&requests).await;
    tokio::time::sleep(Duration::from_millis(100)).await;
    let dispatched = server.orders.dispatched.lock().len();
    assert!(
        dispatched < 100,
        "{dispatched} MiB for a peer that reads nothing"
    );
    for _ in 0..200 {
        assert_eq!(peer.receive().await.expect("a reply").len(), 1 << 20);
    }
}

#[tokio::test]
async fn the_memory_budget_delays_other_requests_until_a_reply_was_sent() {
    let limits = ListenerLimits {
        max_listener_bytes: 1000,
        ..ListenerLimits::default()
    };
    let server = start(limits);
    let mut first = Peer::connect(&server).await;
    let mut second = Peer::connect(&server).await;
    let mut large = vec![b'x'; 5000];
    large[..2].copy_from_slice(b"l1");
    first.send(&[&large]).await;
    server.orders.wait_for_dispatched(1).await;
    second.send(&[b"hello"]).await;
    assert!(second.has_nothing_to_read().await);
    server.orders.complete(b'1');
    assert_eq!(second.receive().await.expect("a reply"), b"hello");
    assert_eq!(first.receive().await.expect("a reply"), b"l1");
}

#[tokio::test]
async fn a_lost_connection_releases_its_memory_budget() {
    let limits = ListenerLimits {
        max_listener_bytes: 100,
        ..ListenerLimits::default()
    };
    let server = start(limits);
    let mut first = Peer::connect(&server).await;
    first.send(&[&[b'l'; 200]]).await;
    server.orders.wait_for_dispatched(1).await;
    drop(first);
    let mut half = Peer::connect(&server).await;
    half.0
        .write_all(&[0, 0, 0, 200, 1, 2, 3])
        .await
        .expect("written");
    drop(half);
    let mut second = Peer::connect(&server).await;
    second.send(&[b"hello"]).await;
    assert_eq!(second.receive().await.expect("a reply"), b"hello");
}

#[tokio::test]
async fn impossible_frames_close_the_connection_without_a_reply() {
    let server = start(ListenerLimits::default());
    for prefix in [
        0x7fff_ffff_u32,
        0xffff_ffff,
        0x8000_0000,
        u32::from_be_bytes(*PREFACE),
    ] {
        let mut peer = Peer::connect(&server).await;
        peer.0
            .write_all(&prefix.to_be_bytes())
            .await
            .expect("written");
        assert!(peer.is_closed().await, "{prefix:#x}");
    }
}

#[tokio::test]
async fn a_panic_closes_only_its_own_connection() {
    let server = start(ListenerLimits::default());
    let mut unlucky = Peer::connect(&server).await;
    let mut other = Peer::connect(&server).await;
    unlucky.send(&[b"p"]).await;
    assert!(unlucky.is_closed().await);
    other.send(&[b"fine"]).await;
    assert_eq!(other.receive().await.expect("a reply"), b"fine");
    assert_eq!(server.counters.panicked.load(Ordering::Relaxed), 1);
}

#[tokio::test]
async fn connections_of_one_address_are_counted() {
    let limits = ListenerLimits {
        connections: ConnectionCounts {
            max_per_ip: 2,
            ..ConnectionCounts::default()
        },
        ..ListenerLimits::default()
    };
    let server = start(limits);
    let mut first = Peer::connect(&server).await;
    let mut second = Peer::connect(&server).await;
    for peer in [&mut first, &mut second] {
        peer.send(&[b"a"]).await;
        peer.receive().await.expect("a reply");
    }
    let mut third = Peer::connect(&server).await;
    assert!(third.is_closed().await);
    drop(first);
    loop {
        let mut fourth = Peer::connect(&server).await;
        fourth.send(&[b"a"]).await;
        // The server may not have noticed yet that the first connection was closed.
        if fourth.receive().await.is_ok() {
            break;
        }
    }
}

#[tokio::test]
async fn connections_beyond_the_maximum_wait_to_be_accepted() {
    let limits = ListenerLimits {
        connections: ConnectionCounts {
            max: 1,
            ..ConnectionCounts::default()
        },
        ..ListenerLimits::default()
    };
    let server = start(limits);
    let mut first = Peer::connect(&server).await;
    first.send(&[b"a"]).await;
    first.receive().await.expect("a reply");
    let mut second = Peer::connect(&server).await;
    second.send(&[b"x"]).await;
    assert!(second.has_nothing_to_read().await);
    drop(first);
    assert_eq!(second.receive().await.expect("a reply"), b"x");
}

#[tokio::test]
async fn idle_connections_are_closed_but_not_those_with_requests_in_flight() {
    let limits = ListenerLimits {
        idle: Duration::from_millis(60),
        ..ListenerLimits::default()
    };
    let server = start(limits);
    let mut silent = Peer::connect(&server).await;
    let mut waiting = Peer::connect(&server).await;
    waiting.send(&[b"l1"]).await;
    assert!(silent.is_closed().await);
    tokio::time::sleep(Duration::from_millis(100)).await;
    server.orders.complete(b'1');
    assert_eq!(waiting.receive().await.expect("a reply"), b"l1");
    assert!(waiting.is_closed().await);
}

#[tokio::test]
async fn an_incomplete_frame_closes_the_connection_after_a_timeout() {
    let limits = ListenerLimits {
        stall: Duration::from_millis(50),
        ..ListenerLimits::default()
    };
    let server = start(limits);
    let mut peer = Peer::connect(&server).await;
    peer.0.write_all(&[0, 0, 1, 0, 1]).await.expect("written");
    assert!(peer.is_closed().await);
}

#[tokio::test]
async fn stopping_answers_requests_in_flight_and_accepts_no_new_ones() {
    let server = start(ListenerLimits::default());
    let mut peer = Peer::connect(&server).await;
    peer.send(&[b"l1"]).await;
    server.orders.wait_for_dispatched(1).await;
    server.stop.cancel();
    tokio::time::sleep(Duration::from_millis(20)).await;
    peer.send(&[b"late"]).await;
    server.orders.complete(b'1');
    assert_eq!(peer.receive().await.expect("a reply"), b"l1");
    assert!(peer.is_closed().await);
    server.task.await.expect("served");
    assert_eq!(server.orders.dispatched.lock().len(), 1);
    assert!(TcpStream::connect(server.address).await.is_err());
}

#[tokio::test]
async fn stopping_does_not_wait_for_ever() {
    let limits = ListenerLimits {
        drain: Duration::from_millis(50),
        ..ListenerLimits::default()
    };
    let server = start(limits);
    let mut peer = Peer::connect(&server).await;
    peer.send(&[b"l1"]).await;
    server.orders.wait_for_dispatched(1).await;
    server.stop.cancel();
    server.task.await.expect("served");
    assert!(peer.is_closed().await);
}

#[tokio::test]
async fn an_ipv4_client_of_an_ipv6_socket_has_its_ipv4_address() {
    let Ok(listener) = bind("[::ffff:127.0.0.1]:0".parse().expect("an address")) else {
        // This machine has no IPv6.
        return;
    };
    let port = listener.local_addr().expect("bound").port();
    let stop = CancellationToken::new();
    let service = Arc::new(TestService::default());
    let task = tokio::spawn(serve(
        listener,
        ListenerLimits::default(),
        service,
        stop.clone(),
    ));
    let connected = TcpStream::connect(("127.0.0.1", port)).await;
    let mut peer = Peer(connected.expect("connected"));
    peer.send(&[b"@"]).await;
    assert_eq!(peer.receive().await.expect("a response"), b"127.0.0.1");
    stop.cancel();
    task.await.expect("stopped");
}
