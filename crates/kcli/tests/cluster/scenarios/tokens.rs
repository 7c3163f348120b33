//! Delegation tokens.

use crate::kcli::{Outcome, run, until_json};
use crate::target::Cluster;

/// A user of the listener that asks for a login.
pub(super) fn user(name: &str, port: u16) -> String {
    format!(
        "-b 127.0.0.1:{port} -X security.protocol=SASL_PLAINTEXT -X sasl.mechanism=PLAIN \
         -X sasl.username={name} -X sasl.password=secret"
    )
}

pub(crate) fn a_token_is_made_renewed_and_ended(mut cluster: Cluster) {
    let port = cluster.ask_for_logins(&["alice", "bob"]);
    let call = |who: &str, line: &str| -> Outcome {
        run(&cluster, &format!("token {line} {}", user(who, port)))
    };
    let refused = run(&cluster, "token create").fails(4);
    assert!(refused.contains("has authenticated"), "{refused}");
    call("alice", "create --dry-run").ok();
    let refused = call("alice", "create --owner bob").fails(4);
    assert!(refused.contains("create-tokens"), "{refused}");

    let made = call("alice", "create --renewer bob --lifetime 2h -o json").json();
    let (id, hmac) = (&made["token"], made["hmac"].as_str().expect("a secret"));
    let jaas = made["properties"]["sasl.jaas.config"].as_str();
    assert!(jaas.is_some_and(|jaas| jaas.contains(hmac)), "{made}");
    let id = id.as_str().expect("an id");
    // Its renewer sees it, without the secret.
    let list = format!("token list -o json {}", user("bob", port));
    until_json(&cluster, &list, |tokens| tokens[0]["token"] == id);
    let listed = call("bob", "list -o json").ok();
    assert!(!listed.contains(hmac), "{listed}");

    let expires = |tokens: &serde_json::Value| tokens[0]["expires"].clone();
    let before = expires(&call("bob", "list -o json").json());
    let renewed = call("bob", &format!("renew {id} --lifetime 1h -o json")).json();
    assert_eq!(renewed[0]["result"], "renewed");
    assert_ne!(renewed[0]["expires"], before);
    until_json(&cluster, &list, |it| expires(it) == renewed[0]["expires"]);

    call("alice", &format!("delete {id}")).fails(5);
    call("alice", &format!("delete {id} -y")).ok();
    until_json(&cluster, &list, |tokens| tokens == &serde_json::json!([]));
    call("alice", &format!("renew {id}")).fails(1);
}
