//! Records the events of a run.

use std::collections::HashMap;
use std::io::Write as _;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};

use parking_lot::Mutex;
use tokio::time::Instant;

use super::{HistoryEvent, HistoryEventKind, HistoryPartition, OperationPhase};

/// The largest number of events in a run of one or two minutes. With more, the run fails.
const EVENTS_MAX: usize = 20_000_000;

/// Takes events from all clients of a run. Cheap to clone.
#[derive(Debug, Clone)]
pub struct HistoryRecorder {
    inner: Arc<Inner>,
}

#[derive(Debug)]
struct Inner {
    start: Instant,
    clients: AtomicU32,
    /// Locked for a push only.
    kept: Mutex<Kept>,
}

#[derive(Debug, Default)]
struct Kept {
    events: Vec<HistoryEvent>,
    /// The time of each partition's last acknowledgement.
    acked: HashMap<HistoryPartition, u64>,
    /// The time of each group's last acknowledged commit in a partition.
    committed: HashMap<(HistoryPartition, HistoryPartition), u64>,
}

impl Default for HistoryRecorder {
    fn default() -> Self {
        Self::new()
    }
}

impl HistoryRecorder {
    /// Starts the clock of a run.
    #[must_use]
    pub fn new() -> Self {
        Self {
            inner: Arc::new(Inner {
                start: Instant::now(),
                clients: AtomicU32::new(1),
                kept: Mutex::default(),
            }),
        }
    }

    /// The id for a new client.
    #[must_use]
    pub fn new_client(&self) -> u32 {
        self.inner.clients.fetch_add(1, Ordering::Relaxed)
    }

    /// The time since the start of the run.
    #[must_use]
    pub fn now_ns(&self) -> u64 {
        self.ns_of(Instant::now())
    }

    /// The time from the start of the run to this moment.
    #[must_use]
    pub fn ns_of(&self, at: Instant) -> u64 {
        let since = at.saturating_duration_since(self.inner.start);
        u64::try_from(since.as_nanos()).unwrap_or(u64::MAX)
    }

    /// Records an event with the current time. Events are kept in the order of these calls.
    pub fn record(&self, client: u32, what: HistoryEventKind) {
        let mut kept = self.inner.kept.lock();
        assert!(
            kept.events.len() < EVENTS_MAX,
            "the run is too long to be kept"
        );
        let t_ns = self.now_ns();
        match &what {
            HistoryEventKind::Send {
                phase: OperationPhase::Ok,
                tp,
                ..
            } => drop(kept.acked.insert(HistoryPartition::clone(tp), t_ns)),
            HistoryEventKind::Commit {
                phase: OperationPhase::Ok,
                group,
                tp,
                ..
            } => {
                let key = (HistoryPartition::clone(group), HistoryPartition::clone(tp));
                kept.committed.insert(key, t_ns);
            }
            _ => {}
        }
        kept.events.push(HistoryEvent { t_ns, client, what });
    }

    /// Records an event that happened earlier.
    pub fn record_at(&self, t_ns: u64, client: u32, what: HistoryEventKind) {
        let mut kept = self.inner.kept.lock();
        kept.events.push(HistoryEvent { t_ns, client, what });
    }

    /// When a record of this partition was last acknowledged.
    #[must_use]
    pub fn last_acked_ns(&self, tp: &HistoryPartition) -> Option<u64> {
        self.inner.kept.lock().acked.get(tp).copied()
    }

    /// When a commit of this group in this partition was last acknowledged.
    #[must_use]
    pub fn last_committed_ns(
        &self,
        group: &HistoryPartition,
        tp: &HistoryPartition,
    ) -> Option<u64> {
        let key = (HistoryPartition::clone(group), HistoryPartition::clone(tp));
        self.inner.kept.lock().committed.get(&key).copied()
    }

    /// All events so far.
    #[must_use]
    pub fn events(&self) -> Vec<HistoryEvent> {
        self.inner.kept.lock().events.clone()
    }

    /// Writes all events so far to a file, one line of JSON for each.
    ///
    /// # Errors
    /// The file cannot be written.
    pub fn write(&self, path: &Path) -> std::io::Result<()> {
        let mut out = Vec::new();
        for event in &self.inner.kept.lock().events {
            serde_json::to_writer(&mut out, event)?;
            out.write_all(b"\n")?;
        }
        std::fs::write(path, out)
    }
}

#[cfg(test)]
mod tests {
    use super::super::ObservedRecord;
    use super::*;

    #[test]
    fn a_history_is_read_back_as_it_was_written() {
        let recorder = HistoryRecorder::new();
        let client = recorder.new_client();
        let tp: Arc<str> = "t-0".into();
        recorder.record(
            client,
            HistoryEventKind::Send {
                phase: OperationPhase::Ok,
                tp: Arc::clone(&tp),
                value: 7,
                offset: Some(3),
            },
        );
        let records = vec![ObservedRecord {
            offset: 3,
            epoch: 1,
            value: 7,
        }];
        recorder.record(client, HistoryEventKind::Poll { tp, records });
        let dir = tempfile::tempdir().expect("a folder");
        let path = dir.path().join("history.jsonl");
        recorder.write(&path).expect("written");
        let text = std::fs::read_to_string(&path).expect("read");
        let read: Vec<HistoryEvent> = text
            .lines()
            .map(|line| serde_json::from_str(line).expect("an event"))
            .collect();
        assert_eq!(read, recorder.events());
        assert!(text.contains(r#""f":"send","type":"ok""#), "{text}");
    }
}
