//! Tokens and keys from files and from a web server on this machine.

use std::sync::Arc;

use aws_lc_rs::signature::{Ed25519KeyPair, KeyPair as _};
use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use parking_lot::Mutex;
use security::sasl::SaslError;
use security::sasl::bearer::{ExpectedClaims, OAuthEndpoint};
use serde_json::json;
use tempfile::TempDir;
use testkit::{eventually_async, ok_if};
use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpListener;
use tokio::time::{advance, sleep};
use types::{Clock as _, SystemClock};

use super::*;
use crate::tls::ReloadingTlsAcceptor;
use crate::tls::testing::{Authority, settings};

/// Answers requests with a status and a body, and keeps what was asked.
#[derive(Default)]
struct Site {
    answer: Mutex<(u16, String)>,
    asked: Mutex<Vec<String>>,
}

impl Site {
    /// Starts one. Returns its port, too.
    async fn start(answer: &str, tls: Option<ReloadingTlsAcceptor>) -> (Arc<Self>, u16) {
        let site = Arc::new(Self::default());
        *site.answer.lock() = (200, answer.to_owned());
        let listener = TcpListener::bind(("127.0.0.1", 0)).await.expect("a port");
        let port = listener.local_addr().expect("an address").port();
        let serving = Arc::clone(&site);
        tokio::spawn(async move {
            while let Ok((socket, _peer)) = listener.accept().await {
                match &tls {
                    None => serving.serve(socket).await,
                    Some(tls) => {
                        if let Ok(stream) = tls.accept(socket).await {
                            serving.serve(stream).await;
                        }
                    }
                }
            }
        });
        (site, port)
    }

    async fn serve(&self, io: impl AsyncRead + AsyncWrite + Unpin) {
        let mut io = BufReader::new(io);
        let mut request = String::new();
        while !request.ends_with("\r\n\r\n") {
            io.read_line(&mut request).await.expect("a line");
        }
        let length = request.to_lowercase();
        let length = length.split("content-length: ").nth(1);
        let length = length.and_then(|it| it.lines().next()?.parse().ok());
        let mut body = vec![0; length.unwrap_or(0)];
        io.read_exact(&mut body).await.expect("a body");
        request += &String::from_utf8_lossy(&body);
        self.asked.lock().push(request);
        let (status, body) = self.answer.lock().clone();
        let length = body.len();
        let answer = format!("HTTP/1.1 {status} X\r\ncontent-length: {length}\r\n\r\n{body}");
        // The other end may have read enough.
        let _written = io.write_all(answer.as_bytes()).await;
        let _flushed = io.flush().await;
    }
}

fn remote(address: &str) -> RemoteDocument {
    let location = OAuthEndpoint::parse(address).expect("an address");
    RemoteDocument::new(location, &[]).expect("no settings")
}

fn encode(bytes: &[u8]) -> String {
    URL_SAFE_NO_PAD.encode(bytes)
}

fn key(seed: u8) -> Ed25519KeyPair {
    Ed25519KeyPair::from_seed_unchecked(&[seed; 32]).expect("a key")
}

/// The public keys that follow from these seeds.
fn keys(seeds: &[u8]) -> String {
    let one = |seed: &u8| {
        let x = encode(key(*seed).public_key().as_ref());
        json!({"kty": "OKP", "crv": "Ed25519", "kid": seed.to_string(), "x": x})
    };
    json!({"keys": seeds.iter().map(one).collect::<Vec<_>>()}).to_string()
}

/// A token for ana that is signed with that key.
fn token(seed: u8) -> String {
    let header = json!({"alg": "EdDSA", "kid": seed.to_string()}).to_string();
    let claims = json!({"sub": "ana", "exp": 10}).to_string();
    let text = format!(
        "{}.{}",
        encode(header.as_bytes()),
        encode(claims.as_bytes())
    );
    let signature = key(seed).sign(text.as_bytes());
    format!("{text}.{}", encode(signature.as_ref()))
}

/// Fetches its keys in the background.
fn provider(address: &str) -> Arc<IdentityProvider> {
    let schedule = JwksRefreshSchedule {
        refresh: Duration::from_hours(1),
        backoff: Duration::from_millis(1),
        backoff_max: Duration::from_millis(1),
    };
    let expected = ExpectedClaims {
        issuer: None,
        audience: Vec::new(),
        skew: Duration::ZERO,
        user_claim: "sub".to_owned(),
        groups_claim: None,
        allowed_users: None,
        is_public_provider: false,
        scope_claim: "scope".to_owned(),
    };
    let provider = Arc::new(IdentityProvider::new(remote(address), schedule, expected));
    let following = Arc::clone(&provider);
    tokio::spawn(async move { following.follow("TEST").await });
    provider
}

/// Waits until that key is known.
async fn until_known(provider: &IdentityProvider, seed: u8) {
    // A caller pauses tokio's clock while real sockets are in use, so the deadline is in real time.
    let clock = SystemClock::new();
    let deadline = clock.monotonic() + testkit::TIMEOUT;
    loop {
        assert!(clock.monotonic() < deadline, "key {seed} is still unknown");
        match provider.check(&token(seed), 0) {
            Ok(identity) => return assert_eq!(identity.user, "ana"),
            Err(SaslError::NotYet(_)) => sleep(Duration::from_millis(1)).await,
            Err(other) => panic!("{other}"),
        }
    }
}

#[tokio::test]
async fn clients_are_sent_away_without_an_answer_until_the_keys_are_there() {
    let (site, port) = Site::start("<html>", None).await;
    let provider = provider(&format!("http://127.0.0.1:{port}/keys?a=b"));
    assert!(matches!(
        provider.check(&token(1), 0),
        Err(SaslError::NotYet(_))
    ));
    eventually_async(testkit::TIMEOUT, async || {
        let requests = site.asked.lock().len();
        ok_if(requests >= 2, requests)
    })
    .await;
    *site.answer.lock() = (200, keys(&[1]));
    until_known(&provider, 1).await;
    assert!(site.asked.lock()[0].starts_with("GET /keys?a=b HTTP/1.1\r\n"));
    let unsigned = provider.check("a.b.c", 0);
    assert!(matches!(unsigned, Err(SaslError::Token(_))), "{unsigned:?}");
}

#[tokio::test(start_paused = true)]
async fn an_unknown_key_makes_a_server_look_again_but_not_at_once() {
    let dir = TempDir::new().expect("a folder");
    let file = dir.path().join("keys.json");
    std::fs::write(&file, keys(&[1])).expect("written");
    let provider = provider(&format!("file:{}", file.display()));
    until_known(&provider, 1).await;
    assert!(matches!(
        provider.check(&token(2), 0),
        Err(SaslError::Token(_))
    ));

    advance(Duration::from_secs(10)).await;
    std::fs::remove_file(&file).expect("removed");
    assert!(matches!(
        provider.check(&token(2), 0),
        Err(SaslError::NotYet(_))
    ));
    sleep(Duration::from_secs(1)).await;
    until_known(&provider, 1).await;
    std::fs::write(&file, keys(&[2])).expect("written");
    until_known(&provider, 2).await;
    assert!(provider.check(&token(1), 0).is_err());
}

fn grant() -> Option<ClientCredentialsGrant> {
    Some(ClientCredentialsGrant {
        client_id: "app".to_owned(),
        client_secret: "hunter2".to_owned(),
        scope: Some("a b".to_owned()),
        url_encodes: false,
    })
}

#[tokio::test]
async fn a_token_is_asked_for_over_tls_and_used_again() {
    let authority = Authority::new("ca");
    let (certificate, key) = authority.issue("localhost");
    let tls = settings(&[
        ("ssl.keystore.type", "PEM"),
        ("ssl.keystore.certificate.chain", &certificate),
        ("ssl.keystore.key", &key),
    ]);
    let tls = ReloadingTlsAcceptor::new(tls).expect("a certificate");
    let answer = json!({"access_token": "a.b.c", "expires_in": "100"}).to_string();
    let (site, port) = Site::start(&answer, Some(tls)).await;
    let location = OAuthEndpoint::parse(&format!("https://localhost:{port}/token"));
    let pem = authority.pem();
    let trust = [
        ("ssl.truststore.type".to_owned(), "PEM".to_owned()),
        ("ssl.truststore.certificates".to_owned(), pem),
    ];
    let trusting = RemoteDocument::new(location.clone().expect("an address"), &trust);
    let source = TokenSource::new(trusting.expect("valid"), grant());
    for _ in 0..2 {
        assert_eq!(source.token().await.expect("a token"), "a.b.c");
    }
    let asked = site.asked.lock().clone();
    assert_eq!(asked.len(), 1, "{asked:?}");
    assert!(asked[0].starts_with("POST /token HTTP/1.1\r\n"));
    assert!(asked[0].contains("authorization: Basic YXBwOmh1bnRlcjI=\r\n"));
    assert!(asked[0].ends_with("\r\n\r\ngrant_type=client_credentials&scope=a%20b"));
    source.forget();
    source.token().await.expect("another one");
    assert_eq!(site.asked.lock().len(), 2);

    let stranger = RemoteDocument::new(location.expect("an address"), &[]).expect("valid");
    let refused = TokenSource::new(stranger, grant()).token().await;
    let refused = refused.expect_err("another issuer");
    assert!(
        refused.to_string().contains("sasl.jaas.config"),
        "{refused}"
    );
    assert!(!refused.is_refusal(), "{refused}");
}

#[tokio::test]
async fn why_there_is_no_token_is_said_without_the_secret() {
    let (site, port) = Site::start("", None).await;
    let source = TokenSource::new(remote(&format!("http://localhost:{port}/token")), grant());
    for (status, answer, is_final, reason) in [
        (
            401,
            "{\"error\":\"invalid_client\"}",
            true,
            "401 Unauthorized: invalid_client",
        ),
        (503, "", false, "503 Service Unavailable"),
        (429, "", false, "429 Too Many Requests"),
        (200, "{}", true, "the response has no access_token"),
        (
            200,
            "{\"access_token\":\"a\\nb\"}",
            true,
            "expected exactly one token",
        ),
        (200, &"x".repeat(2 << 20), false, "length limit exceeded"),
    ] {
        *site.answer.lock() = (status, answer.to_owned());
        let error = source.token().await.expect_err("no token");
        assert_eq!(error.is_refusal(), is_final, "{error}");
        let text = format!("{error} {error:?} {source:?}");
        assert!(text.contains(reason) && !text.contains("hunter2"), "{text}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_token_is_used_to_its_end_while_there_is_no_other_one() {
    let answer = json!({"access_token": "a.b.c", "expires_in": 100}).to_string();
    let (site, port) = Site::start(&answer, None).await;
    let source = TokenSource::new(remote(&format!("http://localhost:{port}/token")), grant());
    source.token().await.expect("a token");
    *site.answer.lock() = (503, String::new());
    advance(Duration::from_secs(90)).await;
    assert_eq!(source.token().await.expect("the same"), "a.b.c");
    assert_eq!(site.asked.lock().len(), 2);
    advance(Duration::from_secs(11)).await;
    source.token().await.expect_err("it has expired");
}

#[tokio::test]
async fn a_file_with_a_token_is_read_for_each_login() {
    let dir = TempDir::new().expect("a folder");
    let file = dir.path().join("token");
    let source = TokenSource::new(remote(&format!("file:{}", file.display())), None);
    let missing = source.token().await.expect_err("no file");
    assert!(missing.to_string().contains("cannot be read"), "{missing}");
    assert!(!missing.is_refusal(), "it may be written just now");
    for (text, expected) in [("\u{feff}a.b.c\r\n", "a.b.c"), ("d.e.f", "d.e.f")] {
        std::fs::write(&file, text).expect("written");
        assert_eq!(source.token().await.expect("a token"), expected);
    }
}
