//! One group member: a process that prints one event per line of JSON. `tests/interop/README.md` describes the
//! events.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::path::Path;
use std::sync::Arc;

use anyhow::{Context as _, Result};
use client::Address;
use parking_lot::Mutex;
use serde::Deserialize;
use testlab::history::{
    HistoryEventKind, HistoryPartition, HistoryRecorder, ObservedRecord, OperationPhase,
};
use testlab::load::{LoadSpec, from_bytes};
use tokio::process::Command;

use super::GroupSpec;
use crate::load::process::Process;

/// A member in its own process. Dropping it kills the process.
#[derive(Debug)]
pub(super) struct Member {
    pub(super) process: Process,
    /// The partitions that the member owns.
    owned: Arc<Mutex<BTreeSet<i32>>>,
    id: u32,
}

/// A line of output. Each has one of these fields.
#[derive(Debug, Default, Deserialize)]
#[serde(default)]
struct Line {
    owns: Option<Vec<i32>>,
    generation: Option<i32>,
    read: Vec<(i32, i64, String)>,
    committed: BTreeMap<i32, i64>,
    uncommitted: Option<String>,
    error: Option<String>,
}

impl Member {
    pub(super) async fn start(
        command: Command,
        log: &Path,
        spec: &GroupSpec,
        load: &LoadSpec,
        bootstrap: &[Address],
        recorder: &HistoryRecorder,
    ) -> Result<Self> {
        let mut listener = MemberListener::new(spec, load, recorder);
        let (id, owned) = (listener.id, Arc::clone(&listener.owned));
        let on_line = move |line: &str| listener.on_text(line);
        let process = Process::start(command, bootstrap, log, &spec.request(load), on_line).await?;
        Ok(Self { process, owned, id })
    }

    /// The partitions that the member owned last. Empty once the process has ended.
    pub(super) fn owned(&self) -> BTreeSet<i32> {
        self.owned.lock().clone()
    }

    /// Lets the member leave the group, if it still runs.
    pub(super) async fn leave(&mut self) -> Result<()> {
        let left = self.process.leave().await;
        left.with_context(|| self.to_string())?;
        self.owned.lock().clear();
        Ok(())
    }

    pub(super) async fn kill(&mut self) -> Result<()> {
        self.process.kill().await?;
        self.owned.lock().clear();
        Ok(())
    }
}

impl fmt::Display for Member {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let log = self.process.tail();
        write!(f, "member {} with {:?} {log}", self.id, self.owned.lock())
    }
}

/// Records the output of one member in the history.
#[derive(Debug)]
pub struct MemberListener {
    recorder: HistoryRecorder,
    load: LoadSpec,
    group: HistoryPartition,
    id: u32,
    owned: Arc<Mutex<BTreeSet<i32>>>,
    /// The partitions from which the member has read since its last assignment.
    begun: BTreeSet<i32>,
    /// Commits without an outcome.
    open: BTreeMap<i32, i64>,
}

impl MemberListener {
    /// Adds a new member to the history.
    #[must_use]
    pub fn new(spec: &GroupSpec, load: &LoadSpec, recorder: &HistoryRecorder) -> Self {
        let id = recorder.new_client();
        let group: HistoryPartition = spec.name.as_str().into();
        recorder.record(
            id,
            HistoryEventKind::Member {
                group: HistoryPartition::clone(&group),
            },
        );
        Self {
            recorder: recorder.clone(),
            load: load.clone(),
            group,
            id,
            owned: Arc::default(),
            begun: BTreeSet::new(),
            open: BTreeMap::new(),
        }
    }

    /// Records one line of output.
    pub fn on_text(&mut self, line: &str) {
        match serde_json::from_str(line) {
            Ok(line) => self.on_line(line),
            Err(error) => self.on_error(&format!("says {line:.80}: {error}")),
        }
    }

    fn on_line(&mut self, line: Line) {
        if let Some(owned) = line.owns {
            self.on_owns(owned, line.generation);
        }
        if !line.read.is_empty() {
            self.on_read(line.read);
        }
        for (index, offset) in line.committed {
            self.open.remove(&index);
            self.commit(OperationPhase::Ok, index, offset);
        }
        if line.uncommitted.is_some() {
            for (index, offset) in std::mem::take(&mut self.open) {
                self.commit(OperationPhase::Info, index, offset);
            }
        }
        if let Some(error) = line.error {
            self.on_error(&error);
        }
    }

    fn on_owns(&mut self, owned: Vec<i32>, generation: Option<i32>) {
        self.begun.clear();
        let tps = owned.iter().map(|index| self.load.tp(*index)).collect();
        let group = HistoryPartition::clone(&self.group);
        let what = HistoryEventKind::Owns {
            group,
            generation,
            tps,
        };
        self.recorder.record(self.id, what);
        *self.owned.lock() = owned.into_iter().collect();
    }

    /// Each record is committed right after it was read, so a commit starts here.
    fn on_read(&mut self, records: Vec<(i32, i64, String)>) {
        let mut by_partition: BTreeMap<i32, Vec<ObservedRecord>> = BTreeMap::new();
        for (index, offset, value) in records {
            let value = from_bytes(Some(value.as_bytes()));
            // Members do not report the leader epoch of records.
            let epoch = -1;
            by_partition.entry(index).or_default().push(ObservedRecord {
                offset,
                epoch,
                value,
            });
        }
        for (index, records) in by_partition {
            let tp = self.load.tp(index);
            let (Some(first), Some(last)) = (records.first(), records.last()) else {
                continue;
            };
            let (first, next) = (first.offset, last.offset + 1);
            if self.begun.insert(index) {
                let tp = HistoryPartition::clone(&tp);
                self.recorder
                    .record(self.id, HistoryEventKind::Assign { tp, offset: first });
            }
            self.recorder
                .record(self.id, HistoryEventKind::Poll { tp, records });
            self.open.insert(index, next);
            self.commit(OperationPhase::Invoke, index, next);
        }
    }

    fn commit(&self, phase: OperationPhase, index: i32, offset: i64) {
        let what = HistoryEventKind::Commit {
            phase,
            group: HistoryPartition::clone(&self.group),
            tp: self.load.tp(index),
            offset,
        };
        self.recorder.record(self.id, what);
    }

    fn on_error(&self, text: &str) {
        let text = format!("a member of {}: {text}", self.group).into();
        self.recorder
            .record(self.id, HistoryEventKind::Error { text });
    }
}
