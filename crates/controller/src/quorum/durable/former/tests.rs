//! A store that the released version, commit `b28b05f`, has left behind: a single node that made the topics `alpha`,
//! `beta` and `gamma`, deleted `beta`, and was killed.

use std::io::Read as _;
use std::path::PathBuf;
use std::sync::Arc;

use flate2::read::GzDecoder;
use storage::disk::RealDisk;
use types::{DirectoryId, NodeId};

use super::super::FileStore;
use super::*;
use crate::quorum::durable::DurableStore as _;
use crate::quorum::raft_types::effective_records;

fn unpacked(bytes: &[u8]) -> Vec<u8> {
    let mut contents = Vec::new();
    let read = GzDecoder::new(bytes).read_to_end(&mut contents);
    read.expect("compressed");
    contents
}

fn released() -> tempfile::TempDir {
    let dir = tempfile::tempdir().expect("a folder");
    let files: [(&str, Vec<u8>); 5] = [
        (
            "identity.properties",
            include_bytes!("b28b05f/identity.properties").to_vec(),
        ),
        ("witness", unpacked(include_bytes!("b28b05f/witness.gz"))),
        ("store/db", unpacked(include_bytes!("b28b05f/db.gz"))),
        ("store/conf", include_bytes!("b28b05f/conf").to_vec()),
        (
            "store/snap.00000000000000AB",
            include_bytes!("b28b05f/snap.00000000000000AB").to_vec(),
        ),
    ];
    for folder in ["store/blobs", "snapshots"] {
        fs::create_dir_all(dir.path().join(folder)).expect("created");
    }
    for (name, contents) in files {
        fs::write(dir.path().join(name), contents).expect("written");
    }
    dir
}

fn owner() -> VoterIdentity {
    let directory_id = "3GCv0WUdRXCW_bdm0rsQIA".parse();
    VoterIdentity {
        node_id: NodeId(1),
        directory_id: DirectoryId(directory_id.expect("an id")),
    }
}

/// Opens the store and returns the names in its records, sorted.
fn open(dir: &tempfile::TempDir) -> Result<Vec<String>, OpenStoreError> {
    let (store, recovered) = FileStore::open(Arc::new(RealDisk), dir.path(), &owner())?;
    store.close();
    assert!(recovered.vote.is_some() && recovered.committed.is_some());
    let mut image = metadata::MetadataImage::empty();
    for entry in &recovered.entries {
        let records = rpc::batch::decode(effective_records(entry)).expect("a batch");
        let offset = i64::try_from(entry.log_id.index).expect("small");
        (image, _) = metadata::replay(&image, offset, &records).expect("records that fit");
    }
    let topics = ["alpha", "beta", "gamma"];
    let topics = topics
        .into_iter()
        .filter(|name| image.topic(name).is_some());
    Ok(topics.map(str::to_owned).collect())
}

#[test]
fn a_store_of_the_released_version_opens_whole_and_stays_so() {
    let dir = released();
    for _ in 0..2 {
        assert_eq!(open(&dir).expect("whole"), ["alpha", "gamma"]);
        let left = |name: &str| dir.path().join(name).try_exists().expect("readable");
        assert!(!left("store") && !left("witness") && left("log"));
    }
}

#[test]
fn a_conversion_that_was_interrupted_is_begun_anew_or_finished() {
    let dir = released();
    fs::write(dir.path().join("vote"), b"torn").expect("written");
    fs::create_dir(dir.path().join("store.tmp")).expect("created");
    assert_eq!(open(&dir).expect("whole"), ["alpha", "gamma"]);
    // The old files come back as if their removal had been lost.
    let store: PathBuf = dir.path().join("store");
    fs::create_dir(&store).expect("created");
    fs::write(store.join("db"), b"part").expect("written");
    assert_eq!(open(&dir).expect("whole"), ["alpha", "gamma"]);
    assert!(!store.try_exists().expect("readable"));
}

#[test]
fn a_damaged_store_of_the_released_version_is_refused_and_left_as_it_is() {
    let dir = released();
    let data = dir.path().join("store/db");
    let mut contents = fs::read(&data).expect("there");
    let end = contents.iter().rposition(|byte| *byte != 0).expect("used");
    contents[end / 2..].fill(0);
    fs::write(&data, &contents).expect("written");
    let error = open(&dir).expect_err("half of it is gone");
    assert!(
        matches!(
            error,
            OpenStoreError::Lost(_) | OpenStoreError::Unreadable(_)
        ),
        "{error:?}"
    );
    assert_eq!(fs::read(&data).expect("there"), contents);
    assert!(!dir.path().join("log").try_exists().expect("readable"));
}
