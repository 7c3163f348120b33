//! A cache of the encoded topic entries of `Metadata` responses.
//!
//! After a failover every client of a topic asks for it, and listing 10,000 partitions takes 10 ms. So an entry is made
//! once for each version and listener, and responses share its bytes until the topic or a broker changes.

use std::collections::HashMap;
use std::sync::Arc;

use bytes::Bytes;
use metadata::{BrokerRegistration, MetadataImage, TopicImage};
use parking_lot::Mutex;
use types::TopicId;

/// A million partitions with three replicas take 42 MB in one version. Above this, all entries are dropped.
const BYTES_MAX: usize = 128 << 20;
/// About what is needed to keep an entry, besides its bytes.
const ENTRY_BYTES: usize = 300;

/// What an entry depends on, besides the topic and the brokers.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct TopicListingFormat {
    pub(crate) listener: Arc<str>,
    pub(crate) version: i16,
    /// The client's authorized operations on the topic.
    pub(crate) operations: i32,
}

/// The entries of one broker. Shared; the lock is not held while one is made.
#[derive(Debug, Default)]
pub(crate) struct TopicListingCache(Mutex<Kept>);

#[derive(Debug, Default)]
struct Kept {
    /// Counts the times at which all entries were dropped because brokers had changed.
    generation: u64,
    brokers: Vec<Arc<BrokerRegistration>>,
    topics: HashMap<TopicId, Listed>,
    bytes: usize,
}

#[derive(Debug)]
struct Listed {
    topic: TopicImage,
    entries: Vec<(TopicListingFormat, Bytes)>,
}

/// The cache as seen from one image. It is bypassed once the brokers have changed.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ImageTopicListings<'a> {
    listings: &'a TopicListingCache,
    generation: u64,
}

impl TopicListingCache {
    /// For a response that is made from this image.
    pub(crate) fn of(&self, image: &MetadataImage) -> ImageTopicListings<'_> {
        let mut kept = self.0.lock();
        if !kept.brokers.iter().eq(image.brokers()) {
            *kept = Kept {
                generation: kept.generation + 1,
                brokers: image.brokers().cloned().collect(),
                ..Kept::default()
            };
        }
        ImageTopicListings {
            listings: self,
            generation: kept.generation,
        }
    }

    /// The topic was deleted.
    pub(crate) fn forget(&self, topic: TopicId) {
        self.0.lock().forget(topic);
    }
}

impl ImageTopicListings<'_> {
    /// The entry of a topic of the image. `make` is called on a cache miss.
    pub(crate) fn get<E>(
        self,
        topic: &TopicImage,
        form: TopicListingFormat,
        make: impl FnOnce() -> Result<Bytes, E>,
    ) -> Result<Bytes, E> {
        let current = || Some(self.listings.0.lock()).filter(|it| it.generation == self.generation);
        if let Some(found) = current().and_then(|mut kept| kept.find(topic, &form)) {
            return Ok(found);
        }
        let made = make()?;
        if let Some(mut kept) = current() {
            kept.add(topic, form, made.clone());
        }
        Ok(made)
    }
}

impl Kept {
    fn find(&mut self, topic: &TopicImage, form: &TopicListingFormat) -> Option<Bytes> {
        let listed = self.topics.get_mut(&topic.id())?;
        if !listed.topic.is_clone_of(topic) {
            if listed.topic != *topic {
                self.forget(topic.id());
                return None;
            }
            listed.topic = topic.clone();
        }
        let (_, bytes) = listed.entries.iter().find(|(its, _)| its == form)?;
        Some(bytes.clone())
    }

    fn add(&mut self, topic: &TopicImage, form: TopicListingFormat, bytes: Bytes) {
        // Another thread may have made the same entry meanwhile. `find` also drops the entries of an outdated topic.
        if self.find(topic, &form).is_some() {
            return;
        }
        if self.bytes + bytes.len() > BYTES_MAX {
            (self.topics, self.bytes) = (HashMap::new(), 0);
        }
        self.bytes += bytes.len() + ENTRY_BYTES;
        let listed = self.topics.entry(topic.id()).or_insert_with(|| Listed {
            topic: topic.clone(),
            entries: Vec::new(),
        });
        listed.entries.push((form, bytes));
    }

    fn forget(&mut self, topic: TopicId) {
        let entries = self
            .topics
            .remove(&topic)
            .into_iter()
            .flat_map(|it| it.entries);
        self.bytes -= entries.map(|(_, it)| it.len() + ENTRY_BYTES).sum::<usize>();
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::api::testing;

    #[test]
    fn an_entry_that_two_threads_make_at_the_same_time_is_kept_once() {
        let (listings, image) = (TopicListingCache::default(), testing::image());
        let topic = image.topic("t").expect("exists");
        let form = || TopicListingFormat {
            listener: "PLAINTEXT".into(),
            version: 12,
            operations: 0,
        };
        let entry = Bytes::from_static(b"entry");
        // The inner call stands for the second thread: it runs while the first one makes its entry without the lock.
        let inner = || {
            let make = || Ok::<_, ()>(entry.clone());
            listings.of(&image).get(topic, form(), make)
        };
        let outer = listings.of(&image).get(topic, form(), inner);
        assert_eq!(outer, Ok(entry.clone()));
        assert_eq!(listings.0.lock().bytes, entry.len() + ENTRY_BYTES);
    }
}
