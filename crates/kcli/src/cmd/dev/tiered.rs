//! `kcli dev start --tiered`: a folder as the bucket, and intervals that show tiering within seconds.

use config::Properties;
use config::remote::URL;
use lab::cluster::SavedCluster;

use super::options::ClusterOptions;

const INTERVALS: [(&str, &str); 4] = [
    ("raudal.remote.backup.interval.ms", "2000"),
    ("raudal.remote.delete.delay.ms", "10000"),
    ("raudal.remote.roll.ms", "5000"),
    ("remote.log.manager.task.interval.ms", "1000"),
];

/// The commands to try on a cluster with a bucket.
pub(super) const HINTS: &str = "
tier it
  kcli topic create archive -c remote.storage.enable=true -c local.retention.ms=5s
  seq 1000 | kcli produce archive
  kcli remote status                  after 10 s, the records are only in the bucket
  kcli consume archive --from-beginning -e";

/// The keys that `--tiered` adds. Values from `-c` or from the nodes' files stay, so an existing bucket is never replaced.
pub(super) fn missing_keys(
    existing: &str,
    cluster: &SavedCluster,
    options: &ClusterOptions,
) -> Vec<(String, String)> {
    if !options.tiered {
        return Vec::new();
    }
    let url = folder_url(cluster);
    let existing = Properties::parse(existing).unwrap_or_default();
    let keys = [(URL, url.as_str())].into_iter().chain(INTERVALS);
    keys.filter(|(key, _)| !options.sets(key) && existing.get(key).is_none())
        .map(|(key, value)| (key.to_owned(), value.to_owned()))
        .collect()
}

/// Whether the cluster uses the folder of `--tiered` as its bucket.
pub(super) fn is_enabled(cluster: &SavedCluster) -> bool {
    let text = cluster
        .nodes
        .first()
        .and_then(|node| node.read_config().ok());
    let file = text.and_then(|text| Properties::parse(&text).ok());
    file.is_some_and(|file| file.get(URL) == Some(&folder_url(cluster)))
}

pub(super) fn folder_url(cluster: &SavedCluster) -> String {
    format!("file://{}", cluster.bucket_dir().display())
}
