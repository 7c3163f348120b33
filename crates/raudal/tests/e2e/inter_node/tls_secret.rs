//! Certificates in the layout of a mounted `kubernetes.io/tls` Secret.

use std::os::unix::fs::symlink;
use std::path::Path;

use lab::ports::ReservedPort;
use net::tls::{ReloadingTlsConnector, TlsSettings};
use tokio::net::TcpStream;
use tokio::runtime::Runtime;

use super::load::{create_topic, until_in_sync};
use super::node::{Node, Shown, Step};
use super::start_all;
use crate::support::{Issuer, write};

/// Replaces all files at once, as the kubelet does: by renaming the link to their directory.
#[expect(clippy::disallowed_methods, reason = "the test acts as the kubelet")]
fn publish(mount: &Path, version: &str, issuer: &Issuer) {
    let identity = issuer.issue("127.0.0.1");
    let (key, chain) = identity.split_at(identity.find("-----BEGIN CERT").expect("a certificate"));
    let files = mount.join(version);
    std::fs::create_dir(&files).expect("created");
    for (name, text) in [
        ("tls.crt", chain),
        ("tls.key", key),
        ("ca.crt", &issuer.pem()),
    ] {
        std::fs::write(files.join(name), text).expect("written");
        if !mount.join(name).is_symlink() {
            symlink(Path::new("..data").join(name), mount.join(name)).expect("linked");
        }
    }
    symlink(version, mount.join("..data_tmp")).expect("linked");
    std::fs::rename(mount.join("..data_tmp"), mount.join("..data")).expect("renamed");
}

#[test]
fn a_replaced_tls_secret_is_reloaded_by_all_listeners_and_diallers() {
    let (former, renewed) = (Issuer::new(), Issuer::new());
    let nodes = [1, 2, 3].map(|id| Node::new(id, &former, Shown::Certificate));
    let https_ports = nodes.each_ref().map(|_| ReservedPort::reserve());
    for (node, port) in nodes.iter().zip(&https_ports) {
        let dir = node.dir.path();
        publish(dir, "..1", &former);
        node.configure(&nodes, Step::Locked);
        let text = std::fs::read_to_string(dir.join("server.properties")).expect("read");
        let text = text
            .replace("node.pem", "tls.crt")
            .replace("ca.pem", "ca.crt");
        write(
            dir,
            &format!("{text}ssl.key.location=tls.key\nhttp.listeners=HTTPS://127.0.0.1:{port}\n"),
        );
    }
    let mut servers = start_all(&nodes);
    let clients = Runtime::new().expect("threads");
    let admin = clients.block_on(create_topic(&nodes));
    for node in &nodes {
        publish(node.dir.path(), "..2", &renewed);
    }
    for server in &mut servers {
        // HTTPS, and both ends of the controller and inter-broker listeners.
        for _ in 0..5 {
            server.wait_for("reloaded the certificate for new connections");
        }
    }

    // The restarted node trusts only the new CA, and rejoins the ISR only if the leader dials with the new files.
    assert_eq!(servers.remove(2).stop(), 0);
    servers.push(nodes[2].start());
    let trusted = renewed.pem();
    let settings =
        TlsSettings::read(|key| (key == "ssl.truststore.certificates").then_some(&*trusted));
    let connector = ReloadingTlsConnector::new(&settings.expect("valid")).expect("valid");
    clients.block_on(async {
        until_in_sync(&admin).await;
        let socket = TcpStream::connect(https_ports[0].address())
            .await
            .expect("connected");
        connector
            .connect("127.0.0.1", socket)
            .await
            .expect("the new certificate");
    });
}
