//! Which bucket the cluster owns, and which one each broker has (ADR 33).

use std::cmp::Reverse;
use std::collections::BTreeMap;

use types::{BrokerEpoch, NodeId, TimestampMs};

use crate::{MetadataImage, v1};

/// The name of an empty object with which a cluster marks a generation as its own.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct OwnerMarker {
    /// 1 for the first marker of a generation, and one more for each later one.
    pub sequence: u64,
    /// When it was drawn, by the cluster time.
    pub at_ms: TimestampMs,
    /// A random number, in which a copy of the cluster differs from the original.
    pub nonce: u64,
}

/// The newest marker. It is committed first, and then written to the bucket.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BucketClaim {
    /// The marker.
    pub marker: OwnerMarker,
    /// The bucket of the broker that drew it.
    pub url: String,
    /// The addresses that the brokers had then.
    pub addresses: Vec<String>,
}

/// What one process of a broker has announced of its configuration.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BrokerBucket {
    /// The epoch of the process.
    pub epoch: BrokerEpoch,
    /// Its `raudal.remote.url`.
    pub url: Option<String>,
    /// Its first advertised listener.
    pub address: String,
}

/// The cluster's ownership of one generation in the bucket.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct BucketOwnership {
    /// The generation. A restore begins a new one, for which this record does not count.
    pub generation: i64,
    /// `None` until a broker has found the bucket to be this cluster's.
    pub claim: Option<BucketClaim>,
    /// The last announcement of each broker.
    pub brokers: BTreeMap<NodeId, BrokerBucket>,
}

impl MetadataImage {
    /// The ownership of the current generation.
    #[must_use]
    pub fn bucket_ownership(&self) -> Option<&BucketOwnership> {
        let current = self.remote_generation()?.current;
        let ownership = self.bucket_ownership.as_deref();
        ownership.filter(|ownership| ownership.generation == current)
    }

    /// The claim on the current generation.
    #[must_use]
    pub fn bucket_claim(&self) -> Option<&BucketClaim> {
        self.bucket_ownership()?.claim.as_ref()
    }

    /// What the broker's current process has announced.
    #[must_use]
    pub fn broker_bucket(&self, id: NodeId) -> Option<&BrokerBucket> {
        let epoch = self.broker(id)?.epoch;
        let announced = self.bucket_ownership()?.brokers.get(&id);
        announced.filter(|announced| announced.epoch == epoch)
    }

    /// The live brokers in order, each with what it has announced.
    pub fn live_broker_buckets(&self) -> impl Iterator<Item = (NodeId, Option<&BrokerBucket>)> {
        let live = self.brokers().filter(|broker| broker.is_live());
        live.map(|broker| (broker.id, self.broker_bucket(broker.id)))
    }

    /// Whether the broker's current process has one of the addresses that the last marker was drawn with.
    #[must_use]
    pub fn is_at_claimed_address(&self, id: NodeId) -> bool {
        let both = self.bucket_claim().zip(self.broker_bucket(id));
        both.is_some_and(|(claim, announced)| claim.addresses.contains(&announced.address))
    }

    /// The URL that most live brokers have; in a tie, the claimed one. With it comes the lowest ID among those brokers,
    /// preferably of one at a claimed address.
    #[must_use]
    pub fn cluster_bucket(&self) -> Option<(&str, NodeId)> {
        let mut votes: BTreeMap<&str, Vec<NodeId>> = BTreeMap::new();
        for (id, announced) in self.live_broker_buckets() {
            if let Some(url) = announced.and_then(|announced| announced.url.as_deref()) {
                votes.entry(url).or_default().push(id);
            }
        }
        let claimed = self.bucket_claim().map(|claim| &*claim.url);
        let (url, ids) = votes.into_iter().max_by_key(|(url, ids)| {
            (
                ids.len(),
                claimed == Some(*url),
                Reverse(ids.first().copied()),
            )
        })?;
        let first = ids
            .into_iter()
            .min_by_key(|id| !self.is_at_claimed_address(*id))?;
        Some((url, first))
    }
}

impl From<&BucketClaim> for v1::bucket_ownership::Claim {
    fn from(claim: &BucketClaim) -> Self {
        Self {
            sequence: claim.marker.sequence,
            at_ms: claim.marker.at_ms,
            nonce: claim.marker.nonce,
            url: claim.url.clone(),
            addresses: claim.addresses.clone(),
        }
    }
}

impl From<&v1::bucket_ownership::Claim> for BucketClaim {
    fn from(claim: &v1::bucket_ownership::Claim) -> Self {
        Self {
            marker: OwnerMarker {
                sequence: claim.sequence,
                at_ms: claim.at_ms,
                nonce: claim.nonce,
            },
            url: claim.url.clone(),
            addresses: claim.addresses.clone(),
        }
    }
}

impl From<&BucketOwnership> for v1::BucketOwnership {
    fn from(ownership: &BucketOwnership) -> Self {
        let brokers = ownership.brokers.iter();
        let brokers = brokers.map(|(id, announced)| v1::bucket_ownership::Broker {
            id: id.0,
            epoch: announced.epoch.0,
            url: announced.url.clone(),
            address: announced.address.clone(),
        });
        Self {
            generation: ownership.generation,
            claim: ownership.claim.as_ref().map(Into::into),
            brokers: brokers.collect(),
        }
    }
}

impl From<&v1::BucketOwnership> for BucketOwnership {
    fn from(record: &v1::BucketOwnership) -> Self {
        let brokers = record.brokers.iter().map(|broker| {
            let announced = BrokerBucket {
                epoch: BrokerEpoch(broker.epoch),
                url: broker.url.clone(),
                address: broker.address.clone(),
            };
            (NodeId(broker.id), announced)
        });
        Self {
            generation: record.generation,
            claim: record.claim.as_ref().map(Into::into),
            brokers: brokers.collect(),
        }
    }
}
