//! Creates a cluster from the metadata of Apache Kafka.

use config::server::ServerConfig;
use metadata::MetadataImage;
use storage::disk::RealDisk;
use types::{DirectoryId, LeaderEpoch, Offset, TimestampMs};

use crate::controller::store_dir;
use crate::initial_voters::{InitialVoter, controller_address};
use crate::quorum::adoption::{BEGIN, InheritedMetadata, inherit};
use crate::quorum::{VoterIdentity, VoterNode};
use crate::{Controller, Error};

/// The metadata become one entry, which has to fit into a message between voters. That is room for half a million
/// partitions.
const RECORDS_BYTES_MAX: usize = 64 << 20;

/// A controller's copy of Kafka's metadata, ready to be stored.
#[derive(Debug)]
pub struct AdoptedMetadata(InheritedMetadata);

impl AdoptedMetadata {
    /// `image` is what Kafka's log adds up to, and `end` the leader epoch and the offset at which that log ends.
    ///
    /// # Errors
    /// The metadata or the log are too large.
    pub fn new(
        config: &ServerConfig,
        image: &MetadataImage,
        voters: &[InitialVoter],
        end: (LeaderEpoch, Offset),
    ) -> Result<Self, Error> {
        let records = rpc::batch::encode(metadata::snapshot_records(image));
        if records.len() > RECORDS_BYTES_MAX {
            let size = records.len();
            let reason = format!(
                "the metadata take {size} bytes, more than the limit of {RECORDS_BYTES_MAX}"
            );
            return Err(Error::Quorum(reason));
        }
        let (LeaderEpoch(epoch), offset) = end;
        let end_offset = u64::try_from(offset).ok().filter(|it| *it < BEGIN);
        let (Ok(epoch), Some(end_offset)) = (u64::try_from(epoch), end_offset) else {
            let reason = format!("Kafka's metadata log ends at offset {offset} of epoch {epoch}");
            return Err(Error::Quorum(reason));
        };
        let voters = voters.iter().filter_map(|voter| {
            let node = VoterNode {
                address: controller_address(config, &voter.address),
                directory_id: voter.directory_id,
            };
            Some((u64::try_from(voter.node_id.0).ok()?, node))
        });
        Ok(Self(InheritedMetadata {
            records,
            voters: voters.collect(),
            epoch,
            end_offset,
        }))
    }
}

impl Controller {
    /// Makes the store with which this voter offers its copy of Kafka's metadata to the others. Their first election
    /// chooses a complete one. Blocks. Durable on return, or nothing is there.
    ///
    /// # Errors
    /// There is a store, or the disk fails.
    pub fn adopt(
        config: &ServerConfig,
        directory_id: DirectoryId,
        adopted: AdoptedMetadata,
        now_ms: TimestampMs,
    ) -> Result<(), Error> {
        let dir = store_dir(config);
        let identity = VoterIdentity {
            node_id: config.node_id,
            directory_id,
        };
        // Kafka's epochs count elections, which are far rarer than seconds. A restore counts on the same clock.
        let term = u64::try_from(now_ms / 1000).unwrap_or(0);
        inherit(&RealDisk, &dir, &identity, adopted.0, term)
            .map_err(|error| Error::from_quorum(error.into(), dir))
    }
}
