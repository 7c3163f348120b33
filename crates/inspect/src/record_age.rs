//! While no retention time is set, a record's age counts from its write at the earliest. Once one is set, only the
//! timestamp counts, so even a longer retention can delete imported records.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use client::{Admin, OffsetSpec};
use types::{Clock as _, SystemClock, TopicPartition};

use crate::RAUDAL_VERSION;
use crate::offsets::{LogPoint, known, offsets_at};
use crate::record_deletion::{RecordDeletion, TopicsByDeletion, has_retention};
use crate::topic_config_sources::TopicConfigSources;

/// The first level of `raudal.version` at which the default retention counts from the write.
const AGE_FROM_WRITE_LEVEL: i16 = 15;
/// A config change must not wait for a broker that has just failed.
const LOOKUP_TIMEOUT: Duration = Duration::from_secs(5);

/// Whether the cluster's default retention counts from the write, which Apache Kafka's never does.
///
/// # Errors
/// No broker responded.
pub async fn counts_from_write_by_default(admin: &Admin) -> client::Result<bool> {
    let features = admin.api_versions(None).await?.finalized_features;
    Ok(features.get(RAUDAL_VERSION) >= Some(&AGE_FROM_WRITE_LEVEL))
}

/// The topics whose default retention a change replaces with one that is not shorter, by that time in milliseconds.
/// Their configs alone do not show whether this deletes records.
#[derive(Debug, Default)]
pub struct NewRetentionTimes(BTreeMap<i64, Vec<String>>);

impl NewRetentionTimes {
    /// Adds the topic if it is one of them.
    pub fn add(&mut self, name: &str, before: &TopicConfigSources, after: &TopicConfigSources) {
        let (before, after) = (before.effective(), after.effective());
        if before.ages_from_write
            && !after.ages_from_write
            && has_retention(&before)
            && has_retention(&after)
            && let Some(ms) = after.retention_ms
            && Some(ms) >= before.retention_ms
        {
            self.0.entry(ms).or_default().push(name.to_owned());
        }
    }

    /// Adds the topics that have records with older timestamps to `deletions`, and also those that cannot be checked.
    pub async fn add_deletions(self, admin: &Admin, deletions: &mut TopicsByDeletion) {
        if self.0.is_empty() || matches!(counts_from_write_by_default(admin).await, Ok(false)) {
            return;
        }
        for (ms, mut names) in self.0 {
            let lookup = Box::pin(retain_with_older_records(admin, &mut names, ms));
            // After a failure, all names remain.
            drop(tokio::time::timeout(LOOKUP_TIMEOUT, lookup).await);
            if !names.is_empty() {
                let deletion = RecordDeletion::OlderThan(ms.unsigned_abs());
                let all = deletions.entry(deletion).or_default();
                all.extend(names);
                all.sort();
                all.dedup();
            }
        }
    }
}

/// Removes the topics in which no log begins with a timestamp that is older than `age_ms`.
async fn retain_with_older_records(
    admin: &Admin,
    names: &mut Vec<String>,
    age_ms: i64,
) -> client::Result<()> {
    let cluster = admin.client().all_topics().await?;
    let partitions_of = |name: &String| {
        let (name, topic) = cluster.topics.get_key_value(name.as_str())?;
        let indexes = topic.partitions.iter().map(|partition| partition.index);
        Some(indexes.map(|index| TopicPartition::new(name.clone(), index)))
    };
    let partitions: BTreeSet<_> = names.iter().filter_map(partitions_of).flatten().collect();
    let cut_off = SystemClock::new().wall_ms().saturating_sub(age_ms);
    // In this order, records that are written or deleted meanwhile do not look old.
    let ends = offsets_at(admin, &partitions, OffsetSpec::Latest).await?;
    let kept = offsets_at(admin, &partitions, OffsetSpec::Timestamp(cut_off)).await?;
    let starts = offsets_at(admin, &partitions, OffsetSpec::Earliest).await?;
    let keeps_all = |partition: TopicPartition| {
        let offsets = [&starts, &kept, &ends].map(|offsets| known(offsets, &partition));
        let [Some(start), Some(kept), Some(end)] = offsets else {
            return false;
        };
        LogPoint::Time(cut_off).resolve(Some(kept), start, end) == start
    };
    names.retain(|name| !partitions_of(name).is_some_and(|mut all| all.all(keeps_all)));
    Ok(())
}
