//! Asks controllers which feature levels they support.

use std::collections::BTreeMap;

use metadata::SupportedLevels;
use metadata::feature::{FeatureDefinition, RAUDAL_VERSION, RaudalVersion, feature};
use tokio::time::{Instant, sleep};
use types::NodeId;

use super::change::MembershipChangeError;
use super::introduce::{IntroductionWish, ROUND_PAUSE, ask, levels, own_features};
use super::local::LocalQuorumNode;
use super::raft_types::{VoterNode, node_id, raft_id};
use crate::decide::QuorumMember;

/// What every member of the quorum serves, as it says itself.
pub(super) async fn ask_what_members_serve(local: &LocalQuorumNode) -> Vec<QuorumMember> {
    let members = responses(local).await.into_iter();
    let members = members.map(|(id, features)| QuorumMember {
        id,
        features: features.unwrap_or_default(),
    });
    members.collect()
}

/// A member that responds, and supports a level of `raudal.version` below this version's lowest, or reports none.
pub(super) async fn find_older_member(local: &LocalQuorumNode) -> Option<NodeId> {
    responses(local)
        .await
        .into_iter()
        .find_map(|(id, features)| {
            let lowest = features?.get(RAUDAL_VERSION).map(|levels| levels.min);
            (lowest < Some(RaudalVersion::OLDEST.level())).then_some(id)
        })
}

/// The supported levels of each member; `None` for one that does not respond.
async fn responses(
    local: &LocalQuorumNode,
) -> Vec<(NodeId, Option<BTreeMap<String, SupportedLevels>>)> {
    let membership = local.membership();
    let asked = membership.nodes().map(|(id, node)| async move {
        let features = if *id == local.id() {
            Some(
                own_features()
                    .filter_map(|feature| levels(&feature))
                    .collect(),
            )
        } else {
            let connector = local.peers.connector(*id, &node.address);
            let answer = ask(local, &connector, IntroductionWish::None).await;
            let answer = answer.filter(|answer| answer.node_id == node_id(*id));
            answer.map(|answer| answer.features)
        };
        (node_id(*id), features)
    });
    futures_util::future::join_all(asked).await
}

/// Whether a controller that is to vote serves what the cluster has finalized. Waits until it answers.
///
/// # Errors
/// A feature that it does not serve at the finalized level, or that it does not answer until the deadline.
pub(super) async fn check_what_it_serves(
    local: &LocalQuorumNode,
    id: NodeId,
    node: &VoterNode,
    deadline: Instant,
) -> Result<(), MembershipChangeError> {
    let image = local.cluster_id.published.image();
    let finalized: Vec<_> = image
        .features()
        .filter_map(|(name, level)| Some((feature(name)?, level)))
        .collect();
    let connector = local.peers.connector(raft_id(id), &node.address);
    let candidate = loop {
        if let Some(answer) = ask(local, &connector, IntroductionWish::None).await {
            let features = answer.features;
            break QuorumMember { id, features };
        }
        if Instant::now() + ROUND_PAUSE >= deadline {
            return Err(MembershipChangeError::Lagging(id));
        }
        sleep(ROUND_PAUSE).await;
    };
    let is_missing =
        |(feature, level): &(&FeatureDefinition, i16)| !candidate.serves(feature, *level);
    match finalized.into_iter().find(is_missing) {
        Some((feature, level)) => Err(MembershipChangeError::Outdated(id, feature.name, level)),
        None => Ok(()),
    }
}
