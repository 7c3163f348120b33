//! Closes the source's topics to writes, and finds where they end.

use client::IsolationLevel;
use futures_util::{StreamExt as _, TryStreamExt as _, stream};
use tokio::time::sleep;

use super::{HandOver, PartitionEnds, ends, list_named, write_block};
use crate::continuity::MirroredPartition;
use crate::mirror_topic::{self, AT_ONCE, LinkState, MirrorLink};
use crate::pair::PartitionEndpoint;
use crate::topics::{self, TopicToCopy, configs};
use crate::{Error, Result};

/// How the source is kept from accepting records.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum SourceClosing {
    /// By a frozen link, which only Raudal has.
    Freeze,
    /// By [`write_block`].
    SizeLimit,
    /// The operator stops the producers.
    LeaveOpen,
}

impl HandOver<'_> {
    /// Fails if the principal could not close the source, or a frozen partition could not confirm its end.
    pub(crate) async fn require_closable(&self, listed: &[TopicToCopy]) -> Result<()> {
        let (source, names) = (&self.pair.source, topics::source_names(listed));
        match self.closing {
            SourceClosing::Freeze => {}
            SourceClosing::SizeLimit => {
                let errors = Box::pin(write_block::rehearse(source, &names)).await;
                return errors.into_iter().next().map_or(Ok(()), Err);
            }
            SourceClosing::LeaveOpen => return Ok(()),
        }
        for (topic, entries) in listed.iter().zip(topics::describe(source, names).await?) {
            let min_isr =
                configs::value(&entries?, configs::IN_SYNC).and_then(|text| text.parse().ok());
            for endpoint in PartitionEndpoint::all_of(&topic.source) {
                let partition = &endpoint.partition;
                if partition.isr.len() < partition.replicas.len().min(min_isr.unwrap_or(1)) {
                    let (alias, name) = (&source.alias, endpoint.name());
                    return Err(Error::State(format!(
                        "{alias}: {name} is below min.insync.replicas"
                    )));
                }
                // Only the permissions matter here.
                if partition.index == 0 {
                    let link = MirrorLink::to(source, &topic.source);
                    mirror_topic::log_end(source, &endpoint, &link).await?;
                }
            }
        }
        Ok(())
    }

    /// Closes the named topics.
    pub(crate) async fn close(&self, names: &[String]) -> Result<()> {
        match self.closing {
            SourceClosing::Freeze => self.retry(async || self.freeze(names).await).await,
            SourceClosing::SizeLimit if !names.is_empty() => {
                Box::pin(self.lower_size_limits(names)).await
            }
            SourceClosing::SizeLimit | SourceClosing::LeaveOpen => Ok(()),
        }
    }

    async fn freeze(&self, names: &[String]) -> Result<()> {
        let listed = list_named(self.pair, names).await?;
        let links = listed.iter().filter_map(|topic| {
            let link = MirrorLink::to(&self.pair.target, topic.target.as_ref()?);
            let frozen = link.with_state(LinkState::Frozen);
            Some((topic.remote.clone(), Some(frozen)))
        });
        mirror_topic::set_links(&self.pair.source, links.collect()).await
    }

    /// Lowers the limits in two steps, the second one while no transaction is open.
    async fn lower_size_limits(&self, names: &[String]) -> Result<()> {
        let mut has_begun = false;
        loop {
            let changed_count = self.retry(async || {
                let listed = list_named(self.pair, names).await?;
                // Busy producers always have a transaction open, until the first step rejects their records.
                if has_begun && let Err(error) = self.final_ends(&listed).await {
                    write_block::admit_markers(self.pair, &listed).await?;
                    return Err(error);
                }
                write_block::close_further(self.pair, &listed, self.flow_state).await
            });
            if changed_count.await? > 0 {
                sleep(write_block::CLOSING_TAKES).await;
            } else if has_begun {
                return Ok(());
            }
            has_begun = true;
        }
    }

    /// The ends of the closed topics. Fails while a transaction is open.
    pub(crate) async fn final_ends(&self, listed: &[TopicToCopy]) -> Result<PartitionEnds> {
        let (pair, source) = (self.pair, &self.pair.source);
        if self.closing == SourceClosing::Freeze {
            let probes =
                stream::iter(MirroredPartition::all_of(pair, listed)?).map(async |partition| {
                    let link = MirrorLink::to(&pair.target, &partition.target.topic)
                        .with_state(LinkState::Frozen);
                    let end = mirror_topic::require_end(source, &partition.source, &link).await?;
                    Ok((partition.source.name(), end))
                });
            return probes.buffer_unordered(AT_ONCE).try_collect().await;
        }
        let stable_ends = ends(source, listed, IsolationLevel::ReadCommitted).await?;
        let ends = ends(source, listed, IsolationLevel::ReadUncommitted).await?;
        match ends
            .iter()
            .find(|(name, end)| stable_ends.get(*name) != Some(*end))
        {
            Some((name, _)) => Err(Error::State(format!(
                "{}: {name} has an open transaction",
                source.alias
            ))),
            None => Ok(ends),
        }
    }
}
