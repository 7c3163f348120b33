//! Connections that become idle and active again.

use testkit::{eventually_async, ok_if};

use super::handed_over::TestHandler;
use super::*;

/// Connections rest as early as possible.
pub(super) fn resting_early() -> ListenerLimits {
    ListenerLimits {
        rest: Duration::from_millis(5),
        ..ListenerLimits::default()
    }
}

impl Running {
    pub(super) async fn wait_for_resting(&self, count: u64) {
        let counters = Arc::clone(&self.counters);
        eventually_async(testkit::TIMEOUT, move || {
            let resting = counters.resting.load(Ordering::Relaxed);
            std::future::ready(ok_if(resting == count, resting))
        })
        .await;
    }

    pub(super) async fn wait_for_open(&self, count: u64) {
        let counters = Arc::clone(&self.counters);
        eventually_async(testkit::TIMEOUT, move || {
            let open = counters.open.load(Ordering::Relaxed);
            std::future::ready(ok_if(open == count, open))
        })
        .await;
    }
}

#[tokio::test]
async fn a_resting_connection_is_served_when_it_sends_again() {
    let server = start(resting_early());
    let mut peer = Peer::connect(&server).await;
    for _ in 0..3 {
        server.wait_for_resting(1).await;
        peer.send(&[b"a", b"d"]).await;
        for expected in ["a", "d"] {
            assert_eq!(peer.receive().await.expect("a reply"), expected.as_bytes());
        }
    }
    assert_eq!(server.counters.open.load(Ordering::Relaxed), 1);
    assert_eq!(server.counters.accepted.load(Ordering::Relaxed), 1);

    // The connection's statistics survive parking, and end with the connection.
    let tables = [("TEST".to_owned(), Arc::clone(&server.counters.connections))];
    server.wait_for_resting(1).await;
    let listed = ConnectionListing::of(1, &tables).connections.remove(0);
    let counts = (listed.requests, listed.bytes_in, listed.bytes_out);
    assert_eq!(counts, (6, 30, 30));
    drop(peer);
    server.wait_for_open(0).await;
    assert_eq!(ConnectionListing::of(1, &tables).total, 0);
}

#[tokio::test]
async fn more_connections_than_are_woken_at_once_all_wake() {
    let server = start(resting_early());
    let mut peers = Vec::new();
    for _ in 0..200 {
        peers.push(Peer::connect(&server).await);
    }
    server.wait_for_resting(200).await;
    for peer in &mut peers {
        peer.send(&[b"a"]).await;
    }
    for peer in &mut peers {
        assert_eq!(peer.receive().await.expect("a reply"), b"a");
    }
    server.wait_for_resting(200).await;
    drop(peers);
    server.wait_for_open(0).await;
    assert_eq!(server.counters.resting.load(Ordering::Relaxed), 0);
}

#[tokio::test]
async fn a_connection_with_a_request_in_flight_or_half_a_frame_does_not_rest() {
    let server = start(resting_early());
    let mut waiting = Peer::connect(&server).await;
    waiting.send(&[b"l1"]).await;
    let mut half = Peer::connect(&server).await;
    half.0.write_all(&[0, 0, 0, 3, 1]).await.expect("written");
    let _third = Peer::connect(&server).await;
    server.wait_for_resting(1).await;
    tokio::time::sleep(Duration::from_millis(30)).await;
    assert_eq!(server.counters.resting.load(Ordering::Relaxed), 1);
    half.0.write_all(&[2, 3]).await.expect("written");
    assert_eq!(half.receive().await.expect("a reply"), [1, 2, 3]);
    server.orders.complete(b'1');
    assert_eq!(waiting.receive().await.expect("a reply"), b"l1");
    server.wait_for_resting(3).await;
}

#[tokio::test]
async fn a_resting_connection_that_the_peer_closes_is_removed() {
    let server = start(resting_early());
    let peer = Peer::connect(&server).await;
    server.wait_for_resting(1).await;
    drop(peer);
    server.wait_for_open(0).await;
    assert_eq!(server.counters.resting.load(Ordering::Relaxed), 0);
}

#[tokio::test]
async fn rest_ends_when_the_connection_has_been_idle_for_too_long() {
    let limits = ListenerLimits {
        idle: Duration::from_millis(60),
        ..resting_early()
    };
    let server = start(limits);
    let mut peer = Peer::connect(&server).await;
    server.wait_for_resting(1).await;
    assert!(peer.is_closed().await);
    server.wait_for_open(0).await;
    assert_eq!(server.counters.resting.load(Ordering::Relaxed), 0);
}

#[tokio::test]
async fn resting_connections_count_for_their_address_and_for_the_maximum() {
    let limits = ListenerLimits {
        connections: ConnectionCounts {
            max: 2,
            max_per_ip: 1,
            ..ConnectionCounts::default()
        },
        ..resting_early()
    };
    let server = start(limits);
    let mut first = Peer::connect(&server).await;
    server.wait_for_resting(1).await;
    assert!(Peer::connect(&server).await.is_closed().await);
    first.send(&[b"a"]).await;
    assert_eq!(first.receive().await.expect("a reply"), b"a");
    server.wait_for_resting(1).await;
    drop(first);
    server.wait_for_open(0).await;
    let mut second = Peer::connect(&server).await;
    second.send(&[b"a"]).await;
    assert_eq!(second.receive().await.expect("a reply"), b"a");
}

#[tokio::test]
async fn stopping_closes_resting_connections_at_once() {
    let server = start(resting_early());
    let mut peer = Peer::connect(&server).await;
    server.wait_for_resting(1).await;
    server.stop.cancel();
    server.task.await.expect("served");
    assert!(peer.is_closed().await);
    assert_eq!(server.counters.open.load(Ordering::Relaxed), 0);
}

#[tokio::test]
async fn http2_may_begin_after_resting_but_not_after_a_request() {
    let (sender, receiver) = oneshot::channel();
    let taker = Arc::new(TestHandler(Mutex::new(Some(sender))));
    let server = start_with(resting_early(), Some(taker));
    let mut kafka = Peer::connect(&server).await;
    kafka.send(&[b"kafka"]).await;
    assert_eq!(kafka.receive().await.expect("a reply"), b"kafka");
    let mut late = Peer::connect(&server).await;
    server.wait_for_resting(2).await;
    kafka
        .0
        .write_all(b"PRI * HTTP/2.0\r\n")
        .await
        .expect("sent");
    assert!(kafka.is_closed().await);
    late.0.write_all(b"PRI * HTTP/2.0\r\n").await.expect("sent");
    let (mut socket, _place) = receiver.await.expect("handed over");
    let mut read = [0; 16];
    socket.read_exact(&mut read).await.expect("read");
    assert_eq!(&read, b"PRI * HTTP/2.0\r\n");
}
