//! Voters that lose their disks, and former disks that return.

use openraft::raft::AppendEntriesRequest;
use tokio::time::Instant;

use super::*;
use crate::quorum::raft_types::Vote;

const DELAY: Duration = Duration::from_secs(4);

/// A cluster with automatic replacement, and the configuration that each node restarts with.
struct Fixture {
    cluster: Cluster,
    configs: Vec<QuorumConfig>,
    leader: usize,
}

fn replacing_config(cluster: &Cluster, index: usize, disk: u64) -> QuorumConfig {
    QuorumConfig {
        replacement: Some(ReplacementConfig {
            delay: DELAY,
            marker: ReplacementMarker::Memory(Arc::default()),
        }),
        creation: ClusterCreationPolicy::Never,
        ..cluster.config(index, directory_id(disk))
    }
}

async fn until(what: &str, condition: impl Fn() -> bool) {
    let waiting = async {
        while !condition() {
            sleep(Duration::from_millis(20)).await;
        }
    };
    timeout(PATIENCE, waiting).await.expect(what);
}

impl Fixture {
    /// The nodes run without automatic replacement until they are restarted.
    async fn start_disabled(count: usize) -> Self {
        let cluster = Cluster::start(count).await;
        let leader = cluster.leader(&[]).await;
        let configs = (0..count)
            .map(|index| replacing_config(&cluster, index, id(index)))
            .collect();
        let fixture = Self {
            cluster,
            configs,
            leader,
        };
        fixture.until_all_vote().await;
        fixture
    }

    async fn start(count: usize) -> Self {
        let mut fixture = Self::start_disabled(count).await;
        for index in 0..count {
            fixture.restart(index).await;
        }
        fixture.leader = fixture.cluster.leader(&[]).await;
        fixture.until_all_vote().await;
        fixture
    }

    fn follower(&self, nth: usize) -> usize {
        (self.leader + nth) % self.configs.len()
    }

    fn quorum(&self, index: usize) -> &QuorumNode {
        &self.cluster.node(index).quorum
    }

    async fn kill(&mut self, index: usize) {
        for links in &self.cluster.links {
            links[index].lead_to(None);
        }
        if let Some(node) = self.cluster.nodes[index].take() {
            node.kill().await;
        }
    }

    async fn restart(&mut self, index: usize) {
        self.kill(index).await;
        let store = Arc::new(MemoryStore::holding(self.cluster.stores[index].recover()));
        self.cluster
            .start_node(index, store, self.configs[index].clone())
            .await;
    }

    async fn lose_disk(&mut self, index: usize, new_disk: u64) {
        self.configs[index] = replacing_config(&self.cluster, index, new_disk);
        self.cluster.stores[index] = Arc::default();
        self.restart(index).await;
    }

    fn voting_disks(&self, index: usize) -> Vec<DirectoryId> {
        let members = self.quorum(index).members().into_iter();
        members
            .filter(|member| member.is_voter)
            .map(|member| member.directory_id)
            .collect()
    }

    async fn until_all_vote(&self) {
        let disks: Vec<_> = self
            .configs
            .iter()
            .map(|config| config.identity.directory_id)
            .collect();
        let is_settled =
            |index| self.voting_disks(index) == disks && self.quorum(index).wait_reason().is_none();
        until("all disks vote", || (0..disks.len()).all(is_settled)).await;
        let has_topic = |index| {
            self.quorum(index)
                .published()
                .image()
                .topic("topic-1")
                .is_some()
        };
        until("all have the metadata", || (0..disks.len()).all(has_topic)).await;
    }

    /// Waits until the leader has appended this many more entries.
    async fn until_appended(&self, count: u64) {
        let mut metrics = self.quorum(self.leader).local().raft.metrics();
        let goal = metrics.borrow().last_log_index.map(|index| index + count);
        let appended = metrics.wait_for(|metrics| metrics.last_log_index >= goal);
        timeout(PATIENCE, appended)
            .await
            .expect("in time")
            .expect("running");
    }

    /// Asserts that the node's first disk still votes, and that the node reports why.
    #[track_caller]
    fn assert_waits(&self, index: usize, text: &str) {
        let reason = self.quorum(index).wait_reason().expect("waiting");
        assert!(reason.contains(text), "{reason}");
        assert!(
            self.voting_disks(self.leader)
                .contains(&directory_id(id(index)))
        );
    }

    async fn remove_voter(&self, index: usize, disk: u64) {
        let deadline = Instant::now() + PATIENCE;
        let removal =
            self.quorum(self.leader)
                .remove_voter(node_id(index), directory_id(disk), deadline);
        assert_eq!(removal.await, Ok(()));
    }
}

#[tokio::test(start_paused = true)]
async fn a_lost_disk_is_replaced_after_a_delay_that_each_leader_measures_itself() {
    let mut fixture = Fixture::start(3).await;
    let lost = fixture.follower(1);
    fixture.lose_disk(lost, 77).await;
    for _ in 0..2 {
        sleep(DELAY * 3 / 4).await;
        fixture.assert_waits(lost, "raudal.quorum.auto.replace.delay.ms");
        fixture.restart(fixture.leader).await;
        fixture.leader = fixture.cluster.leader(&[]).await;
    }
    fixture.until_all_vote().await;

    // A completed replacement does not undo an operator's removal.
    fixture.remove_voter(lost, 77).await;
    fixture.restart(lost).await;
    sleep(DELAY * 2).await;
    assert_eq!(fixture.voting_disks(fixture.leader).len(), 2);
    let reason = fixture.quorum(lost).wait_reason().expect("no voter");
    assert!(reason.contains("add-voter"), "{reason}");
    fixture.cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn a_disk_that_waits_for_its_replacement_founds_no_cluster_with_another_empty_one() {
    let mut fixture = Fixture::start(3).await;
    let lost = [fixture.follower(1), fixture.follower(2)];
    fixture.lose_disk(lost[0], 77).await;
    sleep(DELAY / 2).await;
    fixture.kill(fixture.leader).await;
    fixture.lose_disk(lost[1], 78).await;
    for index in lost {
        fixture.configs[index].creation = ClusterCreationPolicy::Majority;
        fixture.restart(index).await;
    }
    sleep(DELAY).await;
    assert!(
        lost.iter()
            .all(|index| fixture.voting_disks(*index).is_empty())
    );
    let reason = fixture.quorum(lost[0]).wait_reason().expect("waiting");
    assert!(reason.contains("raudal format --restore"), "{reason}");
    fixture.cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn a_restarted_voter_that_gets_heartbeats_but_no_entries_has_not_caught_up() {
    let mut fixture = Fixture::start(3).await;
    let (leader, behind) = (fixture.leader, fixture.follower(1));
    fixture.quorum(behind).make_snapshot().await;
    fixture.cluster.links[leader][behind].cut(true);
    decide(fixture.quorum(leader), 2).await.expect("committed");
    fixture.restart(behind).await;
    sleep(DELAY).await;
    fixture.assert_waits(behind, "catch up");
    for (voter, is_in_sync) in fixture.quorum(leader).voters_in_sync() {
        assert_eq!(is_in_sync, voter != node_id(behind));
    }
    fixture.cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn a_replacement_survives_a_kill_of_either_side_or_another_loss_after_every_entry() {
    // Two entries remove the voter, two exchange the observer, and two promote it.
    for entries in 1..=6 {
        for fault in ["leader killed", "node killed", "disk lost"] {
            let mut fixture = Fixture::start(3).await;
            let lost = fixture.follower(1);
            fixture.lose_disk(lost, 77).await;
            fixture.until_appended(entries).await;
            let victim = if fault == "leader killed" {
                fixture.leader
            } else {
                lost
            };
            fixture.kill(victim).await;
            if victim == lost {
                // The leader's attempt times out.
                sleep(DELAY * 2).await;
            }
            if fault == "disk lost" {
                fixture.lose_disk(lost, 78).await;
            } else {
                fixture.restart(victim).await;
            }
            fixture.until_all_vote().await;
            fixture.cluster.stop().await;
        }
    }
}

#[tokio::test(start_paused = true)]
async fn a_replacement_resumes_on_a_node_that_is_not_a_configured_voter() {
    let mut fixture = Fixture::start(3).await;
    let lost = fixture.follower(1);
    let mut config = replacing_config(&fixture.cluster, lost, 77);
    config.voters.remove(lost);
    fixture.configs[lost] = config;
    fixture.cluster.stores[lost] = Arc::default();
    fixture.restart(lost).await;
    fixture.until_appended(2).await;
    fixture.kill(lost).await;
    sleep(DELAY * 2).await;
    assert_eq!(fixture.voting_disks(fixture.leader).len(), 2);
    fixture.restart(lost).await;
    fixture.until_all_vote().await;
    fixture.cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn a_replacement_waits_for_an_absent_voter_and_two_lost_disks_of_five_take_turns() {
    let mut fixture = Fixture::start(5).await;
    let (first, second) = (fixture.follower(1), fixture.follower(2));
    fixture.kill(second).await;
    fixture.lose_disk(first, 77).await;
    sleep(DELAY * 2).await;
    fixture.assert_waits(first, &format!("voter {} is unreachable", id(second)));
    fixture.lose_disk(second, 78).await;
    let mut metrics = fixture.quorum(fixture.leader).local().metrics();
    let shrunk = metrics.wait_for(|metrics| metrics.membership_config.voter_ids().count() < 4);
    assert!(timeout(DELAY, shrunk).await.is_err(), "two at once");
    fixture.until_all_vote().await;
    fixture.cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn no_voter_is_removed_for_a_node_that_the_leader_cannot_reach() {
    let mut fixture = Fixture::start(3).await;
    let lost = fixture.follower(1);
    fixture.cluster.links[fixture.leader][lost].cut(true);
    fixture.lose_disk(lost, 77).await;
    sleep(DELAY * 2).await;
    fixture.assert_waits(lost, "cannot reach this node");
    fixture.cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn a_leader_without_the_setting_leaves_the_removal_to_the_operator() {
    let mut fixture = Fixture::start_disabled(3).await;
    let lost = fixture.follower(1);
    fixture.lose_disk(lost, 77).await;
    sleep(DELAY * 2).await;
    fixture.assert_waits(lost, "remove-voter");
    fixture.remove_voter(lost, id(lost)).await;
    fixture.until_all_vote().await;
    fixture.cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn a_running_disk_is_not_replaced_automatically_and_extends_no_lease_once_it_is_replaced() {
    let mut fixture = Fixture::start(3).await;
    let (lost, other) = (fixture.follower(1), fixture.follower(2));
    let former = fixture.cluster.nodes[lost].take().expect("running");
    fixture.lose_disk(lost, 77).await;
    sleep(DELAY * 2).await;
    fixture.assert_waits(lost, "silent");
    fixture.remove_voter(lost, id(lost)).await;
    fixture.until_all_vote().await;
    let stopped = timeout(LONG, former.quorum.failed()).await;

    fixture.kill(lost).await;
    fixture.kill(other).await;
    sleep(QuorumTiming::default().election_timeout_min).await;
    assert!(!fixture.quorum(fixture.leader).has_leader_lease());
    assert!(matches!(stopped, Ok(QuorumStopReason::ReplacedDisk { .. })));
    former.kill().await;
    fixture.cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn a_former_leader_does_not_adopt_the_vote_of_the_disk_that_replaced_it() {
    let fixture = Fixture::start_disabled(3).await;
    let former = fixture.cluster.node(fixture.leader);
    // What a paused leader finds when it resumes: the others follow its node id in a later term.
    let vote = Vote::new_committed(former.term() + 2, id(fixture.leader));
    for nth in [1, 2] {
        // The replacement would send them heartbeats, so they must not elect another leader.
        for link in &fixture.cluster.links[fixture.follower(nth)] {
            link.cut(true);
        }
        let raft = &fixture.quorum(fixture.follower(nth)).local().raft;
        let request = AppendEntriesRequest {
            vote,
            prev_log_id: None,
            entries: Vec::new(),
            leader_commit: None,
        };
        raft.append_entries(request).await.expect("running");
    }
    until("it learns the term", || {
        former.term() >= vote.leader_id.term
    })
    .await;
    assert!(!former.leads());
    fixture.cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn the_silence_of_a_new_observer_is_measured_from_its_admission() {
    let fixture = Fixture::start_disabled(1).await;
    let leader = fixture.quorum(0);
    sleep(change::OBSERVER_SILENCE_MAX + LONG).await;
    let node = VoterNode {
        address: address(1),
        directory_id: directory_id(2),
    };
    change::on_wish(leader.local(), NodeId(2), node, false).await;
    sleep(LONG).await;
    assert_eq!(leader.members().len(), 2);
    fixture.cluster.stop().await;
}
