//! What the search knows about one node and its disk.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::time::Duration;

use storage::disk::FaultDisk;

use super::segments::{CopyLocation, StoredCopies, StoredRecord};
use crate::node::SimulatedNode;

/// Within this time, a broker syncs a record, lists it in its manifest, and sends the manifest's count in a heartbeat.
pub(super) const MANIFEST_DELAY: Duration = Duration::from_millis(1700);

#[derive(Debug)]
pub(super) struct MachineState<'a> {
    pub(super) node: &'a SimulatedNode,
    pub(super) log_dirs: Vec<PathBuf>,
    pub(super) should_run: bool,
    /// Since when its current process serves clients.
    pub(super) ready_at: Option<Duration>,
    /// The result of the last scan.
    pub(super) copies: StoredCopies,
    /// The copies that the manifest may not list yet, with the time at which a scan found them.
    pub(super) recent: BTreeMap<StoredRecord, Duration>,
    /// The copies that damage has destroyed, and that the broker has not got back.
    pub(super) destroyed: BTreeSet<StoredRecord>,
    pub(super) snapshots: Vec<FaultDisk>,
    /// The files outside the partitions that were damaged since the last start, each with a disk that has it intact.
    pub(super) backups: BTreeMap<PathBuf, FaultDisk>,
    /// The unsynced copies that a power cut has taken, and those behind them, which recovery rightly truncates.
    pub(super) torn: BTreeSet<StoredRecord>,
    /// When its disk was last damaged or replaced.
    pub(super) damaged_at: Option<Duration>,
    pub(super) has_lost_power: bool,
    /// Its current process may write to files that are gone.
    pub(super) is_damaged_while_running: bool,
    pub(super) has_damaged_manifest: bool,
    /// It is down, and was fenced by a controller that had its last heartbeat.
    pub(super) is_count_stored: bool,
}

impl<'a> MachineState<'a> {
    pub(super) fn new(node: &'a SimulatedNode) -> Self {
        let properties = node.properties.borrow();
        let log_dirs = properties.get("log.dirs").unwrap_or_default().split(',');
        Self {
            node,
            log_dirs: log_dirs.map(PathBuf::from).collect(),
            should_run: false,
            ready_at: None,
            copies: StoredCopies::new(),
            recent: BTreeMap::new(),
            destroyed: BTreeSet::new(),
            snapshots: Vec::new(),
            backups: BTreeMap::new(),
            torn: BTreeSet::new(),
            damaged_at: None,
            has_lost_power: false,
            is_damaged_while_running: false,
            has_damaged_manifest: false,
            is_count_stored: false,
        }
    }

    pub(super) fn is_running(&self) -> bool {
        self.node.process().is_some()
    }

    pub(super) fn has_in_log(&self, record: &StoredRecord) -> bool {
        self.copies.get(record) == Some(&CopyLocation::Log)
    }

    pub(super) fn on_ready(&mut self) {
        (self.ready_at, self.has_damaged_manifest) = (Some(simos::now()), false);
        self.backups.clear();
        self.torn.clear();
    }

    pub(super) fn on_power_cut(&mut self, remaining: &StoredCopies) {
        self.has_lost_power = true;
        let mut torn_topics = BTreeSet::new();
        for record in self.recent.keys().filter(|it| self.copies.contains_key(it)) {
            if !remaining.contains_key(record) {
                torn_topics.insert(record.topic);
            }
            if torn_topics.contains(record.topic) {
                self.torn.insert(*record);
            }
        }
    }

    pub(super) fn on_scan(&mut self, mut copies: StoredCopies) {
        let now = simos::now();
        copies.retain(|record, _| !self.torn.contains(record));
        if copies != self.copies {
            let added = copies.keys().filter(|it| !self.copies.contains_key(it));
            self.recent.extend(added.map(|&record| (record, now)));
            self.destroyed
                .retain(|record| copies.get(record) != Some(&CopyLocation::Log));
            self.copies = copies;
        }
        if let Some(ready_at) = self.ready_at.filter(|_| self.is_running()) {
            self.recent
                .retain(|_, found_at| now < ready_at.max(*found_at) + MANIFEST_DELAY);
        }
    }
}
