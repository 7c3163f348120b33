//! The commands of the manual's pages on running a cluster, each of which is typed as it stands there.

use std::fs;
use std::path::Path;

use super::person::Person;
use crate::cluster::Cluster;

/// The order matters: all pages run against one cluster.
const PAGES: [&str; 5] = [
    include_str!("../../../../../docs/deploy.md"),
    include_str!("../../../../../docs/operate.md"),
    include_str!("../../../../../docs/disaster-recovery.md"),
    include_str!("../../../../../docs/troubleshooting.md"),
    include_str!("../../../../../docs/upgrade.md"),
];

/// What the page presumes: the heading or the beginning of the paragraph before the commands, the machines that they are
/// typed on one after the other, and what has happened before on the first one.
const SITUATIONS: &[(&str, &[i32], &str)] = &[
    (
        "### Create SCRAM users before the first start",
        &[8],
        "cp \"$HERE/dev/node-1/server.properties\" /etc/raudal/\n\
         sed -i \"s#$HERE/dev/node-1/data#/var/lib/raudal#\" /etc/raudal/server.properties\n\
         echo 'SCRAM-SHA-512=[name=alice,password=her-password]' >users.txt",
    ),
    ("## Drain a broker for maintenance", &[2], ""),
    (
        "## Accept a loss",
        &[1],
        "kcli topic create orders -p 4 --if-not-exists",
    ),
    (
        "## Replace a failed machine or a lost disk",
        &[2],
        "kcli dev kill 2; rm -r /var/lib/raudal",
    ),
    (
        "## Back up and restore records",
        &[1],
        "kcli topic create cities; echo Quito | kcli produce cities",
    ),
    (
        "## Restore the metadata",
        &[1, 2, 3],
        "kcli dev stop\n\
         mv /var/lib/raudal-backups/* newest.backup\n\
         for node in 1 2 3; do\n\
           install -D newest.backup \"$HERE/dev/node-$node/data-backups/newest.backup\"\n\
         done",
    ),
    (
        "### Recover a topic that is not in the backup",
        &[1],
        "kcli cluster health --wait 60s\n\
         set -- \"$HERE\"/dev/node-*/data/cities-0\n\
         cp -r \"$1\" /var/lib/raudal/cities-0-stray\n\
         kcli topic delete cities",
    ),
];

pub(super) fn what_the_manual_says_about_operating_a_cluster_works_command_by_command(
    binary: &Path,
) {
    let cluster = Cluster::start(binary, 3);
    cluster.kcli("topic create t -p 4 -r 3").ok();
    fs::write(cluster.path("raudal.deb"), "").expect("written");
    let mut person = Person::new(&cluster, binary);
    for page in PAGES {
        for (situation, commands) in blocks(page) {
            if situation == "### Rehearse a restore" {
                // It names a cloud's bucket. The server's own tests rehearse with a folder.
                continue;
            }
            let known = SITUATIONS.iter().find(|it| situation.starts_with(it.0));
            let (_, nodes, before) = known.unwrap_or(&("", &[1], "true"));
            person.pastes(nodes[0], before);
            for node in *nodes {
                person.node = *node;
                for command in &commands {
                    let disk = person.folder("disk2");
                    person.types(&in_test(command).replace("/mnt/disk2", &disk));
                }
            }
        }
    }
    cluster.kcli("cluster health --wait 60s").ok();
}

/// The commands of each block, and the heading or bold words that they belong to.
fn blocks(page: &str) -> Vec<(String, Vec<String>)> {
    let mut blocks = Vec::new();
    let mut situation = String::new();
    let mut lines = page.lines();
    while let Some(line) = lines.next() {
        if line.starts_with('#') || line.starts_with("**") {
            line.clone_into(&mut situation);
        }
        if line != "```sh" {
            continue;
        }
        let inside = lines.by_ref().take_while(|line| *line != "```");
        let commands = inside.map(|line| line.split("   #").next().unwrap_or(line).trim_end());
        let commands = commands.map(str::to_owned).collect();
        blocks.push((situation.clone(), commands));
    }
    assert!(!blocks.is_empty(), "the page has commands");
    blocks
}

/// Names of machines become addresses of this one, and an id an id.
fn in_test(command: &str) -> String {
    command
        .replace("--method ssh", "--method ssh --host k{id}")
        .replace("k4.example.com", "127.0.0.4")
        .replace("k5.example.com", "127.0.0.5")
        .replace("--cluster-id ID", "--cluster-id 4bPt0xYVQQyuCDrvVSaBVQ")
}
