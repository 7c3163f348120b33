//! Names the current leader and its address in an error response (KIP-951), so that the client can
//! retry without a `Metadata` request.

use metadata::MetadataImage;
use security::acl::Authorizer;
use types::{LeaderEpoch, NodeId, PartitionIndex};

use super::lookup::TopicRef;
use super::view::{AdvertisedAddress, ListenerMetadataView};
use crate::metadata_cache::MetadataCache;

/// A partition's current leader and leader epoch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct CurrentLeaderHint {
    pub(super) leader: NodeId,
    pub(super) leader_epoch: LeaderEpoch,
}

/// Collects the leaders that one response names.
#[derive(Debug)]
pub(super) struct ResponseLeaderHints<'a> {
    view: ListenerMetadataView<'a>,
    metadata_cache: &'a MetadataCache,
    /// Leaders that were named, each once, with their addresses.
    named: Vec<(NodeId, Option<AdvertisedAddress>)>,
}

impl<'a> ResponseLeaderHints<'a> {
    /// `image` is the request's metadata image. Hints may come from a newer one.
    pub(super) const fn new(
        metadata_cache: &'a MetadataCache,
        image: &'a MetadataImage,
        listener: &'a str,
    ) -> Self {
        Self {
            metadata_cache,
            view: ListenerMetadataView {
                image,
                listener,
                authorizer: Authorizer::OPEN,
            },
            named: Vec::new(),
        }
    }

    /// The request's view of the metadata.
    pub(super) const fn view(&self) -> ListenerMetadataView<'a> {
        self.view
    }

    /// The partition's current leader, after the local replica has rejected the client.
    pub(super) fn leader_of(
        &mut self,
        topic: TopicRef<'_>,
        index: PartitionIndex,
    ) -> Option<CurrentLeaderHint> {
        let image = self.metadata_cache.coming();
        let registration = topic.registration(&image, index)?;
        let leader = registration.leader?;
        if !self.named.iter().any(|(named, _)| *named == leader) {
            let view = ListenerMetadataView {
                image: &image,
                ..self.view
            };
            let address = image.broker(leader).and_then(|it| view.address(it));
            self.named.push((leader, address));
        }
        Some(CurrentLeaderHint {
            leader,
            leader_epoch: registration.leader_epoch,
        })
    }

    /// The addresses of all leaders that were named.
    pub(super) fn endpoints(&self) -> impl Iterator<Item = (NodeId, AdvertisedAddress)> {
        let named = self.named.iter();
        named.filter_map(|(leader, address)| Some((*leader, address.clone()?)))
    }
}
