//! Mirror topics: read-only topics whose `raudal.mirror.source` names the topic that they copy (ADR 38).

use std::collections::BTreeMap;
use std::fmt;
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use client::admin::{AlterOp, Resource};
use client::metadata::Topic;
use client::mirror_append::{MirrorAppend, MirrorAppendOutcome};
use config::MIRROR_SOURCE_CONFIG;
use futures_util::{StreamExt as _, TryStreamExt as _, stream};
use protocol::mirror_append::SINCE_LEVEL;
use protocol::mirror_batch;
use tokio::time::{Instant, sleep};
use types::{ErrorCode, Offset, Uuid};

use crate::pair::PartitionEndpoint;
use crate::{AliasedCluster, ClusterPair, Error, Result};

/// Topics or partitions that are worked on at the same time.
pub(crate) const AT_ONCE: usize = 16;
const RETRY_INTERVAL: Duration = Duration::from_millis(50);

/// The value of `raudal.mirror.source`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct MirrorLink {
    pub(crate) cluster_id: String,
    pub(crate) topic_id: Uuid,
    pub(crate) state: LinkState,
}

/// Mirrors send only active links, so under any other the log ends where it is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum LinkState {
    Active,
    /// The topic is the former source of a promotion.
    Frozen,
    /// The topic is being promoted by force.
    Promoting,
}

impl LinkState {
    const fn suffix(self) -> &'static str {
        match self {
            Self::Active => "",
            Self::Frozen => "/frozen",
            Self::Promoting => "/promoting",
        }
    }
}

impl MirrorLink {
    /// The link of this topic's copies.
    pub(crate) fn to(side: &AliasedCluster, topic: &Topic) -> Self {
        Self {
            cluster_id: side.cluster_id().unwrap_or_default(),
            topic_id: topic.id,
            state: LinkState::Active,
        }
    }

    /// Whether it names a topic of this cluster.
    pub(crate) fn is_to(&self, side: &AliasedCluster) -> bool {
        side.cluster_id().unwrap_or_default() == self.cluster_id
    }

    pub(crate) fn with_state(&self, state: LinkState) -> Self {
        Self {
            state,
            ..self.clone()
        }
    }

    /// A value that no mirror has written counts as a link to an unknown cluster.
    pub(crate) fn parse(text: &str) -> Self {
        let mut states = [LinkState::Frozen, LinkState::Promoting].into_iter();
        let suffixed = states.find_map(|state| Some((text.strip_suffix(state.suffix())?, state)));
        let (link, state) = suffixed.unwrap_or((text, LinkState::Active));
        let parts = link.rsplit_once('/');
        let parts = parts.and_then(|(cluster_id, id)| Some((cluster_id, id.parse().ok()?)));
        let (cluster_id, topic_id) = parts.unwrap_or((link, Uuid::ZERO));
        Self {
            cluster_id: cluster_id.to_owned(),
            topic_id,
            state,
        }
    }
}

impl fmt::Display for MirrorLink {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let suffix = self.state.suffix();
        write!(f, "{}/{}{suffix}", self.cluster_id, self.topic_id)
    }
}

/// Whether the cluster can have mirror topics.
pub(crate) async fn is_supported(side: &AliasedCluster) -> Result<bool> {
    has_level(side, SINCE_LEVEL).await
}

/// Whether the cluster is Raudal with at least this level of `raudal.version`.
pub(crate) async fn has_level(side: &AliasedCluster, needed: i16) -> Result<bool> {
    let versions = side.admin.api_versions(None).await.map_err(side.blame())?;
    let level = versions.finalized_features.get(inspect::RAUDAL_VERSION);
    Ok(level.is_some_and(|level| *level >= needed))
}

pub(crate) async fn require_support(side: &AliasedCluster) -> Result<()> {
    if is_supported(side).await? {
        return Ok(());
    }
    Err(Error::State(format!(
        "{} cannot preserve offsets: it must be Raudal at level {SINCE_LEVEL} of raudal.version; see `kcli cluster upgrade`",
        side.alias
    )))
}

/// The link of each of these topics that exists; `None` for a writable one.
pub(crate) async fn links(
    side: &AliasedCluster,
    names: &[String],
) -> Result<BTreeMap<String, Option<MirrorLink>>> {
    let each = link_results(side, names).await?.into_iter();
    each.map(|(name, link)| Ok((name, link?))).collect()
}

/// As [`links`], with a result for each topic.
pub(crate) async fn link_results(
    side: &AliasedCluster,
    names: &[String],
) -> Result<BTreeMap<String, Result<Option<MirrorLink>>>> {
    let described = side.admin.topic_configs(names, &[MIRROR_SOURCE_CONFIG]);
    let described = described.await.map_err(side.blame())?.into_iter();
    let links = described.filter_map(|(name, entries)| match entries {
        Err(error) if error.code() == Some(ErrorCode::UnknownTopicOrPartition) => None,
        Err(error) => Some((name, Err(side.blame()(error)))),
        Ok(entries) => {
            let entry = entries.iter().find(|it| it.name == MIRROR_SOURCE_CONFIG);
            let value = entry.and_then(|entry| entry.value.as_deref());
            let link = value.filter(|it| !it.is_empty()).map(MirrorLink::parse);
            Some((name, Ok(link)))
        }
    });
    Ok(links.collect())
}

/// Sets or removes the links of topics.
pub(crate) async fn set_links(
    side: &AliasedCluster,
    links: Vec<(String, Option<MirrorLink>)>,
) -> Result<()> {
    let altering = stream::iter(links).map(async |(name, link)| {
        let operation = link.map_or(AlterOp::Delete, |link| AlterOp::Set(link.to_string()));
        let change = [(MIRROR_SOURCE_CONFIG.to_owned(), operation)];
        let resource = Resource::topic(&name);
        let altered = side.admin.alter_configs(&resource, &change, false).await;
        altered.map_err(side.blame())
    });
    altering.buffer_unordered(AT_ONCE).try_collect().await
}

/// Removes these links, and waits until the leaders accept writes.
pub(crate) async fn open(
    side: &AliasedCluster,
    links: &BTreeMap<String, MirrorLink>,
) -> Result<()> {
    set_links(
        side,
        links.keys().map(|name| (name.clone(), None)).collect(),
    )
    .await?;
    let deadline = Instant::now() + side.client().config().api_timeout;
    let cluster = side.all_topics().await?;
    for (name, link) in links {
        let topic = cluster.topics.get(name.as_str()).into_iter();
        // A broker learns of the change for all its partitions at once, and a later leader knows it before its election.
        let by_leader = topic.flat_map(PartitionEndpoint::all_of);
        let by_leader = BTreeMap::from_iter(by_leader.map(|it| (it.partition.leader, it)));
        for endpoint in by_leader.values().filter(|it| it.partition.has_leader()) {
            while append(side, endpoint, link, 0, AppendContent::Nothing)
                .await
                .is_ok_and(|outcome| outcome != MirrorAppendOutcome::NotMirrored)
            {
                if Instant::now() >= deadline {
                    let (alias, id) = (&side.alias, endpoint.partition.leader);
                    return Err(Error::State(format!(
                        "{alias}: {name} is open, but broker {id} has not learned of that yet"
                    )));
                }
                sleep(RETRY_INTERVAL).await;
            }
        }
    }
    Ok(())
}

/// What [`append`] does if its conditions hold.
pub(crate) enum AppendContent {
    Nothing,
    Batch(Bytes),
    /// Deletes the records below this offset.
    LogStart(Offset),
}

/// One `MirrorAppend` to one partition.
pub(crate) async fn append(
    side: &AliasedCluster,
    endpoint: &PartitionEndpoint,
    link: &MirrorLink,
    expected_end: Offset,
    content: AppendContent,
) -> Result<MirrorAppendOutcome> {
    let (batches, log_start_offset) = match content {
        AppendContent::Nothing => (Vec::new(), None),
        AppendContent::Batch(batch) => (vec![batch], None),
        AppendContent::LogStart(start) => (Vec::new(), Some(start)),
    };
    let append = MirrorAppend {
        topic_id: endpoint.topic.id,
        partition: endpoint.partition.index,
        source: Arc::from(link.to_string()),
        expected_end,
        batches,
        log_start_offset,
    };
    let leader = endpoint.require_leader(side)?;
    let outcomes = side.client().mirror_append(leader, vec![append]).await;
    let outcome = outcomes.map_err(side.blame())?.swap_remove(0);
    outcome.map_err(side.blame())
}

/// The leader's log end offset, which may not be committed yet. `None` if the leader knows another link, or none.
pub(crate) async fn log_end(
    side: &AliasedCluster,
    endpoint: &PartitionEndpoint,
    link: &MirrorLink,
) -> Result<Option<Offset>> {
    match append(side, endpoint, link, 0, AppendContent::Nothing).await? {
        MirrorAppendOutcome::Appended => Ok(Some(0)),
        MirrorAppendOutcome::OtherEnd(end) => Ok(Some(end)),
        MirrorAppendOutcome::NotMirrored => Ok(None),
        MirrorAppendOutcome::OpenTransaction => Err(open_transaction(side, endpoint)),
    }
}

/// Whether the topic has this link, according to the first leader that responds. The broker that has described its configs
/// may not know of a promotion yet.
pub(crate) async fn is_confirmed(
    side: &AliasedCluster,
    name: &str,
    link: &MirrorLink,
) -> Result<Option<bool>> {
    let topic = side.topic(name).await?;
    for endpoint in topic.iter().flat_map(PartitionEndpoint::all_of) {
        if let Ok(outcome) = append(side, &endpoint, link, 0, AppendContent::Nothing).await {
            return Ok(Some(outcome != MirrorAppendOutcome::NotMirrored));
        }
    }
    Ok(None)
}

/// Fails if a leader contradicts one of these links.
pub(crate) async fn require_current(
    side: &AliasedCluster,
    links: impl IntoIterator<Item = (&String, &Option<MirrorLink>)>,
) -> Result<()> {
    let links = links.into_iter();
    let links = links.filter_map(|(name, link)| Some((name, link.as_ref()?)));
    let checks = stream::iter(links).map(async |(name, link)| {
        if is_confirmed(side, name, link).await? == Some(false) {
            let alias = &side.alias;
            return Err(Error::State(format!(
                "{alias}: the {MIRROR_SOURCE_CONFIG} of {name} has just changed"
            )));
        }
        Ok(())
    });
    checks.buffer_unordered(AT_ONCE).try_collect().await
}

/// The log end offset, once it is committed and the leader knows the link.
pub(crate) async fn require_end(
    side: &AliasedCluster,
    endpoint: &PartitionEndpoint,
    link: &MirrorLink,
) -> Result<Offset> {
    let end = log_end(side, endpoint, link).await?;
    let end = end.ok_or_else(|| changed_meanwhile(side, endpoint))?;
    extend_to(side, endpoint, link, end..end).await?;
    Ok(end)
}

/// Appends a gap, which may be empty, to a log that ends at its start. Returns when its end is committed.
pub(crate) async fn extend_to(
    side: &AliasedCluster,
    endpoint: &PartitionEndpoint,
    link: &MirrorLink,
    gap: Range<Offset>,
) -> Result<()> {
    let content = if gap.is_empty() {
        AppendContent::Nothing
    } else {
        AppendContent::Batch(mirror_batch::gap(gap.end, mirror_batch::NO_EPOCH))
    };
    match append(side, endpoint, link, gap.start, content).await? {
        MirrorAppendOutcome::Appended => Ok(()),
        MirrorAppendOutcome::OpenTransaction => Err(open_transaction(side, endpoint)),
        MirrorAppendOutcome::OtherEnd(_) | MirrorAppendOutcome::NotMirrored => {
            Err(changed_meanwhile(side, endpoint))
        }
    }
}

fn open_transaction(side: &AliasedCluster, endpoint: &PartitionEndpoint) -> Error {
    Error::State(format!(
        "{}: {} has an open transaction",
        side.alias,
        endpoint.name()
    ))
}

/// The error for a `MirrorAppend` whose conditions should have held.
pub(crate) fn changed_meanwhile(side: &AliasedCluster, endpoint: &PartitionEndpoint) -> Error {
    let (alias, partition) = (&side.alias, endpoint.name());
    Error::State(format!(
        "{alias}: the leader of {partition} has another {MIRROR_SOURCE_CONFIG} or log end than expected"
    ))
}

/// Why the target's topic takes no records with the `expected` link. `None` if it does, or does not exist.
pub(crate) async fn refusal(
    pair: &ClusterPair,
    name: &str,
    expected: &MirrorLink,
) -> Result<Option<Error>> {
    let mut links = links(&pair.target, &[name.to_owned()]).await?;
    let link = links.remove(name);
    Ok(link.and_then(|link| refusal_by(pair, name, link.as_ref(), expected)))
}

/// As [`refusal`], for a topic whose link is known.
pub(crate) fn refusal_by(
    pair: &ClusterPair,
    name: &str,
    link: Option<&MirrorLink>,
    expected: &MirrorLink,
) -> Option<Error> {
    let (source, target) = (&pair.source.alias, &pair.target.alias);
    Some(match link {
        Some(link) if link == expected => return None,
        None => Error::State(format!(
            "{name} is writable in both {source} and {target}; after a promotion, run `kcli mirror reverse`; otherwise \
             delete it in {target}, or exclude it"
        )),
        Some(link) if link.state == LinkState::Frozen => Error::State(format!(
            "a promotion has closed {name} in {target}; once it is complete, run `kcli mirror reverse --from {target}`"
        )),
        Some(link) if link.state == LinkState::Promoting => Error::State(format!(
            "the promotion of {name} in {target} is not complete; repeat `kcli mirror promote --force`"
        )),
        Some(link) if link.cluster_id == expected.cluster_id => {
            Error::Diverged(format!("{name} was recreated in {source}"))
        }
        Some(link) => Error::State(format!(
            "{name} in {target} is a copy from another cluster, {}; exclude it, or replace it with `kcli mirror resync`",
            link.cluster_id
        )),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_link_is_parsed_as_it_is_written() {
        for (cluster_id, state) in [
            ("a", LinkState::Active),
            ("a/b", LinkState::Frozen),
            ("", LinkState::Promoting),
        ] {
            let link = MirrorLink {
                cluster_id: cluster_id.to_owned(),
                topic_id: Uuid::from_bytes([0xff; 16]),
                state,
            };
            assert_eq!(MirrorLink::parse(&link.to_string()), link);
        }
        assert_eq!(MirrorLink::parse("by/hand").cluster_id, "by/hand");
    }
}
