//! One step of `kcli audit --remote`, on a partition's leader.
//!
//! A step keeps no state and bypasses the cache. It starts from the current pointer, and ends at its first finding. That
//! finding counts only if the pointer still names the same manifest, because otherwise the object may rightly be gone.

use std::slice;
use std::sync::Arc;
use std::time::Duration;

use bucket::BucketClient;
use metadata::{TieredState, TieringMode};
use security::acl::{CLUSTER, Operation, ResourceKind};
use storage::producers::describe_snapshot;
use tiering::queries::{RemoteAuditQuery, RemoteAuditStep};
use tiering::{PartitionFolder, RemoteManifest, RemoteObject, RemoteSegment, RemoteSegmentIndex};
use tokio::time::Instant;
use types::{ErrorCode, Offset};

use super::batches::{self, AuditStop};
use super::{bounded, manager, on_worker, storage_error};
use crate::api::ask::{Asking, Refused};
use crate::partition::Partition;
use crate::state::BrokerState;

/// A step ends with the first chunk or segment that it finishes after this time.
const STEP_TIME: Duration = Duration::from_secs(2);

/// Requires Read on the topic as well, because it costs as much as consuming it.
pub(in crate::api::ask) async fn answer(
    asking: Asking,
    query: RemoteAuditQuery,
) -> Result<RemoteAuditStep, Refused> {
    asking.require(Operation::Describe, ResourceKind::Cluster, CLUSTER)?;
    asking.require(Operation::Read, ResourceKind::Topic, &query.topic)?;
    let state = &*asking.state;
    let bucket = &manager(state)?.bucket;
    let partition = state
        .core
        .partitions
        .get_by_name(&query.topic, query.partition);
    let partition = partition.ok_or_else(not_leader)?;
    let pointer = current_pointer(state, &partition)?;
    let audit = ObjectAudit {
        state,
        bucket,
        folder: state.remote.remote_folder(&pointer, query.partition),
        partition,
        pointer,
        until: Instant::now() + STEP_TIME,
        resume_offset: pointer.end_offset,
        step: RemoteAuditStep {
            start_offset: pointer.start_offset,
            end_offset: pointer.end_offset,
            next_offset: query.offset.max(pointer.start_offset),
            ..RemoteAuditStep::default()
        },
    };
    bounded(state, audit.run()).await
}

fn not_leader() -> Refused {
    let message = "the broker does not serve the partition as its leader";
    Refused::new(ErrorCode::NotLeaderOrFollower, message)
}

fn current_pointer(state: &BrokerState, partition: &Partition) -> Result<TieredState, Refused> {
    let (image, (topic_id, index)) = (state.core.image(), partition.key());
    let registration = image
        .topic_by_id(topic_id)
        .and_then(|topic| topic.partition(index));
    if registration.and_then(|registration| registration.leader) != Some(state.core.node_id()) {
        return Err(not_leader());
    }
    Ok(image
        .tiered_state(topic_id, index)
        .map(|pointer| **pointer)
        .unwrap_or_default())
}

struct ObjectAudit<'a> {
    state: &'a BrokerState,
    bucket: &'a BucketClient,
    folder: PartitionFolder<'a>,
    partition: Arc<Partition>,
    pointer: TieredState,
    until: Instant,
    /// Where the audit continues after a finding: at the end of what the current object covers.
    resume_offset: Offset,
    step: RemoteAuditStep,
}

impl ObjectAudit<'_> {
    async fn run(mut self) -> Result<RemoteAuditStep, Refused> {
        match self.audit_manifest().await {
            Ok(()) | Err(AuditStop::LogChanged) => {}
            Err(AuditStop::Failed(refused)) => return Err(refused),
            Err(AuditStop::Finding(finding)) => {
                if current_pointer(self.state, &self.partition)?.manifest == self.pointer.manifest {
                    self.step.finding = Some(finding);
                    self.step.next_offset = self.resume_offset;
                }
            }
        }
        Ok(self.step)
    }

    async fn audit_manifest(&mut self) -> Result<(), AuditStop> {
        let has_pointer = self.pointer.sequence > 0;
        if has_pointer && self.step.next_offset == self.pointer.start_offset {
            self.audit_newest_manifest().await?;
        }
        if self.step.next_offset >= self.pointer.end_offset {
            return Ok(());
        }
        let Some(id) = self.pointer.manifest else {
            return Err(AuditStop::Finding(
                "the metadata name no manifest".to_owned(),
            ));
        };
        let name = self.folder.name(RemoteObject::Manifest(id));
        let manifest = Arc::new(self.bucket.manifest(&self.folder, id).await?);
        if let Some(field) = mismatch(&self.pointer, &manifest) {
            let finding = format!("{name} and the metadata disagree on the {field}");
            return Err(AuditStop::Finding(finding));
        }
        for segment in manifest.segments_from(self.step.next_offset) {
            self.resume_offset = segment.end_offset;
            self.audit_segment(&manifest, segment).await?;
            if Instant::now() >= self.until {
                break;
            }
        }
        Ok(())
    }

    async fn audit_segment(
        &mut self,
        manifest: &Arc<RemoteManifest>,
        segment: &RemoteSegment,
    ) -> Result<(), AuditStop> {
        let name = self.folder.name(segment.log());
        let index = self.intact_index(segment).await?;
        for chunk in index.chunks_from(self.step.next_offset) {
            let bytes = self
                .bucket
                .get_range(&name, chunk.positions.clone())
                .await?;
            let offsets = self.step.next_offset..chunk.end_offset;
            let (partition, manifest) = (Arc::clone(&self.partition), Arc::clone(manifest));
            let is_compacted = self.pointer.mode == TieringMode::Copied;
            let job = move || {
                let remote = batches::verify(bytes, offsets.end, &manifest)?;
                let view = partition
                    .inspect()
                    .ok_or_else(|| AuditStop::Failed(not_leader()))?;
                let compared = batches::compare(&remote, &view, offsets, is_compacted)?;
                Ok::<_, AuditStop>((remote.len() as u64, compared))
            };
            let result = on_worker(self.state, job)
                .await
                .map_err(AuditStop::Failed)?;
            let (batch_count, compared_count) = result.map_err(|stop| stop.in_object(&name))?;
            self.step.batch_count += batch_count;
            self.step.compared_count += compared_count;
            self.step.bytes += chunk.positions.end - chunk.positions.start;
            self.step.next_offset = chunk.end_offset;
            if Instant::now() >= self.until {
                return Ok(());
            }
        }
        self.step.next_offset = segment.end_offset;
        Ok(())
    }

    /// The index of a segment that a restore would find intact.
    async fn intact_index(&self, segment: &RemoteSegment) -> Result<RemoteSegmentIndex, AuditStop> {
        let (bucket, folder, mut problems) = (self.bucket, &self.folder, Vec::new());
        let sizes = bucket.object_sizes(folder, slice::from_ref(segment)).await;
        let sizes = sizes.map_err(failed)?;
        let index = bucket.intact_index(folder, segment, &sizes, &mut problems);
        let index = index.await?;
        let index = index.ok_or_else(|| AuditStop::Finding(problems.join("; ")))?;
        if !index.producers.is_empty() {
            describe_snapshot(&index.producers, segment.end_offset).map_err(|error| {
                AuditStop::Finding(error.to_string()).in_object(&folder.name(segment.index()))
            })?;
        }
        Ok(index)
    }

    /// A restore takes the newest manifest, even if it is not committed or has no records.
    async fn audit_newest_manifest(&self) -> Result<(), AuditStop> {
        let (bucket, folder, mut problems) = (self.bucket, &self.folder, Vec::new());
        let generation = self.state.core.image().remote_generation().cloned();
        let generation = generation.unwrap_or_default().current;
        let ids = bucket.manifest_ids(folder, generation, self.pointer.manifest);
        let ids = ids.await.map_err(failed)?;
        let newest = bucket.newest_manifest(folder, &ids, &mut problems).await?;
        if let Some(problem) = problems.into_iter().next() {
            return Err(AuditStop::Finding(problem));
        }
        for segment in newest.iter().flat_map(|newest| &newest.segments) {
            if Some(segment.id) > self.pointer.manifest {
                self.intact_index(segment).await?;
            }
        }
        Ok(())
    }
}

/// A listing that fails says nothing about the objects.
fn failed(error: bucket::Error) -> AuditStop {
    AuditStop::Failed(storage_error(error))
}

/// The first field in which a manifest contradicts the pointer that names it.
fn mismatch(pointer: &TieredState, manifest: &RemoteManifest) -> Option<&'static str> {
    let derived = manifest.state_after(pointer);
    let sizes = |state: &TieredState| (state.bytes, state.segment_count);
    // After a deletion, the pointer's sizes are outdated until the next manifest.
    let has_sizes = manifest.start_offset == pointer.start_offset;
    let fields = [
        ("ID", derived.manifest != pointer.manifest),
        ("start offset", derived.start_offset != pointer.start_offset),
        ("end offset", derived.end_offset != pointer.end_offset),
        (
            "last leader epoch",
            derived.last_epoch != pointer.last_epoch,
        ),
        ("size", has_sizes && sizes(&derived) != sizes(pointer)),
    ];
    fields
        .into_iter()
        .find_map(|(field, differs)| differs.then_some(field))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_pointer_may_start_after_its_manifest_but_must_end_with_it() {
        let mut manifest = RemoteManifest::default();
        manifest
            .segments
            .extend([0, 10].map(|base_offset| RemoteSegment {
                id: metadata::RemoteObjectId::default(),
                base_offset,
                end_offset: base_offset + 10,
                bytes: 100,
                max_timestamp: 0,
                newest_ms: 0,
            }));
        let pointer = manifest.state_after(&TieredState::default());
        assert_eq!(mismatch(&pointer, &manifest), None);
        assert_eq!(mismatch(&pointer.starting_at(15), &manifest), None);
        manifest.segments[0].bytes = 99;
        assert_eq!(mismatch(&pointer, &manifest), Some("size"));
        manifest.segments.pop();
        assert_eq!(mismatch(&pointer, &manifest), Some("end offset"));
    }
}
