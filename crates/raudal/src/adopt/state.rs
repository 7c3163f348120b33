//! The state that results from replaying Kafka's metadata log, in Kafka's own record types.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use protocol::data::kraft_access::{
    AccessControlEntryRecord, ClientQuotaRecord, DelegationTokenRecord,
    RemoveAccessControlEntryRecord, RemoveDelegationTokenRecord, RemoveUserScramCredentialRecord,
    UserScramCredentialRecord,
};
use protocol::data::kraft_broker::{
    BrokerRegistrationChangeRecord, RegisterBrokerRecord, UnregisterBrokerRecord,
};
use protocol::data::kraft_cluster::{
    ConfigRecord, FeatureLevelRecord, ProducerIdsRecord, ZkMigrationStateRecord,
};
use protocol::data::kraft_topic::{
    ClearElrRecord, PartitionChangeRecord, PartitionRecord, RemoveTopicRecord, TopicRecord,
};
use protocol::wire::Reader;
use protocol::{Message, Str};
use types::Uuid;

const BEGIN_TRANSACTION: i16 = 23;
const END_TRANSACTION: i16 = 24;
const ABORT_TRANSACTION: i16 = 25;
/// Brokers are fenced and unfenced, nothing happens, controllers come and go: none of it outlasts a stop of all nodes.
const OF_NO_ACCOUNT: [i16; 5] = [7, 8, 20, 27, 29];
const NO_LEADER_CHANGE: i32 = -2;
const TOPIC_RESOURCE: i8 = 2;

/// A quota entity: names by entity type, where `None` is the default entity.
pub(super) type KraftQuotaEntity = BTreeMap<Str, Option<Str>>;

#[derive(Debug, Default)]
pub(super) struct KraftMetadataState {
    pub(super) features: BTreeMap<Str, i16>,
    pub(super) brokers: BTreeMap<i32, RegisterBrokerRecord>,
    pub(super) topics: BTreeMap<Uuid, KraftTopic>,
    /// By the type and the name of the resource.
    pub(super) configs: BTreeMap<(i8, Str), BTreeMap<Str, Str>>,
    pub(super) acls: BTreeMap<Uuid, AccessControlEntryRecord>,
    pub(super) users: BTreeMap<(Str, i8), UserScramCredentialRecord>,
    pub(super) quotas: BTreeMap<(KraftQuotaEntity, Str), f64>,
    pub(super) tokens: BTreeSet<Str>,
    pub(super) next_producer_id: i64,
    /// Whether a migration from `ZooKeeper` has begun and is not finished.
    pub(super) is_migrating: bool,
    /// The records of an open metadata transaction. They are applied when it completes.
    transaction: Option<Vec<Framed>>,
}

#[derive(Debug)]
pub(super) struct KraftTopic {
    pub(super) name: Str,
    pub(super) partitions: BTreeMap<i32, PartitionRecord>,
}

/// A record whose type is known, and whose fields are not read yet.
#[derive(Debug)]
struct Framed {
    record_type: i16,
    version: i16,
    fields: Bytes,
}

impl Framed {
    fn parse(value: Bytes) -> Option<Self> {
        let mut reader = Reader::new(value);
        let mut number = || i16::try_from(reader.uvarint().ok()?).ok();
        let (frame_version, record_type, version) = (number()?, number()?, number()?);
        (frame_version == 1).then(|| Self {
            record_type,
            version,
            // What is kept of them must not keep in memory all that was read with them.
            fields: Bytes::copy_from_slice(&reader.rest()),
        })
    }

    fn decode<M: Message>(self) -> Result<M, String> {
        let (record_type, version) = (self.record_type, self.version);
        M::decode(&mut Reader::new(self.fields), version).map_err(|error| {
            format!("version {version} of type {record_type} does not match Kafka 4.4: {error}")
        })
    }
}

impl KraftMetadataState {
    /// Takes the value of the next record.
    pub(super) fn read(&mut self, value: Bytes) -> Result<(), String> {
        let record = Framed::parse(value).ok_or("it is not a metadata record")?;
        match (record.record_type, &mut self.transaction) {
            (BEGIN_TRANSACTION, _) => self.transaction = Some(Vec::new()),
            (ABORT_TRANSACTION, _) => self.transaction = None,
            (END_TRANSACTION, _) => {
                for record in self.transaction.take().unwrap_or_default() {
                    self.apply(record)?;
                }
            }
            (_, Some(open)) => open.push(record),
            (_, None) => self.apply(record)?,
        }
        Ok(())
    }

    fn apply(&mut self, record: Framed) -> Result<(), String> {
        match record.record_type {
            TopicRecord::RECORD_TYPE => {
                let TopicRecord { name, topic_id } = record.decode()?;
                let partitions = BTreeMap::new();
                self.topics
                    .insert(topic_id, KraftTopic { name, partitions });
            }
            RemoveTopicRecord::RECORD_TYPE => {
                let RemoveTopicRecord { topic_id } = record.decode()?;
                if let Some(topic) = self.topics.remove(&topic_id) {
                    self.configs.remove(&(TOPIC_RESOURCE, topic.name));
                }
            }
            PartitionRecord::RECORD_TYPE => {
                let partition: PartitionRecord = record.decode()?;
                let partitions = self.partitions_of(partition.topic_id)?;
                partitions.insert(partition.partition_id, partition);
            }
            PartitionChangeRecord::RECORD_TYPE => self.on_partition_change(record.decode()?)?,
            ClearElrRecord::RECORD_TYPE => self.on_clear_elr(&record.decode()?),
            ConfigRecord::RECORD_TYPE => {
                let config: ConfigRecord = record.decode()?;
                let resource = (config.resource_type, config.resource_name);
                let configs = self.configs.entry(resource).or_default();
                set(configs, config.name, config.value);
            }
            FeatureLevelRecord::RECORD_TYPE => {
                let feature: FeatureLevelRecord = record.decode()?;
                let level = Some(feature.feature_level).filter(|level| *level > 0);
                set(&mut self.features, feature.name, level);
            }
            ProducerIdsRecord::RECORD_TYPE => {
                self.next_producer_id = record.decode::<ProducerIdsRecord>()?.next_producer_id;
            }
            ZkMigrationStateRecord::RECORD_TYPE => {
                let migration: ZkMigrationStateRecord = record.decode()?;
                self.is_migrating = matches!(migration.zk_migration_state, 1 | 2);
            }
            RegisterBrokerRecord::RECORD_TYPE => {
                let broker: RegisterBrokerRecord = record.decode()?;
                self.brokers.insert(broker.broker_id, broker);
            }
            BrokerRegistrationChangeRecord::RECORD_TYPE => {
                let change: BrokerRegistrationChangeRecord = record.decode()?;
                let broker = self.brokers.get_mut(&change.broker_id);
                if let Some(broker) = broker.filter(|_| !change.log_dirs.is_empty()) {
                    broker.log_dirs = change.log_dirs;
                }
            }
            UnregisterBrokerRecord::RECORD_TYPE => {
                let broker: UnregisterBrokerRecord = record.decode()?;
                self.brokers.remove(&broker.broker_id);
            }
            other if OF_NO_ACCOUNT.contains(&other) => {}
            _ => self.apply_to_access(record)?,
        }
        Ok(())
    }

    fn apply_to_access(&mut self, record: Framed) -> Result<(), String> {
        match record.record_type {
            AccessControlEntryRecord::RECORD_TYPE => {
                let acl: AccessControlEntryRecord = record.decode()?;
                self.acls.insert(acl.id, acl);
            }
            RemoveAccessControlEntryRecord::RECORD_TYPE => {
                let RemoveAccessControlEntryRecord { id } = record.decode()?;
                self.acls.remove(&id);
            }
            UserScramCredentialRecord::RECORD_TYPE => {
                let user: UserScramCredentialRecord = record.decode()?;
                self.users.insert((user.name.clone(), user.mechanism), user);
            }
            RemoveUserScramCredentialRecord::RECORD_TYPE => {
                let RemoveUserScramCredentialRecord { name, mechanism } = record.decode()?;
                self.users.remove(&(name, mechanism));
            }
            ClientQuotaRecord::RECORD_TYPE => {
                let quota: ClientQuotaRecord = record.decode()?;
                let entity = quota.entity.into_iter();
                let entity = entity.map(|it| (it.entity_type, it.entity_name)).collect();
                let value = (!quota.remove).then_some(quota.value);
                set(&mut self.quotas, (entity, quota.key), value);
            }
            DelegationTokenRecord::RECORD_TYPE => {
                let token: DelegationTokenRecord = record.decode()?;
                self.tokens.insert(token.token_id);
            }
            RemoveDelegationTokenRecord::RECORD_TYPE => {
                let RemoveDelegationTokenRecord { token_id } = record.decode()?;
                self.tokens.remove(&token_id);
            }
            other => return Err(format!("Kafka 4.4 has no records of type {other}")),
        }
        Ok(())
    }

    fn partitions_of(&mut self, id: Uuid) -> Result<&mut BTreeMap<i32, PartitionRecord>, String> {
        let topic = self.topics.get_mut(&id);
        let partitions = topic.map(|topic| &mut topic.partitions);
        partitions.ok_or_else(|| format!("there is no topic with id {id}"))
    }

    fn on_partition_change(&mut self, change: PartitionChangeRecord) -> Result<(), String> {
        let index = change.partition_id;
        let partition = self.partitions_of(change.topic_id)?.get_mut(&index);
        let partition = partition.ok_or_else(|| format!("there is no partition {index}"))?;
        for (list, changed) in [
            (&mut partition.replicas, change.replicas),
            (&mut partition.isr, change.isr),
            (&mut partition.adding_replicas, change.adding_replicas),
            (&mut partition.removing_replicas, change.removing_replicas),
        ] {
            if let Some(changed) = changed {
                *list = changed;
            }
        }
        if let Some(directories) = change.directories {
            partition.directories = directories;
        }
        if change.eligible_leader_replicas.is_some() {
            partition.eligible_leader_replicas = change.eligible_leader_replicas;
        }
        if change.last_known_elr.is_some() {
            partition.last_known_elr = change.last_known_elr;
        }
        if change.leader != NO_LEADER_CHANGE {
            partition.leader = change.leader;
            partition.leader_epoch = partition.leader_epoch.saturating_add(1);
        }
        partition.partition_epoch = partition.partition_epoch.saturating_add(1);
        Ok(())
    }

    /// Without a name it is meant for all topics.
    fn on_clear_elr(&mut self, ClearElrRecord { topic_name }: &ClearElrRecord) {
        let topics = self.topics.values_mut();
        let topics = topics.filter(|topic| topic_name.is_empty() || topic.name == *topic_name);
        for partition in topics.flat_map(|topic| topic.partitions.values_mut()) {
            partition.eligible_leader_replicas = None;
            partition.last_known_elr = None;
        }
    }
}

fn set<K: Ord, V>(map: &mut BTreeMap<K, V>, key: K, value: Option<V>) {
    match value {
        Some(value) => map.insert(key, value),
        None => map.remove(&key),
    };
}

#[cfg(test)]
mod tests {
    use protocol::frame::encode_body;

    use super::*;

    const ID: Uuid = Uuid::from_bytes([7; 16]);

    fn framed(record_type: i16, version: u8, fields: &impl Message) -> Bytes {
        let frame = [1, u8::try_from(record_type).unwrap(), version];
        let fields = encode_body(fields, version.into()).unwrap();
        [&frame[..], &fields].concat().into()
    }

    fn empty(record_type: i16) -> Bytes {
        vec![1, u8::try_from(record_type).unwrap(), 0, 0].into()
    }

    fn topic(name: &'static str, id: u8) -> Bytes {
        let (name, topic_id) = (name.into(), Uuid::from_bytes([id; 16]));
        framed(TopicRecord::RECORD_TYPE, 0, &TopicRecord { name, topic_id })
    }

    fn state(records: impl IntoIterator<Item = Bytes>) -> KraftMetadataState {
        let mut state = KraftMetadataState::default();
        records.into_iter().for_each(|it| state.read(it).unwrap());
        state
    }

    #[test]
    fn only_transactions_that_have_ended_count() {
        let [begin, end, abort] =
            [BEGIN_TRANSACTION, END_TRANSACTION, ABORT_TRANSACTION].map(empty);
        let ended = [begin.clone(), topic("ended", 1), end];
        let aborted = [begin.clone(), topic("aborted", 2), abort];
        let open = [topic("plain", 3), begin, topic("open", 4)];
        let state = state([ended, aborted, open].concat());
        let names: Vec<&str> = state.topics.values().map(|it| &*it.name).collect();
        assert_eq!(names, ["ended", "plain"]);
    }

    #[test]
    fn a_change_keeps_what_it_does_not_name_and_counts_epochs_as_kafka_does() {
        let partition = PartitionRecord {
            partition_id: 0,
            topic_id: ID,
            replicas: vec![1, 2],
            isr: vec![1, 2],
            leader_epoch: 4,
            partition_epoch: 9,
            ..PartitionRecord::default()
        };
        let change = |leader, isr| {
            let change = PartitionChangeRecord {
                partition_id: 0,
                topic_id: ID,
                leader,
                isr,
                ..PartitionChangeRecord::default()
            };
            framed(PartitionChangeRecord::RECORD_TYPE, 2, &change)
        };
        let state = state([
            topic("t", 7),
            framed(PartitionRecord::RECORD_TYPE, 0, &partition),
            change(NO_LEADER_CHANGE, Some(vec![2])),
            change(2, None),
        ]);
        let now = &state.topics[&ID].partitions[&0];
        assert_eq!((&now.replicas, &now.isr), (&vec![1, 2], &vec![2]));
        assert_eq!((now.leader_epoch, now.partition_epoch), (5, 11));
    }

    #[test]
    fn a_topic_takes_its_configs_with_it() {
        let config = ConfigRecord {
            resource_type: TOPIC_RESOURCE,
            resource_name: "t".into(),
            name: "retention.ms".into(),
            value: Some("1".into()),
        };
        let removal = RemoveTopicRecord { topic_id: ID };
        let state = state([
            topic("t", 7),
            framed(ConfigRecord::RECORD_TYPE, 0, &config),
            framed(RemoveTopicRecord::RECORD_TYPE, 0, &removal),
            topic("t", 8),
        ]);
        assert!(state.configs.is_empty());
    }

    #[test]
    fn records_of_a_later_kafka_are_refused_and_not_passed_over() {
        for value in [&[1, 99, 0, 0][..], &[1, 2, 9, 0], &[2, 2, 0, 0], &[1], &[]] {
            assert!(
                KraftMetadataState::default()
                    .read(value.to_vec().into())
                    .is_err()
            );
        }
    }
}
