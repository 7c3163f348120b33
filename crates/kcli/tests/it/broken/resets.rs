//! Offset resets name what they cannot reach. Nothing here moves an offset, because other checks share the cluster.

use super::{
    BrokenCluster, CLASSIC_GROUP, COMMITTED, LOST_GROUP, Outage, REPLICATED, SHARE_GROUP, SPREAD,
};

pub(super) fn check(broken: &BrokenCluster) {
    if broken.outage != Outage::CoordinatorDown {
        return;
    }
    let (cluster, port) = (&broken.cluster, broken.cluster.base_port());
    let offline = format!("the offset of {SPREAD}-1 was not reset");
    let tool = |name: &str, options: &str| {
        cluster.kcli(&format!(
            "compat run {name} --bootstrap-server 127.0.0.1:{port} --timeout 3000 --reset-offsets --execute {options}"
        ))
    };
    for (name, group) in [
        ("kafka-consumer-groups", CLASSIC_GROUP),
        ("kafka-share-groups", SHARE_GROUP),
    ] {
        let stderr = tool(name, &format!("--group {group} --all-topics --to-latest"))
            .exits(1)
            .stderr;
        assert!(stderr.contains(&offline), "{stderr}");
        let reset = format!("group reset {group} --topics {SPREAD} --to end");
        let plan = cluster
            .kcli(&format!("{reset} --dry-run -o json"))
            .exits(1)
            .json();
        let rows = plan.as_array().expect("a list").iter();
        let rows: Vec<_> = rows
            .map(|row| format!("{} {}", row["partition"], row["before"]))
            .collect();
        assert_eq!(
            rows,
            [0, 2].map(|partition| format!("{partition} {COMMITTED}"))
        );
        // The user learns of the partition before the confirmation.
        let stderr = cluster.kcli(&reset).exits(5).stderr;
        assert!(stderr.contains(&offline), "{stderr}");
    }
    let both =
        format!("--group {CLASSIC_GROUP} --group {LOST_GROUP} --topic {REPLICATED} --to-current");
    let stdout = tool("kafka-consumer-groups", &both).stdout;
    for text in [CLASSIC_GROUP, &format!("coordinator of group {LOST_GROUP}")] {
        assert!(stdout.contains(text), "{stdout}");
    }
}
