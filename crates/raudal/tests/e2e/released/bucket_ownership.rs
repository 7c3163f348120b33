//! A node still owns the bucket that a released version has marked (ADR 33).

use client::Admin;
use tempfile::TempDir;
use testkit::{eventually, eventually_async, ok_if};
use tiering::names::backup_prefix;
use tiering::ownership::GenerationListing;
use tiering::queries::RemoteBrokerStatus;

use super::{configure_bucket, start, unpack};
use crate::support::TIMEOUT;

/// Waits until the node is not locked out, and returns its generation.
async fn await_ownership(admin: &Admin) -> i64 {
    let owner = eventually_async(TIMEOUT, async || {
        let response = admin.ask(1, RemoteBrokerStatus::SUBJECT, &()).await;
        let status: RemoteBrokerStatus = response.expect("a response");
        ok_if(!status.is_locked_out, status)
    });
    owner.await.generation.expect("a generation")
}

fn newest_marker_sequence(dir: &TempDir, prefix: &str) -> Option<u64> {
    let entries = std::fs::read_dir(dir.path().join("bucket").join(prefix));
    let names = entries.expect("the generation exists").map(|entry| {
        let name = entry.expect("an entry").file_name();
        format!("{prefix}{}", name.to_string_lossy())
    });
    let listing = GenerationListing::parse(prefix, names);
    listing.markers.last().map(|marker| marker.sequence)
}

/// The claim has the configured address, whose port is 0, so the node does not count as moved. The bucket's URL may change.
#[tokio::test]
async fn a_node_renews_the_owner_marker_of_version_0_4_0() {
    let (dir, untouched) = (unpack("0.4.0"), unpack("0.4.0"));
    configure_bucket(&dir);
    let (server, admin) = start(dir.path()).await;
    let cluster_id = server.started["cluster_id"].as_str().expect("an ID");
    let prefix = backup_prefix(cluster_id, await_ownership(&admin).await);

    let stored = newest_marker_sequence(&untouched, &prefix).expect("a marker");
    eventually(TIMEOUT, || {
        let newest = newest_marker_sequence(&dir, &prefix);
        ok_if(newest > Some(stored), newest)
    });
    assert_eq!(server.stop(), 0);
}
