//! A broker whose advertised address leads to another cluster, as when DNS has cached the former address of a pod.

use std::time::Duration;

use client::{Address, Admin, Client, Config};

use crate::http::support::{Http, SERVICES, lone};
use crate::support::Server;

fn advertising(other: &Server) -> String {
    let address = other.address("PLAINTEXT");
    format!("advertised.listeners=PLAINTEXT://{address}\n{SERVICES}")
}

#[tokio::test]
async fn the_client_rejects_another_broker_at_an_advertised_address() {
    let (_their_dir, theirs, _) = lone("");
    let (_our_dir, ours, _) = lone(&advertising(&theirs));
    let config = Config {
        api_timeout: Duration::from_secs(3),
        ..Config::new(vec![Address::new("localhost", ours.port())])
    };
    let client = Client::connect(config).await.expect("the broker is up");
    let node_id = client.cluster().controller_id;
    let response = Admin::new(client).describe_loggers(node_id).await;
    let error = response.expect_err("the broker is in another cluster");
    assert!(
        format!("{error:?}").contains("another node ID or cluster ID"),
        "{error:?}"
    );
}

#[tokio::test]
async fn the_rest_proxy_does_not_serve_another_cluster() {
    let (_their_dir, theirs, _) = lone("");
    let (_our_dir, ours, _) = lone(&advertising(&theirs));
    let response = Http::named(&ours, "rest_proxy").get("/topics").await;
    assert!(response.status >= 500, "{response:?}");
    assert!(
        response.text().contains("belongs to cluster"),
        "{response:?}"
    );
}
