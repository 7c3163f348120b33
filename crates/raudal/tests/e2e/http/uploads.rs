//! What the three HTTP ports do with unfinished uploads, rejected bodies, trailing slashes and pages of other sites.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use security::acl::Operation;
use serde_json::json;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;

use super::logins::{basic, furnish, grant};
use super::support::{Http, SERVICES, lone};
use crate::locked::{FILE, allow};

const JSON: &str = "application/vnd.kafka.json.v2+json";

/// Sends the head of a `POST` by the user ana.
async fn begin_upload(http: &Http, path: &str, framing: &str) -> TcpStream {
    let mut socket = TcpStream::connect(http.address).await.expect("connected");
    let login = STANDARD.encode("ana:ana's");
    let head = format!(
        "POST {path} HTTP/1.1\r\nHost: localhost\r\nAuthorization: Basic {login}\r\nContent-Type: {JSON}\r\n{framing}\r\n\r\n"
    );
    socket.write_all(head.as_bytes()).await.expect("sent");
    socket
}

#[tokio::test]
async fn unfinished_uploads_keep_no_other_request_waiting() {
    let (_dir, server, console) = lone(&format!("{FILE}{SERVICES}"));
    let admin = furnish(&server).await;
    grant(&admin, allow("ana", Operation::Write, "pagos")).await;
    let registry = Http::named(&server, "schema_registry");
    let proxy = Http::named(&server, "rest_proxy");
    for (http, path, body) in [
        (
            &console,
            "/api/v1/topics/pagos/records",
            json!({ "value": "1" }),
        ),
        (
            &registry,
            "/subjects/s/versions",
            json!({ "schema": "\"int\"" }),
        ),
        (
            &proxy,
            "/topics/pagos",
            json!({ "records": [{ "value": 1 }] }),
        ),
    ] {
        let other = basic(http, "admin", "admin's").with("content-type", JSON);
        assert_eq!(
            other.send("POST", path, Some(body.clone())).await.status,
            200
        );
        basic(http, "ana", "ana's").get(path).await;
        let mut uploads = Vec::new();
        for _ in 0..20 {
            let mut socket = begin_upload(
                http,
                path,
                "Transfer-Encoding: chunked\r\nExpect: 100-continue",
            )
            .await;
            // The server responds when it begins to read the body.
            let mut interim = [0; 25];
            socket.read_exact(&mut interim).await.expect("a response");
            assert!(interim.starts_with(b"HTTP/1.1 100"), "{path}");
            socket.write_all(b"1\r\n{\r\n").await.expect("sent");
            uploads.push(socket);
        }
        assert_eq!(other.send("POST", path, Some(body)).await.status, 200);
    }
}

#[tokio::test]
async fn a_user_without_the_right_is_rejected_whatever_the_body_is() {
    let (_dir, server, console) = lone(FILE);
    furnish(&server).await;
    let ana = basic(&console, "ana", "ana's");
    for (method, path) in [
        ("POST", "topics"),
        ("POST", "topics/pagos/records"),
        ("POST", "topics/pagos/partitions"),
        ("PATCH", "topics/pagos/configs"),
        ("POST", "topics/secretos/purge"),
    ] {
        let response = ana
            .send(method, &format!("/api/v1/{path}"), Some(json!(0)))
            .await;
        assert_eq!(
            response.json()["error"]["kafkaError"],
            "TOPIC_AUTHORIZATION_FAILED",
            "{path}"
        );
    }
    // Most clients send the whole body before they read the response.
    let body = vec![b' '; 16 << 20];
    let length = format!("Content-Length: {}", body.len());
    let mut socket = begin_upload(&console, "/api/v1/topics/pagos/records", &length).await;
    socket.write_all(&body).await.expect("no reset");
    let mut status = [0; 12];
    socket.read_exact(&mut status).await.expect("a response");
    assert_eq!(&status, b"HTTP/1.1 403");
}

#[tokio::test]
async fn a_trailing_slash_is_ignored_and_other_sites_may_only_link_to_the_console() {
    let (_dir, server, console) = lone(SERVICES);
    let registry = Http::named(&server, "schema_registry");
    let proxy = Http::named(&server, "rest_proxy");
    for (http, path, link_status) in [
        (&console, "/api/v1/topics/", 200),
        (&console, "/metrics/", 200),
        (&registry, "/v1/metadata/id/", 403),
        (&registry, "/subjects/?deleted=true", 403),
        (&proxy, "/topics/", 403),
        (&proxy, "/v3/clusters/", 403),
    ] {
        assert_eq!(http.get(path).await.status, 200, "{path}");
        let navigation = http.with("sec-fetch-mode", "navigate");
        for (site, target, status) in [
            ("none", "document", 200),
            ("cross-site", "document", link_status),
            ("same-site", "document", link_status),
            ("cross-site", "iframe", 403),
        ] {
            let browser = navigation
                .with("sec-fetch-site", site)
                .with("sec-fetch-dest", target);
            assert_eq!(
                browser.get(path).await.status,
                status,
                "{path} {site} {target}"
            );
        }
    }
}
