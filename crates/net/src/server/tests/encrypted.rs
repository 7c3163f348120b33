//! Listeners with TLS, and clients that come with and without it.

use testkit::{eventually_async, ok_if};

use super::*;
use crate::client::{self, ClientConnection, ClientConnectionOptions};
use crate::tls::testing::{Authority, settings};
use crate::tls::{ReloadingTlsAcceptor, ReloadingTlsConnector};

fn start_encrypted(limits: ListenerLimits, keys: &[(&str, &str)]) -> Running {
    let acceptor = ReloadingTlsAcceptor::new(settings(keys)).expect("valid certificates");
    start_server(limits, |server| server.with_tls(Arc::new(acceptor)))
}

/// A listener with a certificate for `localhost`, and clients that trust its issuer.
fn start_trusted(limits: ListenerLimits) -> (Running, ReloadingTlsConnector) {
    let authority = Authority::new("ca");
    let (certificate, key) = authority.issue("localhost");
    let keys = [
        ("ssl.keystore.certificate.chain", &*certificate),
        ("ssl.keystore.key", &*key),
    ];
    (start_encrypted(limits, &keys), trusting(&authority, &[]))
}

pub(super) trait TestStream: AsyncRead + AsyncWrite + Unpin + Send {}

impl<IO: AsyncRead + AsyncWrite + Unpin + Send> TestStream for IO {}

/// A listener with or without TLS, and a connection to it.
pub(super) async fn start_and_connect(
    limits: ListenerLimits,
    is_encrypted: bool,
) -> (Running, Peer<Box<dyn TestStream>>) {
    let (server, tls) = if is_encrypted {
        let (server, tls) = start_trusted(limits);
        (server, Some(tls))
    } else {
        (start(limits), None)
    };
    let socket = TcpStream::connect(server.address).await.expect("connected");
    let stream: Box<dyn TestStream> = match tls {
        Some(tls) => Box::new(tls.connect("localhost", socket).await.expect("a handshake")),
        None => Box::new(socket),
    };
    (server, Peer(stream))
}

fn trusting(authority: &Authority, more: &[(&str, &str)]) -> ReloadingTlsConnector {
    let issuer = authority.pem();
    let keys = [&[("ssl.truststore.certificates", &*issuer)], more].concat();
    ReloadingTlsConnector::new(&settings(&keys)).expect("valid certificates")
}

async fn connect(
    server: &Running,
    tls: &ReloadingTlsConnector,
) -> Result<ClientConnection, client::Error> {
    let options = ClientConnectionOptions::default();
    ClientConnection::connect_encrypted("localhost", server.address.port(), tls, options).await
}

/// Sends a frame and returns the response. The frame's first four bytes are its correlation id.
async fn ask(connection: &ClientConnection, frame: &[u8; 5]) -> Result<Bytes, client::Error> {
    let id = match frame[0] {
        // The test service answers with zeros.
        b'b' => 0,
        _ => i32::from_be_bytes(*frame.first_chunk().expect("four bytes")),
    };
    connection.send_raw(reply_to(frame), id)?.await
}

#[tokio::test]
async fn requests_are_answered_over_tls_however_large_the_responses_are() {
    let (server, tls) = start_trusted(ListenerLimits::default());
    let connection = connect(&server, &tls).await.expect("connected");
    assert_eq!(
        &ask(&connection, b"hello").await.expect("a response")[..],
        b"hello"
    );
    // More than the kernel takes at once, so that writes are pending again and again.
    let large: Vec<_> = (0..30).map(|_| ask(&connection, b"bytes")).collect();
    for response in large {
        assert_eq!(response.await.expect("a response").len(), 1 << 20);
    }
}

#[tokio::test]
async fn a_client_learns_why_it_is_refused() {
    let authority = Authority::new("ca");
    let issue = |(certificate, key): (String, String)| {
        let keys = [
            ("ssl.keystore.certificate.chain", &*certificate),
            ("ssl.keystore.key", &*key),
        ];
        start_encrypted(ListenerLimits::default(), &keys)
    };
    let good = || issue(authority.issue("localhost"));
    let client = |keys: &[(&str, &str)]| trusting(&authority, keys);
    for (server, tls, reason) in [
        (
            issue(authority.issue_until("localhost", 2020)),
            client(&[]),
            "it expired",
        ),
        (
            issue(authority.issue("elsewhere")),
            client(&[]),
            "it is valid for elsewhere, and not for localhost",
        ),
        (
            issue(Authority::new("other").issue("localhost")),
            client(&[]),
            "its issuer is unknown: set ssl.truststore",
        ),
        (
            start(ListenerLimits::default()),
            client(&[]),
            "set security.protocol=PLAINTEXT",
        ),
    ] {
        let refused = connect(&server, &tls).await.expect_err(reason).to_string();
        assert!(refused.contains(reason), "{refused}");
    }
    let any_host = client(&[("ssl.endpoint.identification.algorithm", "")]);
    let elsewhere = issue(authority.issue("elsewhere"));
    connect(&elsewhere, &any_host)
        .await
        .expect("any host will do");
    for version in ["TLSv1.2", "TLSv1.3"] {
        let only = client(&[("ssl.enabled.protocols", version)]);
        let connection = connect(&good(), &only).await.expect(version);
        drop(connection);
    }
}

#[tokio::test]
async fn only_clients_with_a_certificate_are_served_where_one_is_required() {
    let authority = Authority::new("ca");
    let issuer = authority.pem();
    let (certificate, key) = authority.issue("localhost");
    let keys = [
        ("ssl.keystore.certificate.chain", &*certificate),
        ("ssl.keystore.key", &*key),
        ("ssl.truststore.certificates", &*issuer),
        ("ssl.client.auth", "required"),
    ];
    let server = start_encrypted(ListenerLimits::default(), &keys);
    let known = trusting(&authority, &keys[..2]);
    let connection = connect(&server, &known).await.expect("connected");
    ask(&connection, b"hello").await.expect("a response");

    let unknown = trusting(&authority, &[]);
    let requested = [&keys[..3], &[("ssl.client.auth", "requested")]].concat();
    let lenient = start_encrypted(ListenerLimits::default(), &requested);
    let connection = connect(&lenient, &unknown).await.expect("connected");
    ask(&connection, b"hello").await.expect("a response");

    // With TLS 1.3 the client is told after its handshake.
    for version in ["TLSv1.2", "TLSv1.3"] {
        let unknown = trusting(&authority, &[("ssl.enabled.protocols", version)]);
        let refused = match connect(&server, &unknown).await {
            Err(refused) => refused.to_string(),
            Ok(connection) => match ask(&connection, b"hello").await {
                Err(client::Error::Io(error)) => crate::tls::why_closed(&error).expect("a reason"),
                other => panic!("{other:?}"),
            },
        };
        assert!(refused.contains("ssl.keystore.location"), "{refused}");
    }

    // These two have failed to log in, unlike one that hangs up.
    let mut hasty = TcpStream::connect(server.address).await.expect("connected");
    hasty
        .write_all(&[crate::tls::HANDSHAKE])
        .await
        .expect("sent");
    drop(hasty);
    let count = |counter: &std::sync::atomic::AtomicU64| counter.load(Ordering::Relaxed);
    eventually_async(testkit::TIMEOUT, async || {
        let counts = (
            count(&server.counters.accepted),
            count(&server.counters.open),
        );
        ok_if(counts == (4, 1), counts)
    })
    .await;
    assert_eq!(count(&server.counters.failed_logins), 2);
    assert_eq!(server.orders.dispatched.lock().len(), 1);
}

#[tokio::test]
async fn a_thousand_silent_connections_hold_up_no_other_client() {
    let (server, tls) = start_trusted(ListenerLimits::default());
    let mut silent = Vec::new();
    for _ in 0..1000 {
        silent.push(Peer::connect(&server).await);
    }
    let connection = connect(&server, &tls).await.expect("connected");
    ask(&connection, b"hello").await.expect("a response");
    assert!(server.counters.open.load(Ordering::Relaxed) > 1);
}

#[tokio::test]
async fn a_client_without_a_handshake_counts_until_its_time_is_over() {
    let limits = ListenerLimits {
        handshake: Duration::from_millis(300),
        connections: ConnectionCounts {
            max: 2,
            ..ConnectionCounts::default()
        },
        ..ListenerLimits::default()
    };
    let (server, tls) = start_trusted(limits);
    let mut silent = Peer::connect(&server).await;
    let mut half = Peer::connect(&server).await;
    half.0.write_all(&[0x16, 3, 1]).await.expect("written");
    let connected = connect(&server, &tls).await;
    assert_eq!(server.counters.accepted.load(Ordering::Relaxed), 3);
    assert!(silent.is_closed().await && half.is_closed().await);
    ask(&connected.expect("connected"), b"hello")
        .await
        .expect("a response");
}

#[tokio::test]
async fn a_client_that_does_not_speak_tls_sees_the_end_of_the_connection() {
    let (server, _tls) = start_trusted(ListenerLimits::default());
    for request in [
        &b"\0\0\0\x0a\0\x12\0\x03\0\0\0\x01\xff\xff"[..],
        b"GET / HTTP/1.1\r\n\r\n",
    ] {
        let mut peer = Peer::connect(&server).await;
        peer.0.write_all(request).await.expect("written");
        let read = timeout(Duration::from_secs(5), peer.0.read(&mut [0; 16])).await;
        assert!(matches!(read, Ok(Ok(0))), "{read:?}");
    }
}

#[tokio::test]
async fn an_encrypted_connection_keeps_its_task_until_it_is_idle_for_too_long() {
    let limits = ListenerLimits {
        idle: Duration::from_millis(300),
        rest: Duration::from_millis(1),
        ..ListenerLimits::default()
    };
    let (server, tls) = start_trusted(limits);
    let connection = connect(&server, &tls).await.expect("connected");
    ask(&connection, b"hello").await.expect("a response");
    tokio::time::sleep(Duration::from_millis(100)).await;
    assert_eq!(server.counters.resting.load(Ordering::Relaxed), 0);
    ask(&connection, b"again").await.expect("a response");
    eventually_async(testkit::TIMEOUT, async || {
        ok_if(connection.closed().is_some(), "still open")
    })
    .await;
    assert!(matches!(connection.closed(), Some(client::Error::Closed)));
}
