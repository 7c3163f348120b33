//! Publishes a flow's problems in the topic of positions, where `status` reads them from any machine.

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use client::producer::Record;
use tokio::time::{Instant, sleep, timeout};

use super::FlowMonitor;
use crate::journal::StateTopicWriter;
use crate::{ClusterPair, Result, formats};

pub(super) const TASK: &str = "writing the status";
const CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// An unchanged record is written again after this time, so that its age reveals a mirror that hangs or cannot write.
const REFRESH_INTERVAL: Duration = Duration::from_secs(10);
const LAST_WRITE_TIMEOUT: Duration = Duration::from_secs(3);

/// Writes the status record of the flow that this process holds.
#[derive(Debug)]
pub(super) struct StatusWriter {
    source_alias: Arc<str>,
    group: String,
    pen: StateTopicWriter,
}

impl StatusWriter {
    pub(super) fn new(pair: &ClusterPair) -> Result<Self> {
        Ok(Self {
            source_alias: Arc::clone(&pair.source.alias),
            group: pair.rules.own_topics.group.clone(),
            pen: StateTopicWriter::new(&pair.target, &pair.rules.own_topics.positions)?,
        })
    }

    /// Keeps the record up to date for as long as it is polled.
    pub(super) async fn run(&self, monitor: &FlowMonitor) -> Infallible {
        loop {
            let problems = monitor.problems();
            let written = self.write(Some(&problems)).await;
            let due_at = match monitor.log.on_outcome(TASK, written) {
                Some(()) => Instant::now() + REFRESH_INTERVAL,
                None => Instant::now() + CHECK_INTERVAL,
            };
            while Instant::now() < due_at && monitor.problems() == problems {
                sleep(CHECK_INTERVAL).await;
            }
        }
    }

    /// Leaves the reason why the flow failed, or with `None` withdraws the record.
    pub(super) async fn finish(self, problems: Option<&BTreeMap<String, String>>) {
        // If the write fails, the previous record expires.
        drop(timeout(LAST_WRITE_TIMEOUT, self.write(problems)).await);
    }

    async fn write(&self, problems: Option<&BTreeMap<String, String>>) -> Result<()> {
        let (key, value) = formats::status_record(&self.source_alias, problems);
        let record = Record {
            key: Some(key),
            value: Some(value),
            headers: formats::status_headers(&self.group),
            ..Record::default()
        };
        self.pen.write_records(vec![record]).await
    }
}
