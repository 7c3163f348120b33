//! The zones of clients, and the traffic between zones. A zone is a `broker.rack`.

mod client_racks;
mod recent_clients;
mod redirects;
mod traffic;

use std::net::IpAddr;
use std::sync::Arc;

use net::server::ConnectionContext;
use types::Clock;

use crate::metadata_cache::MetadataCache;
use client_racks::ClientRackCache;
use recent_clients::RecentClientNames;
use redirects::InferredRedirects;
use traffic::ZoneTraffic;

pub(crate) use traffic::ZoneRelation;

/// What a broker knows about zones. Any thread may use it.
#[derive(Debug)]
pub(crate) struct ZoneState {
    own_rack: Option<String>,
    pub(crate) client_racks: ClientRackCache,
    pub(crate) redirects: InferredRedirects,
    /// The consumers that read across zones, or may do so, because their library is not redirected.
    pub(crate) not_redirected: RecentClientNames,
    pub(crate) traffic: ZoneTraffic,
}

impl ZoneState {
    pub(crate) fn new(own_rack: Option<String>, metadata_cache: &Arc<MetadataCache>) -> Self {
        let metadata_cache = Arc::clone(metadata_cache);
        let resolve = move |address: IpAddr| {
            let name = dns_lookup::lookup_addr(&address).ok()?;
            let image = metadata_cache.newest();
            let racks = image.brokers().filter_map(|broker| broker.rack.as_ref());
            client_racks::rack_in_name(&name, racks)
        };
        Self {
            own_rack,
            client_racks: ClientRackCache::new(resolve),
            redirects: InferredRedirects::default(),
            not_redirected: RecentClientNames::default(),
            traffic: ZoneTraffic::default(),
        }
    }

    /// A consumer without a rack fetches with a library that is not redirected to an inferred one.
    pub(crate) fn on_fetch_not_redirected(
        &self,
        connection: &ConnectionContext,
        zone: ZoneRelation,
        clock: &dyn Clock,
    ) {
        if self.own_rack.is_some() && zone != ZoneRelation::Same {
            let name = (connection.entry.as_ref()).and_then(|entry| entry.client_name());
            let name = name.unwrap_or_else(|| connection.peer.ip().to_string());
            self.not_redirected.add(name, clock.monotonic());
        }
    }

    /// Where a peer in this rack is, as seen from this broker.
    pub(crate) fn relation_to(&self, rack: Option<&str>) -> ZoneRelation {
        match self.own_rack.as_deref().zip(rack) {
            Some((own, rack)) if own == rack => ZoneRelation::Same,
            Some(_) => ZoneRelation::Other,
            None => ZoneRelation::Unknown,
        }
    }

    /// The same for a client that names no rack.
    pub(crate) fn relation_to_client(&self, address: IpAddr) -> ZoneRelation {
        (self.client_racks).with_rack(address, |rack| self.relation_to(rack))
    }
}
