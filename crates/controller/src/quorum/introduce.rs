//! How nodes get to know each other's disks.
//!
//! A voter is a node and its disk (KIP-853). `controller.quorum.voters` names nodes only, and a node
//! that starts with an empty store cannot tell whether this is the first start or its disk was wiped.
//! In the second case it must not vote: it may have promised something that it has forgotten. So an
//! empty node asks the others first:
//!
//! ```text
//!   all of the first voters are as new as this node  ─▶ found the quorum together
//!   the leader knows this node by another disk       ─▶ wiped: this node stops, or requests a `replacement`
//!   the leader does not know this node               ─▶ it gets the log, without a vote
//!   otherwise                                        ─▶ ask again
//! ```
//!
//! and the first leader puts the disks on record before it decides anything. A voter whose disk is not
//! on record by then gets no entries until it is, so nothing ever rests on a disk that is not on record.
//!
//! With `raudal.auto.create.cluster.enable=true`, a majority of new voters suffices, unless one that answers remembers an
//! older quorum. With `false`, a node founds nothing, and answers like one that remembers an older quorum, so that other
//! nodes do not count it as a founder.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use metadata::feature::FEATURES;
use metadata::v1::SupportedFeature;
use metadata::{SecurityProtocol, SupportedLevels};
use rpc::proto::quorum::v1 as wire;
use rpc::transport::{PeerConnector, protocol};
use tokio::time::{Instant, sleep, timeout};
use tonic::Status;
use types::{DirectoryId, ExponentialBackoff, NodeId};

use super::change;
use super::config::{AutoJoinPolicy, ClusterCreationPolicy, QuorumConfig, VoterConfig};
use super::contact::{self, LeaderLoss};
use super::copies::{self, CallingProcess, CopyVerdict};
use super::creation_status;
use super::durable::StoreOperation;
use super::errors::{QuorumStopReason, malformed};
use super::local::{LocalQuorumNode, leading_vote};
use super::log_store;
use super::peers::directory_id_to_wire;
use super::raft_types::{LogId, Membership, VoterNode, is_majority, node_id, raft_id};
use super::replacement;
use super::wire::{directory_id_from_wire, log_id_to_wire, optional_log_id};

/// Pause between two rounds of questions.
pub(super) const ROUND_PAUSE: Duration = Duration::from_millis(100);
/// How long each way to another node and back may take, for an answer on a new connection.
const ROUND_TRIP_MAX: Duration = Duration::from_millis(250);

/// What another node says of itself and of this one.
#[derive(Debug, Clone)]
pub(super) struct PeerIntroduction {
    pub(super) node_id: NodeId,
    pub(super) directory_id: DirectoryId,
    pub(super) incarnation: u64,
    /// The address that it advertises.
    pub(super) address: String,
    is_founding: bool,
    /// Its own log names its disk as a member.
    is_recorded: bool,
    /// The disk by which this node is known there; `None` if it is not a member.
    known_as: Option<DirectoryId>,
    is_voter: bool,
    pub(super) is_leader: bool,
    pub(super) leader: Option<(NodeId, String)>,
    /// What it serves.
    pub(super) features: BTreeMap<String, SupportedLevels>,
    /// It leads, or hears from a leader.
    pub(super) has_leader: bool,
    /// How far this node had stored the log when it last followed that one.
    stored: Option<LogId>,
    /// What the requested replacement waits for; empty if the node does not handle it.
    pub(super) replacement_status: String,
}

/// Answers who this node is, and whom it takes the sender for.
pub(super) async fn answer(
    local: &LocalQuorumNode,
    request: wire::IntroduceRequest,
) -> Result<wire::IntroduceResponse, Status> {
    let directory_id = directory_id_from_wire(&request.directory_id).map_err(|e| malformed(&e))?;
    let Ok(sender) = u64::try_from(request.node_id) else {
        return Err(Status::invalid_argument("a node id must not be negative"));
    };
    let caller = CallingProcess {
        id: sender,
        directory_id,
        incarnation: request.incarnation,
    };
    let original_address = copies::original_of(local, caller).await;
    let metrics = local.metrics().borrow().clone();
    let membership = metrics.membership_config.membership();
    let is_leader = leading_vote(&metrics).is_some();
    let known = membership.get_node(&sender);
    let own_cluster_id = local.cluster_id.get().unwrap_or_default();
    let same_cluster = request.cluster_id.is_empty()
        || own_cluster_id.is_empty()
        || request.cluster_id == own_cluster_id;
    let mut replacement_status = String::new();
    if original_address.is_some() {
        if request.is_copy {
            let _has_receiver = local
                .copies
                .reports
                .send((node_id(sender), request.address));
        }
    } else if is_leader && request.wants_log && same_cluster {
        let node = VoterNode {
            address: request.address,
            directory_id,
        };
        if request.wants_replacement
            && let Some(config) = &local.replacement
        {
            replacement_status =
                replacement::on_request(local, node_id(sender), node, config.delay);
        } else {
            let wants_vote = request.wants_vote;
            let (local, sender) = (local.clone(), node_id(sender));
            let changes = local.tasks.clone();
            // The sender asks again if this is in vain, and need not wait.
            changes.spawn(async move {
                change::on_wish(&local, sender, node, wants_vote).await;
            });
        }
    }
    let leader = metrics.current_leader;
    let leader_address = leader.and_then(|leader| {
        Some(
            local
                .peers
                .address(leader, &membership.get_node(&leader)?.address),
        )
    });
    Ok(wire::IntroduceResponse {
        cluster_id: own_cluster_id,
        node_id: local.identity.node_id.0,
        directory_id: directory_id_to_wire(local.identity.directory_id),
        is_founding: is_founding(local, membership),
        is_recorded: (membership.get_node(&local.id()))
            .is_some_and(|own| own.directory_id == local.identity.directory_id),
        known_directory_id: known.map_or_else(bytes::Bytes::new, |node| {
            bytes::Bytes::copy_from_slice(node.directory_id.0.as_bytes())
        }),
        is_voter: membership.voter_ids().any(|id| id == sender),
        is_leader: is_leader && is_sure(local, membership),
        leader_id: leader.map_or(NodeId::NONE, node_id).0,
        leader_address: leader_address.unwrap_or_default(),
        incarnation: local.peers.incarnation(),
        address: local.own_address.clone(),
        original_address,
        refuses_other_clusters: true,
        replacement_status,
        features: own_features().collect(),
        has_leader: is_leader || local.contact.is_fresh(local.timing.election_timeout_min),
        stored: local
            .followers
            .once_stored(sender)
            .as_ref()
            .map(log_id_to_wire),
    })
}

/// Whether the disks of the first voters are not on record yet, as far as this node knows.
fn is_founding(local: &LocalQuorumNode, membership: &Membership) -> bool {
    let own = membership.get_node(&local.id());
    match own {
        Some(own) => own.directory_id == DirectoryId::ZERO,
        None => {
            local.creation != ClusterCreationPolicy::Never
                && !local.is_replacing()
                && membership.nodes().next().is_none()
        }
    }
}

/// Whether a leader's word holds: a majority follows it.
fn is_sure(local: &LocalQuorumNode, membership: &Membership) -> bool {
    let within = local.timing.election_timeout_max;
    local.followers.has_majority(membership, local.id(), within)
}

/// What a node with an empty store found out.
pub(super) enum IntroductionOutcome {
    /// The node is an initial voter and creates the quorum.
    Found,
    /// A leader has admitted the node.
    Joined,
    /// The quorum exists, and this disk has to request the vote of its node id.
    NeedsReplacement,
}

/// Asks the other first voters, and the leader that they name, until it is clear what this node is.
///
/// # Errors
/// This node must not take part: see [`QuorumStopReason`].
pub(super) async fn find_out(
    local: &LocalQuorumNode,
    voters: &[VoterConfig],
) -> Result<IntroductionOutcome, QuorumStopReason> {
    let own = local.id();
    let ids: BTreeSet<u64> = voters.iter().map(|v| raft_id(v.node_id)).collect();
    let all = Membership::new(vec![ids.clone()], BTreeMap::<u64, VoterNode>::new());
    let began = Instant::now();
    let mut hinted = None;
    loop {
        if !local.probation.is_on_probation() {
            return Ok(IntroductionOutcome::Joined);
        }
        let others = voters.iter().filter(|v| raft_id(v.node_id) != own);
        let ways = others.map(|voter| &voter.connector).chain(&hinted);
        let asked = ways.map(|way| ask(local, way, IntroductionWish::None));
        let answers = futures_util::future::join_all(asked).await;
        // The leader may be a voter that was added later.
        let followers = answers.iter().flatten().filter(|it| it.has_leader);
        hinted = followers
            .filter_map(|it| it.leader.clone())
            .find(|(leader, _)| voters.iter().all(|voter| voter.node_id != *leader))
            .map(|(_, address)| local.peers.to(address));
        let mut founders = BTreeSet::from([own]);
        let (mut leader, mut remembers) = (None, None);
        for answer in answers.into_iter().flatten() {
            if answer.is_voter && answer.known_as == Some(local.identity.directory_id) {
                // On record with this very disk, which has promised nothing yet.
                local.probation.confirm();
                return Ok(IntroductionOutcome::Joined);
            }
            let may_found = answer.is_founding
                && answer
                    .known_as
                    .is_none_or(|id| id == DirectoryId::ZERO || id == local.identity.directory_id);
            if may_found {
                founders.insert(raft_id(answer.node_id));
            } else {
                remembers = Some(answer.node_id);
            }
            if answer.is_leader {
                // Also if the node id has no vote: a disk may be lost again in the middle of its replacement.
                if local.replacement.is_some() && answer.known_as != Some(DirectoryId::ZERO) {
                    return Ok(IntroductionOutcome::NeedsReplacement);
                }
                check_known(local, &answer)?;
                leader = leader.or_else(|| answer.leader.clone());
            }
        }
        let status = if let Some((_, address)) = leader {
            // A quorum that does not count on this node, or has it on record: the leader sends the
            // log.
            let _taken_in = ask(local, &local.peers.to(address), IntroductionWish::Log).await;
            None
        } else if local.is_replacing() {
            // The marker proves that a quorum existed.
            return Ok(IntroductionOutcome::NeedsReplacement);
        } else if local.creation == ClusterCreationPolicy::Never {
            Some(creation_status::FORBIDDEN.to_owned())
        } else if let Some(controller) = remembers {
            // However many disks are empty: what it remembers was decided. Its quorum has to come back.
            Some(creation_status::existing_quorum(controller))
        } else if founders.is_superset(&ids)
            || (local.creation == ClusterCreationPolicy::Majority && is_majority(&all, &founders))
        {
            local.probation.confirm();
            return Ok(IntroductionOutcome::Found);
        } else {
            (local.creation == ClusterCreationPolicy::AllVoters)
                .then(|| creation_status::absent_voters(voters, &founders))
        };
        creation_status::report(local, began, status);
        sleep(ROUND_PAUSE).await;
    }
}

/// Finds out whether this voter still has all that it ever said it had: a volume or a machine that was set back to a
/// snapshot has not. Those who led know it.
///
/// # Errors
/// The store has failed.
pub(super) async fn find_out_what_is_lost(
    local: &LocalQuorumNode,
    config: &QuorumConfig,
) -> Result<(), QuorumStopReason> {
    let own = local.id();
    let mut hinted = None;
    while !local.probation.votes() {
        let configured = config.voters.iter().filter(|it| raft_id(it.node_id) != own);
        let ways = match local.membership().voter_ids().next() {
            Some(_) => members(local),
            // It has voted before it heard of any entry.
            None => configured.map(|voter| voter.connector.clone()).collect(),
        };
        let ways: Vec<PeerConnector> = ways.into_iter().chain(hinted.take()).collect();
        let asked = ways
            .iter()
            .map(|way| ask(local, way, IntroductionWish::None));
        let answers = futures_util::future::join_all(asked).await;
        let answers: Vec<PeerIntroduction> = answers.into_iter().flatten().collect();
        if let Some(had) = answers.iter().filter_map(|answer| answer.stored).max() {
            remember_stored(local, had).await?;
        }
        if answers.iter().any(|answer| answer.is_leader) {
            local.probation.confirm();
        } else if answers.iter().any(|answer| answer.has_leader) {
            let mut leaders = answers.into_iter().filter_map(|answer| answer.leader);
            hinted = leaders.next().map(|(_, address)| local.peers.to(address));
        } else if is_majority(&voters(local, config), &answered(&answers, own)) {
            local.probation.confirm();
            if let Some(reign) = &local.former_reign {
                // No node has taken over, so this one stands at once.
                let successor = Some(local.identity.node_id);
                let loss = LeaderLoss::Resigned { successor };
                local.contact.lost(contact::key(reign), loss);
            }
        }
        match local.probation.votes() {
            true => local.contact.may_stand(),
            false => sleep(ROUND_PAUSE).await,
        }
    }
    Ok(())
}

/// This voter once had the log up to `had`. If it has less now, it stores that, because the leader forgets it in a restart.
async fn remember_stored(local: &LocalQuorumNode, had: LogId) -> Result<(), QuorumStopReason> {
    let has = local.last_log_id();
    if has.max(local.probation.had()) < Some(had) {
        tracing::warn!(
            %had,
            has = has.map_or_else(|| "nothing".to_owned(), |id| id.to_string()),
            "this controller's disk was rolled back; fetching the lost entries from the other controllers"
        );
        let saved = log_store::submit(&*local.store, StoreOperation::SaveRolledBackFrom(had)).await;
        saved.map_err(|error| QuorumStopReason::Raft(error.to_string()))?;
    }
    local.probation.remember(had);
    Ok(())
}

fn answered(answers: &[PeerIntroduction], own: u64) -> BTreeSet<u64> {
    let others = answers.iter().map(|answer| raft_id(answer.node_id));
    others.chain([own]).collect()
}

/// The voters by this node's own log, or the first ones if it has none.
fn voters(local: &LocalQuorumNode, config: &QuorumConfig) -> Membership {
    let known = local.membership();
    if known.voter_ids().next().is_some() {
        return known;
    }
    let first = config.voters.iter().map(|voter| raft_id(voter.node_id));
    Membership::new(vec![first.collect()], BTreeMap::<u64, VoterNode>::new())
}

/// Asks for the log whenever no leader sends it: for a controller that is not among the voters, or is
/// no longer. Also asks a leader to record this node's address if it has changed.
/// Runs until this node stops.
///
/// # Errors
/// Another disk votes under this node's id.
pub(super) async fn keep_in_touch(
    local: &LocalQuorumNode,
    known: &[PeerConnector],
    mut joining: AutoJoinPolicy,
) -> Result<(), QuorumStopReason> {
    let mut pause = ROUND_PAUSE;
    let mut hinted = None;
    loop {
        sleep(pause).await;
        let leads = leading_vote(&local.metrics().borrow()).is_some();
        if joining == AutoJoinPolicy::Once && votes(local) {
            joining = AutoJoinPolicy::Never;
        }
        let wish = match joining {
            AutoJoinPolicy::Once | AutoJoinPolicy::Always => IntroductionWish::Vote,
            AutoJoinPolicy::Never => IntroductionWish::Log,
        };
        let is_content = (wish == IntroductionWish::Log || votes(local)) && is_recorded(local);
        if leads && !is_content {
            let own = VoterNode {
                address: local.own_address.clone(),
                directory_id: local.identity.directory_id,
            };
            change::on_wish(local, local.identity.node_id, own, false).await;
        }
        if leads || (local.contact.is_fresh(SILENCE_MAX) && is_content) {
            pause = SILENCE_MAX;
            continue;
        }
        pause = ExponentialBackoff::new(ROUND_PAUSE, SILENCE_MAX).after(pause);
        let ways = hinted.take().into_iter().chain(known.iter().cloned());
        for way in ways.chain(members(local)) {
            let Some(answer) = ask(local, &way, wish).await else {
                continue;
            };
            if answer.is_leader {
                check_known(local, &answer)?;
                break;
            }
            if let Some((_, address)) = answer.leader {
                hinted = Some(local.peers.to(address));
            }
        }
    }
}

/// Whether this node's recorded address is right. With a dynamic quorum of several voters, an operator may have recorded
/// another host than the node advertises, so only the protocol is compared.
fn is_recorded(local: &LocalQuorumNode) -> bool {
    let membership = local.membership();
    let Some(own) = membership.get_node(&local.id()) else {
        return true;
    };
    let is_configured = local.peers.addresses().configured(local.id()).is_some();
    if is_configured || own.address.is_empty() || membership.voter_ids().eq([local.id()]) {
        return own.address == local.own_address;
    }
    protocol(&own.address) == protocol(&local.own_address)
}

/// A node that hears from a leader this often needs not ask for one.
const SILENCE_MAX: Duration = Duration::from_secs(2);

/// The ways to the others in this node's own log.
fn members(local: &LocalQuorumNode) -> Vec<PeerConnector> {
    let membership = local.membership();
    let others = membership.nodes().filter(|(id, _)| **id != local.id());
    let ways = others.map(|(id, node)| local.peers.connector(*id, &node.address));
    ways.collect()
}

/// A leader that knows this node by another disk.
fn check_known(local: &LocalQuorumNode, answer: &PeerIntroduction) -> Result<(), QuorumStopReason> {
    match answer.known_as {
        Some(known)
            if answer.is_voter
                && known != DirectoryId::ZERO
                && known != local.identity.directory_id =>
        {
            Err(QuorumStopReason::ReplacedDisk {
                node_id: local.identity.node_id,
                voter: known,
                own: local.identity.directory_id,
                address: local.own_address.clone(),
            })
        }
        _ => Ok(()),
    }
}

/// What a node asks for besides an introduction.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum IntroductionWish {
    None,
    Log,
    Vote,
    /// A vote in place of the former disk. A leader that does not replace voters treats it as `Vote`.
    Replacement,
    /// An event, because this node is a copy.
    ReportCopy,
}

fn votes(local: &LocalQuorumNode) -> bool {
    let own = local.id();
    local.membership().voter_ids().any(|id| id == own)
}

/// How long an answer may take, with the connection: TLS and logins need more round trips.
pub(super) fn introduction_timeout(way: &PeerConnector) -> Duration {
    let protocol = way.address().map(protocol).unwrap_or_default();
    let round_trips = match protocol {
        SecurityProtocol::Plaintext => 2,
        SecurityProtocol::Ssl => 3,
        SecurityProtocol::SaslPlaintext => 4,
        SecurityProtocol::SaslSsl => 5,
    };
    ROUND_TRIP_MAX * round_trips
}

/// A configured controller that belongs to another cluster than this node.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ForeignController {
    /// Its `node.id`.
    pub node_id: NodeId,
    /// The id of its cluster.
    pub cluster_id: String,
}

/// Asks each of these controllers once, and returns one that belongs to another cluster. Only for a node that is its
/// cluster's only voter: any other leader is then of another cluster, even if `CLUSTER_ID` gave both the same id.
pub(super) async fn find_foreign(
    local: &LocalQuorumNode,
    ways: &[PeerConnector],
) -> Option<ForeignController> {
    let requests = ways
        .iter()
        .map(|way| introduce(local, way, IntroductionWish::None));
    let responses = futures_util::future::join_all(requests).await;
    let mut responses = responses.iter().flatten();
    let has_other_leader = |response: &wire::IntroduceResponse| {
        response.has_leader
            && ![NodeId::NONE, local.identity.node_id].contains(&NodeId(response.leader_id))
    };
    let found = responses
        .find(|response| has_other_cluster_id(local, response) || has_other_leader(response));
    found.map(|response| ForeignController {
        node_id: NodeId(response.node_id),
        cluster_id: response.cluster_id.clone(),
    })
}

fn has_other_cluster_id(local: &LocalQuorumNode, response: &wire::IntroduceResponse) -> bool {
    let own = local.cluster_id.get();
    own.is_some_and(|own| !response.cluster_id.is_empty() && response.cluster_id != own)
}

/// `None` if no response arrives in time.
async fn introduce(
    local: &LocalQuorumNode,
    way: &PeerConnector,
    wish: IntroductionWish,
) -> Option<wire::IntroduceResponse> {
    let request = wire::IntroduceRequest {
        cluster_id: local.cluster_id.get().unwrap_or_default(),
        node_id: local.identity.node_id.0,
        directory_id: directory_id_to_wire(local.identity.directory_id),
        address: local.own_address.clone(),
        incarnation: local.peers.incarnation(),
        is_copy: wish == IntroductionWish::ReportCopy,
        wants_log: !matches!(wish, IntroductionWish::None | IntroductionWish::ReportCopy),
        wants_vote: matches!(wish, IntroductionWish::Vote | IntroductionWish::Replacement),
        wants_replacement: wish == IntroductionWish::Replacement,
    };
    send(local, way, request).await
}

async fn send(
    local: &LocalQuorumNode,
    way: &PeerConnector,
    request: wire::IntroduceRequest,
) -> Option<wire::IntroduceResponse> {
    let mut client = local.peers.client_at(way);
    let asked = timeout(introduction_timeout(way), client.introduce(request)).await;
    Some(asked.ok()?.ok()?.into_inner())
}

/// The incarnation of the process that answers there, if it has the node id and directory id of `member`. The request is
/// anonymous, so that the receiver does not wait for a check of its own.
pub(super) async fn incarnation_at(
    local: &LocalQuorumNode,
    way: &PeerConnector,
    member: CallingProcess,
) -> Option<u64> {
    let response = send(local, way, wire::IntroduceRequest::default()).await?;
    let is_member = raft_id_of(NodeId(response.node_id)) == Some(member.id)
        && response.directory_id == directory_id_to_wire(member.directory_id);
    is_member.then_some(response.incarnation)
}

/// `None` for no answer, for one from another cluster or from this node itself, and if this node is rejected as a copy.
pub(super) async fn ask(
    local: &LocalQuorumNode,
    way: &PeerConnector,
    wish: IntroductionWish,
) -> Option<PeerIntroduction> {
    let answer = introduce(local, way, wish).await?;
    if has_other_cluster_id(local, &answer) {
        tracing::warn!(
            cluster_id = answer.cluster_id,
            node = answer.node_id,
            address = way.address(),
            "a controller belongs to another cluster and cannot vote in this one; empty the data directories of the \
             node whose data you do not need, or correct the configured address"
        );
        return None;
    }
    if let Some(original_address) = answer.original_address {
        local.copies.on_own_verdict(CopyVerdict {
            original_address,
            leader_address: answer.leader_address,
            is_from_original: false,
        });
        return None;
    }
    local.peers.addresses().on_advertised(&answer.address);
    let directory_id = directory_id_from_wire(&answer.directory_id).ok()?;
    let known_as = match answer.known_directory_id.is_empty() {
        true => None,
        false => Some(directory_id_from_wire(&answer.known_directory_id).ok()?),
    };
    if let Some(id) = raft_id_of(NodeId(answer.node_id))
        && let Some(node) = local.membership().get_node(&id)
        && local.peers.connector(id, &node.address).address() == way.address()
    {
        // This saves the check when the member calls, which would delay an election.
        local.copies.admit(id, answer.incarnation);
    }
    let leader = NodeId(answer.leader_id);
    Some(PeerIntroduction {
        node_id: NodeId(answer.node_id),
        directory_id,
        incarnation: answer.incarnation,
        address: answer.address,
        is_founding: answer.is_founding,
        is_recorded: answer.is_recorded,
        known_as,
        is_voter: answer.is_voter,
        is_leader: answer.is_leader,
        leader: (leader != NodeId::NONE).then_some((leader, answer.leader_address)),
        features: answer.features.iter().filter_map(levels).collect(),
        has_leader: answer.has_leader,
        stored: optional_log_id(answer.stored).ok()?,
        replacement_status: answer.replacement_status,
    })
    .filter(|answer| (answer.node_id, directory_id) != own_key(local))
}

fn own_key(local: &LocalQuorumNode) -> (NodeId, DirectoryId) {
    (local.identity.node_id, local.identity.directory_id)
}

/// The disk of a member, as the node at the other end says itself. `None` if its log belongs to another quorum.
pub(super) async fn disk_of(
    local: &LocalQuorumNode,
    id: u64,
    way: &PeerConnector,
) -> Option<DirectoryId> {
    let answer = ask(local, way, IntroductionWish::None).await?;
    let is_it = raft_id_of(answer.node_id) == Some(id);
    if is_it && is_of_other_quorum(local, id, &answer) {
        tracing::warn!(
            node = id,
            address = way.address(),
            "a controller has the metadata log of another quorum and cannot vote in this one; empty its data \
             directories if you do not need them, or correct the configured address"
        );
        return None;
    }
    (is_it && answer.directory_id != DirectoryId::ZERO).then_some(answer.directory_id)
}

/// Whether a disk that this leader's log does not name is a member of another quorum with the same cluster id.
fn is_of_other_quorum(local: &LocalQuorumNode, id: u64, peer: &PeerIntroduction) -> bool {
    let membership = local.membership();
    let is_member_here =
        (membership.get_node(&id)).is_some_and(|node| node.directory_id == peer.directory_id);
    let leader = peer.leader.as_ref().map(|(leader, _)| *leader);
    let may_share_log = match peer.known_as {
        None => false,
        // A former leader of this quorum may have recorded the peer, and not this node, in an entry that was never committed.
        Some(DirectoryId::ZERO) => !peer.has_leader || leader == Some(local.identity.node_id),
        Some(known) => known == local.identity.directory_id,
    };
    !is_member_here && peer.is_recorded && !may_share_log
}

/// What this version serves, for others to know.
pub(super) fn own_features() -> impl Iterator<Item = SupportedFeature> {
    FEATURES.iter().map(|feature| SupportedFeature {
        name: feature.name.to_owned(),
        min_level: feature.min_level.into(),
        max_level: feature.max_level.into(),
    })
}

/// A feature and its levels, if they can be levels.
pub(super) fn levels(feature: &SupportedFeature) -> Option<(String, SupportedLevels)> {
    let min = i16::try_from(feature.min_level).ok()?;
    let max = i16::try_from(feature.max_level).ok()?;
    Some((feature.name.clone(), SupportedLevels { min, max }))
}

fn raft_id_of(node_id: NodeId) -> Option<u64> {
    u64::try_from(node_id.0).ok()
}
