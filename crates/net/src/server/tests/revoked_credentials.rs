//! Connections whose user is deleted.

use protocol::frame::{self, RequestHeader};
use protocol::messages::sasl_authenticate::SaslAuthenticateRequest;
use security::Principal;
use security::sasl::scram::StoredScramCredential;
use security::sasl::{CredentialProvider, Hash, RevocableCredential, SaslClient, SaslMechanism};
use tokio::sync::watch;

use super::gate::{Backwards, gate};
use super::handed_over::TestHandler;
use super::*;

const SCRAM: SaslMechanism = SaslMechanism::Scram(Hash::Sha256);

/// SCRAM users, of which `ana` and the nodes' user `ono` are deleted when the version is raised.
struct Users(watch::Sender<u64>);

impl CredentialProvider for Users {
    fn has_password(&self, _user: &str, _password: &str) -> bool {
        false
    }

    fn credential(&self, hash: Hash, user: &str) -> StoredScramCredential {
        Backwards.credential(hash, user)
    }

    fn is_revoked(&self, credential: &RevocableCredential) -> bool {
        *self.0.borrow() > 0
            && *credential != RevocableCredential::Scram(Hash::Sha256, "bob".into())
    }

    fn is_own_user(&self, principal: &Principal) -> bool {
        principal.name() == "ono"
    }
}

fn start_with_users(limits: ListenerLimits, handler: TestHandler) -> (Running, watch::Sender<u64>) {
    let (version, versions) = watch::channel(0);
    let authenticator = SaslAuthenticator {
        accounts: Arc::new(Users(version.clone())),
        ..gate()
    };
    let server = start_server(limits, |server| {
        server
            .with_preface(Arc::new(handler))
            .with_authenticator(authenticator)
            .with_credential_versions(versions)
    });
    (server, version)
}

async fn connect_as(server: &Running, user: &str) -> Peer {
    let mut peer = Peer::connect(server).await;
    assert_eq!(peer.log_in(SCRAM, user, user).await, 0);
    peer
}

async fn assert_served(peer: &mut Peer) {
    peer.send(&[b"hello"]).await;
    assert_eq!(peer.receive().await.expect("a reply"), b"hello");
}

#[tokio::test]
async fn active_parked_and_resumed_connections_of_a_deleted_user_are_closed() {
    for (is_parked, is_resumed) in [(false, false), (true, false), (true, true)] {
        let limits = ListenerLimits {
            rest: if is_parked {
                Duration::from_millis(20)
            } else {
                Duration::from_hours(1)
            },
            ..ListenerLimits::default()
        };
        let (server, version) = start_with_users(limits, TestHandler(Mutex::default()));
        let mut ana = connect_as(&server, "ana").await;
        let mut bob = connect_as(&server, "bob").await;
        eventually_async(Duration::from_secs(60), async || {
            let parked = server.counters.resting.load(Ordering::Relaxed);
            ok_if(!is_parked || parked == 2, parked)
        })
        .await;
        if is_resumed {
            assert_served(&mut ana).await;
        }
        version.send_replace(1);
        assert!(ana.is_closed().await);
        assert_served(&mut bob).await;
    }
}

#[tokio::test]
async fn a_user_that_is_deleted_during_the_scram_exchange_is_not_admitted() {
    let (server, version) =
        start_with_users(ListenerLimits::default(), TestHandler(Mutex::default()));
    let mut peer = Peer::connect(&server).await;
    peer.shake_hands(1, SCRAM.name()).await;
    let (login, first) = SaslClient::new(SCRAM, "ana", "ana", "nonce");
    let challenge = peer.show(first).await.auth_bytes;
    let (_, proof) = login
        .on_answer(&challenge)
        .expect("valid")
        .expect("a proof");
    version.send_replace(1);
    let header = RequestHeader {
        api_key: protocol::ApiKey::SaslAuthenticate,
        api_version: 2,
        correlation_id: 1,
        client_id: None,
    };
    let request = SaslAuthenticateRequest {
        auth_bytes: proof.into(),
    };
    let frame = frame::encode_request(&header, &request).expect("encoded");
    peer.send(&[&frame.to_bytes()[4..], b"hello"]).await;
    assert!(peer.is_closed().await);
    assert!(server.orders.dispatched.lock().is_empty());
}

#[tokio::test]
async fn http2_connections_of_a_deleted_user_are_closed_unless_the_nodes_share_that_user() {
    for user in ["ana", "ono"] {
        let (sender, receiver) = oneshot::channel();
        let handler = TestHandler(Mutex::new(Some(sender)));
        let (server, version) = start_with_users(ListenerLimits::default(), handler);
        let mut kafka = connect_as(&server, user).await;
        let mut http2 = connect_as(&server, user).await;
        http2.0.write_all(b"PRI * HTTP/2.0").await.expect("written");
        let (mut socket, _permit) = receiver.await.expect("handed over");
        version.send_replace(1);
        assert!(kafka.is_closed().await);
        if user == "ono" {
            socket.write_all(b"!").await.expect("open");
            assert_eq!(http2.0.read_u8().await.expect("open"), b'!');
        } else {
            assert!(http2.is_closed().await);
        }
    }
}
