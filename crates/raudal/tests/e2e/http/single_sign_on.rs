//! Single sign-on with a mock identity provider.

use lab::ports::ReservedPort;
use serde_json::{Value, json};

use super::mock_provider::{Browser, MockProvider, START, parameter, sign};
use super::support::{Http, SERVICES};
use crate::support::Server;
use crate::tokens::Provider;

#[tokio::test]
async fn each_step_of_single_sign_on_can_reach_another_node() {
    let provider = MockProvider::start().await;
    let nodes = [
        provider.node().await,
        provider.node().await,
        provider.node().await,
    ];
    let [first, second, third] = nodes.each_ref().map(|node| &node.0);
    let mut browser = Browser::default();
    // The first token is just below the limit, and the second must replace all of its cookies.
    for user in [&*"a".repeat(15_100), "ana"] {
        let token = Provider::new().token(user, "kafka");
        let start = browser.get(first, START).await;
        assert_eq!(parameter(start.header("location"), "prompt"), "");
        let done = browser.get(second, &provider.approve(&start, &token)).await;
        assert_eq!(done.header("location"), "/topics");
        assert_eq!(
            browser.get(third, "/api/v1/session").await.json()["user"],
            user
        );
    }

    let cookies: Vec<_> = browser.0.values().cloned().collect();
    let configs = first
        .with("cookie", &cookies.join("; "))
        .until("/api/v1/brokers/1", |answer| {
            answer.text().contains("http.oidc.client.secret")
        })
        .await;
    assert!(!configs.text().contains("hunter2"));
    assert!(!nodes[0].1.log.concat().contains("hunter2"));

    let mut copy = browser.clone();
    browser.send(third, "DELETE", "/api/v1/session").await;
    assert_eq!(browser.get(first, "/api/v1/topics").await.status, 401);
    assert_eq!(copy.get(third, "/api/v1/topics").await.status, 401);
    let start = browser.get(first, START).await;
    assert_eq!(parameter(start.header("location"), "prompt"), "login");
}

#[tokio::test]
async fn single_sign_on_and_its_logout_remove_the_password_sessions_of_other_nodes() {
    let provider = MockProvider::start().await;
    let (http, _server, _dir) = &provider.node().await;
    let name = "raudal-session-7";
    for (method, path) in [("GET", START), ("DELETE", "/api/v1/session")] {
        let mut browser = Browser([(name.to_owned(), format!("{name}=a"))].into());
        browser.send(http, method, path).await;
        assert!(!browser.0.contains_key(name), "{path}");
    }
}

#[tokio::test]
async fn a_single_sign_on_callback_works_once_and_only_in_its_browser() {
    let provider = MockProvider::start().await;
    let (http, _server, _dir) = &provider.node().await;
    let (mut browser, mut other) = (Browser::default(), Browser::default());
    let token = Provider::new().token("ana", "kafka");
    let callback = provider.approve(&browser.get(http, START).await, &token);
    other
        .assert_fails(http, &callback, "not started in this browser")
        .await;
    other.get(http, START).await;
    other
        .assert_fails(http, &callback, "not started in this browser")
        .await;

    let mut copy = browser.clone();
    browser.get(http, &callback).await;
    copy.assert_fails(http, &callback, "invalid_grant: for [hidden]")
        .await;
    assert_eq!(browser.get(http, &callback).await.header("location"), "/");
    assert_eq!(
        browser.get(http, "/api/v1/session").await.json()["user"],
        "ana"
    );
}

#[tokio::test]
async fn a_failed_single_sign_on_names_its_cause() {
    let provider = MockProvider::start().await;
    *provider.is_down.lock() = true;
    let (http, _server, _dir) = &provider.node().await;
    let mut browser = Browser::default();
    browser
        .assert_fails(http, START, "cannot reach the identity provider")
        .await;
    *provider.is_down.lock() = false;
    http.until(START, |answer| {
        answer.header("location").starts_with(&provider.url)
    })
    .await;

    for (token, reason) in [
        (
            Provider::new().token("ana", "another-service"),
            "the token was rejected",
        ),
        (
            Provider::new().token(&"a".repeat(16_000), "kafka"),
            "the limit is 20480",
        ),
        ("opaque".to_owned(), "not a signed JWT"),
    ] {
        let callback = provider.approve(&browser.get(http, START).await, &token);
        browser.assert_fails(http, &callback, reason).await;
    }

    let callback = provider.approve(&browser.get(http, START).await, "");
    let denial = format!(
        "error=access_denied&error_description=%3Cb%3E%0A;{}",
        "%C3%B1".repeat(3000)
    );
    browser
        .assert_fails(
            http,
            &callback.replace("code=", &denial),
            "access_denied: <b> ;ñ",
        )
        .await;

    let callback = provider.approve(&browser.get(http, START).await, "");
    *provider.is_down.lock() = true;
    browser
        .assert_fails(http, &callback, "cannot reach the identity provider")
        .await;
}

#[tokio::test]
async fn the_overview_of_a_user_without_acls_does_not_call_the_inter_broker_protocol() {
    let provider = MockProvider::start().await;
    let (http, mut server, _dir) = provider.node().await;
    let bearer = format!("Bearer {}", Provider::new().token("bob", "kafka"));
    http.with("authorization", &bearer)
        .until("/api/v1/cluster", |answer| answer.status == 200)
        .await;
    server.signal("TERM");
    server.wait_for("stopped");
    let log = server.log.join("\n");
    assert!(!log.contains("inter-broker protocol"), "{log}");
}

/// The table has the relevant fields of each provider's responses. A token that is an object there is signed here.
#[tokio::test]
async fn the_console_signs_in_with_the_responses_of_each_provider() {
    let table: Vec<Value> = serde_json::from_str(include_str!("providers.json")).expect("JSON");
    for row in table {
        let text = |name: &str| row[name].as_str().expect(name);
        let provider = MockProvider::with_discovery(&row["discovery"]).await;
        let (http, server, _dir) = &provider.node_with(&format!(
            "sasl.oauthbearer.expected.issuer={}\nsasl.oauthbearer.expected.audience={}\nhttp.oidc.scope={}\n\
             sasl.oauthbearer.sub.claim.name={}\nraudal.sasl.oauthbearer.groups.claim.name={}\nsuper.users=User:admin\n{SERVICES}",
   provider.issuer(), text("audience"), text("scope"), text("userClaim"), text("groupsClaim")));
        let admin = sign(
            "one",
            json!({"iss": provider.issuer(), "aud": "kafka", text("userClaim"): "admin"}),
        );
        let acl = json!({
            "resource_type": "CLUSTER", "resource_name": "kafka-cluster", "pattern_type": "LITERAL",
            "principal": row["grantee"], "host": "*", "operation": "DESCRIBE", "permission": "ALLOW",
        });
        let rest =
            Http::named(server, "rest_proxy").with("authorization", &format!("Bearer {admin}"));
        let clusters = rest
            .until("/v3/clusters", |answer| answer.status == 200)
            .await
            .json();
        let path = format!(
            "/v3/clusters/{}/acls",
            clusters["data"][0]["cluster_id"].as_str().expect("an ID")
        );
        assert_eq!(rest.send("POST", &path, Some(acl)).await.status, 201);

        // After a logout, the request has a prompt.
        let mut browser = Browser::default();
        browser.send(http, "DELETE", "/api/v1/session").await;
        let start = browser.get(http, START).await;
        let sent = |name| parameter(start.header("location"), name);
        assert_eq!(sent("prompt"), text("prompt"), "{}", text("name"));
        assert_eq!(sent("scope").replace('+', " "), text("scope"));
        let response = row["response"]
            .to_string()
            .replace("$ISSUER", provider.issuer())
            .replace("$NONCE", sent("nonce"));
        let mut response: Value = serde_json::from_str(&response).expect("JSON");
        for token in ["access_token", "id_token"] {
            if response[token].is_object() {
                response[token] = sign("one", response[token].take()).into();
            }
        }
        browser
            .get(http, &provider.approve_with(&start, response))
            .await;
        let session = browser.get(http, "/api/v1/session").await.json();
        assert_eq!(session["user"], row["user"], "{}: {session}", text("name"));
        assert_eq!(
            browser.get(http, "/metrics").await.status,
            200,
            "{}",
            text("name")
        );
    }
}

#[tokio::test]
async fn an_id_token_must_be_for_this_client_and_this_login() {
    let provider = MockProvider::start().await;
    let (http, _server, _dir) =
        &provider.node_with("sasl.oauthbearer.expected.audience=kafka,console");
    let mut browser = Browser::default();
    for (claim, value, reason) in [
        ("nonce", json!("other"), "nonce"),
        ("nonce", Value::Null, "nonce"),
        ("aud", json!("kafka"), "another client"),
        ("azp", json!("other"), "another client"),
        ("iss", json!("https://other.example.com"), "rejected"),
    ] {
        let start = browser.get(http, START).await;
        let nonce = parameter(start.header("location"), "nonce");
        let mut claims = json!({"iss": "https://id.example.com", "aud": "console", "sub": "ana", "nonce": nonce});
        claims[claim] = value;
        let response = json!({"access_token": "opaque", "id_token": sign("one", claims)});
        browser
            .assert_fails(http, &provider.approve_with(&start, response), reason)
            .await;
    }
}

#[tokio::test]
async fn a_logout_ends_the_session_on_every_broker_and_names_one_that_is_down() {
    let provider = MockProvider::start().await;
    let port = ReservedPort::reserve();
    let controller = port.address();
    let shared = format!(
        "controller.quorum.voters=1@{controller}\ncontroller.listener.names=CONTROLLER\n\
         listener.security.protocol.map=CONTROLLER:PLAINTEXT,IN:PLAINTEXT,FILE:SASL_PLAINTEXT\n\
         super.users=User:ANONYMOUS;User:ana\ninter.broker.listener.name=IN\n\
         listeners=IN://localhost:0,FILE://localhost:0"
    );
    let (ref first, controller, controller_dir) = provider.node_with(&format!(
        "{shared},CONTROLLER://{controller}\nnode.id=1\nprocess.roles=broker,controller"
    ));
    let (second, server, dir) =
        provider.node_with(&format!("{shared}\nnode.id=2\nprocess.roles=broker"));
    let token = Provider::new().token("ana", "kafka");
    let log_in = async || Browser::logged_in(&provider, first, &token).await;
    let log_out = async |browser: &Browser| {
        browser
            .clone()
            .send(first, "DELETE", "/api/v1/session")
            .await
    };
    let mut browsers = [log_in().await, log_in().await, log_in().await];

    assert_eq!(browsers[0].get(&second, "/metrics").await.status, 200);
    assert_eq!(log_out(&browsers[0]).await.status, 204);
    assert_eq!(browsers[0].get(&second, "/metrics").await.status, 401);

    server.stop();
    let incomplete = log_out(&browsers[1]).await;
    assert!(
        incomplete.status == 202 && incomplete.text().contains("again: 2"),
        "{incomplete:?}"
    );
    let server = Server::start(dir.path(), &["server.properties"]);
    for (browser, status) in browsers.iter_mut().zip([401, 401, 200]) {
        assert_eq!(
            browser.get(&Http::of(&server), "/metrics").await.status,
            status
        );
    }

    controller.kill();
    let incomplete = browsers[2]
        .clone()
        .send(&Http::of(&server), "DELETE", "/api/v1/session")
        .await;
    assert_eq!(incomplete.status, 202);
    let controller = Server::start(controller_dir.path(), &["server.properties"]);
    let cookies: Vec<_> = browsers[2].0.values().cloned().collect();
    Http::of(&controller)
        .with("cookie", &cookies.join("; "))
        .until("/metrics", |answer| answer.status == 401)
        .await;
}

#[tokio::test]
async fn a_logout_without_single_sign_on_reports_the_cookie_of_another_node_once() {
    let provider = MockProvider::start().await;
    let unset = ["client.id", "client.secret", "issuer.url", "console.url"]
        .map(|key| format!("http.oidc.{key}=\n"));
    let (http, _server, _dir) = &provider.node_with(&unset.concat());
    for nodes in [&[7][..], &[1, 7]] {
        let names = nodes.iter().map(|node| format!("raudal-session-{node}"));
        let cookies = names.map(|name| (name.clone(), format!("{name}=a")));
        let mut browser = Browser(cookies.collect());
        for status in [202, 204] {
            assert_eq!(
                browser.send(http, "DELETE", "/api/v1/session").await.status,
                status
            );
        }
    }
}
