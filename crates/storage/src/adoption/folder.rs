//! Reads what a partition's folder says about its log, without opening or changing the log.

use std::ops::Range;
use std::path::Path;
use std::sync::Arc;

use types::{LeaderEpoch, Offset, TopicId, TopicPartition};

use super::directory::{LOG_STARTS, read, read_offsets};
use crate::Error;
use crate::disk::Disk;
use crate::files::checkpoint;
use crate::log::{EPOCHS_FILE, read_topic_id};
use crate::manifest::{self, Manifest};

const KNOWN_SEGMENTS: &str = "known-segments";

/// The folder of a log that no broker has open. It may have been set aside, or copied elsewhere.
#[derive(Debug, Default)]
pub struct UnopenedLog {
    /// The partition in the folder's name.
    pub partition: Option<TopicPartition>,
    /// Whether the folder has `partition.metadata`, unlike one into which only segment files were copied.
    pub has_topic_id: bool,
    /// The log start offset in the checkpoint of the log directory.
    checkpointed_start: Offset,
    /// The first offset in `leader-epoch-checkpoint`, which is read only if no checkpoint covers the folder.
    first_epoch_start: Offset,
    /// The base offsets in the manifest, or in `known-segments` if the folder has that file.
    known_bases: Vec<Offset>,
    /// The ranges that are recorded there as missing.
    known_gaps: Vec<Range<Offset>>,
}

impl UnopenedLog {
    /// The partition of a folder that Kafka or Raudal has renamed to `…-delete` or `…-stray`. Both shorten a topic name
    /// that leaves no room for the suffix.
    #[must_use]
    pub fn set_aside_partition(folder_name: &str) -> Option<TopicPartition> {
        let rest = folder_name.strip_suffix("-delete");
        let rest = rest.or_else(|| folder_name.strip_suffix("-stray"))?;
        TopicPartition::from_dir_name(rest)
            .or_else(|| TopicPartition::from_dir_name(rest.rsplit_once('.')?.0))
    }

    /// The id in the folder's `partition.metadata`.
    ///
    /// # Errors
    /// The disk's, or [`Error::Corrupt`].
    pub fn topic_id(disk: &Arc<dyn Disk>, folder: &Path) -> Result<Option<TopicId>, Error> {
        read_topic_id(disk, folder)
    }

    /// Reads the small files of the folder. Files that are missing say nothing.
    ///
    /// # Errors
    /// The disk's, or [`Error::Corrupt`] for the checkpoint of the log start offsets.
    pub fn read(disk: &Arc<dyn Disk>, folder: &Path) -> Result<Self, Error> {
        let name = folder.file_name().unwrap_or_default().to_string_lossy();
        let in_use = TopicPartition::from_dir_name(&name);
        let known = read(&**disk, &folder.join(KNOWN_SEGMENTS))?.unwrap_or_default();
        let known = checkpoint::parse_segments(&known).unwrap_or_default();
        let bases = known.iter().filter(|(_, end)| end.is_none());
        let gaps = known.iter().filter_map(|(from, end)| Some(*from..(*end)?));
        let mut log = Self {
            partition: in_use.clone().or_else(|| Self::set_aside_partition(&name)),
            has_topic_id: matches!(read_topic_id(disk, folder), Ok(Some(_))),
            known_bases: bases.map(|(base, _)| *base).collect(),
            known_gaps: gaps.collect(),
            ..Self::default()
        };
        if let Some(partition) = in_use.as_ref().filter(|_| known.is_empty()) {
            let path = folder.with_file_name(manifest::NAME);
            let (manifest, _) =
                Manifest::open(disk, path.clone()).map_err(|e| Error::io(&path, e))?;
            let recorded = manifest.log(partition).unwrap_or_default();
            log.known_bases = recorded.segments.iter().map(|it| it.base_offset).collect();
            log.known_gaps = recorded.lost.as_slice().to_vec();
        }
        let starts = folder.with_file_name(LOG_STARTS);
        if let Some(partition) = &in_use
            && disk.exists(&starts).map_err(|e| Error::io(&starts, e))?
        {
            let starts = read_offsets(&**disk, &starts)?;
            log.checkpointed_start = starts.get(partition).copied().unwrap_or(0);
        } else {
            // The checkpoint forgets a log that is set aside, but deleting records also trims the leader epochs.
            let epochs = read(&**disk, &folder.join(EPOCHS_FILE))?.unwrap_or_default();
            let epochs = checkpoint::parse_epochs(&epochs).unwrap_or_default();
            log.first_epoch_start = epochs.first().map_or(0, |(_, start)| *start);
        }
        Ok(log)
    }

    /// The offset below which the records of a batch with this leader epoch were deleted. Batches that were converted
    /// from the formats v0 and v1 have no epoch, so the file of the leader epochs says nothing about them.
    #[must_use]
    pub fn log_start_offset(&self, leader_epoch: LeaderEpoch) -> Offset {
        if leader_epoch.is_known() {
            self.checkpointed_start.max(self.first_epoch_start)
        } else {
            self.checkpointed_start
        }
    }

    /// The first offset of undeleted records that are known to be missing: before the segment with
    /// `first_base`, after the one with `last_base`, or in a gap that the broker has noted.
    #[must_use]
    pub fn first_missing(&self, first_base: Offset, last_base: Offset) -> Option<Offset> {
        let start = self.log_start_offset(LeaderEpoch(0));
        let is_outside =
            |base: &Offset| (*base < first_base && start < first_base) || *base > last_base;
        let outside = self.known_bases.iter().copied().filter(is_outside);
        let gaps = self.known_gaps.iter().filter(|gap| gap.end > start);
        outside
            .chain(gaps.map(|gap| gap.start))
            .min()
            .map(|offset| offset.max(start))
    }

    /// Whether the log had a segment between these two base offsets.
    #[must_use]
    pub fn had_segment_between(&self, base: Offset, next_base: Offset) -> bool {
        let is_between = |known: &Offset| base < *known && *known < next_base;
        self.known_bases.iter().any(is_between)
    }
}
