//! Clients that wait, or do not read, and what they cost others.

use super::*;

#[tokio::test]
async fn requests_that_wait_leave_the_budget_to_others_and_still_count_for_their_connection() {
    let server = start(ListenerLimits {
        max_listener_bytes: 4000,
        max_in_flight_bytes: 2500,
        ..ListenerLimits::default()
    });
    let waiting: &[u8] = &[b'w'; 1000];
    let mut busy = Vec::new();
    for _ in 0..5 {
        let mut peer = Peer::connect(&server).await;
        peer.send(&[waiting; 4]).await;
        busy.push(peer);
    }
    let dispatched = server.orders.wait_for_dispatched(15);
    let dispatched = timeout(testkit::TIMEOUT, dispatched).await;
    dispatched.expect("three of each");
    let mut other = Peer::connect(&server).await;
    other.send(&[b"hello"]).await;
    assert_eq!(other.receive().await.expect("answered"), b"hello");
    assert_eq!(server.orders.dispatched.lock().len(), 16);
}

#[tokio::test]
async fn responses_behind_one_that_waits_count_as_unsent() {
    let server = start(ListenerLimits::default());
    let mut peer = Peer::connect(&server).await;
    peer.send(&[b"l1", b"b", b"b", b"b"]).await;
    server.orders.wait_for_dispatched(2).await;
    assert!(peer.has_nothing_to_read().await);
    assert_eq!(server.orders.dispatched.lock().len(), 2);
    server.orders.complete(b'1');
    for _ in 0..4 {
        peer.receive().await.expect("answered");
    }
}

#[tokio::test]
async fn a_client_that_reads_late_is_not_taken_for_one_that_stalls_in_a_frame() {
    let server = start(ListenerLimits {
        stall: Duration::from_millis(50),
        ..ListenerLimits::default()
    });
    let mut peer = Peer::connect(&server).await;
    peer.send(&[b"b".as_slice(); 32]).await;
    tokio::time::sleep(Duration::from_millis(300)).await;
    for _ in 0..32 {
        peer.receive().await.expect("answered");
    }
}

#[tokio::test]
async fn a_connection_does_not_rest_while_frames_wait_for_their_turn() {
    let server = start(ListenerLimits::default());
    let mut peer = Peer::connect(&server).await;
    // The first two turns take longer than a new connection has to be silent.
    let mut frames = vec![b"s".as_slice(); 64];
    frames.extend([b"0".as_slice(); 64]);
    frames.push(b"hello");
    peer.send(&frames).await;
    let answer = timeout(testkit::TIMEOUT, peer.receive()).await;
    assert_eq!(answer.expect("not lost").expect("answered"), b"hello");
}

#[tokio::test]
async fn large_responses_of_a_crowd_arrive_whole_and_in_order() {
    let server = start(ListenerLimits::default());
    let mut reading = tokio::task::JoinSet::new();
    for number in 0..30 {
        let mut peer = Peer::connect(&server).await;
        reading.spawn(async move {
            let large: Vec<u8> = (0..300_000).map(|i| b"xyz"[(i + number) % 3]).collect();
            let frames = [&large[..], b"hello", &large[1..]];
            for _ in 0..2 {
                peer.send(&frames[..1]).await;
                peer.send(&frames[1..]).await;
                for frame in frames {
                    assert!(peer.receive().await.expect("answered") == frame);
                }
            }
        });
    }
    let read = timeout(Duration::from_mins(1), reading.join_all()).await;
    assert_eq!(read.expect("no connection is forgotten").len(), 30);
}

/// Connections that have each sent the first bytes of a frame of `frame_bytes`.
async fn stall_uploads(server: &Running, count: usize, frame_bytes: u32) -> Vec<Peer> {
    let mut stalled = Vec::new();
    for _ in 0..count {
        let mut peer = Peer::connect(server).await;
        // The response shows that the server has read the length behind this frame.
        let bytes = [&[0, 0, 0, 1, b'x'][..], &frame_bytes.to_be_bytes(), b"x"].concat();
        peer.0.write_all(&bytes).await.expect("written");
        let response = timeout(testkit::TIMEOUT, peer.receive()).await;
        response.expect("not delayed").expect("answered");
        stalled.push(peer);
    }
    stalled
}

#[tokio::test]
async fn stalled_uploads_of_any_size_do_not_delay_small_requests() {
    for frame_bytes in [60_000, 1_000_000, 90_000_000] {
        let server = start(ListenerLimits {
            max_listener_bytes: 1 << 20,
            stall: Duration::from_hours(1),
            contended_stall: Duration::from_hours(1),
            ..ListenerLimits::default()
        });
        let _stalled = stall_uploads(&server, 20, frame_bytes).await;
        assert_eq!(server.orders.dispatched.lock().len(), 20);
    }
}

#[tokio::test]
async fn a_stalled_upload_is_closed_early_only_if_another_waits_for_its_memory() {
    let server = start(ListenerLimits {
        max_listener_bytes: 1 << 20,
        stall: Duration::from_hours(1),
        contended_stall: Duration::from_millis(10),
        ..ListenerLimits::default()
    });
    let mut stalled = stall_uploads(&server, 1, 1_000_000).await.remove(0);
    assert!(stalled.has_nothing_to_read().await);
    let (mut other, upload) = (Peer::connect(&server).await, vec![b'x'; 100_000]);
    other.send(&[&upload]).await;
    let response = timeout(testkit::TIMEOUT, other.receive()).await;
    assert!(response.expect("admitted").expect("answered") == upload);
    assert!(stalled.is_closed().await);
}
