//! Tests with a `file://` URL.

use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::path::PathBuf;

use bucket::{BucketClient, Error};
use config::remote::BucketConfig;
use metadata::{RemoteObjectId, TieredState};
use tempfile::TempDir;
use tiering::{PartitionFolder, RemoteManifest, RemoteObject};

use crate::suite::{self, PART_BYTES, eventually, pattern};

fn open() -> (TempDir, PathBuf, BucketClient) {
    let parent = TempDir::new().unwrap();
    let root = parent.path().join("new/bucket");
    let config = BucketConfig::new(format!("file://{}", root.display()).parse().unwrap());
    (parent, root, BucketClient::open(&config).unwrap())
}

pub(crate) async fn a_folder_keeps_the_contract_and_is_left_empty() {
    let (_parent, root, bucket) = open();
    suite::run(&bucket).await;
    assert_eq!(fs::read_dir(root).unwrap().count(), 0);
}

pub(crate) async fn a_dropped_writer_leaves_nothing_in_the_folder() {
    let (_parent, root, bucket) = open();
    let mut writer = bucket.writer("a/b/c");
    writer.write(pattern(PART_BYTES + 1)).await.unwrap();
    assert_eq!(fs::read_dir(&root).unwrap().count(), 1);
    // The task that aborts the upload then drops the runtime on which it runs.
    drop((bucket, writer));
    eventually(async || fs::read_dir(&root).unwrap().count() == 0).await;
}

pub(crate) async fn a_write_excludes_other_users_but_not_the_group() {
    let (_parent, root, bucket) = open();
    let mode = |name| fs::metadata(root.join(name)).unwrap().permissions().mode() & 0o7777;
    for (name, mode) in [
        ("", 0o755),
        ("old", 0o755),
        ("group", 0o2775),
        ("everyone", 0o777),
    ] {
        fs::create_dir_all(root.join(name)).unwrap();
        fs::set_permissions(root.join(name), fs::Permissions::from_mode(mode)).unwrap();
    }
    for name in ["old/a", "group/a", "everyone/a", "new/a/b", "file"] {
        bucket.put(name, "secret".into()).await.unwrap();
    }
    let mut unfinished = bucket.writer("parts/a");
    unfinished.write(pattern(PART_BYTES + 1)).await.unwrap();
    assert_eq!(
        ["", "old", "group", "everyone"].map(mode),
        [0o755, 0o750, 0o2770, 0o777]
    );
    assert_eq!(
        ["new", "file", "parts"].map(|name| mode(name) & 0o007),
        [0; 3]
    );
}

pub(crate) async fn no_name_leaves_the_folder() {
    let (_parent, root, bucket) = open();
    fs::write(root.with_file_name("outside"), "kept").unwrap();
    for name in [
        "../outside",
        "a/../../outside",
        "%2E%2E/outside",
        "..%2Foutside",
    ] {
        bucket.get(name).await.unwrap_err();
    }
    bucket.delete(&["../outside".to_owned()]).await.unwrap_err();
}

pub(crate) async fn a_failure_lasts_until_a_write_succeeds() {
    let (_parent, root, bucket) = open();
    fs::write(root.join("file"), "is no folder").unwrap();
    let mut writer = bucket.writer("file/a");
    let error = writer.write(pattern(PART_BYTES + 1)).await.unwrap_err();
    bucket.get("file").await.unwrap();
    assert_eq!(bucket.stats().last_error, Some(error.to_string()));
    assert!(bucket.stats().failing_for.is_some());

    fs::remove_file(root.join("file")).unwrap();
    writer
        .finish()
        .await
        .expect_err("the object would be incomplete");
    bucket.put("file/a", "a".into()).await.unwrap();
    assert_eq!(bucket.stats().failing_for, None);
}

pub(crate) async fn a_damaged_or_misplaced_manifest_is_corrupt() {
    let (_parent, _, bucket) = open();
    let folder = PartitionFolder {
        cluster_id: "cluster",
        folder: TieredState::default().folder,
        partition: 0,
    };
    let manifest = RemoteManifest::default();
    let (_, encoded) = manifest.encode().pop().unwrap();
    let read_back = async |id, contents| {
        let name = folder.name(RemoteObject::Manifest(id));
        bucket.put(&name, contents).await.unwrap();
        bucket.manifest(&folder, id).await
    };
    assert_eq!(
        read_back(manifest.id, encoded.clone()).await.unwrap(),
        manifest
    );
    let other = RemoteObjectId {
        number: 9,
        ..manifest.id
    };
    for (id, contents) in [(manifest.id, encoded.slice(..9)), (other, encoded)] {
        assert!(matches!(
            read_back(id, contents).await,
            Err(Error::Corrupt(_))
        ));
    }
}
