//! The files of a store cut and flipped: what was acknowledged comes back whole, or the store is refused. Nothing in
//! between, and never a panic.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use storage::disk::{Disk, FaultDisk};
use types::clock::ManualClock;

use super::file_store::open_files;
use super::*;
use crate::quorum::testing::{entry, identity, log_id, snapshot};

/// A store that was used and closed, to damage.
struct Sample {
    disk: FaultDisk,
    acked: String,
}

fn open(disk: &FaultDisk) -> Result<(writer::StoreFiles, RecoveredStore), OpenStoreError> {
    let disk: Arc<dyn Disk> = Arc::new(disk.clone());
    let (_lock, files, recovered) = open_files(&disk, Path::new("q"), &identity(1))?;
    Ok((files, recovered))
}

impl Sample {
    fn new() -> Self {
        let disk = FaultDisk::new(Arc::new(ManualClock::default()));
        FileStore::format(&disk, Path::new("q"), &identity(1)).expect("an empty disk");
        for term in 1..=3 {
            let (mut files, recovered) = open(&disk).expect("intact");
            let next = recovered.last_log_id().map_or(0, |id| id.index + 1);
            let entries = (next..next + 4).map(|index| entry(term, index, 40));
            for operation in [
                StoreOperation::SaveVote(Vote::new(term, 1)),
                StoreOperation::Append(entries.collect()),
            ] {
                files.write(&[operation]).expect("a healthy disk");
            }
        }
        let (mut files, _) = open(&disk).expect("intact");
        snapshot_file::save(&disk, Path::new("q"), &snapshot(1, 2, b"records")).expect("saved");
        // A purge that is lost would do no harm, so it does not come last.
        for operation in [
            StoreOperation::PurgeUpTo(log_id(1, 1)),
            StoreOperation::Append(vec![entry(3, 12, 40)]),
        ] {
            files.write(&[operation]).expect("a healthy disk");
        }
        let (_, acked) = open(&disk).expect("intact");
        let acked = format!("{acked:?}");
        Self { disk, acked }
    }

    /// Opens the store with other contents in a file. Whether it was accepted, in which case it holds everything.
    fn accepts(&self, file: &Path, contents: &[u8], damage: &str) -> bool {
        let whole = self.disk.contents(file).expect("there");
        self.disk.overwrite(file, contents);
        let opened = open(&self.disk);
        self.disk.overwrite(file, &whole);
        match opened {
            Ok((_, recovered)) => {
                let held = format!("{recovered:?}");
                assert_eq!(held, self.acked, "{damage}: something is missing");
                true
            }
            Err(
                OpenStoreError::Lost(_)
                | OpenStoreError::Unreadable(_)
                | OpenStoreError::Missing(_),
            ) => false,
            Err(error) => panic!("{damage}: {error:?}"),
        }
    }
}

fn files() -> [PathBuf; 2] {
    ["vote", "log"].map(|name| Path::new("q").join(name))
}

#[test]
fn a_file_cut_at_any_byte_is_whole_or_refused() {
    let sample = Sample::new();
    for file in files() {
        let whole = sample.disk.contents(&file).expect("there");
        assert!(sample.accepts(&file, &whole, "untouched"));
        let cuts = 0..whole.len();
        let cuts = cuts.filter(|cut| cut % 4096 < 200 || cut % 4096 > 4000 || cut % 97 == 0);
        let mut accepted = 0;
        for cut in cuts {
            let damage = format!("{} cut at {cut} of {}", file.display(), whole.len());
            accepted += usize::from(sample.accepts(&file, &whole[..cut], &damage));
        }
        // Behind its last version the file `vote` has nothing but zeros.
        let may_be_accepted = file.ends_with("vote");
        assert!(accepted == 0 || may_be_accepted, "{accepted} cuts accepted");
    }
}

#[test]
fn a_file_flipped_at_any_byte_is_whole_or_refused() {
    let sample = Sample::new();
    for file in files() {
        let whole = sample.disk.contents(&file).expect("there");
        for position in (0..whole.len()).filter(|position| position % 4096 < 800) {
            let mut flipped = whole.clone();
            flipped[position] ^= 0x10;
            let damage = format!("{} flipped at {position}", file.display());
            let is_accepted = sample.accepts(&file, &flipped, &damage);
            assert!(!is_accepted || file.ends_with("vote"), "{damage}: accepted");
        }
    }
}

#[test]
fn a_write_that_was_torn_before_it_was_acknowledged_costs_nothing_else() {
    let sample = Sample::new();
    let [vote, log] = files();
    let (mark, acked) = (sample.disk.contents(&vote), sample.disk.contents(&log));
    let (mark, acked) = (mark.expect("there"), acked.expect("there"));
    let (mut files, _) = open(&sample.disk).expect("intact");
    let append = StoreOperation::Append(vec![entry(3, 13, 200)]);
    files.write(&[append]).expect("a healthy disk");
    let written = sample.disk.contents(&log).expect("there");
    // As if the power had failed before the write was reported.
    sample.disk.overwrite(&vote, &mark);
    for torn in acked.len()..written.len() {
        let mut contents = written.clone();
        contents[torn..].fill(0);
        assert!(sample.accepts(&log, &contents, &format!("torn at {torn}")));
        assert!(sample.accepts(&log, &written[..torn], &format!("cut at {torn}")));
    }
}
