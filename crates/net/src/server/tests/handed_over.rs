//! Connections that turn out to be HTTP/2 and are handed over to a `PrefaceHandler`.

use testkit::{eventually_async, ok_if};

use super::*;

type HandedOver = (PrefixedStream<ServerSocket>, ConnectionPermit);

#[derive(Debug)]
pub(super) struct TestHandler(pub(super) Mutex<Option<oneshot::Sender<HandedOver>>>);

impl PrefaceHandler for TestHandler {
    fn take_over(
        &self,
        socket: PrefixedStream<ServerSocket>,
        _connection: ConnectionContext,
        permit: ConnectionPermit,
    ) {
        let sender = self.0.lock().take().expect("one connection");
        sender.send((socket, permit)).expect("the test waits");
    }
}

#[tokio::test]
async fn http2_is_handed_over_with_every_byte_that_was_read() {
    let (sender, receiver) = oneshot::channel();
    let server = start_with(
        ListenerLimits::default(),
        Some(Arc::new(TestHandler(Mutex::new(Some(sender))))),
    );
    let mut kafka = Peer::connect(&server).await;
    kafka.send(&[b"kafka"]).await;
    assert_eq!(kafka.receive().await.expect("a reply"), b"kafka");

    let mut peer = Peer::connect(&server).await;
    peer.0
        .write_all(b"PRI * HTTP/2.0\r\n")
        .await
        .expect("written");
    let (mut socket, _place) = receiver.await.expect("handed over");
    let mut read = [0; 16];
    socket.read_exact(&mut read).await.expect("read");
    assert_eq!(&read, b"PRI * HTTP/2.0\r\n");
    socket.write_all(b"ok").await.expect("written");
    let mut answer = [0; 2];
    peer.0.read_exact(&mut answer).await.expect("read");
    assert_eq!(&answer, b"ok");
}

#[tokio::test]
async fn a_connection_that_was_handed_over_counts_until_it_ends() {
    let (sender, receiver) = oneshot::channel();
    let limits = ListenerLimits {
        connections: ConnectionCounts {
            max_per_ip: 1,
            ..ConnectionCounts::default()
        },
        ..ListenerLimits::default()
    };
    let handler = Arc::new(TestHandler(Mutex::new(Some(sender))));
    let server = start_with(limits, Some(handler));
    let mut peer = Peer::connect(&server).await;
    peer.0.write_all(b"PRI * HTTP/2.0").await.expect("written");
    let (socket, permit) = receiver.await.expect("handed over");
    let mut refused = Peer::connect(&server).await;
    assert!(refused.is_closed().await);
    drop((socket, permit));
    eventually_async(testkit::TIMEOUT, async || {
        let open = server.counters.open.load(Ordering::Relaxed);
        ok_if(open == 0, open)
    })
    .await;
    let mut served = Peer::connect(&server).await;
    served.send(&[b"a"]).await;
    assert_eq!(served.receive().await.expect("a reply"), b"a");
}

#[tokio::test]
async fn stopping_does_not_wait_for_connections_that_were_handed_over() {
    let (sender, receiver) = oneshot::channel();
    let handler = Arc::new(TestHandler(Mutex::new(Some(sender))));
    let limits = ListenerLimits {
        drain: Duration::from_hours(1),
        ..ListenerLimits::default()
    };
    let server = start_with(limits, Some(handler));
    let mut peer = Peer::connect(&server).await;
    peer.0.write_all(b"PRI * HTTP/2.0").await.expect("written");
    let _open = receiver.await.expect("handed over");
    server.stop.cancel();
    let stopped = timeout(testkit::TIMEOUT, server.task).await;
    stopped.expect("in time").expect("served");
}
