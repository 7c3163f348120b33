//! Topics as they are, and what each entry has replaced. A topic at a moment is what it is now, with all later changes
//! undone.
//!
//! A topic is kept in pages, so that a change of one partition does not store ten thousand: page 0 has its id and its
//! configs, each further one some partitions.

use std::collections::{BTreeMap, BTreeSet};

use metadata::{ConfigResourceType, MetadataDelta, MetadataImage, TopicImage};
use types::TimestampMs;

use super::{Batch, Error, EventStore, TOPIC, UNDO, after, key_at};
use crate::{PastPartition, PastTopic, TopicHistoryQuery, TopicHistoryResult};

const PAGE_PARTITIONS: u32 = 16;
/// Kind, time and offset at the beginning of the key of a replaced page.
const UNDO_PREFIX_BYTES: usize = 17;

/// Adds to a batch what differs between the stored topics and an image.
pub(super) struct TopicHistoryWriter<'a> {
    db: &'a sled::Db,
    batch: &'a mut Batch,
    image: &'a MetadataImage,
    undo_prefix: Vec<u8>,
    /// Whether replaced pages are kept. False for a store's first image, which has no history.
    keeps_replaced: bool,
}

impl<'a> TopicHistoryWriter<'a> {
    pub(super) fn new(
        db: &'a sled::Db,
        batch: &'a mut Batch,
        image: &'a MetadataImage,
        at: TimestampMs,
    ) -> Self {
        let mut undo_prefix = key_at(UNDO, at.cast_unsigned());
        undo_prefix.extend(image.offset().to_be_bytes());
        Self {
            db,
            batch,
            image,
            undo_prefix,
            keeps_replaced: true,
        }
    }

    pub(super) fn on_delta(mut self, delta: &MetadataDelta) -> Result<(), Error> {
        let image = self.image;
        let mut pages = BTreeMap::<&str, BTreeSet<u32>>::new();
        for (id, topic) in &delta.topics {
            let own = pages.entry(&topic.name).or_default();
            own.insert(0);
            own.extend(
                topic
                    .partitions
                    .iter()
                    .map(|index| page_of(index.cast_unsigned())),
            );
            if image.topic_by_id(*id).is_none() {
                for key in self.db.scan_prefix(topic_prefix(&topic.name)).keys() {
                    own.extend(parse_place(&key?[1..]).map(|(_, page)| page));
                }
            }
        }
        for resource in delta.configs.keys() {
            // The cluster's `min.insync.replicas` holds for all topics without one of their own.
            let concerned = match resource.kind {
                ConfigResourceType::Topic => vec![&*resource.name],
                ConfigResourceType::Broker if resource.name.is_empty() => {
                    image.topics().map(|it| &**it.name()).collect()
                }
                _ => continue,
            };
            for name in concerned {
                pages.entry(name).or_default().insert(0);
            }
        }
        for (name, pages) in pages {
            pages
                .into_iter()
                .try_for_each(|page| self.write(name, page))?;
        }
        Ok(())
    }

    /// Compares all topics. `last_at` is the time of the last entry before the missing ones.
    pub(super) fn on_gap(mut self, last_at: Option<TimestampMs>) -> Result<(), Error> {
        self.keeps_replaced = last_at.is_some();
        if let Some(last_at) = last_at {
            self.batch
                .insert(self.undo_prefix.clone(), serde_json::to_vec(&last_at)?);
        }
        let image = self.image;
        for key in self.db.scan_prefix([TOPIC]).keys() {
            let key = key?;
            if let Some((name, page)) = parse_place(&key[1..])
                && image
                    .topic(name)
                    .is_none_or(|topic| page > last_page(topic))
            {
                self.write(name, page)?;
            }
        }
        for topic in image.topics() {
            (0..=last_page(topic)).try_for_each(|page| self.write(topic.name(), page))?;
        }
        Ok(())
    }

    fn write(&mut self, name: &str, page: u32) -> Result<(), Error> {
        let mut key = topic_prefix(name);
        key.extend(page.to_be_bytes());
        let topic = self
            .image
            .topic(name)
            .filter(|topic| page <= last_page(topic));
        let new = topic
            .map(|topic| encode(self.image, topic, page))
            .transpose()?;
        let old = self.db.get(&key)?;
        if old.as_deref() == new.as_deref() {
            return Ok(());
        }
        if self.keeps_replaced {
            let undo = [&self.undo_prefix[..], &key[1..]].concat();
            self.batch
                .insert(undo, old.map(|it| it.to_vec()).unwrap_or_default());
        }
        match new {
            Some(new) => self.batch.insert(key, new),
            None => self.batch.writes.remove(key),
        }
        Ok(())
    }
}

impl EventStore {
    /// What a topic looked like.
    pub(crate) fn topic_at(
        &self,
        question: &TopicHistoryQuery,
        now: TimestampMs,
    ) -> Result<TopicHistoryResult, Error> {
        let since = self.mark.since.filter(|_| self.keeps_topics());
        let since = since.map(|since| since.max(self.settings.horizon(now)));
        if since.is_none_or(|since| question.at < since) {
            return Ok(TopicHistoryResult::Nothing { since });
        }
        let mut pages = BTreeMap::new();
        let mut gap_since = None;
        let later = self.db.range(after(UNDO, question.at)..vec![UNDO + 1]);
        for pair in later {
            let (key, value) = pair?;
            match parse_place(key.get(UNDO_PREFIX_BYTES..).unwrap_or_default()) {
                // The first change after the moment has replaced what was there at the moment.
                Some((name, page)) if name == question.topic => {
                    pages.entry(page).or_insert(value);
                }
                Some(_) => {}
                None => _ = gap_since.get_or_insert(serde_json::from_slice(&value)?),
            }
        }
        for pair in self.db.scan_prefix(topic_prefix(&question.topic)) {
            let (key, value) = pair?;
            if let Some((_, page)) =
                parse_place(&key[1..]).filter(|(name, _)| *name == question.topic)
            {
                pages.entry(page).or_insert(value);
            }
        }
        let topic = decode(pages)?;
        Ok(match gap_since {
            Some(as_of) if as_of < question.at => TopicHistoryResult::Earlier { topic, as_of },
            _ => TopicHistoryResult::Exactly { topic },
        })
    }
}

fn encode(image: &MetadataImage, topic: &TopicImage, page: u32) -> serde_json::Result<Vec<u8>> {
    if page == 0 {
        let configs = image.configs_of(ConfigResourceType::Topic, topic.name());
        let configs = configs
            .into_iter()
            .flat_map(metadata::ResourceConfigs::iter);
        return serde_json::to_vec(&PastTopic {
            id: topic.id().to_string(),
            min_isr: Some(image.min_insync_replicas(topic.name(), topic.replication_factor())),
            configs: configs
                .map(|(key, value)| (key.to_string(), value.to_string()))
                .collect(),
            partitions: Vec::new(),
        });
    }
    let indexes = (page - 1) * PAGE_PARTITIONS..page * PAGE_PARTITIONS;
    let partitions = indexes.map_while(|index| topic.partition(index.cast_signed()));
    serde_json::to_vec(
        &partitions
            .map(|it| PastPartition::from(&**it))
            .collect::<Vec<_>>(),
    )
}

fn decode(pages: BTreeMap<u32, sled::IVec>) -> serde_json::Result<Option<PastTopic>> {
    let mut pages = pages.into_values().filter(|page| !page.is_empty());
    let Some(first) = pages.next() else {
        return Ok(None);
    };
    let mut topic: PastTopic = serde_json::from_slice(&first)?;
    for page in pages {
        topic.partitions.append(&mut serde_json::from_slice(&page)?);
    }
    Ok(Some(topic))
}

const fn page_of(index: u32) -> u32 {
    1 + index / PAGE_PARTITIONS
}

fn last_page(topic: &TopicImage) -> u32 {
    let count = u32::try_from(topic.partition_count()).unwrap_or(u32::MAX);
    count.div_ceil(PAGE_PARTITIONS)
}

fn topic_prefix(name: &str) -> Vec<u8> {
    [&[TOPIC][..], name.as_bytes(), &[0]].concat()
}

/// The name and the page at the end of a key.
fn parse_place(place: &[u8]) -> Option<(&str, u32)> {
    let (name, page) = place.split_last_chunk()?;
    let name = str::from_utf8(name.strip_suffix(&[0])?).ok()?;
    Some((name, u32::from_be_bytes(*page)))
}
