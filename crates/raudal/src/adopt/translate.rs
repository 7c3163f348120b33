//! Kafka's metadata as Raudal's, for a cluster in which no node runs.
//!
//! All brokers are fenced, and no partition has a leader. The replicas that Kafka could have elected are eligible: the
//! first of them that starts and has lost nothing leads, in an epoch after Kafka's last.

use std::collections::BTreeMap;

use bytes::Bytes;
use config::{ConfigKeyScope, Properties};
use metadata::feature::{
    FEATURES, GROUP_VERSION, METADATA_VERSION, RaudalVersion, SHARE_VERSION, STREAMS_VERSION,
    TRANSACTION_VERSION,
};
use metadata::{ConfigResourceType, MetadataImage, MetadataRecord, replay, replay_more, v1};
use protocol::data::kraft_broker::RegisterBrokerRecord;
use protocol::data::kraft_topic::PartitionRecord;
use types::Uuid;

use super::findings::{AdoptionFindings, counted};
use super::state::{KraftMetadataState, KraftQuotaEntity};
use crate::failure::FatalError;

const MIN_INSYNC_REPLICAS: &str = "min.insync.replicas";
pub(super) const REMOTE_STORAGE: &str = "remote.storage.enable";
/// With the default in the place of one of these, a topic may lose records that Kafka would have kept.
const KEEP_RECORDS: [&str; 3] = ["retention.", "cleanup.policy", "compaction.lag"];
const DENY: i8 = 2;

/// The image. `file` is the node's configuration.
pub(super) fn image(
    state: &KraftMetadataState,
    cluster_id: &str,
    file: &Properties,
    findings: &mut AdoptionFindings,
) -> Result<MetadataImage, FatalError> {
    if !state.features.contains_key(METADATA_VERSION) {
        findings.obstacles.push(format!(
            "the metadata have no {METADATA_VERSION}: this node has never been part of a running Kafka 3.3 or later"
        ));
    }
    if state.is_migrating {
        let text = "the migration from ZooKeeper is not finalized; finish it with Kafka first";
        findings.obstacles.push(text.to_owned());
    }
    let id = cluster_id.to_owned();
    let mut records = vec![v1::ClusterId { id }.into()];
    records.extend(features(state, findings));
    if state.next_producer_id > 0 {
        let block = v1::ProducerIdBlock {
            broker_id: -1,
            broker_epoch: -1,
            next_producer_id: state.next_producer_id,
        };
        records.push(block.into());
    }
    records.extend(state.brokers.values().map(|it| broker(it).into()));
    for (id, topic) in &state.topics {
        let header = v1::Topic {
            name: topic.name.to_string(),
            topic_id: id_bytes(*id),
            // The group coordinator loads Kafka's share groups and streams groups only because of this level.
            created_at_level: RaudalVersion::NEWEST.level().into(),
        };
        records.push(header.into());
        records.extend(topic.partitions.values().map(|it| partition(it).into()));
    }
    records.extend(configs(state, file, findings));
    let (mut image, _) = replay(&MetadataImage::empty(), 0, &records)
        .map_err(|error| FatalError::Data(format!("Kafka's metadata are inconsistent: {error}")))?;
    add_access(&mut image, state, findings);
    Ok(image)
}

/// Levels that clients see stay as they were. The others are about the nodes' own workings, and are those of a new cluster.
fn features(state: &KraftMetadataState, findings: &mut AdoptionFindings) -> Vec<MetadataRecord> {
    for (name, level) in &state.features {
        if metadata::feature::feature(name).is_none() {
            let text = format!("the feature {name}, at level {level}");
            findings.left_behind.push(text);
        }
    }
    let records = FEATURES.iter().map(|feature| {
        let kafkas = state.features.get(feature.name).copied().unwrap_or(0);
        let level = match feature.name {
            GROUP_VERSION | SHARE_VERSION | STREAMS_VERSION | TRANSACTION_VERSION => {
                kafkas.min(feature.max_level)
            }
            _ => feature.default_level,
        };
        let (name, level) = (feature.name.to_owned(), level.into());
        v1::FeatureLevel { name, level }.into()
    });
    records.collect()
}

/// It keeps its epoch and its disks: by them the cluster tells whether the broker comes back with all that it had.
fn broker(broker: &RegisterBrokerRecord) -> v1::RegisterBroker {
    let listeners = broker.end_points.iter().map(|it| v1::Listener {
        name: it.name.to_string(),
        host: it.host.to_string(),
        port: it.port.into(),
        security_protocol: it.security_protocol.unsigned_abs().into(),
    });
    let features = FEATURES.iter().map(|it| v1::SupportedFeature {
        name: it.name.to_owned(),
        min_level: it.min_level.into(),
        max_level: it.max_level.into(),
    });
    v1::RegisterBroker {
        broker_id: broker.broker_id,
        incarnation: id_bytes(broker.incarnation_id),
        epoch: Some(broker.broker_epoch),
        listeners: listeners.collect(),
        rack: broker.rack.as_ref().map(ToString::to_string),
        features: features.collect(),
        log_dirs: broker.log_dirs.iter().copied().map(id_bytes).collect(),
        fenced: true,
        // Its next process need not wait for a session to end.
        in_controlled_shutdown: true,
        restart: v1::Restart::Clean.into(),
        outdated_dirs: Vec::new(),
    }
}

fn partition(kafkas: &PartitionRecord) -> v1::Partition {
    let mut eligible = kafkas.isr.clone();
    eligible.extend(kafkas.eligible_leader_replicas.iter().flatten());
    // Kafka then elects the one that has led last.
    if eligible.is_empty() {
        eligible.extend(kafkas.last_known_elr.iter().flatten().next());
    }
    let replicas = kafkas.replicas.iter().copied();
    // Kafka has reserved ids for "not assigned yet" and "lost".
    let directory = |id: &Uuid| match id.as_bytes()[..15] == [0; 15] {
        true => id_bytes(Uuid::ZERO),
        false => id_bytes(*id),
    };
    v1::Partition {
        topic_id: id_bytes(kafkas.topic_id),
        index: kafkas.partition_id,
        replicas: kafkas.replicas.clone(),
        isr: Vec::new(),
        leader: None,
        leader_epoch: kafkas.leader_epoch.saturating_add(1),
        partition_epoch: kafkas.partition_epoch.saturating_add(1),
        directories: match kafkas.directories.len() == kafkas.replicas.len() {
            true => kafkas.directories.iter().map(directory).collect(),
            false => vec![id_bytes(Uuid::ZERO); kafkas.replicas.len()],
        },
        adding_replicas: kafkas.adding_replicas.clone(),
        removing_replicas: kafkas.removing_replicas.clone(),
        elr: replicas.filter(|node| eligible.contains(node)).collect(),
        last_known_elr: Vec::new(),
        ..Default::default()
    }
}

fn configs(
    state: &KraftMetadataState,
    file: &Properties,
    findings: &mut AdoptionFindings,
) -> Vec<MetadataRecord> {
    let record = |kind: ConfigResourceType, name: &str, key: &str, value: &str| {
        MetadataRecord::from(v1::Config {
            resource_type: kind.to_wire().into(),
            resource_name: name.to_owned(),
            key: key.to_owned(),
            value: Some(match key {
                MIN_INSYNC_REPLICAS => value.trim().to_owned(),
                _ => value.to_owned(),
            }),
        })
    };
    // Elections depend on it, so it is the cluster's, as when a controller founds one. Kafka's own value comes later.
    let of_file = file.get(MIN_INSYNC_REPLICAS);
    let of_file = of_file.map(|it| record(ConfigResourceType::Broker, "", MIN_INSYNC_REPLICAS, it));
    let mut records = Vec::from_iter(of_file);
    // Thousands of topics may have the same one.
    let mut refused: BTreeMap<_, Vec<&str>> = BTreeMap::new();
    for ((kind, name), configs) in &state.configs {
        for (key, value) in configs {
            let Some(kind) = ConfigResourceType::from_wire(*kind) else {
                let text = format!("{key} of {name}, a resource of type {kind}");
                findings.left_behind.push(text);
                continue;
            };
            let Err((scope, reason)) = check_config(kind, name, key, value, file) else {
                records.push(record(kind, name, key, value));
                continue;
            };
            let keeps_records = config::key(scope, key).is_some()
                && KEEP_RECORDS.iter().any(|part| key.contains(part));
            let text = format!("the {scope} config {key} ({reason})");
            let name = if name.is_empty() { "all brokers" } else { name };
            refused.entry((keeps_records, text)).or_default().push(name);
        }
    }
    for ((keeps_records, text), names) in refused {
        let text = format!("{text} of {}", counted(names.into_iter()));
        match keeps_records {
            true => findings.obstacles.push(text + "; change it in Kafka"),
            false => findings.left_behind.push(text),
        }
    }
    records
}

/// Whether a controller would accept it from a client.
fn check_config(
    kind: ConfigResourceType,
    name: &str,
    key: &str,
    value: &str,
    file: &Properties,
) -> Result<(), (ConfigKeyScope, String)> {
    let valid = |scope| (scope, config::validate(scope, key, value).map(drop));
    let (scope, checked) = match kind {
        ConfigResourceType::Topic
            if key == REMOTE_STORAGE && !value.trim().eq_ignore_ascii_case("false") =>
        {
            return Err((
                ConfigKeyScope::Topic,
                "the remote segments that Kafka wrote cannot be read; enable it again after the \
                 adoption to upload the local segments"
                    .to_owned(),
            ));
        }
        ConfigResourceType::Broker if key == MIN_INSYNC_REPLICAS && !name.is_empty() => {
            return Err((
                ConfigKeyScope::Broker,
                "it can only be set for all brokers".to_owned(),
            ));
        }
        ConfigResourceType::Broker => {
            let checked =
                config::broker::check(name.is_empty(), [(key, value)], &|it| file.get(it));
            (ConfigKeyScope::Broker, checked)
        }
        ConfigResourceType::Topic => valid(ConfigKeyScope::Topic),
        ConfigResourceType::Group => valid(ConfigKeyScope::Group),
        ConfigResourceType::ClientMetrics => valid(ConfigKeyScope::ClientMetrics),
    };
    checked.map_err(|invalid| (scope, invalid.to_string()))
}

/// One by one, so that a rule which Raudal does not know is named, and the others count.
fn add_access(
    image: &mut MetadataImage,
    state: &KraftMetadataState,
    findings: &mut AdoptionFindings,
) {
    let mut add = |record: MetadataRecord| match replay_more(image, &[record]) {
        Ok((next, _)) => {
            *image = next;
            Ok(())
        }
        Err(error) => Err(error.error_kind.to_string()),
    };
    for acl in state.acls.values() {
        let rule = v1::Acl {
            resource_type: acl.resource_type.into(),
            pattern_type: acl.pattern_type.into(),
            resource_name: acl.resource_name.to_string(),
            principal: acl.principal.to_string(),
            host: acl.host.to_string(),
            operation: acl.operation.into(),
            permission_type: acl.permission_type.into(),
        };
        if let Err(reason) = add(rule.into()) {
            let (whom, what) = (&acl.principal, &acl.resource_name);
            let text = format!("an ACL of {whom} for {what}: {reason}");
            match acl.permission_type {
                DENY => findings.obstacles.push(text + "; it denies access"),
                _ => findings.left_behind.push(text),
            }
        }
    }
    for user in state.users.values() {
        let credential = v1::ScramCredential {
            user: user.name.to_string(),
            mechanism: user.mechanism.into(),
            salt: user.salt.clone(),
            iterations: user.iterations.unsigned_abs(),
            stored_key: user.stored_key.clone(),
            server_key: user.server_key.clone(),
        };
        if let Err(reason) = add(credential.into()) {
            let text = format!("a SCRAM credential of user {}: {reason}", user.name);
            findings.left_behind.push(text);
        }
    }
    for ((entity, key), value) in &state.quotas {
        if let Err(reason) = quota(entity, key, *value).and_then(|it| add(it.into())) {
            let text = format!("the quota {key} of {entity:?}: {reason}");
            findings.left_behind.push(text);
        }
    }
    if !state.tokens.is_empty() {
        let count = state.tokens.len();
        let text = format!("delegation tokens: {count}; their owners must create new ones");
        findings.left_behind.push(text);
    }
}

fn quota(entity: &KraftQuotaEntity, key: &str, value: f64) -> Result<v1::Quota, String> {
    let mut quota = v1::Quota {
        key: key.to_owned(),
        value: Some(value),
        ..v1::Quota::default()
    };
    for (kind, name) in entity {
        let field = match (&**kind, name.as_deref()) {
            (_, Some("")) => {
                return Err("an empty name would be treated as the default entity".to_owned());
            }
            ("user", _) => &mut quota.user,
            ("client-id", _) => &mut quota.client_id,
            ("ip", _) => &mut quota.ip,
            _ => return Err(format!("quotas by {kind} are not supported")),
        };
        *field = Some(name.as_deref().unwrap_or_default().to_owned());
    }
    Ok(quota)
}

fn id_bytes(id: Uuid) -> Bytes {
    Bytes::copy_from_slice(id.as_bytes())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::adopt::state::KraftTopic;

    fn eligible(isr: &[i32], elr: &[i32], last_known: &[i32]) -> Vec<i32> {
        let kafkas = PartitionRecord {
            replicas: vec![3, 1, 2],
            isr: isr.to_vec(),
            eligible_leader_replicas: Some(elr.to_vec()),
            last_known_elr: Some(last_known.to_vec()),
            ..PartitionRecord::default()
        };
        partition(&kafkas).elr
    }

    #[test]
    fn only_replicas_that_kafka_could_have_elected_are_eligible() {
        assert_eq!(eligible(&[2, 3], &[], &[]), [3, 2]);
        assert_eq!(eligible(&[2], &[1], &[3]), [1, 2]);
        assert_eq!(eligible(&[], &[1], &[3]), [1]);
        assert_eq!(eligible(&[], &[], &[2, 3]), [2]);
    }

    #[test]
    fn share_and_streams_groups_keep_kafkas_levels() {
        let mut state = KraftMetadataState::default();
        state.features.insert(METADATA_VERSION.into(), 28);
        state.features.insert(SHARE_VERSION.into(), 1);
        let mut findings = AdoptionFindings::default();
        let image = image(&state, "c", &Properties::new(), &mut findings).unwrap();
        let levels = [SHARE_VERSION, STREAMS_VERSION].map(|name| image.feature_level(name));
        assert_eq!(levels, [1, 0]);
        assert!(findings.left_behind.is_empty(), "{findings:?}");
    }

    #[test]
    fn a_config_that_cannot_come_along_is_named_and_stands_in_the_way_if_records_depend_on_it() {
        let mut state = KraftMetadataState::default();
        state.features.insert(METADATA_VERSION.into(), 20);
        let topic = KraftTopic {
            name: "t".into(),
            partitions: [].into(),
        };
        state.topics.insert(Uuid::from_bytes([7; 16]), topic);
        let configs = [
            ("message.format.version", "0.10.2"),
            (REMOTE_STORAGE, "true"),
            ("retention.ms", "for ever"),
            ("segment.ms", "5000"),
        ];
        let configs = configs.map(|(key, value)| (key.into(), value.into()));
        state.configs.insert((2, "t".into()), configs.into());
        let mut findings = AdoptionFindings::default();
        let image = image(&state, "c", &Properties::new(), &mut findings).unwrap();
        let kept = image.configs_of(ConfigResourceType::Topic, "t").unwrap();
        assert_eq!((kept.len(), kept.get("segment.ms")), (1, Some("5000")));
        assert_eq!(findings.left_behind.len(), 2, "{findings:?}");
        assert!(matches!(&findings.obstacles[..], [only] if only.contains("retention.ms")));
        assert_eq!(image.feature_level(TRANSACTION_VERSION), 0);
    }
}
