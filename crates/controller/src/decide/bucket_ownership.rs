//! Commits the cluster's claim on its bucket, and the bucket of each broker (ADR 33).

use metadata::{
    BrokerBucket, BucketClaim, BucketOwnership, MetadataImage, MetadataRecord, RemoteGeneration, v1,
};
use types::{NodeId, TimestampMs};

use super::RemoteStorageError;

/// Records what a broker has announced; `None` if that is known already.
///
/// # Errors
/// The cluster has no generation, or its level has no ownership.
pub fn announce_bucket(
    image: &MetadataImage,
    broker: NodeId,
    announced: BrokerBucket,
) -> Result<Option<MetadataRecord>, RemoteStorageError> {
    let mut next = ownership(image)?;
    next.brokers.retain(|id, _| image.broker(*id).is_some());
    next.brokers.insert(broker, announced);
    Ok(record(image, &next))
}

/// Commits the next claim; `None` if it is the committed one.
///
/// # Errors
/// It does not follow the committed claim, or is meant for another generation.
pub fn claim_bucket(
    image: &MetadataImage,
    generation: i64,
    claim: &BucketClaim,
) -> Result<Option<MetadataRecord>, RemoteStorageError> {
    let mut next = ownership(image)?;
    if next.generation != generation {
        return Err(RemoteStorageError::OtherGeneration(generation));
    }
    let former = next.claim.replace(claim.clone());
    let sequence = former.as_ref().map_or(0, |former| former.marker.sequence);
    if former != next.claim && sequence.checked_add(1) != Some(claim.marker.sequence) {
        return Err(RemoteStorageError::StaleClaim);
    }
    Ok(record(image, &next))
}

/// Begins a generation that owns all earlier ones. Its objects have new names, so no other history of the cluster can have
/// written them. `None` if the cluster has left `former` already.
///
/// # Errors
/// `former` was never the cluster's generation, or the level has no ownership.
pub fn renew_generation(
    image: &MetadataImage,
    former: i64,
    now_ms: TimestampMs,
) -> Result<Option<MetadataRecord>, RemoteStorageError> {
    let generation = generation(image)?;
    if generation.ancestors.last() == Some(&former) {
        return Ok(None);
    }
    if generation.current != former {
        return Err(RemoteStorageError::OtherGeneration(former));
    }
    let next = v1::RemoteGeneration {
        current: now_ms.max(former.saturating_add(1)),
        ancestors: [&generation.ancestors[..], &[former]].concat(),
        owns_ancestors: true,
        accepts_data_loss: false,
    };
    Ok(Some(next.into()))
}

fn generation(image: &MetadataImage) -> Result<&RemoteGeneration, RemoteStorageError> {
    image
        .remote_generation()
        .ok_or(RemoteStorageError::NoOwnership)
}

fn ownership(image: &MetadataImage) -> Result<BucketOwnership, RemoteStorageError> {
    Ok(BucketOwnership {
        generation: generation(image)?.current,
        ..image.bucket_ownership().cloned().unwrap_or_default()
    })
}

fn record(image: &MetadataImage, next: &BucketOwnership) -> Option<MetadataRecord> {
    (image.bucket_ownership() != Some(next)).then(|| v1::BucketOwnership::from(next).into())
}

#[cfg(test)]
mod tests {
    use metadata::OwnerMarker;

    use super::*;
    use crate::decide::testing::Cluster;

    fn cluster() -> Cluster {
        let mut cluster = Cluster::of(3);
        let created = crate::decide::create_remote_generation(&cluster.image, 7);
        cluster.commit(created.as_slice());
        cluster
    }

    fn announce(cluster: &mut Cluster, id: i32, url: &str) {
        let announced = BrokerBucket {
            epoch: cluster.epoch(NodeId(id)),
            url: Some(url.to_owned()),
            address: format!("host{id}:9092"),
        };
        let record = announce_bucket(&cluster.image, NodeId(id), announced).unwrap();
        cluster.commit(record.as_slice());
    }

    fn claim(sequence: u64, nonce: u64, url: &str) -> BucketClaim {
        BucketClaim {
            marker: OwnerMarker {
                sequence,
                at_ms: 0,
                nonce,
            },
            url: url.to_owned(),
            addresses: Vec::new(),
        }
    }

    #[test]
    fn a_claim_follows_the_committed_one_and_ends_with_its_generation() {
        let mut cluster = cluster();
        let first = claim_bucket(&cluster.image, 7, &claim(1, 1, "a")).unwrap();
        cluster.commit(first.as_slice());
        cluster.check_snapshot();
        assert_eq!(claim_bucket(&cluster.image, 7, &claim(1, 1, "a")), Ok(None));
        for stale in [claim(1, 2, "a"), claim(3, 2, "a")] {
            let result = claim_bucket(&cluster.image, 7, &stale);
            assert_eq!(result, Err(RemoteStorageError::StaleClaim));
        }

        let renewed = renew_generation(&cluster.image, 7, 5).unwrap();
        cluster.commit(renewed.as_slice());
        assert_eq!(renew_generation(&cluster.image, 7, 9), Ok(None));
        assert_eq!(cluster.image.remote_generation().unwrap().current, 8);
        assert_eq!(cluster.image.bucket_claim(), None);
        let late = claim_bucket(&cluster.image, 7, &claim(2, 2, "a"));
        assert_eq!(late, Err(RemoteStorageError::OtherGeneration(7)));
    }

    #[test]
    fn the_clusters_bucket_is_that_of_most_brokers_or_else_the_claimed_one() {
        let mut cluster = cluster();
        announce(&mut cluster, 1, "typo");
        announce(&mut cluster, 2, "right");
        assert_eq!(cluster.image.cluster_bucket(), Some(("typo", NodeId(1))));
        let claimed = claim_bucket(&cluster.image, 7, &claim(1, 1, "right")).unwrap();
        cluster.commit(claimed.as_slice());
        assert_eq!(cluster.image.cluster_bucket(), Some(("right", NodeId(2))));
        announce(&mut cluster, 2, "moved");
        announce(&mut cluster, 3, "moved");
        assert_eq!(cluster.image.cluster_bucket(), Some(("moved", NodeId(2))));

        let mut at_home = claim(2, 1, "moved");
        at_home.addresses.push("host3:9092".to_owned());
        let claimed = claim_bucket(&cluster.image, 7, &at_home).unwrap();
        cluster.commit(claimed.as_slice());
        assert_eq!(cluster.image.cluster_bucket(), Some(("moved", NodeId(3))));
    }
}
