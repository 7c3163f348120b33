//! The sizes and the traffic of topics, for `kcli topic list --sort`.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use client::Admin;
use client::metadata::Topic;
use inspect::survey::ClusterSurvey;
use inspect::topics::{TopicGrowth, TopicLogReports, TopicVolume};

use crate::context::CommandContext;
use crate::failure::Result;
use crate::output::{FieldValue, RowFields, TableCell, fact};
use crate::partial::{self, MissingBrokerData};
use crate::quantity;

/// What each topic holds, or what was appended to it during an interval.
#[derive(Debug)]
pub(super) struct TopicLoad {
    volumes: HashMap<Arc<str>, TopicVolume>,
    /// The time in which the volumes were appended. `None` if they are the stored ones.
    elapsed: Option<Duration>,
    /// The brokers that did not respond, with the reasons.
    unreached: Vec<(i32, String)>,
}

impl TopicLoad {
    /// Measures the topics' sizes or, with an interval, their growth during it.
    pub(super) async fn measure(
        admin: &Admin,
        topics: &[&Topic],
        interval: Option<Duration>,
        context: &CommandContext,
    ) -> Result<Self> {
        let survey = ClusterSurvey::of_cluster(admin).await?;
        let (volumes, has_sizes, elapsed): (Vec<_>, _, _) = if let Some(interval) = interval {
            let time = quantity::duration(interval);
            context.remark(&format!("measuring the traffic for {time}"));
            let growth = TopicGrowth::measure(&survey, topics, interval).await;
            let volumes = topics.iter().map(|topic| growth.appended(topic));
            (volumes.collect(), growth.has_sizes(), Some(growth.elapsed))
        } else {
            let logs = Box::pin(TopicLogReports::of(&survey, topics)).await;
            let volumes = topics.iter().map(|topic| logs.stored(topic));
            (volumes.collect(), logs.has_sizes(), None)
        };
        if !has_sizes && survey.unreached().is_empty() {
            context.remark(
                "warning: no broker reported sizes, which requires Describe on the cluster; sorting by records",
            );
        }
        let names = topics.iter().map(|topic| Arc::clone(&topic.name));
        Ok(Self {
            volumes: names.zip(volumes).collect(),
            elapsed,
            unreached: survey.unreached(),
        })
    }

    /// The volume of one of the measured topics.
    pub(super) fn of(&self, topic: &Topic) -> TopicVolume {
        self.volumes.get(&topic.name).copied().unwrap_or_default()
    }

    /// Adds the columns for records and bytes.
    pub(super) fn with_fields<'a>(
        &'a self,
        rows: RowFields<'a, &'a Topic>,
    ) -> RowFields<'a, &'a Topic> {
        let Some(elapsed) = self.elapsed else {
            return rows
                .number("RECORDS", "records", move |topic| {
                    fact(self.of(topic).records)
                })
                .number("BYTES", "sizeBytes", move |topic| {
                    bytes(self.of(topic).bytes)
                });
        };
        let ms = i64::try_from(elapsed.as_millis()).unwrap_or(i64::MAX);
        let per_second = move |count: i64| count.saturating_mul(1000) / ms.max(1);
        rows.number("RECORDS/S", "recordsPerSecond", move |topic| {
            let records = self.of(topic).records;
            let hundredths = records.map(|count| per_second(count.saturating_mul(100)));
            fact(hundredths.map(|hundredths| hundredths as f64 / 100.0))
        })
        .number("BYTES/S", "bytesPerSecond", move |topic| {
            bytes(self.of(topic).bytes.map(per_second))
        })
    }

    /// Fails if a broker did not respond, after printing why.
    pub(super) fn check_complete(&self) -> Result {
        partial::finish(MissingBrokerData::all("offsets and sizes", &self.unreached))
    }
}

fn bytes(count: Option<i64>) -> FieldValue {
    fact(count).shown(TableCell::bytes(count))
}
