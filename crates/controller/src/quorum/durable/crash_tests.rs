//! Power cuts, kills, failed syncs and full disks at any call, also while the store recovers from the last one. Seeded:
//! a seed that fails, fails again.
//!
//! After each of them the store holds what was acknowledged, and of the operation that was under way nothing, all or,
//! if it appends, the first entries.

use std::path::Path;
use std::sync::Arc;

use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};
use storage::disk::fault::{DiskFault, DiskOperation};
use storage::disk::{Disk, FaultDisk};
use types::clock::ManualClock;

use super::file_store::open_files;
use super::writer::StoreFiles;
use super::*;
use crate::quorum::testing::{entry, identity, log_id, snapshot};

const SEEDS: u64 = 80;
const LIVES: u32 = 12;
/// A process to which nothing happens ends by itself.
const STEPS_MAX: u32 = 60;

struct Run {
    disk: FaultDisk,
    random: StdRng,
    /// What was acknowledged.
    acked: RecoveredStore,
    term: u64,
}

fn open(disk: &FaultDisk) -> Result<(StoreFiles, RecoveredStore), OpenStoreError> {
    let disk: Arc<dyn Disk> = Arc::new(disk.clone());
    let (_lock, files, recovered) = open_files(&disk, Path::new("q"), &identity(1))?;
    // A process that is told of a full disk ends here, instead of waiting for room.
    files.disk_reserve.close();
    Ok((files, recovered))
}

impl Run {
    fn new(seed: u64) -> Self {
        let disk = FaultDisk::new(Arc::new(ManualClock::default()));
        FileStore::format(&disk, Path::new("q"), &identity(1)).expect("an empty disk");
        Self {
            disk,
            random: StdRng::seed_from_u64(seed),
            acked: RecoveredStore::default(),
            term: 1,
        }
    }

    /// One process from its start to its end.
    fn live(&mut self) {
        if self.random.random_bool(0.5) {
            // It ends while it recovers.
            let calls = self.random.random_range(0..30);
            self.disk.plan(None, calls, u64::MAX, DiskFault::Killed);
            if let Ok((_, recovered)) = open(&self.disk) {
                self.check(&recovered, &self.acked.clone());
            }
            self.end();
        }
        let (mut files, recovered) = open(&self.disk).expect("nothing acknowledged is lost");
        self.check(&recovered, &self.acked.clone());
        self.acked = recovered;
        self.plan_the_end();
        let failed = (0..STEPS_MAX).find_map(|_| self.step(&mut files));
        let after = failed.unwrap_or_else(|| self.acked.clone());
        self.end();
        let (_, recovered) = open(&self.disk).expect("nothing acknowledged is lost");
        self.check(&recovered, &after);
        self.acked = recovered;
    }

    fn plan_the_end(&mut self) {
        let calls = self.random.random_range(0..80);
        match self.random.random_range(0..4) {
            0 => {
                self.disk.set_keeps_lost(self.random.random());
                let error = DiskFault::Error(io::ErrorKind::Other);
                self.disk
                    .plan(Some(DiskOperation::Sync), calls / 4, 1, error);
            }
            1 => self.disk.set_capacity(Some(calls * 50)),
            _ => self.disk.plan(None, calls, u64::MAX, DiskFault::Killed),
        }
    }

    /// The process ends; often the machine does too.
    fn end(&mut self) {
        self.disk.set_capacity(None);
        match self.random.random_range(0..3) {
            0 => self.disk.kill(),
            1 => self.disk.crash(None),
            _ => self.disk.crash(Some(self.random.random())),
        }
    }

    /// One operation. If it fails: what the store would hold after it.
    fn step(&mut self, files: &mut StoreFiles) -> Option<RecoveredStore> {
        let mut after = self.acked.clone();
        let next = self.acked.last_log_id().map_or(0, |id| id.index + 1);
        let operation = match self.random.random_range(0..10) {
            0 | 1 => {
                self.term += 1;
                after.vote = Some(Vote::new(self.term, 1));
                StoreOperation::SaveVote(Vote::new(self.term, 1))
            }
            2 if after.entries.len() > 3 => {
                after.entries.truncate(after.entries.len() - 2);
                self.term += 1;
                StoreOperation::Truncate {
                    from: next - 2,
                    last_log_id: after.last_log_id(),
                }
            }
            3 if after.entries.len() > 5 => {
                let upto = after.entries[2].log_id;
                let covering = snapshot(upto.leader_id.term, upto.index, b"records");
                let saved = snapshot_file::save(&self.disk, Path::new("q"), &covering);
                after.snapshot = Some(covering);
                if saved.is_err() {
                    return Some(after);
                }
                self.acked.snapshot.clone_from(&after.snapshot);
                after.entries.drain(..3);
                after.purged = Some(log_id(upto.leader_id.term, upto.index));
                StoreOperation::PurgeUpTo(upto)
            }
            count => {
                let size = self.random.random_range(0..600);
                let indexes = next..next + 1 + count % 3;
                let entries: Vec<_> = indexes.map(|i| entry(self.term, i, size)).collect();
                after.entries.extend(entries.iter().cloned());
                StoreOperation::Append(entries)
            }
        };
        if files.write(&[operation]).is_err() {
            return Some(after);
        }
        self.acked = after;
        if self.random.random_bool(0.1) && files.log.rewrite().is_err() {
            return Some(self.acked.clone());
        }
        None
    }

    /// What is held lies between what was acknowledged and what the last operation would have made of it.
    fn check(&self, held: &RecoveredStore, after: &RecoveredStore) {
        let show = |it: &RecoveredStore| format!("{:?} {:?} {:?}", it.vote, it.purged, it.entries);
        let is_either = [&self.acked, after].iter().any(|it| show(it) == show(held));
        let appended = after.entries.len() > held.entries.len()
            && held.entries.len() > self.acked.entries.len()
            && format!("{:?}", held.entries)
                == format!("{:?}", &after.entries[..held.entries.len()]);
        assert!(
            is_either || appended,
            "held:  {}\nacked: {}\nafter: {}",
            show(held),
            show(&self.acked),
            show(after)
        );
        let snapshots = [&self.acked.snapshot, &after.snapshot];
        assert!(snapshots.contains(&&held.snapshot), "{:?}", held.snapshot);
    }
}

#[test]
fn what_was_acknowledged_is_there_after_any_end_of_the_process_or_the_machine() {
    for seed in 0..SEEDS {
        let run = std::panic::catch_unwind(|| {
            let mut run = Run::new(seed);
            for _ in 0..LIVES {
                run.live();
            }
            run.acked.entries.len()
        });
        assert!(run.is_ok(), "seed {seed}");
    }
}
