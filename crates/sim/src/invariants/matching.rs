//! R7: replicas agree below the smaller of their high watermarks.

use types::{LeaderEpoch, NodeId, Offset};

use crate::broker::former::is_former;
use crate::log::{SimLog, SimRecord};
use crate::message::SimPartitionKey;
use crate::world::SimWorld;

/// Its name in reports.
pub const NAME: &str = "logs match";

impl SimWorld {
    /// Compares all replicas of all running brokers that are registered.
    pub fn check_matching(&mut self) {
        let mut found = None;
        let mut seen: Vec<(SimPartitionKey, NodeId, Offset, &SimLog)> = Vec::new();
        let registered = self.brokers.iter().filter(|(id, _)| !is_former(**id));
        for (id, broker) in registered.filter(|(id, _)| self.is_up(**id)) {
            for (key, replica) in &broker.replicas {
                let log = self
                    .machines
                    .get(id)
                    .and_then(|machine| machine.logs.get(&replica.place));
                let Some(log) = log else {
                    continue;
                };
                found = found.or_else(|| grows(log).map(|text| format!("{id}: {text}")));
                let known = replica.state.high_watermark();
                if known > log.end() {
                    found = Some(format!("{id}: high watermark beyond the log's end"));
                }
                for (_, other, high_watermark, theirs) in seen.iter().filter(|one| one.0 == *key) {
                    let end = known.min(*high_watermark);
                    let differs = differs(log, theirs, end);
                    found = found.or_else(|| {
                        differs.map(|offset| {
                            let (a, b) = (log.get(offset), theirs.get(offset));
                            format!("{id} has {a:?} at offset {offset}, {other} has {b:?}, both committed below {end}")
                        })
                    });
                }
                seen.push((*key, *id, known, log));
            }
        }
        if let Some(text) = found {
            self.violated(NAME, text);
        }
    }
}

fn differs(a: &SimLog, b: &SimLog, end: Offset) -> Option<Offset> {
    let written = |log: &SimLog, offset| log.get(offset).map(SimRecord::as_written);
    (a.start().max(b.start())..end).find(|offset| written(a, *offset) != written(b, *offset))
}

/// Epochs grow along a log.
fn grows(log: &SimLog) -> Option<String> {
    let mut last = LeaderEpoch::NONE;
    for offset in log.start()..log.end() {
        let record = log.get(offset)?;
        if record.epoch < last {
            return Some(format!(
                "epoch {} follows {last} at offset {offset}",
                record.epoch
            ));
        }
        last = record.epoch;
    }
    None
}
