//! Replaces the copies that cannot be continued.

use std::collections::BTreeSet;
use std::sync::Arc;

use types::ErrorCode;

use super::require_preserving;
use crate::flow_state::FlowState;
use crate::hand_over::{list_named, retry};
use crate::mirror_topic::{self, LinkState};
use crate::settings::FlowConfig;
use crate::topics::{self, handed_over};
use crate::{ClusterPair, Error, FlowNotice, Result};

/// Replaces these mirror topics with empty ones, so that the flow copies them again. Their groups lose their offsets.
///
/// # Errors
/// A topic is not an ordinary mirror topic of a source that has it, or cannot be replaced.
pub async fn resync(flow: &FlowConfig, topics: &[String], is_dry_run: bool) -> Result<()> {
    require_preserving(flow)?;
    let pair = &ClusterPair::connect(flow).await?;
    let closed = handed_over::closed_names(pair, &list_named(pair, topics).await?).await?;
    let links = mirror_topic::links(&pair.target, topics).await?;
    let target = &pair.target.alias;
    for (name, link) in &links {
        let why = match link {
            None => format!(
                "it is writable in {target}, and may have records that no other cluster has"
            ),
            Some(link) if link.state != LinkState::Active => "a promotion has frozen it".to_owned(),
            Some(_) if closed.contains(name) => {
                format!("a promotion has closed it in {}", pair.source.alias)
            }
            Some(_) => continue,
        };
        return Err(Error::State(format!("{name} is not deleted: {why}")));
    }
    mirror_topic::require_current(&pair.target, &links).await?;
    if is_dry_run {
        return Ok(());
    }
    Box::pin(replace(pair, &Vec::from_iter(links.into_keys()))).await
}

/// Deletes copies, and creates them again. Brokers keep clients from auto-creating their names only for a minute, and no
/// mirror may be running.
pub(super) async fn replace(pair: &ClusterPair, names: &[String]) -> Result<()> {
    if names.is_empty() {
        return Ok(());
    }
    let (target, former) = (&pair.target, list_named(pair, names).await?);
    let former = BTreeSet::from_iter(former.iter().filter_map(|it| Some(it.target.as_ref()?.id)));
    let mut errors = topics::delete(target, names).await?.into_iter();
    let error = errors.find(|error| error.code() != Some(ErrorCode::UnknownTopicOrPartition));
    error.map_or(Ok(()), Err)?;
    let (alias, timeout) = (&target.alias, target.client().config().api_timeout);
    let flow_state = FlowState::new(Arc::new(drop::<FlowNotice>));
    let creating = retry(timeout, &drop::<String>, async || {
        let mut listed = list_named(pair, names).await?;
        for topic in &mut listed {
            // The broker that lists it may not know of the deletion yet.
            topic.target.take_if(|copy| former.contains(&copy.id));
        }
        let routes = topics::prepare(pair, &flow_state, &listed, None).await?;
        for (topic, route) in listed.iter().zip(routes) {
            if route?.is_refused {
                let name = &topic.remote;
                return Err(Error::State(format!("another client has created {name}")));
            }
        }
        Ok(())
    });
    creating.await.map_err(|error| {
        Error::State(format!(
            "the copies are deleted in {alias}, but not created again: {error}"
        ))
    })
}
