//! The store of a controller that takes over from one of Apache Kafka.
//!
//! Each controller has a copy of Kafka's metadata log, and none can tell alone whether its copy is complete: it may have
//! died long before the others. Raft's election tells. So every voter begins with its own copy as an entry that is not
//! committed, under an id that is ordered as the ends of Kafka's logs are. The winner's log is at least as long as those
//! of a majority, so it has all that Kafka has committed, and the others replace their entries with its.
//!
//! ```text
//! index        BEGIN              BEGIN + 1                          BEGIN + 2
//!              snapshot, empty    all of the metadata                the voters
//! leader id    the same for all   (Kafka's last epoch, Kafka's end offset and a checksum)
//! ```

use std::collections::BTreeMap;
use std::path::Path;

use bytes::Bytes;
use metadata::MetadataImage;
use openraft::CommittedLeaderId;
use storage::disk::Disk;

use super::durable::{FileStore, OpenStoreError, RecoveredStore, VoterIdentity};
use super::raft_types::{
    Entry, EntryPayload, LogId, Membership, ProposedRecords, StoredMembership, Vote, VoterNode,
    raft_id,
};
use super::state_machine::stored_snapshot;

const OFFSET_BITS: u32 = MetadataImage::ADOPTED_OFFSET.ilog2();
/// Beyond the offsets of Kafka's log: those are the epochs of its brokers, which go on growing.
pub(crate) const BEGIN: u64 = 1 << OFFSET_BITS;

/// A copy of Kafka's metadata.
#[derive(Debug)]
pub(crate) struct InheritedMetadata {
    /// One encoded record batch.
    pub(crate) records: Bytes,
    pub(crate) voters: BTreeMap<u64, VoterNode>,
    /// The leader epoch at the end of Kafka's log.
    pub(crate) epoch: u64,
    /// Where that log ends, below [`BEGIN`].
    pub(crate) end_offset: u64,
}

/// Makes the store. There must not be one yet. `term` has to be above the epochs of all copies, so that no entry of a copy
/// can win over one that was committed since. Durable on return, as a whole or not at all.
pub(crate) fn inherit(
    disk: &dyn Disk,
    dir: &Path,
    identity: &VoterIdentity,
    copy: InheritedMetadata,
    term: u64,
) -> Result<(), OpenStoreError> {
    let contents = contents(raft_id(identity.node_id), copy, term);
    FileStore::format_with(disk, dir, identity, &contents)
}

fn contents(own: u64, copy: InheritedMetadata, term: u64) -> RecoveredStore {
    // Entries of one id must be equal, and the nodes' own files have a say in them.
    let voters = format!("{:?}", copy.voters);
    let checksum = types::crc32c_append(types::crc32c(&copy.records), voters.as_bytes());
    let rank = copy.end_offset << (u64::BITS - OFFSET_BITS) | u64::from(checksum >> 8);
    let leader = CommittedLeaderId::new(copy.epoch + 1, rank);
    let membership = Membership::new(vec![copy.voters.keys().copied().collect()], copy.voters);
    let begin = Some(LogId::new(CommittedLeaderId::new(0, 0), BEGIN));
    let stored = StoredMembership::new(begin, membership.clone());
    let entry = |index, payload| Entry {
        log_id: LogId::new(leader, index),
        payload,
    };
    let decision = ProposedRecords {
        index: BEGIN + 1,
        term: leader.term,
        records: copy.records,
    };
    RecoveredStore {
        vote: Some(Vote::new(term.max(leader.term + 1), own)),
        rolled_back_from: None,
        committed: begin,
        purged: begin,
        entries: vec![
            entry(BEGIN + 1, EntryPayload::Normal(decision)),
            entry(BEGIN + 2, EntryPayload::Membership(membership)),
        ],
        snapshot: Some(stored_snapshot(&MetadataImage::empty(), begin, stored)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn last(epoch: u64, end_offset: u64, records: &'static str) -> Option<LogId> {
        let copy = InheritedMetadata {
            records: records.into(),
            voters: BTreeMap::from([(1, VoterNode::default())]),
            epoch,
            end_offset,
        };
        contents(1, copy, 99).last_log_id()
    }

    #[test]
    fn copies_are_ordered_as_kafkas_logs_and_have_one_id_only_if_they_are_equal() {
        for (one, other) in [("a", "b"), ("b", "a")] {
            assert!(last(3, 10, one) < last(3, 11, other));
            assert!(last(3, BEGIN - 1, one) < last(4, 0, other));
            assert_ne!(last(3, 10, one), last(3, 10, other));
        }
        assert_eq!(last(3, 10, "a"), last(3, 10, "a"));
    }
}
