//! Replaces the copies that cannot be continued.

use types::ErrorCode;

use super::{list_named, require_preserving};
use crate::mirror_topic::{self, LinkState};
use crate::settings::FlowConfig;
use crate::topics::{self, handed_over};
use crate::{AliasedCluster, ClusterPair, Error, Result};

/// Deletes these mirror topics with their groups' offsets, so that the flow copies them again.
///
/// # Errors
/// A topic is not an ordinary mirror topic of a source that has it, or cannot be deleted.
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
    delete(&pair.target, &Vec::from_iter(links.into_keys())).await
}

/// Deletes the topics that still exist.
pub(super) async fn delete(side: &AliasedCluster, names: &[String]) -> Result<()> {
    let mut errors = topics::delete(side, names).await?.into_iter();
    let error = errors.find(|error| error.code() != Some(ErrorCode::UnknownTopicOrPartition));
    error.map_or(Ok(()), Err)
}
