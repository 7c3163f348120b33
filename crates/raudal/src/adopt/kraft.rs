//! Reads Kafka's metadata log: its newest snapshot, and the records after that.
//!
//! All records are applied, including those that Kafka may not have committed. The first election
//! decides which copy prevails.

use std::path::Path;

use protocol::Message;
use protocol::data::kraft_voters::VotersRecord;
use protocol::records::{Batch, CompressionLevels, ControlRecord};
use protocol::wire::Reader;
use rustix::time::{ClockId, clock_gettime};
use storage::LogDeps;
use storage::adoption::{BatchFile, FoundBatch, KafkaShutdown, survey_log};
use storage::disk::DirEntry;
use types::{LeaderEpoch, Offset};

use super::state::KraftMetadataState;
use crate::failure::FatalError;

/// The type of the control record that names the voters of a dynamic quorum.
const VOTERS: [u8; 2] = 6_i16.to_be_bytes();
/// The type of the one that ends a snapshot.
const SNAPSHOT_FOOTER: i16 = 4;
/// Kafka's batches there have at most 8 MiB.
const BATCH_BYTES_MAX: usize = 64 << 20;
const QUORUM_STATE_BYTES_MAX: u64 = 1 << 20;

/// The result of replaying a node's copy of the metadata log.
pub(super) struct KraftMetadataLog {
    pub(super) state: KraftMetadataState,
    /// The voters of a dynamic quorum; `None` for a static quorum.
    pub(super) voters: Option<VotersRecord>,
    /// The ids of a static quorum's voters; none if Kafka has not noted them.
    pub(super) static_voters: Vec<i32>,
    /// The leader epoch of the last record, and the offset after it.
    pub(super) end: (LeaderEpoch, Offset),
    /// How Kafka shut down, unless it closed its logs cleanly.
    pub(super) crash: KafkaShutdown,
}

/// Reads the folder, and changes nothing. `is_killed`: the operator knows that only Kafka's process has died.
pub(super) fn read(
    path: &Path,
    is_killed: bool,
    deps: &LogDeps,
) -> Result<KraftMetadataLog, FatalError> {
    read_folder(path, is_killed, deps)
        .map_err(|reason| FatalError::Data(format!("Kafka's metadata cannot be read: {reason}")))
}

fn read_folder(path: &Path, is_killed: bool, deps: &LogDeps) -> Result<KraftMetadataLog, String> {
    let within = |reason: String| format!("{}: {reason}", path.display());
    let entries = deps.disk.list(path).map_err(|e| within(e.to_string()))?;
    let quorum_state = (deps.disk).read(&path.join("quorum-state"), QUORUM_STATE_BYTES_MAX);
    let mut log = KraftMetadataLog {
        state: KraftMetadataState::default(),
        voters: None,
        static_voters: voter_ids(&String::from_utf8_lossy(&quorum_state.unwrap_or_default())),
        end: (LeaderEpoch(0), 0),
        crash: crash(&entries, is_killed, deps),
    };
    let snapshots = entries.iter();
    let snapshots = snapshots.filter_map(|it| Some((snapshot_id(&it.name)?, &it.name)));
    if let Some(((offset, epoch), name)) = snapshots.max() {
        let mut file = BatchFile::open(&*deps.disk, &path.join(name)).map_err(|e| e.to_string())?;
        let mut has_footer = false;
        while let Some(found) = file.next_batch().map_err(|e| e.to_string())? {
            has_footer = is_footer(&found.batch);
            // Formatting writes one at offset 0. What it has besides the voters is written to the log as well.
            if offset > 0 || found.batch.header.is_control() {
                log.replay(&found.batch, 0).map_err(within)?;
            }
        }
        if !has_footer {
            return Err(within(format!("{name} is truncated")));
        }
        log.end = (epoch, offset);
    }
    let mut replayed = Ok(());
    let mut replay = |found: &FoundBatch| {
        if replayed.is_ok() {
            replayed = log.go_on(&found.batch);
        }
    };
    // No damage is cut away here: the records after it may deny access, or be all that is known of a topic.
    let whole = KafkaShutdown::Clean { broker_epoch: None };
    let surveyed = survey_log(
        &deps.disk,
        path,
        whole,
        0,
        CompressionLevels::DEFAULT,
        &mut replay,
    );
    surveyed.map_err(|error| format!("{error}; start Kafka, let it recover, and stop it"))?;
    replayed.map_err(within)?;
    Ok(log)
}

impl KraftMetadataLog {
    /// Replays a batch of the log, unless the snapshot has it or has overtaken it.
    fn go_on(&mut self, batch: &Batch) -> Result<(), String> {
        let (header, (epoch, end)) = (&batch.header, self.end);
        if header.next_offset() <= end || header.partition_leader_epoch < epoch {
            return Ok(());
        }
        if header.base_offset > end {
            let base = header.base_offset;
            return Err(format!(
                "the records from offset {end} to {base} are missing"
            ));
        }
        self.replay(batch, end)?;
        self.end = (header.partition_leader_epoch, header.next_offset());
        Ok(())
    }

    fn replay(&mut self, batch: &Batch, from: Offset) -> Result<(), String> {
        for record in batch.records(BATCH_BYTES_MAX).map_err(|e| e.to_string())? {
            let record = record.map_err(|e| e.to_string())?;
            let offset = batch.header.offset_at(record.offset_delta);
            let Some(value) = record.value.filter(|_| offset >= from) else {
                continue;
            };
            let at = |reason: String| format!("the record at offset {offset}: {reason}");
            if !batch.header.is_control() {
                self.state.read(value).map_err(at)?;
            } else if record.key.is_some_and(|key| key.get(2..4) == Some(&VOTERS)) {
                let voters = VotersRecord::decode(&mut Reader::new(value), 0);
                self.voters = Some(voters.map_err(|e| at(e.to_string()))?);
            }
        }
        Ok(())
    }
}

fn is_footer(batch: &Batch) -> bool {
    let footer = ControlRecord::Other {
        control_type: SNAPSHOT_FOOTER,
    };
    batch.control_record() == Ok(Some(footer))
}

/// The end offset and the epoch in `00000000000000005120-0000000002.checkpoint`.
fn snapshot_id(name: &str) -> Option<(Offset, LeaderEpoch)> {
    let (offset, epoch) = name.strip_suffix(".checkpoint")?.split_once('-')?;
    Some((offset.parse().ok()?, LeaderEpoch(epoch.parse().ok()?)))
}

/// The numbers in `"currentVoters":[{"voterId":1},{"voterId":2}]`.
fn voter_ids(quorum_state: &str) -> Vec<i32> {
    let after_keys = quorum_state.split("\"voterId\":").skip(1);
    let ids = after_keys.filter_map(|rest| rest.split(['}', ',']).next()?.trim().parse().ok());
    ids.collect()
}

/// Kafka writes to this log twice a second. If it has done so since the machine's start, the page cache has lost nothing.
/// That alone proves nothing: the disk may come from another machine, which has lost its power.
fn crash(entries: &[DirEntry], is_killed: bool, deps: &LogDeps) -> KafkaShutdown {
    let booted_ms = deps.clock.wall_ms() - clock_gettime(ClockId::Boottime).tv_sec * 1000;
    let is_recent = |it: &DirEntry| it.name.ends_with(".log") && it.modified_ms > booted_ms;
    match is_killed && entries.iter().any(is_recent) {
        true => KafkaShutdown::Killed,
        false => KafkaShutdown::MachineDown,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_of_snapshots_and_the_voters_in_the_quorum_state_are_read() {
        let name = "00000000000000005120-0000000002.checkpoint";
        assert_eq!(snapshot_id(name), Some((5120, LeaderEpoch(2))));
        assert_eq!(snapshot_id(&format!("{name}.deleted")), None);
        assert_eq!(snapshot_id("leader-epoch-checkpoint"), None);
        let text =
            r#"{"leaderId":7,"currentVoters":[{"voterId":1},{"voterId":20}],"data_version":0}"#;
        assert_eq!(voter_ids(text), [1, 20]);
    }
}
