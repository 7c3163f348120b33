//! One of Kafka's log directories: what it has besides the logs, and the changes that a first start needs.

use std::collections::BTreeMap;
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use protocol::records::BatchError;
use types::{Offset, TopicPartition};

use super::rewrite::{SEGMENT_BYTES_MAX, rewrite};
use super::survey::LogSurvey;
use crate::disk::Disk;
use crate::files::names::{self, LogFileKind};
use crate::files::{SMALL_FILE_BYTES_MAX, boot_id, checkpoint, clean_shutdown, meta_properties};
use crate::log::EPOCHS_FILE;
use crate::manifest;
use crate::{Error, MetaProperties};

const RECOVERY_POINTS: &str = "recovery-point-offset-checkpoint";
pub(super) const LOG_STARTS: &str = "log-start-offset-checkpoint";

/// How Kafka's last run ended, which determines the damage that its logs may have.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum KafkaShutdown {
    /// Kafka closed its logs.
    Clean {
        /// The broker epoch of that run. Kafka before 3.7 does not record it.
        broker_epoch: Option<i64>,
    },
    /// Only the process died, so everything that it wrote is intact.
    Killed,
    /// The machine went down, so unsynced writes may be lost.
    MachineDown,
}

impl KafkaShutdown {
    /// Whether it can leave this behind the last whole batch of a log.
    pub(super) const fn explains(self, damage: &BatchError) -> bool {
        match self {
            Self::Clean { .. } => false,
            // Half a write, or the zeros of `log.preallocate`.
            Self::Killed => matches!(
                damage,
                BatchError::Incomplete { .. } | BatchError::Length { batch_length: 0 }
            ),
            Self::MachineDown => !matches!(damage, BatchError::DecompressedTooLarge { .. }),
        }
    }
}

/// A log directory as Kafka has left it.
#[derive(Debug)]
pub struct KafkaDir {
    disk: Arc<dyn Disk>,
    /// Where it is.
    pub path: PathBuf,
    /// How Kafka has ended.
    pub ending: KafkaShutdown,
    /// The names of its folders.
    pub folders: Vec<String>,
    /// How far each log was durable.
    pub recovery_points: BTreeMap<TopicPartition, Offset>,
    /// Where logs begin, unless that is where their first segment does.
    pub log_start_offsets: BTreeMap<TopicPartition, Offset>,
}

impl KafkaDir {
    /// Reads its checkpoints, and changes nothing. `crash` is how Kafka has ended if it has not closed the directory.
    ///
    /// # Errors
    /// The disk's, or [`Error::Corrupt`] for a checkpoint.
    pub fn read(disk: &Arc<dyn Disk>, path: &Path, crash: KafkaShutdown) -> Result<Self, Error> {
        let entries = disk.list(path).map_err(|e| Error::io(path, e))?;
        let folders = entries.into_iter().filter(|it| it.is_dir);
        let marker = read(&**disk, &path.join(clean_shutdown::NAME))?;
        Ok(Self {
            disk: Arc::clone(disk),
            path: path.to_owned(),
            ending: marker.map_or(crash, |text| KafkaShutdown::Clean {
                broker_epoch: clean_shutdown::parse(&text).filter(|epoch| *epoch >= 0),
            }),
            folders: folders.map(|it| it.name).collect(),
            recovery_points: read_offsets(&**disk, &path.join(RECOVERY_POINTS))?,
            log_start_offsets: read_offsets(&**disk, &path.join(LOG_STARTS))?,
        })
    }

    /// Makes the logs such that a start reads all of them, and tells the cluster the truth about what they may have lost.
    /// `broker_epoch` is for a clean shutdown that does not name its own. `progress` gets the bytes that are converted.
    ///
    /// The caller has the directory's lock, and had it during the surveys. Durable on return.
    ///
    /// # Errors
    /// The disk's. No record is lost then, and all can be repeated from the surveys on.
    pub fn prepare(
        &self,
        logs: &[(TopicPartition, LogSurvey)],
        broker_epoch: i64,
        progress: &dyn Fn(u64),
    ) -> Result<(), Error> {
        self.prepare_with(logs, broker_epoch, SEGMENT_BYTES_MAX, progress)
    }

    pub(super) fn prepare_with(
        &self,
        logs: &[(TopicPartition, LogSurvey)],
        broker_epoch: i64,
        segment_bytes_max: u64,
        progress: &dyn Fn(u64),
    ) -> Result<(), Error> {
        // Kafka has changed the logs since Raudal last ran here. The checkpoints are written below, and sync the removal.
        let manifest = self.path.join(manifest::NAME);
        self.disk
            .remove(&manifest)
            .map_err(|e| Error::io(&manifest, e))?;
        let mut recovery_points = self.recovery_points.clone();
        for (partition, log) in logs {
            let recovery_point = recovery_points.insert(partition.clone(), log.end_offset);
            let settled = self.settle(log, recovery_point.unwrap_or(0));
            settled.map_err(|e| Error::io(&log.path, e))?;
            for segment in log.segments.iter().filter(|it| it.has_old) {
                rewrite(&*self.disk, &log.path, segment, segment_bytes_max, progress)?;
            }
        }
        let noted = self.note_ending(&recovery_points, broker_epoch);
        noted.map_err(|e| Error::io(&self.path, e))
    }

    /// Makes all of the log durable, cuts its torn tail, and removes the caches that are wrong or are about to be. A start
    /// makes them anew.
    fn settle(&self, log: &LogSurvey, recovery_point: Offset) -> io::Result<()> {
        let is_clean = matches!(self.ending, KafkaShutdown::Clean { .. });
        let has_old = log.old_segments().next().is_some();
        if is_clean && !has_old {
            return Ok(());
        }
        for (i, segment) in log.segments.iter().enumerate() {
            let path = |kind| names::path(&log.path, segment.base_offset, kind);
            let next = log.segments.get(i + 1);
            let is_durable = is_clean || next.is_some_and(|it| it.base_offset <= recovery_point);
            if !is_durable {
                let file = self.disk.open(&path(LogFileKind::Log))?;
                if next.is_none() && log.torn_bytes > 0 {
                    file.set_len(segment.whole_bytes)?;
                }
                file.sync()?;
            }
            if !is_durable || segment.has_old {
                self.disk.remove(&path(LogFileKind::OffsetIndex))?;
                self.disk.remove(&path(LogFileKind::TimeIndex))?;
            }
        }
        if has_old {
            self.disk.remove(&log.path.join(EPOCHS_FILE))?;
        }
        self.disk.sync_dir(&log.path)
    }

    fn note_ending(
        &self,
        recovery_points: &BTreeMap<TopicPartition, Offset>,
        broker_epoch: i64,
    ) -> io::Result<()> {
        let write = |name, text: &[u8]| self.disk.replace(&self.path.join(name), text, true);
        // The names of new logs.
        self.disk.sync_dir(&self.path)?;
        let lines = recovery_points.iter().map(|(tp, offset)| (tp, *offset));
        write(RECOVERY_POINTS, &checkpoint::format_offsets(lines))?;
        match (self.ending, self.disk.boot_id()) {
            (KafkaShutdown::Clean { broker_epoch: None }, _) => {
                write(clean_shutdown::NAME, &clean_shutdown::format(broker_epoch))
            }
            (KafkaShutdown::Killed, Some(boot)) => write(boot_id::NAME, boot.as_bytes()),
            _ => {
                self.disk.remove(&self.path.join(boot_id::NAME))?;
                self.disk.sync_dir(&self.path)
            }
        }
    }
}

/// Makes the next start treat the directory as after a power loss, so that its replicas do not count as complete. Durable
/// on return.
///
/// # Errors
/// The disk's.
pub fn mark_unclean(disk: &dyn Disk, path: &Path) -> io::Result<()> {
    disk.remove(&path.join(clean_shutdown::NAME))?;
    disk.remove(&path.join(boot_id::NAME))?;
    disk.sync_dir(path)
}

/// The directory's identity if it was formatted for `ZooKeeper`, which a start does not read. `None` for any other file, and
/// for one that cannot be read.
#[must_use]
pub fn identity_of_version_0(disk: &dyn Disk, path: &Path) -> Option<MetaProperties> {
    let text = read(disk, &path.join(meta_properties::NAME)).ok()??;
    MetaProperties::parse_version_0(&text).ok()
}

pub(super) fn read(disk: &dyn Disk, path: &Path) -> Result<Option<Vec<u8>>, Error> {
    match disk.read(path, SMALL_FILE_BYTES_MAX) {
        Ok(text) => Ok(Some(text)),
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        Err(error) => Err(Error::io(path, error)),
    }
}

pub(super) fn read_offsets(
    disk: &dyn Disk,
    path: &Path,
) -> Result<BTreeMap<TopicPartition, Offset>, Error> {
    let Some(text) = read(disk, path)? else {
        return Ok(BTreeMap::new());
    };
    let lines = checkpoint::parse_offsets(&text).map_err(|error| Error::Corrupt {
        path: path.to_owned(),
        position: 0,
        offset: -1,
        reason: error.to_string(),
    })?;
    Ok(lines.into_iter().collect())
}
