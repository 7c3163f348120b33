//! Connections that move to another request thread.

use testkit::{eventually_async, ok_if};

use super::encrypted::{TestStream, start_and_connect};
use super::regions::body;
use super::resting::resting_early;
use super::*;
use crate::threads::tests::{occupy_first_thread, on_two_threads};

/// Sends requests without a response until one is dispatched on the second thread. A request must be in flight, or the
/// connection may be parked before it moves.
async fn move_to_second_thread(server: &Running, peer: &mut Peer<Box<dyn TestStream>>) {
    let _busy = occupy_first_thread();
    let thread = &server.orders.last_thread;
    thread.store(0, Ordering::Relaxed);
    let sending = async {
        while thread.load(Ordering::Relaxed) == 0 {
            peer.send(&[b"0"]).await;
            tokio::time::sleep(Duration::from_millis(1)).await;
        }
    };
    timeout(testkit::TIMEOUT, sending)
        .await
        .expect("the connection moves");
}

#[test]
fn a_connection_moves_with_requests_in_flight_and_a_response_half_sent() {
    for is_encrypted in [false, true] {
        on_two_threads(async move {
            // Requests are dispatched although the peer does not read.
            let limits = ListenerLimits {
                max_unsent_bytes: 16 << 20,
                ..ListenerLimits::default()
            };
            let (server, mut peer) = start_and_connect(limits, is_encrypted).await;
            peer.send(&[b"R1", b"l1", b"R2"]).await;
            move_to_second_thread(&server, &mut peer).await;
            assert!(peer.receive().await.expect("a response") == body(b'1'));
            server.orders.complete(b'1');
            assert_eq!(peer.receive().await.expect("a response"), b"l1");
            assert!(peer.receive().await.expect("a response") == body(b'2'));
            peer.send(&[b"after"]).await;
            assert_eq!(peer.receive().await.expect("a response"), b"after");
            drop(peer);
            server.wait_for_open(0).await;
        });
    }
}

#[test]
fn a_connection_that_has_moved_is_parked_and_resumes() {
    on_two_threads(async {
        let (server, mut peer) = start_and_connect(resting_early(), false).await;
        for _ in 0..2 {
            peer.send(&[b"l1"]).await;
            move_to_second_thread(&server, &mut peer).await;
            server.orders.complete(b'1');
            assert_eq!(peer.receive().await.expect("a response"), b"l1");
            server.wait_for_resting(1).await;
        }
        drop(peer);
        server.wait_for_open(0).await;
    });
}

#[test]
fn a_connection_that_has_moved_is_drained_when_the_server_stops() {
    for is_encrypted in [false, true] {
        on_two_threads(async move {
            let limits = ListenerLimits {
                drain: Duration::from_hours(1),
                ..ListenerLimits::default()
            };
            let (server, mut peer) = start_and_connect(limits, is_encrypted).await;
            peer.send(&[b"l1"]).await;
            move_to_second_thread(&server, &mut peer).await;
            // Unread requests would turn the close into a reset.
            peer.send(&[b"l2"]).await;
            let orders = Arc::clone(&server.orders);
            eventually_async(testkit::TIMEOUT, move || {
                let is_waiting = orders.waiting.lock().contains_key(&b'2');
                std::future::ready(ok_if(is_waiting, ()))
            })
            .await;
            server.stop.cancel();
            for key in *b"12" {
                server.orders.complete(key);
                assert_eq!(peer.receive().await.expect("a response"), [b'l', key]);
            }
            assert!(peer.is_closed().await);
            drop(peer);
            server.task.await.expect("served");
            assert_eq!(server.counters.open.load(Ordering::Relaxed), 0);
        });
    }
}
