//! A metadata log for tests.

use metadata::{MetadataImage, MetadataRecord, replay, v1};
use types::TimestampMs;

use crate::derive::ReplayedEntry;

/// When the clusters of tests begin.
pub(crate) const BEGIN: TimestampMs = 1_800_000_000_000;

/// A metadata log with one entry a second.
#[derive(Default)]
pub(crate) struct Log {
    pub(crate) image: MetadataImage,
    /// The images before and after each entry, and its records.
    pub(crate) entries: Vec<(MetadataImage, MetadataImage, Vec<MetadataRecord>)>,
}

impl Log {
    /// Brokers 1 to 3, in service.
    pub(crate) fn of_three() -> Self {
        let mut log = Self::default();
        let register = |broker_id: u8| v1::RegisterBroker {
            broker_id: broker_id.into(),
            incarnation: vec![broker_id; 16].into(),
            ..v1::RegisterBroker::default()
        };
        log.decide("", (1..=3).map(|id| register(id).into()).collect());
        log
    }

    /// The time of the last entry.
    pub(crate) const fn now(&self) -> TimestampMs {
        BEGIN + 1000 * self.image.offset()
    }

    /// Adds an entry with one decision.
    pub(crate) fn decide(
        &mut self,
        principal: &str,
        mut records: Vec<MetadataRecord>,
    ) -> ReplayedEntry {
        records.push(cause(principal, self.now() + 1000).into());
        self.append(records)
    }

    pub(crate) fn append(&mut self, records: Vec<MetadataRecord>) -> ReplayedEntry {
        let (after, _) = replay(&self.image, self.image.offset() + 1, &records).expect("fits");
        let before = std::mem::replace(&mut self.image, after.clone());
        self.entries
            .push((before.clone(), after.clone(), records.clone()));
        ReplayedEntry {
            before,
            after,
            records,
        }
    }
}

pub(crate) fn cause(principal: &str, at_ms: TimestampMs) -> v1::Cause {
    v1::Cause {
        at_ms,
        principal: principal.to_owned(),
        client_host: "192.0.2.1".to_owned(),
        ..v1::Cause::default()
    }
}

/// A topic whose partitions are all led by broker 1, and in sync on 1 and 2.
pub(crate) fn topic(id: u8, name: &str, partition_count: i32) -> Vec<MetadataRecord> {
    let header = v1::Topic {
        name: name.to_owned(),
        topic_id: vec![id; 16].into(),
        ..v1::Topic::default()
    };
    let partitions = (0..partition_count).map(|index| v1::Partition {
        topic_id: header.topic_id.clone(),
        index,
        replicas: vec![1, 2],
        isr: vec![1, 2],
        leader: Some(1),
        ..v1::Partition::default()
    });
    let partitions: Vec<MetadataRecord> = partitions.map(Into::into).collect();
    [vec![header.into()], partitions].concat()
}

pub(crate) fn remove_topic(id: u8) -> MetadataRecord {
    let topic_id = vec![id; 16].into();
    v1::RemoveTopic { topic_id }.into()
}

/// A config of a topic, or of all brokers if the name is empty.
pub(crate) fn config(name: &str, key: &str, value: &str) -> MetadataRecord {
    let kind = match name {
        "" => v1::ResourceType::Broker,
        _ => v1::ResourceType::Topic,
    };
    let config = v1::Config {
        resource_type: kind.into(),
        resource_name: name.to_owned(),
        key: key.to_owned(),
        value: Some(value.to_owned()),
    };
    config.into()
}

/// For the brokers of [`Log::of_three`].
pub(crate) fn fence(broker_id: i32, is_fenced: bool) -> MetadataRecord {
    let fenced = Some(is_fenced);
    v1::BrokerChange {
        broker_id,
        fenced,
        ..v1::BrokerChange::default()
    }
    .into()
}
