//! Random requests and responses of a peer with another history never end a voter.

use std::sync::Arc;
use std::time::Duration;

use openraft::CommittedLeaderId;
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};
use rpc::proto::quorum::v1 as wire;
use rpc::proto::quorum::v1::quorum_client::QuorumClient;
use rpc::transport::{TransportConfig, in_process, serve};
use tokio::time::timeout;
use tonic::transport::Channel;

use super::durable::{DurableStore as _, MemoryStore, StoreOperation};
use super::network::append_result;
use super::raft_types::{Entry, EntryPayload, LogId, SnapshotMeta, StoredMembership, Vote};
use super::testing::{directory_id, log_id, membership, quorum_config};
use super::wire::{entry_to_wire, log_id_to_wire, snapshot_meta_to_wire, vote_to_wire};
use super::*;

/// Few terms and indexes, so that the requests often overlap with the voter's log.
struct RandomPeer {
    random: StdRng,
    client: QuorumClient<Channel>,
    term: u64,
    /// The end of the voter's log.
    last: Option<LogId>,
}

impl RandomPeer {
    fn envelope() -> Option<wire::Envelope> {
        Some(wire::Envelope {
            from_node_id: 2,
            to_node_id: 1,
            to_directory_id: peers::directory_id_to_wire(directory_id(1)),
            ..wire::Envelope::default()
        })
    }

    fn vote(&mut self) -> Vote {
        self.term += u64::from(self.random.random_ratio(1, 4));
        let mut vote = Vote::new(self.term, self.random.random_range(1..=3));
        vote.committed = self.random.random_ratio(9, 10);
        vote
    }

    fn log_id(&mut self, index: u64) -> LogId {
        let term = self
            .random
            .random_range(self.term.saturating_sub(3)..=self.term + 1);
        LogId::new(CommittedLeaderId::new(term, 2), index)
    }

    fn any_log_id(&mut self) -> Option<LogId> {
        let index = self
            .random
            .random_range(0..self.last.map_or(0, |id| id.index) + 4);
        match self.random.random_range(0..8) {
            0 => None,
            1..=3 => self.last,
            _ => Some(self.log_id(index)),
        }
    }

    /// Returns whether the voter has stored entries.
    async fn append(&mut self) -> bool {
        let (vote, previous) = (self.vote(), self.any_log_id());
        let first = self.log_id(previous.map_or(0, |id| id.index + 1));
        let entries = (0..self.random.random_range(0..3)).map(|number| Entry {
            log_id: LogId::new(first.leader_id, first.index + number),
            payload: EntryPayload::Blank,
        });
        let request = wire::AppendEntriesRequest {
            envelope: Self::envelope(),
            vote: Some(vote_to_wire(&vote)),
            previous_log_id: previous.as_ref().map(log_id_to_wire),
            entries: entries.map(|entry| entry_to_wire(&entry)).collect(),
            committed: self.any_log_id().as_ref().map(log_id_to_wire),
        };
        let has_entries = !request.entries.is_empty();
        let response = self.client.append_entries(request).await.ok();
        let result = response.and_then(|response| response.into_inner().result);
        has_entries && result == Some(wire::append_entries_response::Result::Success(true))
    }

    async fn install_snapshot(&mut self) {
        let meta = SnapshotMeta {
            last_log_id: self.any_log_id(),
            last_membership: StoredMembership::new(self.any_log_id(), membership(&[1, 2, 3])),
            snapshot_id: String::new(),
        };
        let data = rpc::batch::encode(metadata::snapshot(&metadata::MetadataImage::empty()));
        let head = wire::SnapshotHead {
            envelope: Self::envelope(),
            vote: Some(vote_to_wire(&self.vote())),
            meta: Some(snapshot_meta_to_wire(&meta)),
            bytes: data.len() as u64,
        };
        let parts = [
            wire::snapshot_part::Part::Head(head),
            wire::snapshot_part::Part::Data(data),
        ];
        let parts = parts.map(|part| wire::SnapshotPart { part: Some(part) });
        drop(
            self.client
                .install_snapshot(tokio_stream::iter(parts))
                .await,
        );
    }

    async fn request_vote(&mut self) {
        let request = wire::VoteRequest {
            envelope: Self::envelope(),
            vote: Some(vote_to_wire(&self.vote())),
            last_log_id: self.any_log_id().as_ref().map(log_id_to_wire),
        };
        drop(self.client.vote(request).await);
    }
}

/// Voter 1 of three, whose peers are down.
async fn start_voter() -> (QuorumNode, QuorumClient<Channel>) {
    let first = Entry {
        log_id: log_id(0, 0),
        payload: EntryPayload::Membership(membership(&[1, 2, 3])),
    };
    let store = Arc::new(MemoryStore::default());
    store.submit(StoreOperation::Append(vec![first]), Box::new(|_stored| {}));
    let voters = (1..=3).map(|id| node_tests::voter(id, in_process().0));
    let quorum = node_tests::start(&store, quorum_config(1, voters.collect())).await;
    quorum.local().probation.confirm();
    let (connector, incoming) = in_process();
    let mut routes = tonic::service::Routes::builder();
    routes.add_service(quorum.service());
    tokio::spawn(async move {
        let transport = TransportConfig::default();
        serve(
            routes.routes(),
            incoming,
            &transport,
            std::future::pending(),
        )
        .await
    });
    (
        quorum,
        QuorumClient::new(connector.channel(&TransportConfig::default())),
    )
}

#[tokio::test(start_paused = true)]
async fn no_request_of_a_peer_ends_a_voter() {
    let mut stored_count = 0;
    for seed in 0..20 {
        let (quorum, client) = start_voter().await;
        let mut peer = RandomPeer {
            random: StdRng::seed_from_u64(seed),
            client,
            term: 1,
            last: None,
        };
        for _ in 0..80 {
            peer.last = quorum.local().last_log_id();
            match peer.random.random_range(0..10) {
                0 => peer.request_vote().await,
                1 => peer.install_snapshot().await,
                _ => stored_count += u32::from(peer.append().await),
            }
        }
        let failure = timeout(Duration::from_millis(100), quorum.failed()).await;
        assert!(failure.is_err(), "seed {seed}: {failure:?}");
        quorum.shutdown().await;
    }
    assert!(stored_count > 40, "only {stored_count} requests were valid");
}

#[test]
fn a_response_that_does_not_fit_its_request_is_not_passed_to_openraft() {
    use wire::append_entries_response::Result as Answer;
    let vote = Vote::new_committed(5, 1);
    let is_accepted = |prev_log_id, answer| {
        let request = openraft::raft::AppendEntriesRequest {
            vote,
            prev_log_id,
            entries: Vec::new(),
            leader_commit: None,
        };
        let result = Some(answer);
        append_result(&request, wire::AppendEntriesResponse { result }).is_ok()
    };
    let higher = |term| Answer::HigherVote(vote_to_wire(&Vote::new_committed(term, 1)));
    let upto = Some(log_id_to_wire(&log_id(9, 9)));
    assert!(is_accepted(Some(log_id(5, 3)), Answer::Conflict(true)));
    assert!(is_accepted(None, higher(6)));
    assert!(!is_accepted(None, Answer::Conflict(true)));
    assert!(!is_accepted(None, higher(5)));
    assert!(!is_accepted(
        None,
        Answer::PartialSuccess(wire::PartialSuccess { upto })
    ));
}
