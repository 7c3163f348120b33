//! Nodes whose logs belong to another quorum with the same cluster id.

use rpc::proto::quorum::v1::IntroduceRequest;

use super::*;

/// A log in which the nodes from 1 on vote with these disks.
fn store_with_voters(disks: &[u64]) -> Arc<MemoryStore> {
    let voter = |(index, disk): (usize, &u64)| {
        let node = VoterNode {
            address: address(index),
            directory_id: directory_id(*disk),
        };
        (id(index), node)
    };
    let nodes: BTreeMap<_, _> = disks.iter().enumerate().map(voter).collect();
    let membership = Membership::new(vec![nodes.keys().copied().collect()], nodes);
    let entry = Entry {
        log_id: log_id(0, 0),
        payload: EntryPayload::Membership(membership),
    };
    let store = Arc::new(MemoryStore::default());
    store.submit(StoreOperation::Append(vec![entry]), Box::new(|_stored| {}));
    store
}

#[tokio::test(start_paused = true)]
async fn a_restarted_voter_never_introduces_itself_as_new() {
    let quorum = node_tests::start(&store_with_voters(&[1]), node_tests::alone()).await;
    let response = introduce::answer(quorum.local(), IntroduceRequest::default()).await;
    assert!(!response.expect("a valid request").is_founding);
    quorum.shutdown().await;
}

#[tokio::test(start_paused = true)]
async fn a_leader_records_no_disk_of_another_quorum() {
    for disks in [&[1][..], &[1, 12], &[1, 12, 13]] {
        let mut cluster = Cluster::start(3).await;
        cluster.cut_off(0, true);
        cluster
            .restart_empty(&[1, 2], ClusterCreationPolicy::Majority)
            .await;
        let leader = cluster.leader(&[0]).await;
        cluster.restart(0, store_with_voters(disks)).await;
        cluster.links[leader][0].cut(false);
        let recorded = |cluster: &Cluster| cluster.node(leader).quorum.members()[0].directory_id;
        sleep(LONG).await;
        assert_eq!(recorded(&cluster), DirectoryId::ZERO, "{disks:?}");

        cluster.restart(0, Arc::default()).await;
        sleep(LONG).await;
        assert_eq!(recorded(&cluster), directory_id(1), "{disks:?}");
        cluster.stop().await;
    }
}
