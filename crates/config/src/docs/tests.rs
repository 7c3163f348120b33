//! Checks every key: it has an effect, or a sentence that says why not.

use std::collections::BTreeSet;

use super::*;
use crate::key::{ConfigKey, UpdateMode};
use crate::server::{KEYS_READ, why_implausible};
use crate::value::ConfigType;
use crate::value::ConfigValue;

const SCOPES: [ConfigKeyScope; 4] = [
    ConfigKeyScope::Broker,
    ConfigKeyScope::Topic,
    ConfigKeyScope::Group,
    ConfigKeyScope::ClientMetrics,
];

/// Keys of a node that are read one by one, and not as part of the grouped settings.
const READ_BY_NAME: &[&str] = &[
    "advertised.listeners",
    "rest.proxy.listeners",
    "schema.registry.listeners",
    "allow.everyone.if.no.acl.found",
    "authorizer.class.name",
    "broker.id",
    "broker.rack",
    "config.providers",
    "controller.listener.names",
    "controller.quorum.auto.join.enable",
    "controller.quorum.bootstrap.servers",
    "controller.quorum.voters",
    "errors.deadletterqueue.auto.create.topics.enable",
    "errors.deadletterqueue.topic.name.prefix",
    "http.allow.plaintext",
    "http.allowed.hosts",
    "http.listeners",
    "http.metrics.public",
    "http.oidc.client.id",
    "http.oidc.client.secret",
    "http.oidc.console.url",
    "http.oidc.issuer.url",
    "http.oidc.scope",
    "http.read.only",
    "inter.broker.listener.name",
    "listener.security.protocol.map",
    "listeners",
    "log.dir",
    "log.dirs",
    "metadata.log.dir",
    "node.id",
    "offsets.topic.replication.factor",
    "process.roles",
    "queued.max.request.bytes",
    "raudal.check.compressed.records",
    "raudal.memory.bytes",
    "remote.log.manager.task.interval.ms",
    "remote.log.manager.task.retry.backoff.max.ms",
    "remote.log.manager.task.retry.backoff.ms",
    "remote.log.reader.max.pending.tasks",
    "remote.log.storage.manager.impl.prefix",
    "remote.log.storage.system.enable",
    "sasl.mechanism.controller.protocol",
    "sasl.mechanism.inter.broker.protocol",
    "security.inter.broker.protocol",
    "share.coordinator.state.topic.replication.factor",
    "super.users",
    "transaction.partition.verification.enable",
    "transaction.state.log.replication.factor",
];

/// Keys of a node that are applied when they change, in addition to those that apply to topics and groups.
const FOLLOWED: &[&str] = &[
    "cordoned.log.dirs",
    "errors.deadletterqueue.auto.create.topics.enable",
    "errors.deadletterqueue.topic.name.prefix",
    "follower.fetch.last.tiered.offset.enable",
    "producer.id.expiration.ms",
    "raudal.balance.bytes.per.second",
    "raudal.balance.dead.broker.ms",
    "raudal.balance.disk.percent",
    "raudal.balance.interval.ms",
    "raudal.balance.mode",
    "raudal.balance.moves.per.broker",
    "raudal.check.compressed.records",
    "raudal.client.rack.dns.enable",
    "raudal.client.rack.ranges",
    "raudal.demotion.enable",
    "raudal.producer.ids.max",
    "raudal.remote.topic.default.enable",
    "raudal.restore.cleanup.suspended",
    "raudal.scrub.bytes.per.second",
    "raudal.stray.delete.delay.ms",
    "raudal.topic.policy.max.partitions",
    "raudal.topic.policy.max.retention.ms",
    "raudal.topic.policy.min.insync.replicas",
    "raudal.topic.policy.min.replication.factor",
    "raudal.topic.policy.name.pattern",
    "remote.fetch.max.wait.ms",
    "remote.list.offsets.request.timeout.ms",
    "remote.log.manager.copier.thread.pool.size",
    "remote.log.manager.copy.max.bytes.per.second",
    "remote.log.manager.fetch.max.bytes.per.second",
    "remote.log.reader.threads",
    "replica.alter.log.dirs.io.max.bytes.per.second",
    "transaction.partition.verification.enable",
];

/// Broker keys that apply if a topic's or group's key is not set, and that key has an effect.
fn stand_ins() -> BTreeSet<&'static str> {
    let keys = [ConfigKeyScope::Topic, ConfigKeyScope::Group]
        .into_iter()
        .flat_map(|scope| {
            let keys = table::keys(scope).iter();
            keys.filter(move |key| has_effect(scope, key.name()))
        });
    keys.flat_map(ConfigKey::synonym_names).copied().collect()
}

#[test]
fn every_key_has_exactly_one_sentence() {
    for scope in SCOPES {
        for key in table::keys(scope) {
            let name = key.name();
            let sentence = documentation(scope, name);
            assert!(
                sentence.is_some(),
                "{scope} {name}: say what it does, or why nothing"
            );
            let is_idle = why_ignored(scope, name).is_some();
            assert_ne!(
                has_effect(scope, name),
                is_idle,
                "{scope} {name}: either or"
            );
        }
        for (name, _) in effective(scope) {
            assert!(
                table::key(scope, name).is_some(),
                "{scope} {name}: no such key"
            );
            assert!(has_effect(scope, name), "{scope} {name}: not in order");
        }
    }
    assert_eq!(documentation(ConfigKeyScope::Broker, "zzz"), None);
}

#[test]
fn a_key_has_an_effect_if_and_only_if_it_is_read() {
    let stand_ins = stand_ins();
    for key in table::keys(ConfigKeyScope::Broker) {
        let name = key.name();
        let is_read = stand_ins.contains(name)
            || KEYS_READ.iter().any(|read| read.contains(&name))
            || crate::cleaner::KEYS.contains(&name)
            || crate::connections::KEYS.contains(&name)
            || crate::otel::KEYS.contains(&name)
            || crate::tls::KEYS.contains(&name)
            || crate::sasl::has_key(name)
            || name.starts_with("raudal.remote.")
            || FOLLOWED.contains(&name)
            || READ_BY_NAME.contains(&name)
            || ONLY_AT_RUN_TIME.contains(&name);
        assert_eq!(has_effect(ConfigKeyScope::Broker, name), is_read, "{name}");
    }
}

#[test]
fn a_change_at_run_time_is_applied_refused_or_documented_as_idle() {
    let stand_ins = stand_ins();
    for key in table::keys(ConfigKeyScope::Broker) {
        let name = key.name();
        let is_followed = stand_ins.contains(name)
            || (crate::cleaner::KEYS.contains(&name) && name != "log.cleaner.enable")
            || crate::connections::KEYS.contains(&name)
            || FOLLOWED.contains(&name)
            || ONLY_AT_RUN_TIME.contains(&name);
        let sentence = documentation(ConfigKeyScope::Broker, name).expect("every key has one");
        let is_idle = sentence.starts_with("No effect")
            || sentence.ends_with("a change at run time does nothing.");
        assert!(
            is_followed || is_idle || key.mode() == UpdateMode::ReadOnly,
            "{name}: a change at run time would be ignored without a notice"
        );
        assert!(!(is_followed && is_idle), "{name}: {sentence}");
    }
}

#[test]
fn keys_without_effect_in_a_file_are_known() {
    let is_idle = |name| why_ignored_in_file(name).is_some();
    for name in [
        "num.io.threads",
        "raudal.broker.drain",
        "listener.name.external.ssl.provider",
        "listener.name.external.num.network.threads",
        "listener.name.external.x",
        "listener.name.EXTERNAL.max.connections",
    ] {
        assert!(is_idle(name), "{name}");
    }
    for name in [
        "compression.type",
        "listener.name.external.max.connections",
        "listener.name.external.ssl.keystore.location",
        "listener.name.EXTERNAL.ssl.keystore.location",
        "no.such.key",
    ] {
        assert!(!is_idle(name), "{name}");
    }
}

#[test]
fn negative_numbers_pass_without_a_warning_only_if_they_have_a_meaning() {
    const WITH_A_MEANING: &[&str] = &[
        // -1 means "not set".
        "broker.id",
        // -1 means "never".
        "connections.max.idle.ms",
        "connections.max.reauth.ms",
        "log.retention.hours",
        "log.retention.minutes",
        "log.retention.ms",
        "raudal.stray.delete.delay.ms",
        // -1 means "no limit".
        "log.retention.bytes",
        "queued.max.request.bytes",
        "raudal.producer.ids.max",
        // Negative values refer to another retention limit, or mean "no limit".
        "log.local.retention.bytes",
        "log.local.retention.ms",
        "log.remote.copy.lag.bytes",
        "log.remote.copy.lag.ms",
        // -1 is zlib's default, and zstd's fastest levels are negative.
        "compression.gzip.level",
        "compression.zstd.level",
        // -1 means the operating system's choice.
        "socket.send.buffer.bytes",
    ];
    let allowed = table::keys(ConfigKeyScope::Broker).iter().filter(|key| {
        let is_whole = matches!(
            key.kind(),
            ConfigType::Int | ConfigType::Long | ConfigType::Short
        );
        let is_implausible = || why_implausible(key.name(), &ConfigValue::Whole(-1)).is_some();
        is_whole
            && key.validator().allows_negative()
            && has_effect(ConfigKeyScope::Broker, key.name())
            && !is_implausible()
    });
    let mut allowed: Vec<&str> = allowed.map(ConfigKey::name).collect();
    let mut expected = WITH_A_MEANING.to_vec();
    expected.sort_unstable();
    allowed.sort_unstable();
    assert_eq!(allowed, expected);
}
