//! What kcli does without a cluster.

mod export;
mod interrupt;

use std::io::{Read as _, Write as _};
use std::process::Stdio;

use assert_cmd::Command;

fn kcli(line: &str) -> Command {
    let mut command = Command::cargo_bin("kcli").expect("it was built");
    command
        .env_remove("KCLI_BOOTSTRAP_SERVER")
        .env_remove("KCLI_PROFILE")
        // A developer's current profile must not lead a test to a real cluster.
        .env("XDG_CONFIG_HOME", "/nonexistent")
        .args(line.split_whitespace());
    command
}

fn stdout(command: &mut Command) -> String {
    let output = command.assert().success().get_output().clone();
    String::from_utf8(output.stdout).expect("text")
}

fn stderr(command: &mut Command, status: i32) -> String {
    let output = command.assert().code(status).get_output().clone();
    String::from_utf8(output.stderr).expect("text")
}

#[test]
fn help_and_pages_are_data() {
    for (line, part) in [
        ("--help", "Usage: kcli"),
        ("help", "Usage: kcli"),
        ("help topic create", "--replication-factor"),
        ("help exit-codes", "130  interrupted"),
        ("help format", "%v %s value"),
        ("help offsets", "ninety minutes ago"),
        ("cheat", "kcli produce cities"),
        ("--version", "kcli "),
        ("version", "kcli "),
        ("version -o json", "\"version\""),
        ("topic create --help", "Global options"),
    ] {
        let text = stdout(&mut kcli(line));
        assert!(text.contains(part), "{line}: {text}");
    }
}

#[test]
fn tls_settings_for_java_are_named_and_do_not_prevent_connecting() {
    const OPTION: &str = "-Djavax.net.ssl.trustStore=/ca";
    let dir = tempfile::tempdir().expect("a folder");
    let file = "security.protocol=SSL\nsecurity.providers=a.B\nclusters=a,b\na->b.enabled=true\n\
                a.bootstrap.servers=127.0.0.1:1\nb.bootstrap.servers=127.0.0.1:2\n";
    std::fs::write(dir.path().join("file"), file).expect("written");
    for line in [
        "topic list --command-config file -b 127.0.0.1:1",
        "mirror plan file",
    ] {
        let mut command = kcli(&format!("{line} --timeout 200ms"));
        command.current_dir(dir.path()).env("KAFKA_OPTS", OPTION);
        let text = stderr(&mut command, 3);
        assert!(
            text.contains(OPTION) && text.contains("security.providers"),
            "{text}"
        );
    }
}

#[test]
fn a_command_line_that_makes_no_sense_exits_with_2_and_a_hint() {
    for (line, part) in [
        ("topc list", "topic"),
        ("help topics", "did you mean topic"),
        (
            "consume t -o -10",
            "-o is --output here. Did you mean --offset -10?",
        ),
        ("topic list --format json", "--format"),
        ("topic list --broker-list a:1", "--bootstrap-server a:1"),
        ("topic list --zookeeper a:1", "no longer use ZooKeeper"),
        ("topic list -X linger.m=5", "did you mean linger.ms?"),
        (
            "topic list -X security.protocol=SASL_SSL",
            "sasl.mechanism is missing",
        ),
        ("topic list -X oops", "KEY=VALUE"),
        ("topic list -b a:b:c:d", "list of host:port"),
        ("config get cities", "topic/NAME"),
        ("consume t -g group -p 1", "-p cannot be used with a group"),
        (
            "consume t -g group --offset 5",
            "resumes at its committed offsets",
        ),
        ("consume t -f %q", "unknown field %q"),
        ("produce t -z rot13", "zstd"),
        ("topic trim t", "--before"),
        ("group reset g", "add --to start"),
        ("group reset g --to soon", "group:OTHER"),
        ("group reset --to start", "no group specified"),
        ("group reset g --to 1 --to-latest", "cannot be used with"),
        ("group lag", "kcli group list"),
        ("group list --state asleep", "stable, empty"),
        ("group delete-offsets g --topic t:x", "TOPIC/PARTITION"),
        ("--timeout soon topic list", "duration"),
        ("list topics", "did you mean `kcli topic list`?"),
        ("-b a:1 create topic t", "did you mean `kcli topic create`?"),
        ("describe group g", "did you mean `kcli group describe`?"),
        ("list acls", "did you mean `kcli acl list`?"),
        ("list", "first, as in `kcli topic list`"),
        ("cluster describe", "did you mean `kcli cluster info`?"),
        ("lag g", "did you mean `kcli group lag`?"),
        ("topic --list", "did you mean `kcli topic list`?"),
        ("schema list", "did you mean `kcli registry subject list`?"),
        ("cluster status", "did you mean `kcli cluster health`?"),
        ("topic purge t", "did you mean `kcli topic trim`?"),
        (
            "group lag --topic t",
            "topic describe TOPIC --section groups",
        ),
        ("consume --topic t", "omit --topic: `kcli consume TOPIC`"),
        ("topic list shop", "`kcli topic list --regex shop`"),
        ("broker list 1", "`kcli broker describe 1`"),
        (
            "-b a:1 compat run kafka-topics",
            "--bootstrap-server does not",
        ),
    ] {
        let text = stderr(&mut kcli(line), 2);
        assert!(text.contains(part), "{line}: {text}");
    }
}

#[test]
fn an_output_option_without_effect_is_named() {
    for (line, warning) in [
        ("generate prometheus-rules -o json", Some("--output has no")),
        ("cheat --columns name", Some("--columns has no")),
        (
            "debug error 3 -o json --columns name",
            Some("--columns has"),
        ),
        ("debug error 3 -o csv --columns name", None),
    ] {
        let text = stderr(&mut kcli(line), 0);
        let is_expected = warning.map_or(text.is_empty(), |warning| text.contains(warning));
        assert!(is_expected, "{line}: {text}");
    }
}

#[test]
fn a_protected_cluster_refuses_load_and_faults_but_not_administration() {
    let dir = tempfile::tempdir().expect("a directory");
    for line in [
        "profile create p -b 127.0.0.1:1 --protected",
        "profile use p",
    ] {
        stdout(&mut kcli_in(&dir, line));
    }
    // Exit code 3 shows that the command tried to connect.
    for (line, status) in [
        ("perf produce t", 5),
        ("perf consume t", 5),
        ("drill kill -y", 5),
        ("drill isolate -y", 5),
        ("drill corrupt -y", 5),
        ("drill rolling-restart -y", 5),
        ("drill kill --dry-run", 3),
        ("topic delete t -y", 3),
        ("cluster roll -y", 3),
        ("produce t", 3),
    ] {
        let text = stderr(kcli_in(&dir, line).env("KCLI_DEV_DIR", dir.path()), status);
        assert_eq!(text.contains("is protected"), status == 5, "{line}: {text}");
    }
    let tool = "compat run kafka-producer-perf-test --bootstrap-server 127.0.0.1:1 --topic t \
                --num-records 1 --record-size 1 --throughput -1 --command-property max.block.ms=1";
    let text = stderr(kcli(tool).env("KCLI_PROTECTED", "true"), 1);
    assert!(text.contains("is protected"), "{text}");
}

#[test]
fn a_cluster_that_is_not_there_exits_with_3() {
    let text = stderr(&mut kcli("topic list -b 127.0.0.1:1"), 3);
    assert!(text.contains("127.0.0.1:1: connection refused"), "{text}");
    assert!(text.contains("hint: is the broker running"), "{text}");
    let text = stderr(&mut kcli("topic list -b no-such-host.invalid:1"), 3);
    assert!(text.contains("does not resolve"), "{text}");
}

#[test]
fn json_is_valid_also_on_failure() {
    for (line, status) in [
        ("topic list -b 127.0.0.1:1 -o json", 3),
        ("topic list --no-such-flag -o json", 2),
        ("topic list -X oops -o json", 2),
        ("debug error 12345 -o json", 2),
    ] {
        let output = kcli(line).assert().code(status).get_output().clone();
        let json: serde_json::Value =
            serde_json::from_slice(&output.stdout).unwrap_or_else(|e| panic!("{line}: {e}"));
        assert_eq!(json["error"]["exitCode"], status, "{line}");
    }
}

#[test]
fn sources_win_in_the_documented_order() {
    let dir = tempfile::tempdir().expect("a directory");
    let file = dir.path().join(".kcli.toml");
    std::fs::write(&file, "bootstrap-server = '127.0.0.1:2'\n").expect("writes");
    let properties = dir.path().join("client.properties");
    let text = "bootstrap.servers=127.0.0.1:4\nkey.serializer=org.example.X\n";
    std::fs::write(&properties, text).expect("writes");
    let in_dir = |line: &str| {
        let mut command = kcli(line);
        command.current_dir(dir.path());
        command
    };
    let tried = |command: &mut Command, port: u16| {
        let text = stderr(command, 3);
        assert!(
            text.contains(&format!("127.0.0.1:{port}:")),
            "{port}: {text}"
        );
    };
    tried(&mut in_dir("topic list"), 2);
    tried(
        in_dir("topic list").env("KCLI_BOOTSTRAP_SERVER", "127.0.0.1:3"),
        3,
    );
    let config = format!("topic list --command-config {}", properties.display());
    tried(
        in_dir(&config).env("KCLI_BOOTSTRAP_SERVER", "127.0.0.1:3"),
        4,
    );
    tried(
        &mut in_dir(&format!("{config} -X bootstrap.servers=127.0.0.1:5")),
        5,
    );
    tried(
        &mut in_dir("topic list -X bootstrap.servers=127.0.0.1:5 -b 127.0.0.1:6"),
        6,
    );
}

#[test]
fn settings_are_the_same_however_their_file_was_saved() {
    let dir = tempfile::tempdir().expect("a directory");
    let text = "# contraseña\r\nbootstrap.servers = \"127.0.0.1:2\"  \r\n\r\n";
    let utf16 =
        |text: &str| -> Vec<u8> { text.encode_utf16().flat_map(u16::to_le_bytes).collect() };
    for bytes in [
        format!("\u{feff}{text}").into_bytes(),
        utf16(&format!("\u{feff}{text}")),
    ] {
        std::fs::write(dir.path().join(".kcli.toml"), bytes).expect("writes");
        let text = stderr(kcli("topic list").current_dir(dir.path()), 3);
        assert!(text.contains("127.0.0.1:2:"), "{text}");
    }
    let text = text.replace('"', "");
    let file = dir.path().join("client.properties");
    let line = format!("topic list --command-config {}", file.display());
    for bytes in [
        format!("\u{feff}{text}").into_bytes(),
        utf16(&format!("\u{feff}{text}")),
        text.replace("\r\n", "\r").into_bytes(),
        // Latin-1, as Java reads it.
        text.chars()
            .map(|c| u8::try_from(c).expect("Latin-1"))
            .collect(),
    ] {
        std::fs::write(&file, bytes).expect("writes");
        let text = stderr(&mut kcli(&line), 3);
        assert!(text.contains("127.0.0.1:2:"), "{text}");
    }
}

#[test]
fn ctrl_c_at_a_question_ends_it_and_does_nothing() {
    let dir = tempfile::tempdir().expect("a directory");
    let file = dir.path().join("cluster.json");
    let cluster = r#"{"version":1,"clusterId":"x","binary":"x","nodes":[]}"#;
    std::fs::write(&file, cluster).expect("writes");
    let kcli = env!("CARGO_BIN_EXE_kcli");
    let wipe = format!("{kcli} dev wipe --dir {}", dir.path().display());
    // It gives kcli a terminal, and types there what it is given.
    let mut terminal = std::process::Command::new("script")
        .args(["-qefc", &wipe, "/dev/null"])
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .spawn()
        .expect("script, of util-linux, is there");
    let mut screen = terminal.stdout.take().expect("piped");
    let mut shown = Vec::new();
    while !shown.ends_with(b"[y/N] ") {
        let mut byte = [0];
        screen.read_exact(&mut byte).expect("a question");
        shown.push(byte[0]);
    }
    let mut keys = terminal.stdin.take().expect("piped");
    keys.write_all(b"\x03").expect("types");
    let mut rest = String::new();
    screen.read_to_string(&mut rest).expect("text");
    assert_eq!(terminal.wait().expect("ends").code(), Some(130), "{rest}");
    assert!(rest.contains("nothing was done"), "{rest}");
    assert!(file.is_file(), "it was deleted");
}

#[test]
fn errors_are_looked_up_by_number_and_name() {
    assert!(stdout(&mut kcli("debug error 19")).contains("NOT_ENOUGH_REPLICAS"));
    assert!(stdout(&mut kcli("debug error -1")).contains("UNKNOWN_SERVER_ERROR"));
    assert!(stdout(&mut kcli("debug error not_enough_replicas")).contains("19"));
    let text = stderr(&mut kcli("debug error NOT_ENOUGH_REPLIKAS"), 2);
    assert!(text.contains("did you mean NOT_ENOUGH_REPLICAS"), "{text}");
    assert_eq!(
        stdout(&mut kcli("debug error -o csv --no-header 3")),
        "3,UNKNOWN_TOPIC_OR_PARTITION,yes\n"
    );
    assert_eq!(
        stdout(&mut kcli("debug error -o name 3 5")).lines().count(),
        2
    );
    assert_eq!(
        stdout(&mut kcli("debug error --columns name 3")),
        "NAME\nUNKNOWN_TOPIC_OR_PARTITION\n"
    );
}

#[test]
fn completions_and_man_pages_come_from_the_same_tree() {
    for shell in ["bash", "zsh", "fish", "powershell", "elvish"] {
        let dynamic = stdout(&mut kcli(&format!("generate completions {shell}")));
        assert!(dynamic.contains("kcli"), "{shell}");
        let fixed = stdout(&mut kcli(&format!("generate completions {shell} --static")));
        assert!(fixed.contains("add-partitions"), "{shell}");
    }
    // The last line of zsh's calls the function that clap has named.
    let zsh = stdout(&mut kcli("generate completions zsh"));
    let call = zsh.lines().last().expect("a line");
    let name = call.split_whitespace().nth_back(1).expect("a name");
    assert!(zsh.contains(&format!("function {name}()")), "{call}");
    assert!(stdout(&mut kcli("generate man")).contains(".TH kcli 1"));
    let dir = tempfile::tempdir().expect("a directory");
    stdout(&mut kcli(&format!(
        "generate man --dir {}",
        dir.path().display()
    )));
    let page = dir.path().join("kcli-topic-create.1");
    let page = std::fs::read_to_string(page).expect("a page");
    assert!(
        page.contains("\n.SH EXAMPLES\n.nf\n  kcli topic create"),
        "{page}"
    );
}

#[test]
fn a_shell_gets_candidates_even_if_no_cluster_answers() {
    let mut command = kcli("-- kcli debug e");
    command
        .env("COMPLETE", "bash")
        .env("_CLAP_COMPLETE_INDEX", "2");
    command.env("KCLI_BOOTSTRAP_SERVER", "127.0.0.1:1");
    command
        .env("_CLAP_COMPLETE_COMP_TYPE", "9")
        .env("_CLAP_COMPLETE_SPACE", "true");
    command.env("_CLAP_IFS", "\n");
    assert!(stdout(&mut command).contains("error"));
    let mut command = kcli("-- kcli config set topic/t retention");
    command
        .env("COMPLETE", "bash")
        .env("_CLAP_COMPLETE_INDEX", "4")
        .env("_CLAP_IFS", "\n");
    command
        .env("_CLAP_COMPLETE_COMP_TYPE", "9")
        .env("_CLAP_COMPLETE_SPACE", "true");
    assert!(stdout(&mut command).contains("retention.ms="));
}

/// The files in a bundle, by name.
fn unpacked(path: &std::path::Path) -> std::collections::BTreeMap<String, String> {
    let bytes = std::io::Cursor::new(std::fs::read(path).expect("the bundle"));
    let mut archive = zip::ZipArchive::new(bytes).expect("a zip file");
    let mut files = std::collections::BTreeMap::new();
    for at in 0..archive.len() {
        let mut file = archive.by_index(at).expect("a file");
        let name = file.name().expect("a name").into_owned();
        let mut text = String::new();
        file.read_to_string(&mut text).expect("text");
        files.insert(name, text);
    }
    files
}

#[test]
fn a_bundle_is_made_while_the_cluster_is_down_and_has_no_secret() {
    use std::os::unix::fs::PermissionsExt as _;
    let dir = tempfile::tempdir().expect("a directory");
    let write =
        |name: &str, text: &str| std::fs::write(dir.path().join(name), text).expect("writes");
    write(
        ".kcli.toml",
        "bootstrap-server = '127.0.0.1:1'\nclient.id = 'me'\nsasl.password = 's3cret'\n",
    );
    write(
        "server.properties",
        "node.id=3\nssl.keystore.password=s3cret\nmy.api-key=s3cret\n",
    );
    let mut command = kcli("debug bundle bundle.zip --config server.properties -o json");
    command
        .current_dir(dir.path())
        .env("KAFKA_SSL_KEY_PASSWORD", "s3cret")
        .env("KCLI_DEV_DIR", dir.path().join("none"));
    let listed = stdout(&mut command);
    let path = dir.path().join("bundle.zip");
    let mode = std::fs::metadata(&path).expect("made").permissions().mode();
    assert_eq!(mode & 0o777, 0o600);
    let files = unpacked(&path);
    assert!(
        !files.values().any(|text| text.contains("s3cret")),
        "{files:?}"
    );
    assert!(
        files["kcli/kcli.toml"].contains("client.id=me"),
        "{files:?}"
    );
    assert!(
        files["server/given/server.properties"].contains("node.id=3"),
        "{files:?}"
    );
    assert!(
        files["machine/facts.txt"].contains("/proc/meminfo"),
        "{files:?}"
    );
    assert!(files["missing.txt"].contains("cluster: "), "{files:?}");
    let listed: Vec<serde_json::Value> = serde_json::from_str(&listed).expect("a list");
    assert_eq!(
        listed.iter().filter(|it| it["bytes"].is_number()).count(),
        files.len()
    );
    // A second one does not take its place.
    stderr(kcli("debug bundle bundle.zip").current_dir(dir.path()), 1);
}

#[test]
fn profiles_select_a_cluster_and_keep_their_secrets() {
    use std::os::unix::fs::PermissionsExt as _;
    let dir = tempfile::tempdir().expect("a directory");
    let in_dir = |line: &str| {
        let mut command = kcli(line);
        command
            .current_dir(dir.path())
            .env("XDG_CONFIG_HOME", dir.path());
        command
    };
    let tried = |command: &mut Command, port: u16| {
        let text = stderr(command, 3);
        assert!(
            text.contains(&format!("127.0.0.1:{port}:")),
            "{port}: {text}"
        );
    };
    let properties = "sasl.password=s3cret\nssl.truststore.location=ca.pem\nkey.serializer=X\n";
    std::fs::write(dir.path().join("a.properties"), properties).expect("writes");
    stdout(&mut in_dir(
        "profile create a -b 127.0.0.1:2 --command-config a.properties",
    ));
    // A connection with this profile's settings fails with exit code 2, which shows whether they were used.
    stdout(&mut in_dir(
        "profile create sasl -b 127.0.0.1:3 -X security.protocol=SASL_PLAINTEXT",
    ));
    stderr(&mut in_dir("profile create a -b 127.0.0.1:4"), 1);
    stderr(&mut in_dir("profile create ../b -b 127.0.0.1:4"), 2);
    let file = dir.path().join("kcli/profiles/a.toml");
    let mode = std::fs::metadata(&file)
        .expect("exists")
        .permissions()
        .mode();
    assert_eq!(mode & 0o777, 0o600);
    let shown = stdout(&mut in_dir("profile describe a -o json"));
    assert!(
        shown.contains("/ca.pem") && !shown.contains("s3cret"),
        "{shown}"
    );

    stdout(&mut in_dir("profile use sasl"));
    assert!(stderr(&mut in_dir("topic list"), 2).contains("sasl.mechanism"));
    tried(&mut in_dir("topic list -b 127.0.0.1:4"), 4);
    tried(in_dir("topic list").env("KCLI_PROFILE", "a"), 2);
    let elsewhere = |line: &str| {
        let mut command = in_dir(line);
        command.env("KCLI_BOOTSTRAP_SERVER", "127.0.0.1:5");
        command
    };
    tried(&mut elsewhere("topic list"), 5);
    tried(&mut elsewhere("topic list --profile a"), 2);
    assert!(stderr(elsewhere("topic list").env("KCLI_PROFILE", "a"), 2).contains("both set"));
    let project = "bootstrap-server = '127.0.0.1:6'\nsecurity.protocol = 'SASL_SSL'\n";
    std::fs::write(dir.path().join(".kcli.toml"), project).expect("writes");
    tried(&mut in_dir("topic list --profile a"), 2);

    std::fs::set_permissions(&file, std::fs::Permissions::from_mode(0o644)).expect("changes");
    assert!(stderr(&mut in_dir("topic list --profile a"), 2).contains("chmod 600"));
    stdout(&mut in_dir("profile delete sasl"));
    assert_eq!(stdout(&mut in_dir("profile list -o name")), "a\n");
    assert!(stderr(&mut in_dir("profile describe"), 2).contains("no current profile"));
}

/// kcli with its working directory and its profiles in `dir`.
fn kcli_in(dir: &tempfile::TempDir, line: &str) -> Command {
    let mut command = kcli(line);
    command
        .current_dir(dir.path())
        .env("XDG_CONFIG_HOME", dir.path());
    command
}

#[test]
fn credentials_stay_with_their_own_cluster() {
    let dir = tempfile::tempdir().expect("a directory");
    let run = |line: &str| kcli_in(&dir, line);
    let login = "-X security.protocol=SASL_PLAINTEXT -X sasl.mechanism=PLAIN";
    stdout(&mut run(&format!(
        "profile create prod -b 127.0.0.1:2 {login}"
    )));
    // Exit code 2 shows that the profile's incomplete login was used, and 3 that kcli tried to connect.
    let lacks_user = |command: &mut Command| {
        let text = stderr(command, 2);
        assert!(text.contains("sasl.username"), "{text}");
    };
    lacks_user(run("topic list").env("KCLI_PROFILE", "prod"));
    stderr(
        run("topic list -b 127.0.0.1:3").env("KCLI_PROFILE", "prod"),
        3,
    );
    lacks_user(&mut run("topic list -b 127.0.0.1:3 --profile prod"));

    let mut with_login = run("topic list --profile prod");
    with_login
        .env("KCLI_SASL_USERNAME", "u")
        .env("KCLI_SASL_PASSWORD", "x");
    stderr(&mut with_login, 3);
    lacks_user(with_login.env("KCLI_BOOTSTRAP_SERVER", "127.0.0.1:3"));

    stdout(&mut run("profile use prod"));
    for file in ["other.properties", ".kcli.toml"] {
        let text = "sasl.username = 'u'\nsasl.password = 'x'\n";
        std::fs::write(dir.path().join(file), text).expect("writes");
        lacks_user(run("topic list").env("KCLI_COMMAND_CONFIG", "other.properties"));
    }
}

#[test]
fn a_prompt_names_the_profile_only_if_it_supplies_the_address() {
    let dir = tempfile::tempdir().expect("a directory");
    let cluster = r#"{"version":1,"clusterId":"x","binary":"x","nodes":[]}"#;
    std::fs::write(dir.path().join("cluster.json"), cluster).expect("writes");
    stdout(&mut kcli_in(&dir, "profile create test -b 127.0.0.1:2"));
    for (address, is_named) in [("", true), ("-b 127.0.0.1:3", false)] {
        let line = format!(
            "dev wipe --dir {} --profile test {address}",
            dir.path().display()
        );
        let text = stderr(&mut kcli_in(&dir, &line), 5);
        assert_eq!(text.contains("(profile test)"), is_named, "{text}");
    }
}

#[test]
fn a_profile_keeps_the_registry_settings_and_the_order_of_aliases() {
    let dir = tempfile::tempdir().expect("a directory");
    let run = |line: &str| kcli_in(&dir, line);
    let properties = "bootstrap.servers=127.0.0.1:2\nssl.truststore.location=/file.pem\n\
                      schema.registry.url=http://127.0.0.1:3\nbasic.auth.user.info=u:s3cret\n";
    std::fs::write(dir.path().join("a.properties"), properties).expect("writes");
    stdout(&mut run(
        "profile create a --command-config a.properties -X ssl.ca.location=/flag.pem",
    ));
    let shown = stdout(&mut run("profile describe a -o csv"));
    let position = |part: &str| shown.find(part).expect(part);
    assert!(position("/file.pem") < position("/flag.pem"), "{shown}");
    assert!(
        position("basic.auth.user.info") < position("http://127.0.0.1:3"),
        "{shown}"
    );
    assert!(!shown.contains("s3cret"), "{shown}");
    let tried_registry = |command: &mut Command| {
        let text = stderr(command, 3);
        assert!(text.contains("http://127.0.0.1:3"), "{text}");
    };
    tried_registry(&mut run("consume t --decode schemas --profile a"));
    tried_registry(run("consume t --decode schemas").env("KCLI_COMMAND_CONFIG", "a.properties"));
}

#[test]
fn zookeeper_options_select_the_broker_of_the_container_if_there_is_one() {
    use std::os::unix::fs::PermissionsExt as _;

    let built = std::path::PathBuf::from(kcli("").get_program());
    let root = tempfile::tempdir_in(built.parent().expect("a directory")).expect("a directory");
    let [program, script] = ["bin/kcli", "lib/raudal/broker-address"].map(|name| {
        let path = root.path().join(name);
        std::fs::create_dir_all(path.parent().expect("a directory")).expect("created");
        path
    });
    std::fs::hard_link(built, &program).expect("linked");
    // The invalid port ends each tool before it connects.
    for (body, part, count) in [
        ("echo localhost:port", "localhost:port", 2),
        ("exit 1", "no longer use ZooKeeper", 1),
    ] {
        std::fs::write(&script, format!("#!/bin/sh\n{body}\n")).expect("written");
        std::fs::set_permissions(&script, std::fs::Permissions::from_mode(0o755)).expect("set");
        for line in [
            "kafka-topics --zookeeper zk:2181/kafka --list",
            "kafka-configs --describe --entity-type topics --zookeeper=zk:2181",
            "kafka-acls --authorizer-properties zookeeper.connect=zk:2181 --list",
            "cub kafka-ready -z zk:2181 1 1",
        ] {
            let errors = stderr(
                Command::new(&program)
                    .args(["compat", "run"])
                    .args(line.split(' ')),
                1,
            );
            assert!(errors.matches(part).count() >= count, "{line}: {errors}");
        }
    }
}
