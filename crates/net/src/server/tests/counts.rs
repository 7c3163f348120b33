//! Changes to the limits on connections while there are some.

use security::quota::Limit;
use tokio::sync::watch;

use super::*;

#[tokio::test]
async fn counts_change_while_connections_are_served() {
    let (sender, counts) = watch::channel(ConnectionCounts {
        max: 1,
        ..ConnectionCounts::default()
    });
    let listener = bind(SocketAddr::from(([127, 0, 0, 1], 0))).expect("bound");
    let address = listener.local_addr().expect("bound");
    let server = SocketServer::new(
        "TEST",
        ListenerLimits::default(),
        Arc::new(TestService::default()),
    );
    let stop = CancellationToken::new();
    let serving = server.with_connection_counts(counts);
    let task = tokio::spawn(serving.serve(listener, stop.clone()));
    let connect = || async { Peer(TcpStream::connect(address).await.expect("connected")) };
    let mut first = connect().await;
    first.send(&[b"a"]).await;
    first.receive().await.expect("a reply");
    let mut second = connect().await;
    second.send(&[b"x"]).await;
    assert!(second.has_nothing_to_read().await);
    sender.send_replace(ConnectionCounts::default());
    assert_eq!(second.receive().await.expect("there is room now"), b"x");
    sender.send_replace(ConnectionCounts {
        max_per_ip: 2,
        ..ConnectionCounts::default()
    });
    assert!(connect().await.is_closed().await);
    first.send(&[b"y"]).await;
    assert_eq!(
        first.receive().await.expect("those that are there stay"),
        b"y"
    );
    stop.cancel();
    task.await.expect("ended");
}

/// A server that lets one connection in at once, and the next one after a quarter of an hour.
fn start_slow(all: bool) -> Running {
    let rarely = Limit::new(0.001);
    let rates = ConnectionRates {
        all: rarely.filter(|_| all),
        per_ip: rarely.filter(|_| !all),
        saved_seconds: 1000.0,
        ..ConnectionRates::default()
    };
    start(ListenerLimits {
        connections: ConnectionCounts {
            rates,
            ..ConnectionCounts::default()
        },
        ..ListenerLimits::default()
    })
}

#[tokio::test]
async fn an_address_that_opens_connections_too_fast_is_refused() {
    let server = start_slow(false);
    let mut peers = Vec::new();
    for _ in 0..2 {
        let mut peer = Peer::connect(&server).await;
        peer.send(&[b"a"]).await;
        assert_eq!(
            peer.receive().await.expect("what was saved up, and a debt"),
            b"a"
        );
        peers.push(peer);
    }
    assert!(Peer::connect(&server).await.is_closed().await);
    assert_eq!(server.counters.refused.load(Ordering::Relaxed), 1);
}

#[tokio::test]
async fn a_listener_lets_connections_wait_that_come_too_fast() {
    let server = start_slow(true);
    let mut peers = Vec::new();
    for expected in [true, true, false] {
        let mut peer = Peer::connect(&server).await;
        peer.send(&[b"a"]).await;
        assert_eq!(!peer.has_nothing_to_read().await, expected);
        peers.push(peer);
    }
}
