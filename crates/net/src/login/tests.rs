use protocol::frame::{decode_request, decode_request_header, encode_response};
use protocol::messages::sasl_handshake::SaslHandshakeResponse;
use protocol::wire::Reader;
use protocol::{ApiKey, Message};
use security::sasl::bearer::BearerIdentity;
use security::sasl::scram::{ITERATIONS_MIN, StoredScramCredential};
use security::sasl::{CredentialProvider, Hash, SaslServer, SaslServerStep};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _, DuplexStream};

use super::*;

const TIMEOUT: Duration = testkit::TIMEOUT;
/// What a server sends after the login, which is not the login's to read.
const NEXT: &[u8] = b"next";

/// Alice's password is `secret`, and so is her token.
struct OneUser;

impl CredentialProvider for OneUser {
    fn has_password(&self, user: &str, password: &str) -> bool {
        (user, password) == ("alice", "secret")
    }

    fn credential(&self, hash: Hash, user: &str) -> StoredScramCredential {
        match user {
            "alice" => StoredScramCredential::new(hash, "secret", b"salt".to_vec(), ITERATIONS_MIN),
            _ => StoredScramCredential::decoy(hash, user, b"key"),
        }
    }

    fn bearer(&self, token: &str) -> Result<BearerIdentity, SaslError> {
        match token {
            "secret" => Ok(BearerIdentity {
                is_public: false,
                groups: Vec::new(),
                user: "alice".to_owned(),
                expires_ms: 0,
            }),
            _ => Err(SaslError::Token("it is wrong".to_owned())),
        }
    }
}

fn account(mechanism: SaslMechanism, password: &str) -> SaslAccount {
    SaslAccount {
        mechanism,
        user: "alice".to_owned(),
        password: password.to_owned(),
        is_delegation: false,
    }
}

async fn read_request<R: protocol::Request>(io: &mut DuplexStream, version: i16) -> (i32, R) {
    let mut frame = vec![0; io.read_u32().await.expect("a length") as usize];
    io.read_exact(&mut frame).await.expect("a frame");
    let mut reader = Reader::new(frame.into());
    let header = decode_request_header(&mut reader).expect("a header");
    assert_eq!((header.api_key, header.api_version), (R::KEY, version));
    let request = decode_request(&mut reader, version).expect("a body");
    (header.correlation_id, request)
}

async fn answer(io: &mut DuplexStream, id: i32, key: ApiKey, response: &impl Message) {
    let message = encode_response(id, key, 1, response).expect("encoded");
    io.write_all(&message.to_bytes()).await.expect("written");
}

/// A server with these mechanisms and one user.
async fn serve(mut io: DuplexStream, offered: Vec<SaslMechanism>) {
    let (id, request) = read_request::<SaslHandshakeRequest>(&mut io, 1).await;
    let chosen = offered.iter().find(|it| it.name() == &*request.mechanism);
    let code = chosen.map_or(ErrorCode::UnsupportedSaslMechanism, |_| ErrorCode::None);
    let names = offered.iter().map(|it| Str::from_static(it.name()));
    let response = SaslHandshakeResponse {
        error_code: code.to_wire(),
        mechanisms: names.collect(),
    };
    answer(&mut io, id, ApiKey::SaslHandshake, &response).await;
    let mut login = chosen.map(|it| SaslServer::new(*it, "two".to_owned()));
    while let Some(current) = login.take() {
        let (id, request) = read_request::<SaslAuthenticateRequest>(&mut io, 1).await;
        let mut response = SaslAuthenticateResponse {
            session_lifetime_ms: 60_000,
            ..SaslAuthenticateResponse::default()
        };
        match current.on_message(&request.auth_bytes, &OneUser) {
            Ok(SaslServerStep::Next(next, message)) => {
                response.auth_bytes = message.into();
                login = Some(next);
            }
            Ok(SaslServerStep::Done { answer, .. }) => response.auth_bytes = answer.into(),
            Err(_refused) => response.error_code = ErrorCode::SaslAuthenticationFailed.to_wire(),
        }
        answer(&mut io, id, ApiKey::SaslAuthenticate, &response).await;
    }
    io.write_all(NEXT).await.expect("written");
}

async fn log_in_at(offered: &[SaslMechanism], account: &SaslAccount) -> Result<SaslSession, Error> {
    let (mut ours, theirs) = tokio::io::duplex(1 << 16);
    let server = tokio::spawn(serve(theirs, offered.to_vec()));
    let session = log_in(&mut ours, account, None, TIMEOUT).await?;
    let mut next = Vec::new();
    ours.read_to_end(&mut next).await.expect("read");
    assert_eq!(next, NEXT);
    server.await.expect("served");
    Ok(session)
}

#[tokio::test]
async fn the_right_password_opens_and_the_wrong_one_is_named_as_such() {
    let [with_secrets @ .., _gssapi] = SaslMechanism::ALL;
    for mechanism in with_secrets {
        let session = log_in_at(&SaslMechanism::ALL, &account(mechanism, "secret")).await;
        let minute = Some(Duration::from_mins(1));
        assert_eq!(session.expect("logged in").lifetime, minute);
        let wrong = account(mechanism, "hunter2");
        let error = log_in_at(&SaslMechanism::ALL, &wrong)
            .await
            .expect_err("wrong");
        let is_named = match mechanism {
            SaslMechanism::OAuthBearer => matches!(error, Error::TokenRefused { .. }),
            _ => matches!(error, Error::Invalid { .. }),
        };
        assert!(error.is_refusal() && is_named, "{error}");
        assert!(!format!("{error} {error:?} {wrong:?}").contains("hunter2"));
    }
}

#[tokio::test]
async fn a_mechanism_that_is_not_offered_is_answered_with_those_that_are() {
    let offered = [
        SaslMechanism::Scram(Hash::Sha512),
        SaslMechanism::Scram(Hash::Sha256),
    ];
    let error = log_in_at(&offered, &account(SaslMechanism::Plain, "secret")).await;
    assert_eq!(
        error.expect_err("not offered").to_string(),
        "the server does not enable the SASL mechanism PLAIN: set sasl.mechanism to SCRAM-SHA-512 or SCRAM-SHA-256"
    );
}

/// What a login says to a port that answers its first request with these bytes, and then closes the connection.
async fn error_at(bytes: &[u8]) -> Error {
    let (mut ours, mut theirs) = tokio::io::duplex(1 << 16);
    let account = account(SaslMechanism::Plain, "secret");
    let serving = async move {
        read_request::<SaslHandshakeRequest>(&mut theirs, 1).await;
        theirs.write_all(bytes).await.expect("written");
    };
    let (error, ()) = tokio::join!(log_in(&mut ours, &account, None, TIMEOUT), serving);
    error.expect_err("no login")
}

#[tokio::test]
async fn a_port_of_another_kind_is_recognised() {
    let tls = error_at(&[0x15, 3, 3, 0, 2, 2, 80]).await;
    assert!(matches!(tls, Error::Encrypted), "{tls}");
    let http = error_at(b"HTTP/1.1 400 Bad Request\r\n\r\n").await;
    assert!(http.to_string().ends_with("it is an HTTP server"), "{http}");
    let closed = error_at(&[]).await;
    assert!(matches!(closed, Error::ClosedAtOnce), "{closed}");
    let no_login = error_at(&[0, 0, 0, 10, 0, 0, 0, 0, 0, 34, 0, 0, 0, 0]).await;
    assert!(matches!(no_login, Error::NotNeeded), "{no_login}");
}

#[tokio::test]
async fn answers_are_bounded_and_checked() {
    for (bytes, is_expected) in [
        (
            &[0, 1, 0, 1][..],
            (|e| matches!(e, Error::Foreign(_))) as fn(&Error) -> bool,
        ),
        (&[0xff, 0xff, 0xff, 0xff], |e| {
            matches!(e, Error::Foreign(_))
        }),
        (&[0, 0, 0, 2, 0, 0], |e| matches!(e, Error::Malformed(_))),
        (&[0, 0, 0, 10, 0, 0, 0, 9, 0, 0, 0, 0, 0, 0], |e| {
            matches!(e, Error::Malformed(_))
        }),
    ] {
        let error = error_at(bytes).await;
        assert!(is_expected(&error), "{bytes:?}: {error:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_silent_server_is_given_up() {
    let (mut ours, _theirs) = tokio::io::duplex(1 << 16);
    let account = account(SaslMechanism::Plain, "secret");
    let error = log_in(&mut ours, &account, None, TIMEOUT).await;
    assert!(matches!(error, Err(Error::TimedOut { waited: TIMEOUT })));
}
