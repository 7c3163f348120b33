//! The new disk's side of a replacement: repeats the request until this node is a voter.

use std::io;
use std::time::Duration;

use futures_util::future::join_all;
use rpc::transport::PeerConnector;
use tokio::time::sleep;

use super::ReplacementConfig;
use crate::quorum::change::is_voter;
use crate::quorum::errors::QuorumStopReason;
use crate::quorum::introduce::{self, IntroductionWish};
use crate::quorum::local::LocalQuorumNode;
use crate::quorum::raft_types::raft_id;

const REQUEST_INTERVAL: Duration = Duration::from_millis(500);

const STARTING: &str = "contacting the active controller";
const NO_LEADER: &str = "there is no active controller. If a majority of the controllers have lost their disks, \
                         stop them all and restore a backup with `raudal format --restore`";
const DISABLED: &str = "the active controller does not have raudal.quorum.auto.replace.enable=true. Set it on \
                        every controller, or run `kcli quorum remove-voter` for this node's id";

/// The status of a node that starts: `Some` if it has a replacement to resume.
pub(crate) async fn initial_status(
    config: Option<&ReplacementConfig>,
) -> io::Result<Option<String>> {
    let Some(config) = config else {
        return Ok(None);
    };
    Ok(config.marker.is_set().await?.then(|| STARTING.to_owned()))
}

/// Returns when this disk is a voter, however long that takes.
///
/// # Errors
/// The marker cannot be written.
pub(crate) async fn request_until_voter(
    local: &LocalQuorumNode,
    config: &ReplacementConfig,
    known: &[PeerConnector],
) -> Result<(), QuorumStopReason> {
    let disk_error = |error: io::Error| {
        QuorumStopReason::Raft(format!(
            "cannot update quorum/replacing in metadata.log.dir: {error}"
        ))
    };
    local
        .replacement_status
        .send_replace(Some(STARTING.to_owned()));
    config.marker.store(true).await.map_err(disk_error)?;
    let mut leader = None;
    while !is_committed_voter(local) {
        let reason = request(local, known, &mut leader).await;
        let previous = local.replacement_status.send_replace(Some(reason.clone()));
        if previous.as_ref() != Some(&reason) {
            tracing::warn!(
                reason,
                "this controller has a new disk and is waiting to become a voter"
            );
        }
        sleep(REQUEST_INTERVAL).await;
    }
    config.marker.store(false).await.map_err(disk_error)?;
    local.replacement_status.send_replace(None);
    tracing::info!("this controller is a voter with its new disk");
    Ok(())
}

/// Sends the request to every known controller, and returns what the replacement waits for. `leader` is the last
/// reported leader, which the configuration may not name.
async fn request(
    local: &LocalQuorumNode,
    known: &[PeerConnector],
    leader: &mut Option<PeerConnector>,
) -> String {
    let connectors = known.iter().chain(&*leader);
    let requests =
        connectors.map(|connector| introduce::ask(local, connector, IntroductionWish::Replacement));
    let responses: Vec<_> = join_all(requests).await.into_iter().flatten().collect();
    let mut followers = responses.iter().filter(|response| response.has_leader);
    let reported = followers.find_map(|response| response.leader.as_ref());
    *leader = reported.map(|(id, address)| local.peers.connector(raft_id(*id), address));
    match responses.into_iter().find(|response| response.is_leader) {
        Some(response) if response.replacement_status.is_empty() => DISABLED.to_owned(),
        Some(response) => response.replacement_status,
        None if leader.is_some() => STARTING.to_owned(),
        None => NO_LEADER.to_owned(),
    }
}

/// An uncommitted promotion can still be truncated. A committed joint configuration is completed by any leader.
fn is_committed_voter(local: &LocalQuorumNode) -> bool {
    let metrics = local.raft.metrics();
    let metrics = metrics.borrow();
    let membership = metrics.membership_config.membership();
    let own = membership.get_node(&local.id());
    *metrics.membership_config.log_id() <= metrics.last_applied
        && is_voter(membership, local.id())
        && own.is_some_and(|own| own.directory_id == local.identity.directory_id)
}
