//! What the server logs when something is wrong, and how often.

use std::io::{Read as _, Write as _};
use std::net::TcpStream;
use std::os::unix::net::UnixDatagram;
use std::process::Stdio;

use lab::ports::ReservedPort;
use protocol::messages::incremental_alter_configs::{
    AlterConfigsResource, AlterableConfig, IncrementalAlterConfigsRequest,
};
use tempfile::TempDir;

use crate::support::{Client, Server, TIMEOUT, in_shell, raudal};

const ANY_PORT: &str = "listeners=PLAINTEXT://localhost:0";

/// Sends the bytes and waits until the server closes the connection.
fn say(server: &Server, bytes: &[u8]) {
    let mut stream = TcpStream::connect(("localhost", server.port())).expect("connects");
    stream.write_all(bytes).expect("written");
    // The connection is reset if the server closes it with unread bytes.
    let _closed = stream.read_to_end(&mut Vec::new());
}

/// A Produce request in a version that is no longer supported.
fn old_request(client_id: &[u8; 5]) -> Vec<u8> {
    let header = b"\0\0\0\x17\0\0\0\0\0\0\0\x01\0\x05";
    [&header[..], client_id, &[0; 8]].concat()
}

#[test]
fn clients_that_are_refused_are_named_once_however_often_they_try() {
    let dir = TempDir::new().expect("a folder");
    let mut server = Server::start(dir.path(), &["--override", ANY_PORT]);
    for _ in 0..20 {
        say(&server, &old_request(b"beats"));
    }
    say(&server, &old_request(b"other"));
    let line = server.wait_for("rejected a client");
    assert_eq!(line["level"], "WARN");
    let named = ["client_id", "api", "listener"].map(|field| line[field].as_str());
    assert_eq!(
        named,
        [Some("beats"), Some("Produce"), Some("PLAINTEXT")],
        "{line}"
    );
    assert_eq!(line["version"], 0);
    assert!(line["address"].is_string() && line["reason"].is_string());
    let line = server.wait_for("rejected a client");
    assert_eq!(line["client_id"], "other");
    assert_eq!(line["left_out"], 19);
    say(&server, b"GET / HTTP/1.1\r\n\r\n");
    let line = server.wait_for("rejected a client: it does not use the Kafka protocol");
    assert_eq!(line["spoken"], "HTTP");
}

/// Sets a level of node 1, and returns the error code.
fn set_level(client: &Client, logger: &str, level: &str) -> i16 {
    let request = IncrementalAlterConfigsRequest {
        resources: vec![AlterConfigsResource {
            resource_type: 8,
            resource_name: "1".into(),
            configs: vec![AlterableConfig {
                name: logger.into(),
                config_operation: 0,
                value: Some(level.into()),
            }],
        }],
        validate_only: false,
    };
    client.ask(&request, 1).responses[0].error_code
}

#[test]
fn incremental_alter_configs_changes_the_log_levels_of_raudal_but_not_of_its_dependencies() {
    const CHANGED: &str = "changed a log level";
    let dir = TempDir::new().expect("a folder");
    let mut server = Server::start(dir.path(), &["--override", ANY_PORT]);
    let client = Client::connect(server.port());
    // Runs the debug statement once, so that it is cached as disabled.
    assert_eq!(set_level(&client, "storage", "DEBUG"), 0);
    say(&server, b"GET / HTTP/1.1\r\n\r\n");
    let line = server.wait_for(CHANGED);
    assert_eq!(line["principal"], "\"User:ANONYMOUS\"");
    assert_eq!([&line["logger"], &line["new_level"]], ["storage", "DEBUG"]);

    assert_eq!(set_level(&client, "root", "TRACE"), 0);
    server.wait_for(CHANGED);
    assert_eq!(client.create_topic("t", 1), 0);
    say(&server, b"GET / HTTP/1.1\r\n\r\n");
    assert_eq!(server.wait_for("connection closed")["level"], "DEBUG");

    // The change is logged although it disables the audit log.
    assert_eq!(set_level(&client, "root", "FATAL"), 0);
    server.wait_for(CHANGED);
    let quiet_from = server.log.len();
    say(&server, &old_request(b"quiet"));
    assert_eq!(set_level(&client, "openraft", "DEBUG"), 40);
    assert_eq!(set_level(&client, "root", "INFO"), 0);
    server.wait_for(CHANGED);
    let quiet = server.log[quiet_from..].join("\n");
    assert!(!quiet.contains("rejected a client"), "{quiet}");
    let log = server.log.join("\n");
    for dependency in ["openraft", "h2", "hyper", "sled", "tonic", "tower", "log"] {
        assert!(
            !log.contains(&format!("\"target\":\"{dependency}")),
            "{log}"
        );
    }
}

#[test]
fn a_new_client_is_answered_although_silent_ones_hold_all_open_files() {
    let dir = TempDir::new().expect("a folder");
    let direct = raudal(
        dir.path(),
        &["--log-format", "json", "--override", ANY_PORT],
    );
    let mut command = in_shell(&direct, "ulimit -n 200 && exec \"$0\" \"$@\"");
    command.stderr(Stdio::piped());
    let mut server = Server::spawn(command);
    let connect = |_| TcpStream::connect(("localhost", server.port())).expect("connects");
    let silent: Vec<_> = (0..400).map(connect).collect();
    let metadata = Client::connect(server.port()).metadata("t", false);
    assert_eq!(metadata.brokers.len(), 1);
    server.wait_for(
        "too many files are open, so the longest-idle connections are closed; \
         raise LimitNOFILE or ulimit -Hn",
    );
    drop(silent);
    assert_eq!(server.stop(), 0);
}

#[test]
fn a_log_that_nothing_takes_holds_up_no_server() {
    // Standard error is a full disk, or a pipe that its reader does not read.
    for redirection in ["2> /dev/full", ""] {
        let dir = TempDir::new().expect("a folder");
        let path = dir.path().join("notify");
        let socket = UnixDatagram::bind(&path).expect("a socket");
        socket.set_read_timeout(Some(TIMEOUT)).expect("can be set");
        let port = ReservedPort::reserve();
        let listener = format!("listeners=PLAINTEXT://localhost:{}", port.number());
        let direct = raudal(dir.path(), &["--override", &listener]);
        let mut server = in_shell(&direct, &format!("exec \"$0\" \"$@\" {redirection}"))
            .env("NOTIFY_SOCKET", &path)
            .env("RUST_LOG", "trace")
            .stderr(Stdio::piped())
            .spawn()
            .expect("the shell starts");
        let mut heard = [0; 64];
        let is_ready = loop {
            match socket.recv(&mut heard) {
                Ok(length) if heard.starts_with(b"READY=1") && length == 7 => break true,
                Ok(_other_news) => {}
                Err(_) => break false,
            }
        };
        let brokers = is_ready.then(|| Client::connect(port.number()).metadata("t", false).brokers);
        // The server may have ended already.
        let _ended = server.kill();
        server.wait().expect("it ends");
        assert_eq!(brokers.map(|it| it.len()), Some(1), "{redirection}");
    }
}

#[test]
fn a_partition_whose_folder_was_removed_is_named_at_the_start() {
    let dir = TempDir::new().expect("a folder");
    let args = ["--override", ANY_PORT];
    let server = Server::start(dir.path(), &args);
    let client = Client::connect(server.port());
    assert_eq!(client.create_topic("colores", 1), 0);
    assert_eq!(client.produce("colores", &["verde", "azul"]), Ok(0));
    drop(client);
    assert_eq!(server.stop(), 0);
    std::fs::remove_dir_all(dir.path().join("data/colores-0")).expect("is there");
    let server = Server::start(dir.path(), &args);
    let lost = "files of this replica are gone or damaged";
    let line = server.log.iter().find(|line| line.contains(lost));
    let line = line.unwrap_or_else(|| panic!("not said:\n{}", server.log.join("\n")));
    assert!(
        line.contains("colores-0") && line.contains("0..2"),
        "{line}"
    );
    assert_eq!(server.stop(), 0);
}
