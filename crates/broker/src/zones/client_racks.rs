//! Infers the rack of a client from its address. A request never waits for DNS: the rack is unknown until a lookup has
//! ended.

use std::collections::HashMap;
use std::fmt;
use std::net::IpAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::time::Duration;

use config::client_racks::ClientRackSources;
use parking_lot::RwLock;

use crate::executor::workers::WorkerPool;

/// Another machine may take over an address, so one that is in use is looked up again at this interval.
const REFRESH_INTERVAL: Duration = Duration::from_mins(1);
/// Further addresses are matched only against the ranges.
const ADDRESSES_MAX: usize = 65_536;
const RESOLVER_THREADS_MAX: usize = 4;

type RackResolver = dyn Fn(IpAddr) -> Option<Arc<str>> + Send + Sync;

/// The racks of the addresses that have recently produced or fetched.
pub(crate) struct ClientRackCache {
    /// Spares requests the lock while there is no source.
    is_enabled: AtomicBool,
    table: Arc<RwLock<RackTable>>,
    /// Blocks.
    resolve: Arc<RackResolver>,
    resolvers: WorkerPool,
}

#[derive(Default)]
struct RackTable {
    sources: ClientRackSources,
    entries: HashMap<IpAddr, CachedRack>,
    refresh_at: Duration,
}

#[derive(Default)]
struct CachedRack {
    rack: Option<Arc<str>>,
    /// Whether a request has used it since the last refresh.
    is_fresh: bool,
    is_resolving: bool,
}

impl ClientRackCache {
    pub(super) fn new(
        resolve: impl Fn(IpAddr) -> Option<Arc<str>> + Send + Sync + 'static,
    ) -> Self {
        Self {
            is_enabled: AtomicBool::new(false),
            table: Arc::default(),
            resolve: Arc::new(resolve),
            resolvers: WorkerPool::new("resolver", RESOLVER_THREADS_MAX, ADDRESSES_MAX),
        }
    }

    pub(crate) fn configure(&self, sources: ClientRackSources) {
        let mut table = self.table.write();
        if table.sources != sources {
            self.is_enabled.store(sources.is_enabled(), Relaxed);
            (table.sources, table.entries) = (sources, HashMap::new());
        }
    }

    pub(crate) fn uses_dns(&self) -> bool {
        self.table.read().sources.uses_dns
    }

    /// Calls `read` with the rack of the address, as far as it is known now.
    pub(crate) fn with_rack<T>(&self, address: IpAddr, read: impl FnOnce(Option<&str>) -> T) -> T {
        if !self.is_enabled.load(Relaxed) {
            return read(None);
        }
        if let Some(entry) = self.table.read().entries.get(&address)
            && entry.is_fresh
        {
            return read(entry.rack.as_deref());
        }
        read(self.refresh(address).as_deref())
    }

    fn refresh(&self, address: IpAddr) -> Option<Arc<str>> {
        let mut table = self.table.write();
        let (by_range, uses_dns) = (table.sources.rack_by_range(address), table.sources.uses_dns);
        if table.entries.len() >= ADDRESSES_MAX && !table.entries.contains_key(&address) {
            return by_range;
        }
        let entry = table.entries.entry(address).or_default();
        entry.is_fresh = true;
        if by_range.is_some() {
            entry.rack = by_range;
        } else if uses_dns && !entry.is_resolving {
            let (table, resolve) = (Arc::clone(&self.table), Arc::clone(&self.resolve));
            let queued = self.resolvers.run(move || {
                let rack = resolve(address);
                let mut table = table.write();
                // The sources may have changed meanwhile.
                if let Some(entry) = table
                    .entries
                    .get_mut(&address)
                    .filter(|entry| entry.is_resolving)
                {
                    (entry.rack, entry.is_resolving) = (rack, false);
                }
            });
            entry.is_resolving = queued.is_ok();
        }
        entry.rack.clone()
    }

    /// Forgets unused addresses, and has the others looked up again at their next request. `now` is monotonic.
    pub(crate) fn expire(&self, now: Duration) {
        if self.is_enabled.load(Relaxed) && now >= self.table.read().refresh_at {
            let mut table = self.table.write();
            table.refresh_at = now + REFRESH_INTERVAL;
            (table.entries).retain(|_, entry| std::mem::take(&mut entry.is_fresh));
        }
    }

    /// Does not wait for the threads, which a name server may hold.
    pub(crate) fn stop(&self) {
        drop(self.resolvers.stop());
    }
}

impl fmt::Debug for ClientRackCache {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ClientRackCache").finish_non_exhaustive()
    }
}

/// The rack that is the second label of a domain name, as in `VM.ZONE.c.PROJECT.internal`.
pub(super) fn rack_in_name<'a>(
    name: &str,
    mut racks: impl Iterator<Item = &'a Arc<str>>,
) -> Option<Arc<str>> {
    let label = name.split('.').nth(1)?;
    racks.find(|rack| rack.eq_ignore_ascii_case(label)).cloned()
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc;

    use config::ConfigLayers;
    use parking_lot::Mutex;

    use super::*;

    fn sources(ranges: &str) -> ClientRackSources {
        ClientRackSources::read(&ConfigLayers {
            file: Some(&|key| {
                Some(if key.ends_with("ranges") {
                    ranges
                } else {
                    "true"
                })
            }),
            ..ConfigLayers::default()
        })
    }

    /// A cache whose lookups block until the test responds.
    fn cache() -> (ClientRackCache, mpsc::SyncSender<Option<&'static str>>) {
        let (responses, receiver) = mpsc::sync_channel::<Option<&str>>(0);
        let receiver = Mutex::new(receiver);
        let cache = ClientRackCache::new(move |_| receiver.lock().recv().ok()?.map(Arc::from));
        cache.configure(sources("a:10.0.0.0/24"));
        (cache, responses)
    }

    fn rack(cache: &ClientRackCache, address: &str) -> Option<String> {
        cache.with_rack(address.parse().unwrap(), |rack| rack.map(str::to_owned))
    }

    fn wait_for_rack(cache: &ClientRackCache, address: &str, expected: Option<&str>) {
        testkit::eventually(testkit::TIMEOUT, || {
            let rack = rack(cache, address);
            testkit::ok_if(rack.as_deref() == expected, rack)
        });
    }

    #[test]
    fn a_rack_is_unknown_while_the_resolver_hangs_and_after_it_fails() {
        let (cache, responses) = cache();
        assert_eq!(rack(&cache, "10.0.0.1").as_deref(), Some("a"));
        assert_eq!(rack(&cache, "10.0.1.1"), None);
        responses.send(Some("b")).unwrap();
        wait_for_rack(&cache, "10.0.1.1", Some("b"));

        cache.expire(REFRESH_INTERVAL);
        assert_eq!(rack(&cache, "10.0.1.1").as_deref(), Some("b"));
        responses.send(None).unwrap();
        wait_for_rack(&cache, "10.0.1.1", None);
    }

    #[test]
    fn changed_ranges_apply_at_once_and_unused_addresses_are_forgotten() {
        let (cache, _responses) = cache();
        assert_eq!(rack(&cache, "10.0.0.1").as_deref(), Some("a"));
        cache.configure(sources("c:10.0.0.0/8"));
        assert_eq!(rack(&cache, "10.0.0.1").as_deref(), Some("c"));
        cache.expire(REFRESH_INTERVAL);
        cache.expire(REFRESH_INTERVAL * 2);
        assert!(cache.table.read().entries.is_empty());
    }

    #[test]
    fn the_zone_of_a_name_is_its_whole_second_label() {
        let racks = ["c", "europe-west1-b", "europe-west1-c"].map(Arc::from);
        for (name, expected) in [
            ("app.europe-west1-c.c.shop.internal", Some("europe-west1-c")),
            (
                "APP.EUROPE-WEST1-B.c.shop.internal.",
                Some("europe-west1-b"),
            ),
            ("europe-west1-b.example.com", None),
            ("app.europe-west1-bb.c.shop.internal", None),
        ] {
            assert_eq!(rack_in_name(name, racks.iter()).as_deref(), expected);
        }
    }
}
