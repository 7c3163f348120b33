//! A cluster with users and rules: over HTTP they get what they get with kcli, and no more.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use client::admin::ScramLogin;
use client::{Address, Admin, Client, Config};
use http_body_util::BodyExt as _;
use net::tls::{ReloadingTlsConnector, TlsSettings};
use security::acl::{Acl, CLUSTER, Host, Operation, ResourceKind};
use security::sasl::Hash;
use serde_json::json;

use super::support::{Http, SERVICES, lone};
use crate::locked::{FILE, allow, connect, create};
use crate::support::{Issuer, Server, TIMEOUT};

/// Topics `pagos` and `secretos`, and ana, who may describe the first.
pub(super) async fn furnish(server: &Server) -> Admin {
    let admin = Admin::new(
        connect(server, "PLAIN", "admin", "admin's")
            .await
            .expect("in"),
    );
    for topic in ["pagos", "secretos"] {
        create(&admin, topic).await.expect("created");
    }
    let login = ScramLogin {
        hash: Hash::Sha512,
        iterations: 4096,
    };
    admin
        .set_password("ana", login, "ana's")
        .await
        .expect("a user");
    grant(&admin, allow("ana", Operation::Describe, "pagos")).await;
    admin
}

pub(super) async fn grant(admin: &Admin, acl: Acl) {
    let created = admin.create_acls(&[acl]).await.expect("answered");
    assert!(created.iter().all(Result::is_ok));
}

pub(super) fn basic(http: &Http, user: &str, password: &str) -> Http {
    http.with(
        "authorization",
        &format!("Basic {}", STANDARD.encode(format!("{user}:{password}"))),
    )
}

/// `user` has Describe on the cluster.
async fn connections_are_listed_with_truncated_names(server: &Server, user: &Http) {
    let port = server.address("PLAINTEXT").port();
    let mut config = Config::new(vec![Address::new("localhost", port)]);
    config.client_id = format!("<b>{}", "x".repeat(29_997));
    let truncated = format!("{}…", &config.client_id[..128]);
    let client = Client::connect(config).await.expect("connected");
    client.all_topics().await.expect("metadata");

    let listed = user.get("/api/v1/connections").await.json();
    let rows = listed["connections"].as_array().expect("a list");
    assert_eq!(listed["total"], rows.len());
    assert!(rows.iter().any(|row| row["principal"] == "User:admin"));
    let row = rows.iter().find(|row| row["clientId"] == truncated);
    let row = row.expect("the client is listed");
    assert_eq!(row["listener"], "PLAINTEXT");
    assert_eq!(row["principal"], "User:ANONYMOUS");
    assert_eq!(row["softwareName"], "raudal-client");
    assert!(row["bytesIn"].as_u64() > Some(30_000), "{row}");
    assert!(row["bytesInPerSecond"].is_u64(), "{row}");
}

#[tokio::test]
async fn users_see_what_their_rules_allow_and_strangers_nothing() {
    let (_dir, server, http) = lone(FILE);
    let admin = furnish(&server).await;
    let description = http.get("/api/v1/openapi.json").await.json();
    for (path, methods) in description["paths"].as_object().expect("paths") {
        let filled = path
            .split('/')
            .map(|it| if it.starts_with('{') { "1" } else { it });
        let filled = format!("/api/v1{}", filled.collect::<Vec<_>>().join("/"));
        for method in methods
            .as_object()
            .expect("methods")
            .keys()
            .filter(|_| !path.starts_with("/session"))
        {
            let answer = http
                .send(&method.to_uppercase(), &filled, Some(json!({})))
                .await;
            assert_eq!(answer.status, 401, "{method} {path}");
        }
    }
    for (path, status) in [
        ("/metrics", 401),
        ("/healthz/cluster", 401),
        ("/healthz/ready", 200),
    ] {
        assert_eq!(http.get(path).await.status, status, "{path}");
    }

    let login = json!({ "user": "ana", "password": "ana's" });
    let answer = http.send("POST", "/api/v1/session", Some(login)).await;
    let cookie = answer.header("set-cookie");
    assert!(cookie.contains("HttpOnly; SameSite=Strict"), "{answer:?}");
    let ana = http.with("cookie", cookie.split(';').next().expect("a value"));
    assert_eq!(ana.get("/api/v1/session").await.json()["user"], "ana");
    let seen = ana
        .until("/api/v1/partitions", |it| it.text().contains("pagos"))
        .await;
    assert!(!seen.text().contains("secretos"));
    assert_eq!(ana.get("/metrics").await.status, 403);
    assert_eq!(ana.get("/api/v1/connections").await.status, 403);
    assert_eq!(ana.get("/api/v1/cost").await.status, 403);
    let on_cluster = Acl {
        resource: ResourceKind::Cluster,
        ..allow("ana", Operation::Describe, CLUSTER)
    };
    grant(&admin, on_cluster).await;
    let metrics = ana.until("/metrics", |it| it.status == 200).await.text();
    assert!(!metrics.contains("secretos"));
    connections_are_listed_with_truncated_names(&server, &ana).await;

    // Brokers would see the node's address, so this rule could not keep her out.
    let not_from_here = Acl {
        host: Host::new("127.0.0.1"),
        permission: security::acl::Permission::Deny,
        ..allow("ana", Operation::Read, "pagos")
    };
    grant(&admin, not_from_here).await;
    ana.until("/api/v1/partitions", |it| it.status == 403).await;
    assert_eq!(
        ana.send("DELETE", "/api/v1/session", None).await.status,
        204
    );
    assert_eq!(ana.get("/api/v1/partitions").await.status, 401);
}

#[tokio::test]
async fn a_deleted_user_loses_the_sessions_on_all_http_ports_with_the_next_request() {
    let (_dir, server, console) = lone(&format!("{FILE}{SERVICES}"));
    let admin = furnish(&server).await;
    let login = json!({ "user": "ana", "password": "ana's" });
    let answer = console.send("POST", "/api/v1/session", Some(login)).await;
    let cookie = answer
        .header("set-cookie")
        .split(';')
        .next()
        .expect("a value");
    for (http, path) in [
        (console.with("cookie", cookie), "/api/v1/partitions"),
        (
            basic(&Http::named(&server, "schema_registry"), "ana", "ana's"),
            "/v1/metadata/id",
        ),
        (
            basic(&Http::named(&server, "rest_proxy"), "ana", "ana's"),
            "/topics",
        ),
    ] {
        assert_eq!(http.get(path).await.status, 200, "{path}");
        admin
            .delete_credentials(&[("ana", Hash::Sha512)])
            .await
            .expect("deleted");
        assert_eq!(http.get(path).await.status, 401, "{path}");
        let login = ScramLogin {
            hash: Hash::Sha512,
            iterations: 4096,
        };
        admin
            .set_password("ana", login, "ana's")
            .await
            .expect("a user");
    }
}

#[tokio::test]
async fn a_live_view_ends_with_its_session() {
    let (_dir, server, http) = lone(FILE);
    furnish(&server).await;
    let login = json!({ "user": "admin", "password": "admin's" });
    let answer = http.send("POST", "/api/v1/session", Some(login)).await;
    let admin = http.with(
        "cookie",
        answer
            .header("set-cookie")
            .split(';')
            .next()
            .expect("a value"),
    );
    let live = admin
        .open("GET", "/api/v1/topics/pagos/records?from=live", None)
        .await;
    assert_eq!(live.status(), 200);
    admin.send("DELETE", "/api/v1/session", None).await;
    let ended = tokio::time::timeout(TIMEOUT, live.into_body().collect()).await;
    assert!(ended.is_ok());
}

#[tokio::test]
async fn guessing_passwords_ends_after_ten_and_locks_out_no_open_session() {
    let (_dir, _server, http) = lone(FILE);
    let admin = basic(&http, "admin", "admin's");
    let at_once = futures_util::future::join_all((0..15).map(|_| admin.get("/metrics"))).await;
    assert!(
        at_once.iter().all(|it| it.status == 200),
        "right passwords are no failures"
    );
    let stale = basic(&http, "admin", "former");
    for _ in 0..2 {
        assert_eq!(
            stale.get("/metrics").await.status,
            401,
            "a repeated password counts once"
        );
    }
    let guessers: Vec<Http> = (0..14)
        .map(|n| basic(&http, "admin", &format!("guess {n}")))
        .collect();
    let guesses =
        futures_util::future::join_all(guessers.iter().map(|guesser| guesser.get("/metrics")))
            .await;
    let count = |status| guesses.iter().filter(|it| it.status == status).count();
    assert_eq!((count(401), count(429)), (9, 5));
    assert_eq!(admin.get("/metrics").await.status, 200);
    assert_eq!(
        basic(&http, "ana", "wrong").get("/metrics").await.status,
        401
    );
}

#[tokio::test]
async fn a_client_certificate_names_the_user_over_https_and_gets_only_that_users_permissions() {
    let (issuer, stores) = (Issuer::new(), tempfile::TempDir::new().unwrap());
    let store = |name: &str, pem: String| {
        std::fs::write(stores.path().join(name), pem).unwrap();
        stores.path().join(name).display().to_string()
    };
    let ca = store("ca.pem", issuer.pem());
    let [node, admin, ana] =
        ["node", "admin", "ana"].map(|name| store(name, issuer.issue_to(name, "localhost")));
    let (_dir, mut server, http) = lone(&format!(
        "listeners=SSL://localhost:0\nhttp.listeners=HTTPS://127.0.0.1:0\nssl.client.auth=required\n\
         ssl.keystore.location={node}\nssl.truststore.location={ca}\nssl.principal.mapping.rules=RULE:^CN=(.*)$/$1/\n\
         authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer\nsuper.users=User:node;User:admin"
    ));
    let port = server.address("SSL").port();
    let connect = async |keystore: &str, acts_as: Option<&str>| {
        let mut security = client::Security::default();
        for (key, value) in [
            ("security.protocol", "SSL"),
            ("ssl.ca.location", &*ca),
            ("ssl.certificate.location", keystore),
            ("ssl.key.location", keystore),
        ] {
            security.set(key, value).unwrap();
        }
        if let Some(user) = acts_as {
            security.impersonate(user);
        }
        Client::connect_with(
            Config::new(vec![Address::new("localhost", port)]),
            &security,
        )
        .await
    };
    let by_admin = Admin::new(connect(&admin, None).await.unwrap());
    for topic in ["pagos", "secretos"] {
        create(&by_admin, topic).await.unwrap();
    }
    grant(&by_admin, allow("ana", Operation::Describe, "pagos")).await;
    connect(&ana, None).await.unwrap();
    connect(&ana, Some("admin"))
        .await
        .expect_err("only super users act as others");

    let https = |keystore: &str| {
        let keys = [
            ("ssl.truststore.location", &*ca),
            ("ssl.keystore.location", keystore),
        ];
        let settings = TlsSettings::read(|key| {
            keys.iter()
                .find(|(name, _)| *name == key)
                .map(|(_, value)| *value)
        });
        http.clone()
            .encrypted(ReloadingTlsConnector::new(&settings.unwrap()).unwrap())
    };
    assert_eq!(
        https(&ana).get("/api/v1/session").await.json()["user"],
        "ana"
    );
    assert_eq!(
        server.wait_for("acts as another user")["user"],
        "\"User:ana\""
    );
    let seen = https(&ana)
        .until("/api/v1/partitions", |it| it.text().contains("pagos"))
        .await;
    assert!(!seen.text().contains("secretos"));
    for path in ["/metrics", "/healthz/cluster"] {
        assert_eq!(https(&ana).get(path).await.status, 403, "{path}");
        https(&admin).until(path, |it| it.status == 200).await;
    }
}

#[tokio::test]
async fn https_has_the_nodes_certificate_and_keys_make_metrics_public_and_refuse_changes() {
    let issuer = Issuer::new();
    let keystore = tempfile::NamedTempFile::new().expect("a file");
    std::fs::write(&keystore, issuer.issue("localhost")).expect("written");
    let (_dir, _server, http) = lone(&format!(
        "{FILE}http.listeners=HTTPS://127.0.0.1:0\nssl.keystore.type=PEM\nssl.keystore.location={}\n\
         http.metrics.public=true\nhttp.read.only=true",
        keystore.path().display()
    ));
    let trusted = issuer.pem();
    let settings =
        TlsSettings::read(|key| (key == "ssl.truststore.certificates").then_some(&*trusted));
    let https =
        http.encrypted(ReloadingTlsConnector::new(&settings.expect("valid")).expect("valid"));
    assert_eq!(https.get("/metrics").await.status, 200);
    assert_eq!(https.get("/api/v1/cluster").await.status, 401);
    let login = json!({ "user": "admin", "password": "admin's" });
    let answer = https.send("POST", "/api/v1/session", Some(login)).await;
    assert!(
        answer.header("set-cookie").ends_with("; Secure"),
        "{answer:?}"
    );
    assert_eq!(answer.json()["mayWrite"], false);
    let change = basic(&https, "admin", "admin's")
        .send("DELETE", "/api/v1/cluster", None)
        .await;
    assert!(change.text().contains("http.read.only"), "{change:?}");
}
