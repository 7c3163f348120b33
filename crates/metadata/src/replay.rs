//! Applies records to an image. A record that does not fit is an error that names it; replay never panics, and never
//! applies half an entry.

mod access;
mod broker;
mod cluster;
mod convert;
mod derivation;
mod error;
mod quota;
mod remote;
mod token;
mod topic;

use std::collections::HashSet;
use std::sync::Arc;

use crate::{
    Kind, MetadataDelta, MetadataImage, MetadataOffset, MetadataRecord, PartitionRegistration,
};

pub use error::{ReplayError, ReplayErrorKind};

/// Replays one entry of the metadata log, or the records of a snapshot onto an empty image.
///
/// Returns the image after the last record, and what differs from the given one. Deterministic: the
/// same image and the same records give equal results on every node.
///
/// # Errors
/// The first record that does not fit. The given image is never changed.
pub fn replay(
    image: &MetadataImage,
    offset: MetadataOffset,
    records: &[MetadataRecord],
) -> Result<(MetadataImage, MetadataDelta), ReplayError> {
    if offset <= image.offset {
        return Err(ReplayError::not_newer(offset, image.offset));
    }
    let mut next = Replay::of(image);
    next.image.offset = offset;
    next.apply_all(records)
}

/// Replays further records of the entry that the image ends with. The controller uses it to evaluate several requests
/// before it proposes their records as one entry.
///
/// # Errors
/// As [`replay()`].
pub fn replay_more(
    image: &MetadataImage,
    records: &[MetadataRecord],
) -> Result<(MetadataImage, MetadataDelta), ReplayError> {
    Replay::of(image).apply_all(records)
}

/// An image while records are applied to it, and what changed so far.
struct Replay {
    image: MetadataImage,
    delta: MetadataDelta,
    /// The distinct partitions that these records have described.
    registrations: HashSet<Arc<PartitionRegistration>>,
    /// Whether the records begin from nothing, as those of a snapshot do. Their partitions are final.
    is_from_empty: bool,
}

impl Replay {
    fn of(image: &MetadataImage) -> Self {
        Self {
            image: image.clone(),
            delta: MetadataDelta::default(),
            registrations: HashSet::new(),
            is_from_empty: image.offset < 0,
        }
    }

    fn apply_all(
        mut self,
        records: &[MetadataRecord],
    ) -> Result<(MetadataImage, MetadataDelta), ReplayError> {
        for (index, record) in records.iter().enumerate() {
            self.apply(record).map_err(|error_kind| ReplayError {
                offset: self.image.offset,
                index,
                kind: record.kind.as_ref().map_or("unknown", Kind::name),
                error_kind,
            })?;
        }
        Ok((self.image, self.delta))
    }

    fn apply(&mut self, record: &MetadataRecord) -> Result<(), ReplayErrorKind> {
        let kind = record.kind.as_ref().ok_or(ReplayErrorKind::UnknownKind)?;
        let newest = kind.newest_version();
        if record.version > newest {
            let version = record.version;
            return Err(ReplayErrorKind::NewerVersion { version, newest });
        }
        match kind {
            Kind::RegisterBroker(body) => self.on_register_broker(body),
            Kind::BrokerChange(body) => self.on_broker_change(body),
            Kind::UnregisterBroker(body) => self.on_unregister_broker(body),
            Kind::Topic(body) => self.on_topic(body),
            Kind::Partition(body) => self.on_partition(body),
            Kind::PartitionChange(body) => self.on_partition_change(body),
            Kind::RemoveTopic(body) => self.on_remove_topic(body),
            Kind::Config(body) => self.on_config(body),
            Kind::FeatureLevel(body) => self.on_feature_level(body),
            Kind::ProducerIdBlock(body) => self.on_producer_id_block(body),
            Kind::ControllerChange(body) => self.on_controller_change(body),
            Kind::ClusterId(body) => self.on_cluster_id(body),
            Kind::Acl(body) => self.on_acl(body),
            Kind::RemoveAcl(body) => self.on_remove_acl(body),
            Kind::ScramCredential(body) => self.on_scram_credential(body),
            Kind::RemoveScramCredential(body) => self.on_remove_scram_credential(body),
            Kind::Quota(body) => self.on_quota(body),
            Kind::DelegationToken(body) => self.on_delegation_token(body),
            Kind::RemoveDelegationToken(body) => {
                self.on_remove_delegation_token(body);
                Ok(())
            }
            Kind::TieredPartition(body) => self.on_tiered_partition(body),
            Kind::RemoteGeneration(body) => self.on_remote_generation(body),
            Kind::RetainRemoteTopic(body) => self.on_retain_remote_topic(body),
            Kind::DeletedRemoteTopic(body) => self.on_deleted_remote_topic(body),
            Kind::RemoteTopicChange(body) => self.on_remote_topic_change(body),
            Kind::BucketOwnership(body) => {
                self.image.bucket_ownership = Some(Arc::new(body.into()));
                Ok(())
            }
            Kind::ManifestCounts(body) => self.on_manifest_counts(body),
            Kind::Logout(body) => {
                self.image.logouts.insert(body);
                Ok(())
            }
            // Causes and voters are for the history that brokers keep, and are in no image.
            Kind::NoOp(_) | Kind::Cause(_) | Kind::VoterChange(_) | Kind::RejectedCopy(_) => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests;
