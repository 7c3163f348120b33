//! How far a roll has come, kept by the cluster itself, so that it goes on from any machine after its kcli was killed.
//!
//! The record stands in the configs of all brokers, whose image every node has. A key that a server does not know is
//! kept by all versions, and by Apache Kafka, but its value is not told to clients, as it may be a secret. So
//! everything is in the names:
//!
//! ```text
//! kcli.roll.begun.1766473802000.9f2c01aa    when, and what is done to the nodes
//! kcli.roll.node.2.ready                    a node that is not done, and how far it is
//! ```

use std::collections::{BTreeMap, BTreeSet};

use client::Admin;
use client::admin::{AlterOp, Resource};
use types::TimestampMs;

use crate::failure::Result;

const BEGUN: &str = "kcli.roll.begun.";
const NODE: &str = "kcli.roll.node.";
/// The end of a node's key, if the node drained before it was this roll's turn, and stays so.
const STAYS_DRAINED: &str = ".drained";

/// The stage of a node that is not finished.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum RollStage {
    /// Upgraded and stopped. If it runs, it was started after that.
    Ready,
    /// Being drained, stopped or upgraded.
    Taken,
    /// Not touched.
    Waits,
}

impl RollStage {
    const ALL: [Self; 3] = [Self::Ready, Self::Taken, Self::Waits];

    fn name(self) -> &'static str {
        match self {
            Self::Ready => "ready",
            Self::Taken => "taken",
            Self::Waits => "waits",
        }
    }
}

/// A node that is not done.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct PendingRollNode {
    pub(super) stage: RollStage,
    /// Whether it was draining before the roll, and so keeps draining afterwards.
    pub(super) stays_drained: bool,
}

/// The stored progress of an unfinished roll.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(super) struct RollProgress {
    pub(super) begun_ms: TimestampMs,
    /// A fingerprint of the options that say what is done to the nodes.
    pub(super) what: u32,
    pub(super) nodes: BTreeMap<i32, PendingRollNode>,
}

impl RollProgress {
    /// What the cluster keeps of an earlier roll.
    ///
    /// # Errors
    /// No broker answers, or the user may not see configs.
    pub(super) async fn load(admin: &Admin) -> Result<Option<Self>> {
        let configs = admin
            .describe_configs(&Resource::all_brokers(), false)
            .await?;
        Ok(Self::parse(configs.iter().map(|config| &*config.name)))
    }

    /// Changes what the cluster keeps into this record, or removes it if no node is left.
    ///
    /// # Errors
    /// The controllers cannot decide it, or refuse.
    pub(super) async fn save(&self, admin: &Admin) -> Result {
        let configs = admin
            .describe_configs(&Resource::all_brokers(), false)
            .await?;
        let kept = configs.into_iter().map(|config| config.name);
        let kept: BTreeSet<String> = kept.filter(|name| is_own(name)).collect();
        let next = self.names();
        let added = next.difference(&kept);
        let added = added.map(|name| (name.clone(), AlterOp::Set("-".to_owned())));
        let removed = kept.difference(&next);
        let removed = removed.map(|name| (name.clone(), AlterOp::Delete));
        let changes: Vec<_> = added.chain(removed).collect();
        if changes.is_empty() {
            return Ok(());
        }
        Ok(admin
            .alter_configs(&Resource::all_brokers(), &changes, false)
            .await?)
    }

    fn names(&self) -> BTreeSet<String> {
        if self.nodes.is_empty() {
            return BTreeSet::new();
        }
        let begun = format!("{BEGUN}{}.{:08x}", self.begun_ms, self.what);
        let nodes = self.nodes.iter().map(|(id, entry)| {
            let end = match entry.stays_drained {
                true => STAYS_DRAINED,
                false => "",
            };
            format!("{NODE}{id}.{}{end}", entry.stage.name())
        });
        nodes.chain([begun]).collect()
    }

    /// Reads the record out of the names of configs. Names that it does not know are another version's.
    fn parse<'a>(names: impl Iterator<Item = &'a str>) -> Option<Self> {
        let mut record = Self::default();
        for name in names {
            if let Some(begun) = name.strip_prefix(BEGUN).and_then(begun) {
                (record.begun_ms, record.what) = begun;
            } else if let Some((id, entry)) = name.strip_prefix(NODE).and_then(node) {
                record.nodes.insert(id, entry);
            }
        }
        (!record.nodes.is_empty()).then_some(record)
    }
}

fn is_own(name: &str) -> bool {
    name.starts_with(BEGUN) || name.starts_with(NODE)
}

fn begun(text: &str) -> Option<(TimestampMs, u32)> {
    let (begun_ms, what) = text.split_once('.')?;
    Some((begun_ms.parse().ok()?, u32::from_str_radix(what, 16).ok()?))
}

fn node(text: &str) -> Option<(i32, PendingRollNode)> {
    let (text, stays_drained) = match text.strip_suffix(STAYS_DRAINED) {
        Some(text) => (text, true),
        None => (text, false),
    };
    let (id, stage) = text.split_once('.')?;
    let stage = RollStage::ALL.into_iter().find(|it| it.name() == stage)?;
    let entry = PendingRollNode {
        stage,
        stays_drained,
    };
    Some((id.parse().ok()?, entry))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_record_is_read_from_the_names_that_it_writes() {
        let entry = |stage, stays_drained| PendingRollNode {
            stage,
            stays_drained,
        };
        let nodes = [
            (1, entry(RollStage::Ready, false)),
            (2, entry(RollStage::Taken, true)),
            (103, entry(RollStage::Waits, false)),
        ];
        let record = RollProgress {
            begun_ms: 1_766_473_802_000,
            what: 0x9f,
            nodes: nodes.into(),
        };
        let names = record.names();
        assert!(names.contains("kcli.roll.begun.1766473802000.0000009f"));
        assert!(names.contains("kcli.roll.node.2.taken.drained"));
        let others = [
            "log.retention.ms",
            "kcli.roll.node.x.ready",
            "kcli.roll.by.me",
        ];
        let all = names.iter().map(String::as_str).chain(others);
        assert_eq!(RollProgress::parse(all), Some(record));
    }

    #[test]
    fn a_roll_without_nodes_leaves_nothing() {
        assert!(RollProgress::default().names().is_empty());
        assert_eq!(RollProgress::parse(["log.retention.ms"].into_iter()), None);
    }
}
