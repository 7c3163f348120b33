//! The limit of a broker's producer IDs, and the clients that create them.

use std::cmp::Reverse;
use std::collections::{BTreeMap, VecDeque};
use std::net::IpAddr;
use std::sync::atomic::{AtomicUsize, Ordering};

use config::ConfigValue;
use metadata::MetadataImage;
use parking_lot::Mutex;
use rustix::process::{Resource, getrlimit};

use crate::broker_core::BrokerCore;

const LIMIT_KEY: &str = "raudal.producer.ids.max";
/// An entry takes up to about 256 bytes, so the default limit is about a quarter of the memory.
const MEMORY_BYTES_PER_ID: usize = 1024;

const SAMPLES_MAX: usize = 256;
const NAME_BYTES_MAX: usize = 256;

impl BrokerCore {
    /// Applies `raudal.producer.ids.max`.
    pub(crate) fn apply_producer_limit(&self, image: &MetadataImage) {
        let configured = self.with_broker_layers(image, |layers| layers.broker_value(LIMIT_KEY));
        let count_max = match configured {
            Some(ConfigValue::Whole(count)) if count != 0 => usize::try_from(count).ok(),
            _ => {
                let ulimit = getrlimit(Resource::Data).current;
                let ulimit = ulimit.and_then(|bytes| usize::try_from(bytes).ok());
                let limits = self.config.memory.memory_bytes.into_iter().chain(ulimit);
                limits.min().map(|bytes| bytes / MEMORY_BYTES_PER_ID)
            }
        };
        self.log_dirs.producer_limit().set_count_max(count_max);
    }
}

/// The sender of a new producer's first batch in a partition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct ProducerClient {
    pub(crate) client_id: String,
    pub(crate) principal: String,
    pub(crate) host: IpAddr,
}

impl ProducerClient {
    pub(crate) fn new(client_id: &str, principal: &str, host: IpAddr) -> Self {
        let bounded = |name: &str| name[..name.floor_char_boundary(NAME_BYTES_MAX)].to_owned();
        Self {
            client_id: bounded(client_id),
            principal: bounded(principal),
            host,
        }
    }

    /// The principal, and the client ID before its first digit. The instances of one application differ in a counter or a
    /// UUID, as in `producer-17`.
    fn application(&self) -> (&str, &str) {
        let end = self.client_id.find(|c: char| c.is_ascii_digit());
        let stem = end.map_or(&*self.client_id, |end| {
            let stem = &self.client_id[..end];
            stem.rsplit_once('-').map_or(stem, |(name, _)| name)
        });
        (&self.principal, stem)
    }
}

/// A sample of the clients of new producers. It spans about as many new producers as the broker knows.
#[derive(Debug, Default)]
pub(crate) struct ProducerClientSample {
    skipped_count: AtomicUsize,
    clients: Mutex<VecDeque<ProducerClient>>,
}

impl ProducerClientSample {
    /// Offers the client of a new producer, while the broker has `producer_count` of them.
    pub(crate) fn sample(&self, producer_count: usize, client: impl FnOnce() -> ProducerClient) {
        if self.skipped_count.fetch_add(1, Ordering::Relaxed) < producer_count / SAMPLES_MAX {
            return;
        }
        self.skipped_count.store(0, Ordering::Relaxed);
        let mut clients = self.clients.lock();
        if clients.len() == SAMPLES_MAX {
            clients.pop_front();
        }
        clients.push_back(client());
    }

    /// Whether the sample stands for that many producers. After a start it is empty.
    pub(crate) fn covers(&self, producer_count: usize) -> bool {
        self.clients.lock().len() >= producer_count.min(SAMPLES_MAX)
    }

    /// The latest client of the application with the most new producers, and that application's share in percent.
    pub(crate) fn top(&self) -> Option<(ProducerClient, usize)> {
        let clients = self.clients.lock();
        let mut applications = BTreeMap::new();
        for client in clients.iter().rev() {
            let (count, _latest) = applications
                .entry(client.application())
                .or_insert((0, client));
            *count += 1;
        }
        let all = applications.into_values();
        let (count, client) = all.min_by_key(|(count, _)| Reverse(*count))?;
        Some((client.clone(), count * 100 / clients.len()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_sample_names_the_application_with_the_most_producers_although_others_came_later() {
        let sample = ProducerClientSample::default();
        assert_eq!(sample.top(), None);
        let flood = (0..100_000).map(|n| format!("lambda-{:x}-{n}", n * 7919 + 0x1000));
        let later = std::iter::repeat_n("billing".to_owned(), 1000);
        for (count, client_id) in flood.chain(later).enumerate() {
            let host = IpAddr::from([10, 0, 0, 1]);
            sample.sample(count, || ProducerClient::new(&client_id, "User:app", host));
        }
        let (client, percent) = sample.top().expect("a sample");
        assert!(client.client_id.starts_with("lambda-"), "{client:?}");
        assert!(percent > 80, "{percent} %");
    }
}
