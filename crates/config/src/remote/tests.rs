//! Reads whole files and topic configs.

use super::*;
use crate::server::{ServerConfig, StartupContext};
use crate::topic::{RemoteTopicConfig, check_remote};
use crate::{ConfigLayers, ConfigValue, describe};

const PLUGIN: &str = "remote.log.storage.system.enable=true
    rsm.config.storage.backend.class=io.aiven.kafka.tieredstorage.storage.s3.S3Storage
    rsm.config.storage.s3.bucket.name=logs
    rsm.config.storage.s3.region=eu-west-1
    rsm.config.storage.s3.endpoint.url=HTTP://minio:9000/
    rsm.config.storage.aws.access.key.id=id
    rsm.config.storage.aws.secret.access.key=hunter2
    rsm.config.key.prefix=prod/
    rsm.config.chunk.size=4194304\n";

fn build(text: &str) -> Result<ServerConfig, String> {
    let context = StartupContext {
        host_name: "localhost".to_owned(),
        has_file: false,
    };
    ServerConfig::new(Properties::parse(text).unwrap(), &context)
        .map_err(|problems| problems.to_string())
}

fn bucket(text: &str) -> BucketConfig {
    build(text).unwrap().remote.unwrap().bucket
}

fn ignored_keys(config: &ServerConfig) -> Vec<&str> {
    let names = config.properties.iter().map(|(name, _)| name);
    names
        .filter(|name| config.why_ignored(name).is_some())
        .collect()
}

#[test]
fn urls_are_normalized() {
    for (typed, meant) in [
        (" gs://logs/ ", "gs://logs"),
        ("GS://logs//a/B/", "gs://logs/a/B"),
        ("s3a://my.logs/env=prod", "s3://my.logs/env=prod"),
        ("azure://logs", "az://logs"),
        ("file:///mnt/my disk/", "file:///mnt/my disk"),
        ("file://localhost/home/a@b", "file:///home/a@b"),
    ] {
        assert_eq!(typed.parse::<BucketUrl>().unwrap().to_string(), meant);
    }
}

#[test]
fn mistakes_are_refused_with_their_cause_and_without_secrets() {
    for (text, cause) in [
        ("logs", "scheme"),
        ("gs:/logs", "scheme"),
        ("\"gs://logs\"", "quote"),
        ("gs://", "no bucket"),
        ("gs://my logs", "character ' '"),
        ("gs://logs/../a", "contains .."),
        ("/mnt/a", "write file:///mnt/a"),
        ("file://mnt/a", "three slashes"),
        ("file:///a%20b", "percent"),
        ("https://storage.googleapis.com/logs/a", "write gs://logs/a"),
        ("s3://minio:9000/logs", "raudal.remote.endpoint"),
        ("s3://id:hunter2/x@logs", "credentials"),
        ("az://logs?sig=hunter2", "credentials"),
        ("az://logs", "azure.account.name is not set"),
        ("s3://a\nraudal.remote.endpoint=minio:9000", "https://HOST"),
        (
            "s3://a\nraudal.remote.endpoint=http://h:99999",
            "https://HOST",
        ),
        (
            "s3://a\nraudal.remote.endpoint=http://a:hunter2@h",
            "credentials",
        ),
        ("s3://a\nraudal.remote.region=EU (Ireland)", "valid name"),
        (
            "s3://a\nraudal.remote.s3.secret.access.key=hunter2",
            "incomplete",
        ),
        (
            "gs://a\nraudal.remote.gcs.credentials.json=hunter2\nraudal.remote.gcs.credentials.path=/k",
            "also set",
        ),
    ] {
        let message = build(&format!("{URL}={text}")).unwrap_err();
        assert!(
            message.contains(cause) && !message.contains("hunter2"),
            "{text}: {message}"
        );
    }
}

#[test]
fn a_url_switches_on_what_is_not_explicitly_off() {
    for (text, expected) in [
        (format!("{URL}="), [false, false]),
        (format!("{URL}=gs://a"), [true, true]),
        (
            format!("{URL}=gs://a\n{SYSTEM_ENABLE}=false"),
            [false, false],
        ),
        (
            format!("{URL}=gs://a\n{FOLLOWER_STARTS_AT_TIERED_END}=false"),
            [true, false],
        ),
    ] {
        let config = build(&text).unwrap();
        assert_eq!(config.remote.is_some(), expected[0], "{text}");
        assert_eq!(config.why_ignored(URL).is_none(), expected[0], "{text}");
        let layers = ConfigLayers {
            file: Some(&|key| config.properties.get(key)),
            ..ConfigLayers::default()
        };
        let described = describe::broker(&layers, []);
        for (key, is_on) in [SYSTEM_ENABLE, FOLLOWER_STARTS_AT_TIERED_END]
            .into_iter()
            .zip(expected)
        {
            assert_eq!(layers.broker_value(key), Some(ConfigValue::Boolean(is_on)));
            let entry = described.iter().find(|entry| entry.name == key).unwrap();
            assert_eq!(entry.value, Some(is_on.to_string()));
        }
    }
}

#[test]
fn plugin_keys_mean_the_same_as_our_own_under_any_prefix() {
    let own = bucket(
        "raudal.remote.url=s3://logs/prod
         raudal.remote.region=eu-west-1
         raudal.remote.endpoint=http://minio:9000
         raudal.remote.s3.access.key.id=id
         raudal.remote.s3.secret.access.key=hunter2",
    );
    assert!(own.is_path_style && !format!("{own:?}").contains("hunter2"));
    assert_eq!(bucket(PLUGIN), own);
    let renamed =
        PLUGIN.replace("rsm.config.", "ts.") + "remote.log.storage.manager.impl.prefix=ts.";
    assert_eq!(bucket(&renamed), own);
    let config = build(&renamed).unwrap();
    assert_eq!(ignored_keys(&config), ["ts.chunk.size"]);
    assert!(matches!(&config.warnings[..], [only] if only.message.contains("s3://logs/prod")));
    assert!(config.remote.unwrap().is_from_plugin());
    let explicit = format!("{renamed}\nraudal.remote.url=s3://logs");
    assert!(!build(&explicit).unwrap().remote.unwrap().is_from_plugin());
    let encrypted = build(&format!("{renamed}\nts.encryption.enabled=TRUE")).unwrap();
    assert_eq!(encrypted.remote, None);
    assert!(
        encrypted.warnings[0]
            .message
            .contains("client-side encryption")
    );
    let refusal = build(&format!("{explicit}\nts.encryption.enabled=TRUE")).unwrap_err();
    assert!(refusal.contains("client-side encryption"));
}

#[test]
fn overridden_and_foreign_keys_are_reported() {
    let config = build(&format!(
        "{PLUGIN}raudal.remote.region=auto\nraudal.remote.azure.sas.token=x"
    ))
    .unwrap();
    assert_eq!(
        ignored_keys(&config),
        [
            "raudal.remote.azure.sas.token",
            "rsm.config.chunk.size",
            "rsm.config.storage.s3.region"
        ]
    );
    assert_eq!(config.remote.unwrap().bucket.region.unwrap(), "auto");
}

#[test]
fn an_azure_connection_string_gives_account_key_and_endpoint() {
    let config = bucket(
        "remote.log.storage.system.enable=true
         rsm.config.storage.backend.class=io.aiven.kafka.tieredstorage.storage.azure.AzureBlobStorage
         rsm.config.storage.azure.container.name=logs
         rsm.config.storage.azure.connection.string=AccountName=me;AccountKey=YQ==;EndpointSuffix=example.net;",
    );
    assert_eq!(config.azure_account.unwrap(), "me");
    assert_eq!(config.endpoint.unwrap(), "https://me.blob.example.net");
    assert_eq!(
        config.credentials,
        BucketCredentials::AzureAccountKey(BucketSecret::new("YQ=="))
    );
}

#[test]
fn files_with_an_unusable_plugin_still_start() {
    for (text, cause) in [
        (format!("{SYSTEM_ENABLE}=true"), "no bucket"),
        (PLUGIN.replace("S3Storage", "Tape"), "backend"),
        (PLUGIN.replace("=logs", "="), "bucket.name is not set"),
        (PLUGIN.replace("hunter2", "${vault:a}"), "placeholder"),
        (
            format!("{PLUGIN}rsm.config.storage.aws.credentials.file=/a"),
            "credentials file",
        ),
    ] {
        let config = build(&text).unwrap();
        assert!(config.remote.is_none() && !is_system_enabled(&config.properties));
        assert!(
            config.warnings[0].message.contains(cause),
            "{:?}",
            config.warnings
        );
    }
    let unused = PLUGIN.replace(
        "remote.log.storage.system.enable",
        "rsm.config.encryption.enabled",
    );
    assert_eq!(build(&unused).unwrap().remote, None);
}

fn topic(overrides: &str) -> Result<RemoteTopicConfig, String> {
    let text = format!("remote.storage.enable=true {overrides}").replace(' ', "\n");
    let overrides = Properties::parse(&text).unwrap();
    let layers = ConfigLayers {
        resource: Some(&|key| overrides.get(key)),
        ..ConfigLayers::default()
    };
    check_remote(&layers, false).map_err(|error| error.to_string())?;
    Ok(crate::topic::effective(&layers).remote)
}

#[test]
fn special_values_refer_to_the_next_limit() {
    let config = topic("retention.ms=9 remote.copy.lag.ms=-1").unwrap();
    assert_eq!(
        [config.local_retention_ms, config.copy_lag_ms],
        [Some(9); 2]
    );
    assert_eq!(
        [config.local_retention_bytes, config.copy_lag_bytes],
        [None; 2]
    );
    let config = topic("local.retention.bytes=7").unwrap();
    assert_eq!(
        [config.copy_lag_ms, config.copy_lag_bytes],
        [Some(0), Some(7)]
    );
}

#[test]
fn contradicting_limits_are_refused_as_in_kafka() {
    for unit in ["ms", "bytes"] {
        let check = |text: &str| topic(&format!("retention.@=9 {text}").replace('@', unit));
        check("local.retention.@=9 remote.copy.lag.@=9 remote.log.copy.disable=true").unwrap();
        check("local.retention.@=10 remote.storage.enable=false").unwrap();
        for (text, reason) in [
            (
                "local.retention.@=10",
                "Invalid value 10 for configuration local.retention.@: Value must not be more than retention.@ property value: 9",
            ),
            (
                "local.retention.@=-1",
                "Value must not be -1 as retention.@ value is set as 9.",
            ),
            (
                "remote.copy.lag.@=10",
                "Value must not exceed local.retention.@ (effective value: 9)",
            ),
            (
                "local.retention.@=8 remote.log.copy.disable=true",
                "`retention.@` must be set to the identical value",
            ),
        ] {
            let message = check(text).unwrap_err();
            assert!(message.contains(&reason.replace('@', unit)), "{message}");
        }
    }
}
