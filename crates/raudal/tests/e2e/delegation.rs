//! Clients that log in with a delegation token: they are its owner, as long as it lasts.

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use client::admin::{DelegationToken, NewToken, NewTopic, ScramLogin};
use client::{Address, Admin, Client, Config, Error, Security};
use security::sasl::Hash;
use tempfile::TempDir;
use testkit::{eventually_async, ok_if};
use types::ErrorCode;

use crate::locked::set_on_broker;
use crate::support::{Server, TIMEOUT, write};

const FILE: &str = "\
listeners=SASL_PLAINTEXT://localhost:0
log.dirs=data
sasl.enabled.mechanisms=SCRAM-SHA-256,SCRAM-SHA-512,PLAIN
listener.name.sasl_plaintext.plain.sasl.jaas.config=\
org.apache.kafka.common.security.plain.PlainLoginModule required user_admin=\"admin's\" user_eva=\"eva's\";
authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
super.users=User:admin
delegation.token.secret.key=the same on all nodes
";

async fn connect(server: &Server, mechanism: &str, jaas: &str) -> client::Result<Admin> {
    let mut security = Security::default();
    for (key, value) in [
        ("security.protocol", "SASL_PLAINTEXT"),
        ("sasl.mechanism", mechanism),
        ("sasl.jaas.config", jaas),
    ] {
        security.set(key, value).expect(key);
    }
    let port = server.address("SASL_PLAINTEXT").port();
    let config = Config::new(vec![Address::new("localhost", port)]);
    Client::connect_with(config, &security)
        .await
        .map(Admin::new)
}

/// Logs in with a token, as Java's clients would.
async fn delegate(server: &Server, hash: &str, token: &DelegationToken) -> client::Result<Admin> {
    let password = BASE64_STANDARD.encode(token.hmac.as_bytes());
    let line = format!(
        "org.apache.kafka.common.security.scram.ScramLoginModule required username=\"{}\" password=\"{password}\" \
         tokenauth=\"true\";",
        token.id
    );
    connect(server, hash, &line).await
}

#[tokio::test]
async fn a_token_gives_the_rights_of_its_owner_but_no_other_tokens() {
    let dir = TempDir::new().expect("a folder");
    let server = Server::start(dir.path(), &[write(dir.path(), FILE)]);
    let user =
        |name: &str| format!("PlainLoginModule required username={name} password=\"{name}'s\";");
    let admin = connect(&server, "PLAIN", &user("admin")).await;
    let admin = admin.expect("logged in");
    let wanted = NewToken {
        owner: None,
        renewers: Vec::new(),
        lifetime: None,
    };
    let token = admin.create_token(&wanted).await.expect("made");

    for hash in ["SCRAM-SHA-256", "SCRAM-SHA-512"] {
        let delegate = delegate(&server, hash, &token).await.expect("logged in");
        let topic = NewTopic {
            name: hash.to_owned(),
            ..NewTopic::default()
        };
        let created = delegate.create_topics(&[topic], false).await;
        let (_name, created) = created.expect("answered").remove(0);
        created.expect("the administrator may do everything");
        let refused = delegate.create_token(&wanted).await.expect_err("refused");
        let code = ErrorCode::DelegationTokenRequestNotAllowed.to_wire();
        assert!(
            matches!(&refused, Error::Refused(error) if error.code == code),
            "{refused}"
        );
    }

    // Another user's token has other rights, and another password.
    let eva = connect(&server, "PLAIN", &user("eva")).await;
    let hers = eva.expect("logged in").create_token(&wanted).await;
    let hers = hers.expect("made");
    let eva = delegate(&server, "SCRAM-SHA-256", &hers).await;
    let seen = eva.expect("logged in").describe_tokens(None).await;
    assert!(seen.is_err(), "she has shown a token");
    let mixed = DelegationToken {
        id: token.id.clone(),
        ..hers
    };
    let refused = delegate(&server, "SCRAM-SHA-256", &mixed).await;
    assert!(matches!(refused, Err(Error::LoginRefused { .. })));

    admin.expire_token(&token.hmac, None).await.expect("ended");
    let refused = delegate(&server, "SCRAM-SHA-256", &token).await;
    assert!(matches!(refused, Err(Error::LoginRefused { .. })));
}

/// Waits until the client has lost its connection, and fails to authenticate again.
async fn until_locked_out(client: &Admin) {
    eventually_async(TIMEOUT, async || {
        let error = client.client().all_topics().await.err();
        ok_if(matches!(error, Some(Error::LoginRefused { .. })), error)
    })
    .await;
}

#[tokio::test]
async fn deleting_a_user_or_a_token_closes_its_connections_and_a_password_change_does_not() {
    let dir = TempDir::new().expect("a folder");
    let server = Server::start(dir.path(), &[write(dir.path(), FILE)]);
    let log_in = async |mechanism: &str, name: &str| {
        let module = if mechanism == "PLAIN" {
            "Plain"
        } else {
            "Scram"
        };
        let jaas = format!("{module}LoginModule required username={name} password=\"{name}'s\";");
        connect(&server, mechanism, &jaas).await.expect("logged in")
    };
    let admin = log_in("PLAIN", "admin").await;
    let set_password = async |hash, password| {
        let login = ScramLogin {
            hash,
            iterations: 4096,
        };
        admin
            .set_password("ana", login, password)
            .await
            .expect("set");
    };
    set_password(Hash::Sha256, "ana's").await;
    set_password(Hash::Sha512, "ana's").await;
    let with_sha256 = log_in("SCRAM-SHA-256", "ana").await;
    let ana = log_in("SCRAM-SHA-512", "ana").await;
    let eva = log_in("PLAIN", "eva").await;
    let with_token = async |owner: &Admin| {
        let wanted = NewToken {
            owner: None,
            renewers: Vec::new(),
            lifetime: None,
        };
        let token = owner.create_token(&wanted).await.expect("made");
        let client = delegate(&server, "SCRAM-SHA-256", &token).await;
        (client.expect("logged in"), token.hmac)
    };
    let (as_ana, _) = with_token(&ana).await;
    let (as_admin, _) = with_token(&admin).await;

    // A token that expires earlier remains in the metadata until the controller's next sweep.
    for period in [None, Some(std::time::Duration::from_millis(1))] {
        let (client, hmac) = with_token(&admin).await;
        admin.expire_token(&hmac, period).await.expect("expired");
        until_locked_out(&client).await;
    }

    set_password(Hash::Sha512, "another").await;
    admin
        .delete_credentials(&[("ana", Hash::Sha256)])
        .await
        .expect("deleted");
    until_locked_out(&with_sha256).await;
    for client in [&ana, &as_ana] {
        client.client().all_topics().await.expect("still connected");
    }
    admin
        .delete_credentials(&[("ana", Hash::Sha512)])
        .await
        .expect("deleted");
    until_locked_out(&ana).await;
    until_locked_out(&as_ana).await;

    let key = "listener.name.sasl_plaintext.plain.sasl.jaas.config";
    set_on_broker(&admin, key, "PlainLoginModule required user_admin=another;")
        .await
        .expect("set");
    until_locked_out(&eva).await;
    for client in [&admin, &as_admin] {
        client.client().all_topics().await.expect("still connected");
    }
}

#[tokio::test]
async fn a_user_who_deletes_itself_gets_the_response() {
    let dir = TempDir::new().expect("a folder");
    let server = Server::start(dir.path(), &[write(dir.path(), FILE)]);
    let jaas =
        |module| format!("{module}LoginModule required username=admin password=\"admin's\";");
    let other = connect(&server, "PLAIN", &jaas("Plain"))
        .await
        .expect("logged in");
    let login = ScramLogin {
        hash: Hash::Sha512,
        iterations: 4096,
    };
    // The revocation races with the response.
    for _ in 0..10 {
        other
            .set_password("admin", login, "admin's")
            .await
            .expect("set");
        let own = connect(&server, "SCRAM-SHA-512", &jaas("Scram"))
            .await
            .expect("logged in");
        let deleted = own.delete_credentials(&[("admin", Hash::Sha512)]).await;
        deleted.expect("a response").remove(0).1.expect("deleted");
        until_locked_out(&own).await;
    }
}
