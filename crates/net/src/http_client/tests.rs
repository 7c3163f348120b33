//! The choice of a proxy, and requests through a proxy on loopback.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use http::Request;
use http_body_util::Full;
use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _};
use tokio::net::TcpListener;
use tokio::task::JoinHandle;

use super::*;
use crate::tls::testing::{Authority, settings};
use crate::tls::{ReloadingTlsAcceptor, ReloadingTlsConnector};

const OK: &str = "HTTP/1.1 200 OK\r\ncontent-length: 2\r\n\r\nok";
/// The credentials in the URL of [`start_proxy`], as a header.
const AUTHORIZATION: &str = "Basic YW5uOmh1bnRlckAy\r\n";

fn proxies(variables: &[(&str, &str)]) -> ProxySettings {
    ProxySettings::read(|name| {
        let found = variables.iter().find(|(key, _)| *key == name);
        found.map(|(_, value)| (*value).to_owned())
    })
}

fn route(variables: &[(&str, &str)], url: &str) -> Option<String> {
    let proxies = proxies(variables);
    let variable = proxies.variable_for(&url.parse().unwrap());
    variable.map(ToString::to_string)
}

#[test]
fn the_most_specific_variable_that_is_set_names_the_proxy() {
    let variables = [
        ("https_proxy", "a:1"),
        ("HTTPS_PROXY", "HTTP://ann:p@ss/@b:2/"),
        ("all_proxy", "http://[fd00::1]:3"),
        ("ALL_PROXY", " d "),
        ("http_proxy", ""),
    ];
    let expected = [
        "http://a:1/ from https_proxy",
        "http://b:2/ from HTTPS_PROXY",
        "http://[fd00::1]:3/ from all_proxy",
        "http://d/ from ALL_PROXY",
    ];
    for (index, expected) in expected.iter().enumerate() {
        let route = route(&variables[index..], "https://bucket.test").unwrap();
        assert_eq!(route, format!("through the proxy {expected}"));
    }
    let plain = route(&variables, "http://bucket.test").unwrap();
    assert!(plain.ends_with("all_proxy"), "{plain}");
    assert_eq!(route(&variables[..2], "http://bucket.test"), None);
}

#[test]
fn loopback_and_metadata_servers_are_never_proxied() {
    let hosts = "LocalHost:9000 a.localhost 127.0.0.2 [::1]:80 [::ffff:127.0.0.1] 0.0.0.0 \
        169.254.169.254 169.254.170.2 [fe80::1] [fd00:ec2::254] [fd00:ec2::23] [fd20:ce::254] \
        metadata.google.internal metadata.google.internal.";
    for host in hosts.split(' ') {
        let url = format!("http://{host}/token");
        assert_eq!(route(&[("ALL_PROXY", "proxy:1")], &url), None, "{host}");
    }
}

#[test]
fn no_proxy_excludes_domains_addresses_ranges_and_ports() {
    for (no_proxy, excluded, proxied) in [
        ("Corp.test", "corp.test", "mycorp.test"),
        ("a, .corp.test,", "s3.corp.test", "corp.test.other"),
        ("*.corp.test", "s3.corp.test", "other.test"),
        ("10.0.0.0/8", "10.1.2.3", "11.1.2.3"),
        ("10.0.0.1 0.2", "10.0.0.1", "10.0.0.2"),
        ("[fd00::1]", "[fd00::1]", "[fd00::2]"),
        ("minio:9000", "minio:9000", "minio"),
        ("10.0.0.1:443", "10.0.0.1", "10.0.0.1:9000"),
    ] {
        let variables = [("ALL_PROXY", "proxy:1"), ("NO_PROXY", no_proxy)];
        let is_proxied = |host| route(&variables, &format!("https://{host}")).is_some();
        assert!(!is_proxied(excluded) && is_proxied(proxied), "{no_proxy}");
    }
    for url in ["https://bucket.test", "https://10.0.0.1"] {
        assert_eq!(route(&[("ALL_PROXY", "a"), ("no_proxy", "*")], url), None);
    }
}

#[tokio::test]
async fn an_unusable_value_fails_the_request_and_is_reported_by_its_name_only() {
    let authority = Authority::new("ca");
    let values = "socks5://ann:hunter2@a:1 https://a http://ann:hunter2 a:99999 http:// :1 a/b";
    for value in values.split(' ') {
        let error = get(value, "https://bucket.test", &authority)
            .await
            .unwrap_err();
        let is_named = error.contains("setting is invalid (through the proxy from ALL_PROXY");
        assert!(is_named && !error.contains("hunter2"), "{value}: {error}");
    }
}

/// Reads the head of a request, responds, and returns the head.
async fn respond(io: &mut (impl AsyncRead + AsyncWrite + Unpin), response: &str) -> String {
    let mut head = String::new();
    while !head.ends_with("\r\n\r\n") {
        head.push(io.read_u8().await.unwrap().into());
    }
    io.write_all(response.as_bytes()).await.unwrap();
    head
}

/// Starts a proxy for one connection. With `tls` it is also the server behind the tunnel. The task returns the requests.
async fn start_proxy(
    response: &'static str,
    tls: Option<ReloadingTlsAcceptor>,
) -> (String, JoinHandle<Vec<String>>) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://ann:hunter%402@{}", listener.local_addr().unwrap());
    let task = tokio::spawn(async move {
        let mut socket = listener.accept().await.unwrap().0;
        let mut requests = vec![respond(&mut socket, response).await];
        if let Some(tls) = tls
            && let Ok(mut stream) = tls.accept(socket).await
        {
            requests.push(respond(&mut stream, OK).await);
        }
        requests
    });
    (url, task)
}

async fn get(proxy: &str, url: &str, authority: &Authority) -> Result<Bytes, String> {
    let trust = settings(&[
        ("ssl.truststore.type", "PEM"),
        ("ssl.truststore.certificates", &authority.pem()),
    ]);
    let client: HttpClient = HttpClient::new(HttpClientOptions {
        tls: Some(ReloadingTlsConnector::new(&trust).unwrap()),
        proxies: Arc::new(proxies(&[("ALL_PROXY", proxy)])),
        connect_timeout: testkit::TIMEOUT,
        idle_connections_max: 0,
    });
    let request = Request::get(url).body(Full::default()).unwrap();
    match client.fetch(request, 100, Duration::from_secs(60)).await {
        Ok(response) => Ok(response.into_body()),
        Err(error) => Err(format!("{} {error:?} {client:?}", error.with_tls_advice())),
    }
}

#[tokio::test]
async fn plain_http_is_forwarded_with_its_whole_url() {
    let (proxy, requests) = start_proxy(OK, None).await;
    let body = get(&proxy, "http://bucket.test:81/a?b", &Authority::new("ca")).await;
    assert_eq!(body.unwrap(), "ok");
    let request = requests.await.unwrap().remove(0);
    assert!(request.starts_with("GET http://bucket.test:81/a?b HTTP/1.1\r\n"));
    assert!(request.contains("host: bucket.test:81\r\n") && request.contains(AUTHORIZATION));
}

#[tokio::test]
async fn https_is_tunneled_to_a_verified_server_that_sees_no_proxy_credentials() {
    let authority = Authority::new("ca");
    let (certificate, key) = authority.issue("bucket.test");
    let identity = settings(&[
        ("ssl.keystore.type", "PEM"),
        ("ssl.keystore.certificate.chain", &certificate),
        ("ssl.keystore.key", &key),
    ]);
    let tls = || Some(ReloadingTlsAcceptor::new(identity.clone()).unwrap());
    let established = "HTTP/1.0 200 Connection established\r\n\r\n";
    let (proxy, requests) = start_proxy(established, tls()).await;
    let body = get(&proxy, "https://bucket.test/a?b", &authority).await;
    assert_eq!(body.unwrap(), "ok");
    let requests = requests.await.unwrap();
    assert!(requests[0].starts_with("CONNECT bucket.test:443 HTTP/1.1\r\n"));
    assert!(requests[0].contains(AUTHORIZATION));
    assert!(requests[1].starts_with("GET /a?b HTTP/1.1\r\n"));
    assert!(!requests[1].contains(AUTHORIZATION));

    let (proxy, _requests) = start_proxy(established, tls()).await;
    let error = get(&proxy, "https://other.test", &authority).await;
    assert!(error.unwrap_err().contains("certificate is not accepted"));
}

#[tokio::test]
async fn a_refusal_names_the_proxy_without_its_credentials() {
    let authority = Authority::new("ca");
    let unauthorized = "HTTP/1.1 407 X\r\n\r\n";
    let page = "HTTP/1.1 404 X\r\ncontent-type: text/html\r\n\r\n";
    for (url, response, cause) in [
        (
            "https://bucket.test",
            unauthorized,
            "authorization required",
        ),
        (
            "http://bucket.test",
            unauthorized,
            "Authentication Required",
        ),
        ("http://bucket.test", page, "404 Not Found"),
    ] {
        let (proxy, _requests) = start_proxy(response, None).await;
        let error = get(&proxy, url, &authority).await.unwrap_err();
        let address = proxy.split_once('@').unwrap().1;
        let expected = format!("{cause} (through the proxy http://{address}/ from ALL_PROXY)");
        assert!(error.contains(&expected), "{error}");
        assert!(!error.contains("hunter") && !error.contains("YW5u"));
    }
    let (proxy, _requests) = start_proxy("HTTP/1.1 404 X\r\n\r\nno key", None).await;
    let body = get(&proxy, "http://bucket.test", &authority).await;
    assert_eq!(body.unwrap(), "no key", "the server's own errors pass");
}
