//! Clients that log in.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use client::{Address, Client, Config, Error, Security};
use protocol::ApiKey;
use protocol::messages::sasl_authenticate::{SaslAuthenticateRequest, SaslAuthenticateResponse};
use protocol::messages::sasl_handshake::SaslHandshakeResponse;
use types::ErrorCode;

use crate::fake::{listener, metadata, reply, serve_all_versions};

const LIFETIME: Duration = Duration::from_millis(300);

/// A broker that lets alice in with the password `secret`, for a short while. Returns the number of her logins, too.
async fn broker() -> (Config, Arc<AtomicUsize>) {
    let (listener, address) = listener().await;
    let logins = Arc::new(AtomicUsize::new(0));
    let count = Arc::clone(&logins);
    serve_all_versions(listener, move |header, mut body| match header.api_key {
        ApiKey::SaslHandshake => reply(header, &SaslHandshakeResponse::default()),
        ApiKey::SaslAuthenticate => {
            let request = protocol::frame::decode_request(&mut body, header.api_version);
            let request: SaslAuthenticateRequest = request.expect("a body");
            let code = match &request.auth_bytes[..] {
                b"\0alice\0secret" => ErrorCode::None,
                _ => ErrorCode::SaslAuthenticationFailed,
            };
            count.fetch_add(1, Ordering::SeqCst);
            let response = SaslAuthenticateResponse {
                error_code: code.to_wire(),
                session_lifetime_ms: i64::try_from(LIFETIME.as_millis()).expect("short"),
                ..SaslAuthenticateResponse::default()
            };
            reply(header, &response)
        }
        ApiKey::Metadata => reply(header, &metadata(&[(1, address)], 1, 0)),
        _ => None,
    });
    let address = Address::new(address.ip().to_string(), address.port());
    (Config::new(vec![address]), logins)
}

fn alice(password: &str) -> Security {
    let mut security = Security::default();
    for (key, value) in [
        ("security.protocol", "SASL_PLAINTEXT"),
        ("sasl.mechanism", "PLAIN"),
        ("sasl.username", "alice"),
        ("sasl.password", password),
    ] {
        security.set(key, value).expect(key);
    }
    security
}

#[tokio::test]
async fn a_client_logs_in_again_before_its_login_ends() {
    let (config, logins) = broker().await;
    let client = Client::connect_with(config, &alice("secret")).await;
    let client = client.expect("connects");
    client.all_topics().await.expect("answers");
    let before = logins.load(Ordering::SeqCst);
    tokio::time::sleep(LIFETIME).await;
    client.all_topics().await.expect("answers");
    assert!(logins.load(Ordering::SeqCst) > before);
}

#[tokio::test]
async fn a_wrong_password_is_tried_once_and_never_printed() {
    let (config, logins) = broker().await;
    let error = Client::connect_with(config, &alice("hunter2")).await;
    let error = error.expect_err("refused");
    assert!(matches!(error, Error::LoginRefused { .. }) && !error.is_retriable());
    let text = format!("{error} {error:?}");
    assert!(text.contains("wrong user name or password") && !text.contains("hunter2"));
    assert_eq!(logins.load(Ordering::SeqCst), 1);
}
