//! `kcli topic restore`.

use std::path::Path;

use serde_json::json;

use super::fields;
use super::remote::{fails, start, upload};

pub(crate) fn topic_restore_undoes_the_chosen_deletion(binary: &Path) {
    let cluster = start(binary, 1);
    let json = |line: &str| cluster.kcli(&format!("{line} -o json")).ok().json();
    let consume = |topic: &str| {
        cluster
            .kcli(&format!("consume {topic} --from-beginning -e"))
            .ok()
            .stdout
    };
    upload(&cluster, 10);
    let first = consume("t");
    cluster
        .kcli("config set topic/t remote.log.copy.disable=true")
        .ok();
    cluster.kcli("perf produce t -n 5").ok();
    cluster.kcli("topic delete t --yes").ok();
    cluster
        .kcli("topic create t -p 1 -r 1 -c remote.storage.enable=true")
        .ok();
    fails(&cluster, "topic restore t", 1, "--as NAME");
    upload(&cluster, 10);
    upload(&cluster, 20);
    let second = consume("t");
    cluster.kcli("topic delete t --yes").ok();
    let lines = [
        "topic restore --list",
        "topic restore t --dry-run",
        "remote take-over",
    ];
    fields::of_lines_stay(&cluster, "topic_restore.txt", &lines);
    assert_eq!(json("topic restore t --dry-run")[0]["end"], 20);

    let listed = json("topic restore --list");
    let id = listed[0]["topicId"].as_str().expect("an ID");
    assert_eq!(
        json(&format!("topic restore t --id {id} --as first"))[0]["end"],
        10
    );
    assert_eq!(consume("first"), first);
    assert_eq!(json("topic restore t")[0]["result"], "restored");
    assert_eq!(consume("t"), second);
    upload(&cluster, 30);
    assert_eq!(json("topic restore --list"), json!([]));
    fails(
        &cluster,
        "topic restore t --as third",
        1,
        "no deleted topic",
    );
    let events = json("events --kind topicRestored --about topic/first");
    assert!(events.to_string().contains(id), "{events}");
}
