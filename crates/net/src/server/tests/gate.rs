//! Listeners whose clients have to log in.

use bytes::Buf as _;
use protocol::frame::{self, RequestHeader};
use protocol::messages::api_versions::ApiVersionsRequest;
use protocol::messages::sasl_authenticate::{SaslAuthenticateRequest, SaslAuthenticateResponse};
use protocol::messages::sasl_handshake::{SaslHandshakeRequest, SaslHandshakeResponse};
use protocol::{ApiKey, Request};
use security::sasl::bearer::BearerIdentity;
use security::sasl::scram::{ITERATIONS_MIN, StoredScramCredential};
use security::sasl::{
    AcceptedTicket, CredentialProvider, GssContext, Hash, SaslClient, SaslError, SaslMechanism,
};
use testkit::{eventually_async, ok_if};
use types::{Clock as _, SystemClock};

use super::handed_over::TestHandler;
use super::*;

/// The password of each user is their name backwards. A token is `USER[-GROUP]….LIFETIME_MS`.
#[derive(Debug)]
pub(super) struct Backwards;

impl CredentialProvider for Backwards {
    fn has_password(&self, user: &str, password: &str) -> bool {
        user.chars().rev().eq(password.chars())
    }

    fn credential(&self, hash: Hash, user: &str) -> StoredScramCredential {
        let password: String = user.chars().rev().collect();
        StoredScramCredential::new(hash, &password, b"salt".to_vec(), ITERATIONS_MIN)
    }

    fn bearer(&self, token: &str) -> Result<BearerIdentity, SaslError> {
        match token.split_once('.') {
            Some((names, ms)) => Ok(BearerIdentity {
                is_public: false,
                user: names.split('-').take(1).collect(),
                groups: names.split('-').skip(1).map(String::from).collect(),
                expires_ms: SystemClock::new().wall_ms() + ms.parse::<i64>().expect("a number"),
            }),
            None if token == "new" => Err(SaslError::NotYet("wait")),
            None => Err(SaslError::Token("too secret".to_owned())),
        }
    }

    /// A ticket is the proof that the client wants to get back.
    fn kerberos(&self, ticket: &[u8]) -> Result<AcceptedTicket, SaslError> {
        assert_eq!(std::thread::current().name(), Some("kerberos"));
        Ok(AcceptedTicket {
            context: Box::new(Self),
            proof: ticket.to_vec(),
            user: "ana".to_owned(),
        })
    }
}

impl GssContext for Backwards {
    fn verify_server(&mut self, proof: &[u8]) -> Result<(), SaslError> {
        (proof == b"mutual")
            .then_some(())
            .ok_or(SaslError::Impostor)
    }

    fn wrap(&mut self, message: &[u8]) -> Result<Vec<u8>, SaslError> {
        Ok(message.iter().rev().copied().collect())
    }

    fn unwrap(&mut self, token: &[u8]) -> Result<Vec<u8>, SaslError> {
        self.wrap(token)
    }
}

#[tokio::test]
async fn gssapi_runs_off_the_request_thread_and_holds_back_pipelined_requests() {
    let authenticator = SaslAuthenticator {
        mechanisms: vec![SaslMechanism::Gssapi],
        ..gate()
    };
    let server = start_guarded(ListenerLimits::default(), authenticator);
    let mut mutual = Peer::connect(&server).await;
    mutual.shake_hands(1, "GSSAPI").await;
    let mut next = Some((SaslClient::gssapi(Box::new(Backwards)), b"mutual".to_vec()));
    while let Some((client, message)) = next {
        next = client
            .on_answer(&mutual.show(message).await.auth_bytes)
            .unwrap();
    }
    mutual.send(&[b"hello"]).await;
    assert_eq!(mutual.receive().await.unwrap(), b"hello");

    // Layer 1 is none, and layer 4 is encryption.
    for layer in [1, 4] {
        let mut bare = Peer::connect(&server).await;
        bare.shake_hands(0, "GSSAPI").await;
        bare.send(&[b"mutual", b"", &[0, 0, 0, layer], b"hello"])
            .await;
        assert_eq!(bare.receive().await.unwrap(), b"mutual");
        assert_eq!(bare.receive().await.unwrap(), [0, 0, 0, 1]);
        if layer == 1 {
            assert_eq!(bare.receive().await.unwrap(), b"hello");
        } else {
            assert!(bare.is_closed().await);
        }
    }

    let mut hasty = Peer::connect(&server).await;
    hasty.shake_hands(1, "GSSAPI").await;
    assert_eq!(hasty.show(Vec::new()).await.auth_bytes[..], [0, 0, 0, 1]);
    hasty.send(&[b"hello"]).await;
    assert!(hasty.is_closed().await);
}

pub(super) fn gate() -> SaslAuthenticator {
    SaslAuthenticator {
        mechanisms: vec![
            SaslMechanism::Plain,
            SaslMechanism::Scram(Hash::Sha256),
            SaslMechanism::OAuthBearer,
        ],
        accounts: Arc::new(Backwards),
        failure_delay: Duration::from_millis(1),
        session_max: None,
    }
}

fn start_guarded(limits: ListenerLimits, authenticator: SaslAuthenticator) -> Running {
    start_server(limits, |server| server.with_authenticator(authenticator))
}

impl Peer {
    async fn ask<R: Request>(&mut self, version: i16, request: R) -> io::Result<R::Response> {
        let header = RequestHeader {
            api_key: R::KEY,
            api_version: version,
            correlation_id: 1,
            client_id: None,
        };
        let mut frame = frame::encode_request(&header, &request)
            .expect("encoded")
            .to_bytes();
        frame.advance(4);
        self.send(&[&frame]).await;
        let response = self.receive().await?.into();
        Ok(frame::decode_response::<R>(response, version)
            .expect("a response")
            .1)
    }

    pub(super) async fn shake_hands(
        &mut self,
        version: i16,
        mechanism: &str,
    ) -> SaslHandshakeResponse {
        let request = SaslHandshakeRequest {
            mechanism: mechanism.into(),
        };
        self.ask(version, request).await.expect("a response")
    }

    pub(super) async fn show(&mut self, message: Vec<u8>) -> SaslAuthenticateResponse {
        let request = SaslAuthenticateRequest {
            auth_bytes: message.into(),
        };
        self.ask(2, request).await.expect("a response")
    }

    pub(super) async fn log_in(
        &mut self,
        mechanism: SaslMechanism,
        user: &str,
        password: &str,
    ) -> i16 {
        assert_eq!(self.shake_hands(1, mechanism.name()).await.error_code, 0);
        let (mut login, mut message) = SaslClient::new(mechanism, user, password, "nonce");
        loop {
            let response = self.show(message).await;
            if response.error_code != 0 {
                return response.error_code;
            }
            match login
                .on_answer(&response.auth_bytes)
                .expect("the server is right")
            {
                Some(next) => (login, message) = next,
                None => return 0,
            }
        }
    }
}

#[tokio::test]
async fn a_client_is_served_after_its_login_and_not_before() {
    let server = start_guarded(ListenerLimits::default(), gate());
    for mechanism in [SaslMechanism::Plain, SaslMechanism::Scram(Hash::Sha256)] {
        let mut peer = Peer::connect(&server).await;
        assert_eq!(peer.log_in(mechanism, "ana", "ana").await, 0);
        peer.send(&[b"hello"]).await;
        assert_eq!(peer.receive().await.expect("a reply"), b"hello");

        let mut stranger = Peer::connect(&server).await;
        assert_eq!(stranger.log_in(mechanism, "eva", "eva").await, 58);
        assert!(stranger.is_closed().await);
    }
    let mut hasty = Peer::connect(&server).await;
    hasty.send(&[b"hello"]).await;
    assert!(hasty.is_closed().await);
    assert_eq!(server.orders.dispatched.lock().len(), 2);
}

#[tokio::test]
async fn a_failed_login_is_delayed_before_its_response_and_before_the_close() {
    let failure_delay = Duration::from_millis(100);
    let authenticator = SaslAuthenticator {
        failure_delay,
        ..gate()
    };
    let server = start_guarded(ListenerLimits::default(), authenticator);
    let mut peer = Peer::connect(&server).await;
    let start = tokio::time::Instant::now();
    assert_eq!(peer.log_in(SaslMechanism::Plain, "eva", "eva").await, 58);
    assert!(start.elapsed() >= failure_delay);
    assert!(peer.is_closed().await);
    assert!(start.elapsed() >= 2 * failure_delay);
}

#[tokio::test]
async fn api_versions_is_rejected_after_the_sasl_handshake() {
    let server = start_guarded(ListenerLimits::default(), gate());
    let mut peer = Peer::connect(&server).await;
    assert_eq!(peer.shake_hands(1, "PLAIN").await.error_code, 0);
    let response = peer.ask(0, ApiVersionsRequest::default()).await;
    assert_eq!(response.expect("a response").error_code, 34);
    assert!(peer.is_closed().await);
}

#[tokio::test]
async fn versions_are_told_to_all_and_mechanisms_that_are_missing_are_named() {
    let server = start_guarded(ListenerLimits::default(), gate());
    let mut peer = Peer::connect(&server).await;
    let versions = ApiKey::ApiVersions.to_wire().to_be_bytes();
    peer.send(&[&versions]).await;
    assert_eq!(peer.receive().await.expect("a reply"), versions);
    let response = peer.shake_hands(1, "GSSAPI").await;
    assert_eq!(response.error_code, 33);
    assert_eq!(
        response.mechanisms,
        ["PLAIN", "SCRAM-SHA-256", "OAUTHBEARER"]
    );
    assert!(peer.is_closed().await);
}

#[tokio::test]
async fn old_clients_send_bare_messages() {
    let server = start_guarded(ListenerLimits::default(), gate());
    let mut peer = Peer::connect(&server).await;
    assert_eq!(peer.shake_hands(0, "PLAIN").await.error_code, 0);
    peer.send(&[b"\0ana\0ana"]).await;
    assert_eq!(peer.receive().await.expect("an empty answer"), b"");
    peer.send(&[b"hello"]).await;
    assert_eq!(peer.receive().await.expect("a reply"), b"hello");

    let mut stranger = Peer::connect(&server).await;
    stranger.shake_hands(0, "PLAIN").await;
    stranger.send(&[b"\0eva\0eva"]).await;
    assert!(stranger.is_closed().await);
}

#[tokio::test]
async fn strangers_have_little_time_and_little_room() {
    let limits = ListenerLimits {
        handshake: Duration::from_millis(200),
        ..ListenerLimits::default()
    };
    let server = start_guarded(limits, gate());
    let (mut silent, mut slow) = (Peer::connect(&server).await, Peer::connect(&server).await);
    slow.shake_hands(1, "PLAIN").await;
    let mut large = Peer::connect(&server).await;
    large
        .0
        .write_all(&70_000_u32.to_be_bytes())
        .await
        .expect("written");
    assert!(large.is_closed().await && silent.is_closed().await && slow.is_closed().await);

    let server = start_guarded(ListenerLimits::default(), gate());
    let mut known = Peer::connect(&server).await;
    assert_eq!(known.log_in(SaslMechanism::Plain, "ana", "ana").await, 0);
    let large = vec![b'x'; 70_000];
    known.send(&[&large]).await;
    assert_eq!(known.receive().await.expect("a reply"), large);
}

#[tokio::test]
async fn a_client_stays_who_it_is_when_it_rests_and_when_it_logs_in_again() {
    let limits = ListenerLimits {
        rest: Duration::from_millis(1),
        ..ListenerLimits::default()
    };
    let server = start_guarded(limits, gate());
    let mut peer = Peer::connect(&server).await;
    assert_eq!(peer.log_in(SaslMechanism::Plain, "ana", "ana").await, 0);
    eventually_async(testkit::TIMEOUT, async || {
        let resting = server.counters.resting.load(Ordering::Relaxed);
        ok_if(resting > 0, resting)
    })
    .await;
    peer.send(&[b"hello"]).await;
    assert_eq!(peer.receive().await.expect("a reply"), b"hello");
    assert_eq!(peer.log_in(SaslMechanism::Plain, "ana", "ana").await, 0);
    assert_eq!(peer.log_in(SaslMechanism::Plain, "bob", "bob").await, 58);
    assert!(peer.is_closed().await);
}

#[tokio::test]
async fn a_session_ends_unless_the_client_logs_in_again() {
    let authenticator = SaslAuthenticator {
        session_max: Some(Duration::from_millis(100)),
        ..gate()
    };
    let server = start_guarded(ListenerLimits::default(), authenticator);
    let mut peer = Peer::connect(&server).await;
    peer.shake_hands(1, "PLAIN").await;
    assert_eq!(
        peer.show(b"\0ana\0ana".to_vec()).await.session_lifetime_ms,
        100
    );
    tokio::time::sleep(Duration::from_millis(110)).await;
    assert_eq!(peer.log_in(SaslMechanism::Plain, "ana", "ana").await, 0);
    peer.send(&[b"hello"]).await;
    peer.receive().await.expect("a reply");
    tokio::time::sleep(Duration::from_millis(110)).await;
    peer.send(&[b"hello"]).await;
    assert!(peer.is_closed().await);
}

#[tokio::test]
async fn reauthentication_replaces_the_groups() {
    let server = start_guarded(ListenerLimits::default(), gate());
    let mut peer = Peer::connect(&server).await;
    for (token, groups) in [
        ("ana-a-b.9000000", "Gab"),
        ("ana-c.9000000", "Gc"),
        ("ana.9000000", "G"),
    ] {
        assert_eq!(peer.log_in(SaslMechanism::OAuthBearer, "", token).await, 0);
        peer.send(&[b"Groups"]).await;
        assert_eq!(peer.receive().await.expect("a reply"), groups.as_bytes());
    }
}

#[tokio::test]
async fn http2_is_handed_over_after_a_login_only() {
    let (sender, receiver) = oneshot::channel();
    let handler = Arc::new(TestHandler(Mutex::new(Some(sender))));
    let server = start_server(ListenerLimits::default(), |server| {
        server.with_preface(handler).with_authenticator(gate())
    });
    let mut stranger = Peer::connect(&server).await;
    stranger
        .0
        .write_all(b"PRI * HTTP/2.0")
        .await
        .expect("written");
    assert!(stranger.is_closed().await);
    let mut peer = Peer::connect(&server).await;
    assert_eq!(peer.log_in(SaslMechanism::Plain, "ana", "ana").await, 0);
    peer.0.write_all(b"PRI * HTTP/2.0").await.expect("written");
    let (mut socket, _place) = receiver.await.expect("handed over");
    let mut read = [0; 14];
    socket.read_exact(&mut read).await.expect("read");
    assert_eq!(&read, b"PRI * HTTP/2.0");
}

#[tokio::test]
async fn what_was_handed_over_ends_with_the_token_of_the_client() {
    let (sender, receiver) = oneshot::channel();
    let handler = Arc::new(TestHandler(Mutex::new(Some(sender))));
    let authenticator = SaslAuthenticator {
        session_max: Some(Duration::MAX),
        ..gate()
    };
    let server = start_server(ListenerLimits::default(), |server| {
        server
            .with_preface(handler)
            .with_authenticator(authenticator)
    });
    let mut peer = Peer::connect(&server).await;
    let login = peer.log_in(SaslMechanism::OAuthBearer, "", "ana.300").await;
    assert_eq!(login, 0);
    peer.0.write_all(b"PRI * HTTP/2.0").await.expect("written");
    let (_socket, _place) = receiver.await.expect("handed over");
    assert!(peer.has_nothing_to_read().await);
    assert!(peer.is_closed().await);
}

/// How long the session of a client lasts that shows this token.
async fn lifetime(session_max: Duration, token: &str) -> i64 {
    let authenticator = SaslAuthenticator {
        session_max: Some(session_max),
        ..gate()
    };
    let server = start_guarded(ListenerLimits::default(), authenticator);
    let mut peer = Peer::connect(&server).await;
    peer.shake_hands(1, "OAUTHBEARER").await;
    let message = format!("n,,\x01auth=Bearer {token}\x01\x01");
    peer.show(message.into_bytes()).await.session_lifetime_ms
}

#[tokio::test]
async fn a_session_ends_with_its_token_or_before() {
    let hour = Duration::from_hours(1);
    assert_eq!(lifetime(hour, "ana.7200000").await, 3_600_000);
    for max in [Duration::MAX, hour] {
        let lifetime = lifetime(max, "ana.60000").await;
        assert!((1..=60_000).contains(&lifetime), "{lifetime}");
    }
    let authenticator = SaslAuthenticator {
        session_max: Some(Duration::MAX),
        ..gate()
    };
    let server = start_guarded(ListenerLimits::default(), authenticator);
    let mut peer = Peer::connect(&server).await;
    assert_eq!(
        peer.log_in(SaslMechanism::OAuthBearer, "", "ana.-1").await,
        0
    );
    peer.send(&[b"hello"]).await;
    assert!(peer.is_closed().await);
    // A password does not expire.
    let mut peer = Peer::connect(&server).await;
    peer.shake_hands(1, "PLAIN").await;
    let shown = peer.show(b"\0ana\0ana".to_vec()).await;
    assert_eq!((shown.error_code, shown.session_lifetime_ms), (0, 0));
    peer.send(&[b"hello"]).await;
    assert_eq!(peer.receive().await.expect("a reply"), b"hello");
}

#[tokio::test]
async fn a_refused_token_is_answered_without_the_reason_and_one_that_may_be_good_is_not() {
    let server = start_guarded(ListenerLimits::default(), gate());
    let mut peer = Peer::connect(&server).await;
    peer.shake_hands(1, "OAUTHBEARER").await;
    let shown = peer.show(b"n,,\x01auth=Bearer x\x01\x01".to_vec()).await;
    assert_eq!(shown.error_code, 0);
    assert_eq!(shown.auth_bytes, br#"{"status":"invalid_token"}"#[..]);
    let refused = peer.show(b"\x01".to_vec()).await;
    assert_eq!(refused.error_code, 58);
    let text = refused.error_message.expect("a message");
    assert_eq!(&*text, "Authentication failed: the token was rejected");
    assert!(peer.is_closed().await);

    let mut early = Peer::connect(&server).await;
    early.shake_hands(0, "OAUTHBEARER").await;
    early.send(&[b"n,,\x01auth=Bearer new\x01\x01"]).await;
    assert!(early.is_closed().await);
}
