//! The part of `kcli audit --remote` that reads the metadata backup as a restore does. It runs on the steward.

use std::sync::Arc;
use std::time::Duration;

use metadata::MetadataImage;
use metadata::backup::is_outdated;
use security::acl::{CLUSTER, Operation, ResourceKind};
use tiering::restore_queries::MetadataBackupAudit;

use super::{bounded, manager, on_worker, storage_error};
use crate::api::ask::{Asking, Refused};

/// How long a backup may take, beyond `raudal.remote.backup.interval.ms`.
const UPLOAD_TIME_MAX: Duration = Duration::from_mins(1);
const NAMED_TOPICS_MAX: usize = 10;

pub(in crate::api::ask) async fn answer(asking: Asking) -> Result<MetadataBackupAudit, Refused> {
    asking.require(Operation::Describe, ResourceKind::Cluster, CLUSTER)?;
    bounded(&asking.state, audit(&asking)).await
}

async fn audit(asking: &Asking) -> Result<MetadataBackupAudit, Refused> {
    let (state, remote) = (&*asking.state, manager(&asking.state)?);
    // Both are read before the bucket, which therefore cannot be behind them because of a concurrent backup.
    let (status, image) = (remote.backup_status(), Arc::clone(&state.core.image()));
    let due_after = remote.config.backup_interval + UPLOAD_TIME_MAX;
    let is_overdue = status.outdated_after.is_some_and(|since_ms| {
        let waited_ms = state.core.cluster_clock.now_ms().saturating_sub(since_ms);
        Duration::from_millis(waited_ms.max(0).unsigned_abs()) > due_after
    });
    let lockout = remote.lockout(&image);
    let lockout = lockout.filter(|lockout| is_overdue || !lockout.may_be_transient());
    let delay = (lockout.map(|lockout| lockout.to_string()))
        .or(status.error)
        .or_else(|| is_overdue.then(|| "the next backup is overdue".to_owned()));
    let generation = image.remote_generation().map_or(0, |own| own.current);

    let mut damaged = Vec::new();
    let found = (remote.bucket).newest_backup(state.core.cluster_id(), generation, &mut damaged);
    let found = found.await.map_err(storage_error)?;
    let skipped = |problem| format!("a restore would skip the backup {problem}");
    let mut findings = Vec::from_iter(damaged.into_iter().map(skipped));
    let is_lost = status.last.is_some_and(|(offset, _)| {
        (found.as_ref()).is_none_or(|backup| backup.image.offset() < offset)
    });
    let cause = delay.or_else(|| {
        let text =
            "the last backup is missing or damaged, and `kcli remote flush` writes a new one";
        is_lost.then(|| text.to_owned())
    });
    let backup_at = found.as_ref().map(|backup| backup.taken_ms);
    match (found, cause) {
        (None, None) => return Err(storage_error("the first backup is not written yet")),
        (None, Some(cause)) => findings.push(format!(
            "a restore would fail, because generation {generation} has no readable backup: {cause}"
        )),
        (Some(backup), Some(cause)) => {
            let asking = asking.clone();
            let job = move || lost_metadata(&asking, &backup.image, &image);
            let lost = on_worker(state, job).await?;
            findings.extend(lost.map(|lost| format!("a restore would lose {lost}: {cause}")));
        }
        (Some(_), None) => {}
    }
    Ok(MetadataBackupAudit {
        backup_at,
        findings,
    })
}

/// Describes what the backup lacks, if anything. It names only topics that the client may describe.
fn lost_metadata(asking: &Asking, backup: &MetadataImage, image: &MetadataImage) -> Option<String> {
    if !is_outdated(backup, image) {
        return None;
    }
    let authorizer = asking.identity.guard(&asking.state.core, image);
    let names = (image.topics())
        .filter(|topic| backup.topic_by_id(topic.id()).is_none())
        .map(|topic| &**topic.name())
        .filter(|name| authorizer.authorize(Operation::Describe, ResourceKind::Topic, name));
    let names = Vec::from_iter(names.take(NAMED_TOPICS_MAX)).join(", ");
    Some(if names.is_empty() {
        "changes of the metadata".to_owned()
    } else {
        format!("changes of the metadata, including the topics {names}")
    })
}
