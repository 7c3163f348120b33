//! Where a search begins and ends in each partition.

use std::collections::BTreeSet;
use std::time::Duration;

use client::metadata::Topic;
use client::{IsolationLevel, OffsetSpec};
use inspect::offsets::{LogPoint, OffsetLookupResults, known};
use inspect::survey::ClusterSurvey;
use inspect::topics::keys;
use types::{PartitionIndex, TopicPartition};

use super::partition_cursor::{PartitionCursor, SearchDirection};
use super::token::PageToken;
use crate::{ApiError, Result};

/// How often a leader is asked that has refused for a passing reason, as in a topic that was just created.
pub(super) const TRIES_MAX: u32 = 3;
pub(super) const RETRY_AFTER: Duration = Duration::from_millis(100);

/// Where a search begins.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum SearchStart {
    /// At a point of each log.
    At(LogPoint, SearchDirection),
    /// At the end of another page.
    Token(PageToken),
}

impl SearchStart {
    pub(super) fn direction(&self) -> SearchDirection {
        match self {
            Self::At(_, direction) => *direction,
            Self::Token(token) => token.direction,
        }
    }

    /// The cursors of a search that ends with the last record up to `until`, and the partitions
    /// whose offsets are not known.
    pub(super) async fn partition_cursors(
        &self,
        survey: &mut ClusterSurvey,
        (topic, partitions): (&Topic, &[PartitionIndex]),
        until: Option<i64>,
        isolation_level: IsolationLevel,
    ) -> Result<(Vec<PartitionCursor>, Vec<PartitionIndex>)> {
        if matches!(self, Self::Token(token) if !token.is_for(topic.id)) {
            let message = "the page token belongs to another topic, or to a deleted one";
            return Err(ApiError::bad_input(message).hint("start again from the first page"));
        }
        let keys = keys(topic, partitions);
        let starts = offsets(survey, &keys, OffsetSpec::Earliest, isolation_level).await?;
        let ends = offsets(survey, &keys, OffsetSpec::Latest, isolation_level).await?;
        let time = match self {
            Self::At(LogPoint::Time(ms), _) => Some(*ms),
            _ => None,
        };
        let after = until.map(|ms| ms.saturating_add(1));
        let mut by_time = [None, None];
        for (found, ms) in by_time.iter_mut().zip([time, after]) {
            if let Some(ms) = ms {
                let place = OffsetSpec::Timestamp(ms);
                *found = Some(offsets(survey, &keys, place, isolation_level).await?);
            }
        }
        let cursor = |key: &TopicPartition| {
            let (start, end) = (known(&starts, key)?, known(&ends, key)?);
            let at_time = |found: &Option<OffsetLookupResults>| match found {
                Some(found) => known(found, key),
                None => Some(-1),
            };
            let end = LogPoint::Time(0).resolve(Some(at_time(&by_time[1])?), start, end);
            let position = match self {
                Self::At(point, _) => point.resolve(Some(at_time(&by_time[0])?), start, end),
                Self::Token(token) => *token.positions.get(&key.partition)?,
            };
            Some(PartitionCursor::new(key.partition, start..end, position))
        };
        let (mut cursors, mut missing) = (Vec::new(), Vec::new());
        for key in &keys {
            match cursor(key) {
                Some(cursor) => cursors.push(cursor),
                None => missing.push(key.partition),
            }
        }
        Ok((cursors, missing))
    }
}

/// Offsets of partitions of one topic. Leaders that refuse are asked again with new metadata.
pub(crate) async fn offsets(
    survey: &mut ClusterSurvey,
    keys: &BTreeSet<TopicPartition>,
    place: OffsetSpec,
    isolation_level: IsolationLevel,
) -> Result<OffsetLookupResults> {
    let mut found = survey.offsets(keys, place, isolation_level).await;
    for _ in 1..TRIES_MAX {
        let is_refused = |error: &client::Error| error.refusal().is_some() && error.is_retriable();
        let open = found
            .iter()
            .filter(|(_, it)| it.as_ref().is_err_and(is_refused));
        let open: BTreeSet<_> = open.map(|(key, _)| key.clone()).collect();
        let Some(first) = open.first() else { break };
        tokio::time::sleep(RETRY_AFTER).await;
        survey.renew(&first.topic).await?;
        found.extend(survey.offsets(&open, place, isolation_level).await);
    }
    Ok(found)
}
