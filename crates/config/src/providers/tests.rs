//! Replaces placeholders, or reports why it cannot.

use super::*;

const CLASSES: &str = "\
    config.providers=env, file,dir\n\
    config.providers.env.class=org.apache.kafka.common.config.provider.EnvVarConfigProvider\n\
    config.providers.file.class=org.apache.kafka.common.config.provider.FileConfigProvider\n\
    config.providers.dir.class=org.apache.kafka.common.config.provider.DirectoryConfigProvider\n";

struct TestSystem;

impl ProviderEnvironment for TestSystem {
    fn variable(&self, name: &str) -> Option<String> {
        let variables = [("HOST", "h1"), ("PORT", "9092"), ("NESTED", "${env:HOST}")];
        let found = variables.iter().find(|(known, _)| *known == name);
        found.map(|(_, value)| (*value).to_owned())
    }

    fn file(&self, path: &Path) -> Result<Vec<u8>, String> {
        match path.to_str() {
            Some("/etc/s.properties") => Ok(b"rack=z1\npass\\:word=a=b".to_vec()),
            Some("/run/secrets/rack") => Ok(b"z2\n".to_vec()),
            _ => Err("there is no such file".to_owned()),
        }
    }

    fn real_path(&self, path: &Path) -> Option<PathBuf> {
        match path.to_str()? {
            "/etc/link" => Some("/run/secrets/rack".into()),
            "/nowhere" => None,
            other => Some(other.into()),
        }
    }
}

fn resolved(lines: &str) -> Result<String, String> {
    let mut properties = Properties::parse(&format!("{CLASSES}{lines}")).expect("a file");
    let done = resolve(&mut properties, &TestSystem);
    let rack = || properties.get("broker.rack").unwrap_or_default().to_owned();
    done.map(|_warnings| rack())
        .map_err(|problems| problems.to_string())
}

#[test]
fn placeholders_become_what_their_provider_finds() {
    for (written, value) in [
        ("${env:HOST}", "h1"),
        (
            "PLAINTEXT://${env:HOST}:${env:PORT}!",
            "PLAINTEXT://h1:9092!",
        ),
        ("${file:/etc/s.properties:rack}", "z1"),
        ("${file:/etc/s.properties:pass:word}", "a=b"),
        ("${dir:/run/secrets:rack}", "z2"),
        ("${env:NESTED}", "${env:HOST}"),
        ("$HOST ${HOST} ${", "$HOST ${HOST} ${"),
        ("${HOST} ${env:HOST}", "${HOST} h1"),
    ] {
        let line = format!("broker.rack={written}");
        assert_eq!(resolved(&line).as_deref(), Ok(value), "{written}");
    }
}

#[test]
fn values_that_are_not_found_are_refused_with_key_reason_and_remedy() {
    let rack = |text: &str| format!("broker.rack={text}");
    let cases = [
        (
            rack("${env:NO}"),
            "broker.rack=${env:NO}: the environment variable NO is not set",
        ),
        (rack("${env:a:HOST}"), "cannot have a path"),
        (
            rack("${vault:x}"),
            "there is no config provider named vault",
        ),
        (
            rack("${file:/etc/s.properties:no}"),
            "/etc/s.properties has no key no",
        ),
        (rack("${file:rack}"), "write it as ${provider:/file:key}"),
        (
            rack("${file:/no:rack}"),
            "/no cannot be read: there is no such file",
        ),
        (rack("${dir:/run/secrets:../rack}"), "not a valid file name"),
        (
            format!("config.providers=v\n{}", rack("${v:x}")),
            "config.providers.v.class is not set",
        ),
        (
            format!(
                "config.providers.env.class=a.Vault\n{}",
                rack("${env:HOST}")
            ),
            "config.providers.env.class=a.Vault: this provider is not built in",
        ),
        (
            format!(
                "config.providers.env.param.allowlist.pattern=P.*\n{}",
                rack("${env:HOST}")
            ),
            "the provider is not allowed to read HOST",
        ),
        (
            format!(
                "config.providers.dir.param.allowed.paths=/etc\n{}",
                rack("${dir:/etc:link}")
            ),
            "not allowed to read /etc/link",
        ),
        (
            format!(
                "config.providers.dir.param.allowed.paths=etc\n{}",
                rack("${dir:/etc:link}")
            ),
            "not an absolute path",
        ),
    ];
    for (lines, complaint) in cases {
        let said = resolved(&lines).expect_err(&lines);
        assert!(said.contains(complaint), "{lines}\n{said}");
    }
}

#[test]
fn without_providers_a_placeholder_is_refused_if_it_would_become_the_value() {
    let mut properties = Properties::parse("log.dirs=${env:X}\nmy.plugin=${a:b}").expect("a file");
    let said = resolve(&mut properties, &TestSystem).expect_err("no providers");
    assert!(
        said.to_string().contains("add it to config.providers"),
        "{said}"
    );
}

#[test]
fn a_placeholder_in_a_key_without_effect_is_no_error() {
    let text = "config.providers=vault,env\nconfig.providers.vault.class=com.example.Vault\n\
                config.providers.env.class=org.apache.kafka.common.config.provider.EnvVarConfigProvider\n\
                ssl.keystore.password=${vault:x}\nsasl.jaas.config=a ${env:NO} ${other:y}\n\
                ssl.key.password=${env:HOST}\n";
    let mut properties = Properties::parse(text).expect("a file");
    let warnings = resolve(&mut properties, &TestSystem).expect("starts");
    let keys: Vec<&str> = warnings.iter().map(|it| it.key.as_str()).collect();
    assert_eq!(keys, ["config.providers.vault.class"]);
    assert_eq!(
        properties.get("ssl.keystore.password"),
        Some("${vault:x}"),
        "as it was written"
    );
    assert_eq!(properties.get("ssl.key.password"), Some("h1"));
    // Only a number would do, so the reason is the variable that is missing.
    let mut properties = Properties::parse("num.io.threads=${env:NO}").expect("a file");
    let said = resolve(&mut properties, &TestSystem).expect_err("no number");
    assert!(
        said.to_string()
            .contains("there is no config provider named env")
    );
}

#[test]
fn a_secret_with_something_like_a_placeholder_is_not_repeated() {
    let key = table::key(ConfigKeyScope::Broker, "sasl.jaas.config").expect("known");
    let complaint = (
        "there is no config provider named hunter2".to_owned(),
        String::new(),
    );
    let said = problem_of(key, "pw ${hunter2:b}", complaint).to_string();
    assert!(said.starts_with("sasl.jaas.config=[hidden]: "), "{said}");
    assert!(!said.contains("hunter2"), "{said}");
}
