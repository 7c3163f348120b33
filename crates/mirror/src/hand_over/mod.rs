//! The steps by which a planned promotion and a migration's cut-over move topics to the target. Each can be repeated after an
//! interruption, and all that can be checked is checked before the source is closed.
//!
//! ```text
//! compare, check the groups ─▶ close the source ─▶ sync once more, move the groups ─▶ open the copies
//! ```

mod closing;
mod comparison;
pub(crate) mod ledger;
pub(crate) mod moved_groups;
pub(crate) mod settings;
pub(crate) mod write_block;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use client::{IsolationLevel, OffsetSpec};
use tokio::time::{Instant, sleep};
use types::{Offset, TopicPartition};

use crate::flow_state::FlowState;
use crate::mirror_topic::{self, MirrorLink};
use crate::pair::partitions_of;
use crate::topics::{self, TopicToCopy};
use crate::{AliasedCluster, ClusterPair, Error, Result, acl_sync, continuity};
pub(crate) use closing::SourceClosing;
pub(crate) use comparison::TopicsToRecopy;

/// The first pause between two attempts. It doubles up to [`RETRY_INTERVAL_MAX`].
const RETRY_INTERVAL_MIN: Duration = Duration::from_millis(10);
const RETRY_INTERVAL_MAX: Duration = Duration::from_millis(500);

pub(crate) type PartitionEnds = BTreeMap<TopicPartition, Offset>;

/// One run of a promotion or a cut-over.
pub(crate) struct HandOver<'a> {
    pub(crate) pair: &'a ClusterPair,
    /// Receives the notices.
    pub(crate) flow_state: &'a Arc<FlowState>,
    pub(crate) closing: SourceClosing,
    /// Whether the flow merges the schema registries. A migration copies and compares `_schemas` like any topic instead.
    pub(crate) syncs_schemas: bool,
    /// How long a step is retried.
    pub(crate) timeout: Duration,
    /// Is told why a step is retried.
    pub(crate) progress: &'a dyn Fn(String),
}

impl HandOver<'_> {
    pub(crate) async fn retry<T>(&self, step: impl AsyncFnMut() -> Result<T>) -> Result<T> {
        retry(self.timeout, self.progress, step).await
    }

    /// Gives the copies the last configs of the source, which ends at `ends` for good, and the last ACLs that the flow syncs.
    /// Fails unless the copies can be opened afterwards.
    pub(crate) async fn sync(&self, listed: &[TopicToCopy], ends: &PartitionEnds) -> Result<()> {
        let pair = self.pair;
        if pair.rules.preserves_offsets {
            Box::pin(continuity::require_complete(pair, listed, ends)).await?;
        }
        if let Some((_name, why)) = comparison::surplus_partitions(listed).pop_first() {
            return Err(Error::Diverged(why));
        }
        self.require_schemas().await?;
        Box::pin(settings::take_over(pair, self.flow_state, listed)).await?;
        Box::pin(acl_sync::sync_once(pair, self.flow_state)).await
    }

    /// Opens the synced copies for writes, together with `others`.
    pub(crate) async fn open(
        &self,
        listed: &[TopicToCopy],
        mut others: BTreeMap<String, MirrorLink>,
    ) -> Result<()> {
        for topic in listed {
            let link = MirrorLink::to(&self.pair.source, &topic.source);
            others.insert(topic.remote.clone(), link);
        }
        Box::pin(mirror_topic::open(&self.pair.target, &others)).await
    }
}

/// The named topics of the flow as both clusters describe them now, or all its topics if none is named.
pub(crate) async fn list_named(pair: &ClusterPair, names: &[String]) -> Result<Vec<TopicToCopy>> {
    let mut listed = topics::list_chosen(pair).await?;
    let mut unlisted = BTreeSet::from_iter(names);
    listed.retain(|topic| unlisted.remove(&topic.remote) || names.is_empty());
    match unlisted.first() {
        Some(name) => Err(Error::State(format!(
            "{} has no topic {name} that the flow selects",
            pair.source.alias
        ))),
        None => Ok(listed),
    }
}

/// The ends of the source's partitions, or of their copies.
pub(crate) async fn ends(
    side: &AliasedCluster,
    listed: &[TopicToCopy],
    isolation_level: IsolationLevel,
) -> Result<PartitionEnds> {
    let partitions = Vec::from_iter(listed.iter().flat_map(|topic| partitions_of(&topic.source)));
    let ends = side
        .offsets(&partitions, OffsetSpec::Latest, isolation_level)
        .await?;
    ends.into_iter()
        .map(|(name, end)| Ok((name, end?)))
        .collect()
}

/// Repeats a step until it succeeds, fails for good, or `timeout` has passed. `progress` gets the reason of each wait.
pub(crate) async fn retry<T>(
    timeout: Duration,
    progress: &dyn Fn(String),
    mut step: impl AsyncFnMut() -> Result<T>,
) -> Result<T> {
    let (deadline, mut pause) = (Instant::now() + timeout, RETRY_INTERVAL_MIN);
    loop {
        match Box::pin(step()).await {
            Err(error) if error.may_pass() && Instant::now() < deadline => {
                progress(error.to_string());
            }
            result => return result,
        }
        sleep(pause).await;
        pause = RETRY_INTERVAL_MAX.min(pause * 2);
    }
}
