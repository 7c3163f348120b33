//! Finds the cluster, the generation and the backup to restore.
//!
//! Only `kcli remote take-over` tells a real restore from a rehearsal. Wherever that is not enough, the operator chooses.

use std::collections::BTreeSet;

use metadata::backup::{self, MetadataBackup};
use metadata::{MetadataImage, RemoteGeneration};
use types::TimestampMs;

use super::{RestoreBucket, notify};
use crate::backup::time;
use crate::failure::FatalError;

/// A generation as its newest readable backup describes it.
struct GenerationSummary {
    generation: RemoteGeneration,
    /// `None` if it has no readable backup.
    backup_ms: Option<TimestampMs>,
}

impl RestoreBucket {
    /// The ID of the `wanted` cluster, or else of the only one in the bucket.
    pub(in crate::backup) async fn find_cluster(
        &self,
        wanted: Option<&str>,
    ) -> Result<String, FatalError> {
        if let Some(id) = wanted
            && !self.generations(id).await?.is_empty()
        {
            return Ok(id.to_owned());
        }
        let mut clusters = Vec::new();
        for folder in self.client.list_folders("").await? {
            match self.client.list_folders(&format!("{folder}/")).await {
                Ok(names) if names.iter().any(|name| name.parse::<i64>().is_ok()) => {
                    clusters.push(folder);
                }
                Ok(_) => {}
                // The root of a file system has `lost+found`, which only root can read.
                Err(bucket::Error::PermissionDenied(problem)) => {
                    notify(&format!("warning: skipping {folder}/: {problem}"));
                }
                Err(error) => return Err(error.into()),
            }
        }
        let all = clusters.join(", ");
        let problem = match (wanted, &clusters[..]) {
            (None, [only]) => return Ok(only.clone()),
            (_, []) => "has no backup of any cluster; check the bucket and its prefix".to_owned(),
            (Some(id), _) => format!("has no backup of cluster {id}, only of {all}"),
            (None, _) => format!("has several clusters; choose one with --cluster-id: {all}"),
        };
        Err(FatalError::Other(format!("{} {problem}", self.url)))
    }

    /// The newest readable backup of the `wanted` generation, or else of the only one that can be meant.
    pub(in crate::backup) async fn find_backup(
        &self,
        cluster_id: &str,
        wanted: Option<i64>,
    ) -> Result<MetadataBackup, FatalError> {
        let generations = self.generations(cluster_id).await?;
        let chosen = match wanted {
            Some(_) => wanted,
            None => only_candidate(&self.summaries(cluster_id, &generations).await?),
        };
        let problem = match chosen {
            Some(generation) => match self.newest_backup(cluster_id, generation, notify).await? {
                Some(backup) => return Ok(backup),
                None => format!("generation {generation} has no readable backup"),
            },
            None => "it is unclear which generation is to be restored, because a rehearsal or an \
                     earlier restore has written here; choose one with --generation"
                .to_owned(),
        };
        Err(self.refusal(cluster_id, &generations, &problem).await?)
    }

    /// Refuses a backup file if the brokers may have moved records into a generation or a topic that it does not know.
    pub(super) async fn check_generation_of(
        &self,
        image: &MetadataImage,
        wanted: Option<i64>,
    ) -> Result<(), FatalError> {
        let cluster_id = image.cluster_id().unwrap_or_default();
        let generations = self.generations(cluster_id).await?;
        let own = image.remote_generation().map(|own| own.current);
        let mut states = image.tiered_states();
        if generations.is_empty() && states.any(|(_, _, state)| state.manifest.is_some()) {
            return Err(FatalError::Config(format!(
                "{} has no objects of cluster {cluster_id}; set raudal.remote.url as on the brokers",
                self.url
            )));
        }
        let is_newest = generations.last().copied() <= own;
        let instead = format!("restore the bucket's backup with --restore {}", self.url);
        if let (Some(own), None, true) = (own, wanted, is_newest)
            && let Some(newer) = self.newest_backup(cluster_id, own, |_| {}).await?
            && newer.image.offset() > image.offset()
            && backup::is_outdated(image, &newer.image)
        {
            return Err(FatalError::Config(format!(
                "the bucket has newer metadata than the file, from {}; {instead}. To use the file, \
                 and lose the topics and partitions that were added or restored after it, add \
                 --generation {own}",
                time(newer.taken_ms)
            )));
        }
        if wanted.map_or(is_newest, |_| wanted == own) {
            return Ok(());
        }
        let problem = match own {
            Some(own) => format!(
                "the file belongs to generation {own}. If all later generations are rehearsals, \
                 confirm that with --generation {own}; otherwise {instead}"
            ),
            None => format!("the file is older than the cluster's use of the bucket; {instead}"),
        };
        Err(self.refusal(cluster_id, &generations, &problem).await?)
    }

    pub(super) async fn generations(&self, cluster_id: &str) -> Result<BTreeSet<i64>, FatalError> {
        let folders = self.client.list_folders(&format!("{cluster_id}/")).await?;
        Ok(folders
            .iter()
            .filter_map(|name| name.parse().ok())
            .collect())
    }

    async fn newest_backup(
        &self,
        cluster_id: &str,
        generation: i64,
        warn: fn(&str),
    ) -> Result<Option<MetadataBackup>, FatalError> {
        let mut problems = Vec::new();
        let backup = (self.client).newest_backup(cluster_id, generation, &mut problems);
        let backup = backup.await?;
        for problem in problems {
            warn(&format!("warning: skipping the backup {problem}"));
        }
        Ok(backup)
    }

    async fn summaries(
        &self,
        cluster_id: &str,
        generations: &BTreeSet<i64>,
    ) -> Result<Vec<GenerationSummary>, FatalError> {
        let mut summaries = Vec::new();
        for &current in generations {
            let backup = self.newest_backup(cluster_id, current, |_| {}).await?;
            let known = (backup.as_ref()).and_then(|backup| backup.image.remote_generation());
            summaries.push(GenerationSummary {
                generation: RemoteGeneration {
                    current,
                    ..known.cloned().unwrap_or_default()
                },
                backup_ms: backup.map(|backup| backup.taken_ms),
            });
        }
        Ok(summaries)
    }

    /// The problem, followed by a line for each generation.
    async fn refusal(
        &self,
        cluster_id: &str,
        generations: &BTreeSet<i64>,
        problem: &str,
    ) -> Result<FatalError, FatalError> {
        let summaries = self.summaries(cluster_id, generations).await?;
        let mut lines = vec![format!("{}: {problem}", self.url)];
        lines.extend(summaries.iter().map(GenerationSummary::describe));
        Ok(FatalError::Other(lines.join("\n  ")))
    }
}

impl GenerationSummary {
    fn describe(&self) -> String {
        let generation = &self.generation;
        let head = format!(
            "{}  created {}",
            generation.current,
            time(generation.current)
        );
        let Some(backup_ms) = self.backup_ms else {
            return format!("{head}, no readable backup");
        };
        let origin = match generation.ancestors.last() {
            None => "an original cluster".to_owned(),
            Some(parent) if generation.owns_ancestors => {
                format!("restored from {parent}, has taken over")
            }
            Some(parent) => format!("restored from {parent}, has not taken over"),
        };
        format!("{head}, last backup {}, {origin}", time(backup_ms))
    }

    /// An ancestor that wrote a backup after the restore was still running, and may be the real cluster.
    fn replaces(&self, other: &Self) -> bool {
        let own = &self.generation;
        own.owns_ancestors
            && own.ancestors.contains(&other.generation.current)
            && other.backup_ms < Some(own.current)
    }
}

/// The only generation that no other has replaced, unless it may be a rehearsal.
fn only_candidate(all: &[GenerationSummary]) -> Option<i64> {
    let mut candidates = (all.iter()).filter(|one| !all.iter().any(|other| other.replaces(one)));
    let only = &candidates.next()?.generation;
    let is_real = only.ancestors.is_empty() || only.owns_ancestors;
    (is_real && candidates.next().is_none()).then_some(only.current)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn summary(current: i64, ancestors: &[i64], owns_ancestors: bool) -> GenerationSummary {
        GenerationSummary {
            generation: RemoteGeneration {
                current,
                ancestors: ancestors.to_vec(),
                owns_ancestors,
                accepts_data_loss: false,
            },
            backup_ms: Some(current + 1),
        }
    }

    #[test]
    fn a_generation_is_chosen_only_if_no_other_can_be_the_real_cluster() {
        let original = || summary(10, &[], false);
        let rehearsal = || summary(20, &[10], false);
        let successor = || summary(30, &[10], true);
        assert_eq!(only_candidate(&[original()]), Some(10));
        assert_eq!(only_candidate(&[original(), successor()]), Some(30));
        assert_eq!(only_candidate(&[original(), rehearsal()]), None);
        assert_eq!(only_candidate(&[rehearsal()]), None);
        assert_eq!(only_candidate(&[rehearsal(), successor()]), None);
        let still_running = GenerationSummary {
            backup_ms: Some(40),
            ..original()
        };
        assert_eq!(only_candidate(&[still_running, successor()]), None);
    }
}
