//! What a broker stores on its own disks for a later recovery, because the metadata may be lost by then.

use std::collections::BTreeSet;
use std::fmt;
use std::str::FromStr;

use types::{DirectoryId, NodeId};

use crate::MetadataImage;
use crate::derive::ReplicaLoss;

/// The content of the file `recovery-state`, of which each log directory has a copy.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RecoveryState {
    /// The brokers that may have replicas. A broker stores an id here before it replicates to that broker, so these
    /// sets name the brokers that were added after a backup. `None` if the broker has lost the file.
    pub brokers: Option<BTreeSet<NodeId>>,
    /// What this broker may have lost since all its replicas were last in the ISR or ELR.
    pub loss: Option<ReplicaLoss>,
    /// The largest `loss` during any restore. It is never forgotten, because that backup may have lacked the partitions
    /// that it concerns, and the next one may have them. Only the file has it, and no report.
    pub loss_at_restore: Option<ReplicaLoss>,
    /// The log directories at the last start, by which the next start detects a replaced disk.
    pub directories: BTreeSet<DirectoryId>,
}

/// The state of a broker without the file: its disks are new, or an earlier version has written them.
impl Default for RecoveryState {
    fn default() -> Self {
        Self {
            brokers: None,
            loss: Some(ReplicaLoss::Everything),
            loss_at_restore: None,
            directories: BTreeSet::new(),
        }
    }
}

impl RecoveryState {
    /// The state at a start with these directories. `copies` are the files that were found in them, and `is_lossy` says
    /// whether unflushed writes may be lost. Copies differ after a crash between two writes, and are merged.
    #[must_use]
    pub fn at_start(copies: &[Self], directories: BTreeSet<DirectoryId>, is_lossy: bool) -> Self {
        let known = copies.iter().filter_map(|copy| copy.brokers.clone());
        // `raudal format --restore` gives a directory a new id, but it still has its copy.
        let has_lost_disk = |copy: &Self| {
            !copy.directories.is_subset(&directories) && copies.len() < copy.directories.len()
        };
        let loss = if copies.is_empty() || copies.iter().any(has_lost_disk) {
            Some(ReplicaLoss::Everything)
        } else {
            let stored = copies.iter().filter_map(|copy| copy.loss);
            stored
                .chain(is_lossy.then_some(ReplicaLoss::Unflushed))
                .max()
        };
        Self {
            brokers: known.reduce(|all, more| &all | &more),
            loss,
            loss_at_restore: copies.iter().filter_map(|copy| copy.loss_at_restore).max(),
            directories,
        }
    }

    /// Adds the brokers of an image, and the losses that count if it was just restored. Returns whether the state has
    /// changed; it must then be stored before the broker acts on the image.
    pub fn on_image(&mut self, image: &MetadataImage) -> bool {
        self.keep_loss_of_restore(image) | self.add_brokers(image)
    }

    fn keep_loss_of_restore(&mut self, image: &MetadataImage) -> bool {
        if self.loss == self.loss_at_restore {
            return false;
        }
        let before = (self.loss, self.loss_at_restore);
        if image.is_restore_pending() {
            self.loss = self.loss.max(self.loss_at_restore);
            self.loss_at_restore = self.loss;
        } else if image.may_be_restored() && image.partition_count() == 0 {
            // A backup without partitions has none to wait for.
            self.loss_at_restore = self.loss.max(self.loss_at_restore);
        }
        before != (self.loss, self.loss_at_restore)
    }

    fn add_brokers(&mut self, image: &MetadataImage) -> bool {
        // Restored metadata do not know all brokers, so they cannot replace a lost file.
        if self.brokers.is_none() && image.is_restore_pending() {
            return false;
        }
        let before = self.brokers.as_ref().map(BTreeSet::len);
        let registered = image.brokers().filter(|broker| !broker.is_of_backup());
        let brokers = self.brokers.get_or_insert_default();
        brokers.extend(registered.map(|broker| broker.id));
        before != Some(brokers.len())
    }

    /// Removes brokers that have left the cluster, and the loss once `local` has caught up. Returns whether the state
    /// has changed. Looks at the broker's partitions while there is a loss.
    pub fn remove_outdated(&mut self, image: &MetadataImage, local: NodeId) -> bool {
        let before = self.clone();
        if let Some(brokers) = &mut self.brokers {
            brokers.retain(|id| {
                image.broker(*id).is_some() || image.partitions_of(*id).next().is_some()
            });
        }
        self.loss = self.loss.filter(|_| {
            image.partitions_of(local).any(|(_, _, partition)| {
                let is_complete = partition.isr.contains(&local) || partition.elr.contains(&local);
                !is_complete || image.is_disk_missing(partition, local)
            })
        });
        if *self != before && image.is_restore_pending() {
            *self = before;
            return false;
        }
        *self != before
    }

    /// Parses the file. `None` if it is damaged.
    #[must_use]
    pub fn parse(text: &str) -> Option<Self> {
        let value = |key: &str| {
            let mut pairs = text.lines().filter_map(|line| line.split_once('='));
            pairs.find_map(|(name, value)| (name == key).then_some(value))
        };
        let parse_loss = |text| match text {
            "none" => Some(None),
            "unflushed" => Some(Some(ReplicaLoss::Unflushed)),
            "everything" => Some(Some(ReplicaLoss::Everything)),
            _ => None,
        };
        let brokers = match value("brokers")? {
            "unknown" => None,
            ids => Some(parse_list(ids, NodeId)?),
        };
        Some(Self {
            brokers,
            loss: parse_loss(value("loss")?)?,
            loss_at_restore: parse_loss(value("restore").unwrap_or("none"))?,
            directories: parse_list(value("directories")?, DirectoryId)?,
        })
    }
}

impl fmt::Display for RecoveryState {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let brokers = self.brokers.as_ref();
        let brokers = brokers.map_or_else(|| "unknown".to_owned(), format_list);
        let [loss, restore] = [self.loss, self.loss_at_restore].map(|loss| match loss {
            None => "none",
            Some(ReplicaLoss::Unflushed) => "unflushed",
            Some(ReplicaLoss::Everything) => "everything",
        });
        // `loss` comes last, so that a truncated file does not parse.
        let directories = format_list(&self.directories);
        writeln!(
            f,
            "brokers={brokers}\ndirectories={directories}\nrestore={restore}\nloss={loss}"
        )
    }
}

fn parse_list<T: FromStr, Id: Ord>(text: &str, id: fn(T) -> Id) -> Option<BTreeSet<Id>> {
    let items = text.split_terminator(',');
    items.map(|item| item.parse().ok().map(id)).collect()
}

fn format_list<Id: ToString>(ids: &BTreeSet<Id>) -> String {
    let ids: Vec<_> = ids.iter().map(ToString::to_string).collect();
    ids.join(",")
}
