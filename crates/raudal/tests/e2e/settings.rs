//! Settings from files, variables and options take effect, or the log says that they do not.

use std::process::Stdio;

use crate::support::{Client, Server, raudal, run, write};
use tempfile::TempDir;

const LISTENERS: &str = "listeners=PLAINTEXT://localhost:0";

fn spawn(dir: &TempDir, args: &[&str], variables: &[(&str, &str)]) -> Server {
    let mut command = raudal(dir.path(), args);
    command.args(["--log-format", "json"]);
    command.envs(variables.iter().copied());
    command.stderr(Stdio::piped());
    Server::spawn(command)
}

#[test]
fn a_file_from_another_editor_means_the_same() {
    let text = format!("\u{feff}node.id=7\r\n{LISTENERS}\r\nlog.dirs=a,\\\r\n  b\r\n");
    let wide: Vec<u8> = text.encode_utf16().flat_map(u16::to_le_bytes).collect();
    for bytes in [text.into_bytes(), wide] {
        let dir = TempDir::new().expect("a folder");
        std::fs::write(dir.path().join("f"), bytes).expect("written");
        let server = Server::start(dir.path(), &["f"]);
        assert_eq!(server.started["node_id"], 7);
        assert_eq!(server.started["log_dirs"], "a,b");
        assert_eq!(server.stop(), 0);
    }
}

#[test]
fn a_file_that_is_no_text_is_refused() {
    let dir = TempDir::new().expect("a folder");
    std::fs::write(dir.path().join("f"), b"node.id=7\nx=\0\0").expect("written");
    let output = run(dir.path(), &["check-config", "f"]);
    let said = String::from_utf8_lossy(&output.stderr).into_owned();
    assert_eq!(output.status.code(), Some(3), "{said}");
    assert!(said.contains("line 2: contains a zero byte"), "{said}");
}

#[test]
fn values_come_from_variables_and_files_that_the_file_names() {
    let dir = TempDir::new().expect("a folder");
    std::fs::write(dir.path().join("secrets"), "where=there\n").expect("written");
    let provider = "org.apache.kafka.common.config.provider";
    let text = format!(
        "{LISTENERS}\nconfig.providers=env,file\n\
         config.providers.env.class={provider}.EnvVarConfigProvider\n\
         config.providers.file.class={provider}.FileConfigProvider\n\
         log.dirs=${{file:secrets:where}}/${{env:PLACE}}\n"
    );
    let file = write(dir.path(), &text);
    let server = spawn(&dir, &[file], &[("PLACE", "here")]);
    assert_eq!(server.started["log_dirs"], "there/here");
    assert_eq!(server.stop(), 0);
    let output = run(dir.path(), &[file]);
    let said = String::from_utf8_lossy(&output.stderr).into_owned();
    assert_eq!(output.status.code(), Some(3), "{said}");
    assert!(
        said.contains("log.dirs=${file:secrets:where}/${env:PLACE}: "),
        "{said}"
    );
    assert!(said.contains("variable PLACE is not set"), "{said}");
}

#[test]
fn a_container_is_configured_as_kafkas_own_image_is() {
    let dir = TempDir::new().expect("a folder");
    let variables = [
        ("CLUSTER_ID", "my-cluster"),
        ("KAFKA_ADVERTISED_LISTENERS", "PLAINTEXT://localhost:0"),
        ("KAFKA_CFG_NUM_PARTITIONS", "5"),
        ("KAFKA_ZOOKEEPER_CONNECT", "zookeeper:2181"),
        ("KAFKA_PORT", "tcp://127.0.0.1:9092"),
        ("KAFKA_PORT_9092_TCP_ADDR", "127.0.0.1"),
        ("KAFKA_SERVICE_HOST", "127.0.0.1"),
    ];
    let server = spawn(&dir, &[], &variables);
    assert_eq!(server.started["cluster_id"], "my-cluster");
    for (what, count) in [
        ("does not need ZooKeeper", 1),
        ("derived from KAFKA_ADV", 1),
        ("KAFKA_", 2),
    ] {
        let said = server.log.iter().filter(|line| line.contains(what));
        assert_eq!(said.count(), count, "{what} {:?}", server.log);
    }
    assert_eq!(server.stop(), 0);
    let server = spawn(&dir, &[], &[("CLUSTER_ID", "other"), variables[1]]);
    assert_eq!(
        server.started["cluster_id"], "my-cluster",
        "directories keep theirs"
    );
    assert_eq!(server.stop(), 0);
}

#[test]
fn connections_stay_for_ever_if_the_limit_is_negative() {
    let dir = TempDir::new().expect("a folder");
    let text = format!("{LISTENERS}\nlog.dirs=a\nconnections.max.idle.ms=-1\n");
    let server = Server::start(dir.path(), &[write(dir.path(), &text)]);
    let client = Client::connect(server.port());
    assert_eq!(client.create_topic("a", 1), 0);
    assert_eq!(client.produce("a", &["uno"]), Ok(0));
    assert_eq!(server.stop(), 0);
}

#[test]
fn a_value_that_another_one_outvotes_is_named() {
    let dir = TempDir::new().expect("a folder");
    let text = format!("{LISTENERS}\nlog.dirs=a\n");
    let file = write(dir.path(), &text);
    assert_eq!(Server::start(dir.path(), &[file]).stop(), 0);
    let file = write(dir.path(), &format!("{text}min.insync.replicas=2\n"));
    let server = Server::start(dir.path(), &[file]);
    let is_named = |line: &String| line.contains("the file sets 2, but the cluster-wide");
    assert!(server.log.iter().any(is_named), "{:?}", server.log);
    assert_eq!(server.stop(), 0);
}

#[test]
fn an_invalid_value_fails_check_config_and_the_start() {
    let dir = TempDir::new().expect("a folder");
    for (key, value) in [
        ("raudal.balance.mode", "automatic"),
        ("cordoned.log.dirs", "/unknown"),
    ] {
        let file = write(dir.path(), &format!("log.dirs=data\n{key}={value}\n"));
        for arguments in [&["check-config", file][..], &[file]] {
            let output = run(dir.path(), arguments);
            assert_eq!(output.status.code(), Some(3), "{output:?}");
            assert!(
                String::from_utf8_lossy(&output.stderr).contains(key),
                "{output:?}"
            );
        }
    }
}

#[test]
fn check_config_fails_for_ignored_settings_only_with_strict() {
    let dir = TempDir::new().expect("a folder");
    // A key without effect and a warning about a valid setting pass.
    let file = write(
        dir.path(),
        "num.io.threads=8\nrequest.timeout.ms=0\nlistener.name.other.scram-sha-512.sasl.jaas.config=x\n",
    );
    let output = run(dir.path(), &["check-config", "--strict", file]);
    assert!(output.status.success(), "{output:?}");
    for key in [
        "log.retension.ms",
        "listener.name.plaintext.max.conections",
        "reserved.broker.max.id",
    ] {
        let file = write(dir.path(), &format!("{key}=1\n"));
        assert!(
            run(dir.path(), &["check-config", file]).status.success(),
            "{key}"
        );
        let output = run(dir.path(), &["check-config", "--strict", file]);
        let error = String::from_utf8_lossy(&output.stderr);
        assert_eq!(output.status.code(), Some(3), "{key}");
        assert!(error.contains(key), "{error}");
    }
}

#[test]
fn check_config_rejects_restrictive_jvm_options() {
    let dir = TempDir::new().expect("a folder");
    let file = write(
        dir.path(),
        "authorizer.class.name=kafka.security.authorizer.AclAuthorizer
",
    );
    let mut command = raudal(dir.path(), &["check-config", file]);
    let output = command
        .env("KAFKA_OPTS", "-Djava.security.manager")
        .output();
    assert_eq!(output.expect("the binary runs").status.code(), Some(3));
}
