//! The effects of a config change, which the console shows before it is saved.

use std::collections::BTreeMap;

use client::Admin;
use client::admin::{AlterOp, Resource};
use inspect::quantity;
use inspect::record_deletion::RecordDeletion;
use serde::Serialize;
use utoipa::ToSchema;

const NAMED_TOPICS_MAX: usize = 10;

/// The effects that a config change would have.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub(super) struct ConfigPreviewView {
    /// The new durations and sizes with their units, by key.
    readable_values: BTreeMap<String, String>,
    /// The records that are kept now and would be deleted. Null if that is unknown.
    #[schema(required)]
    deletions: Option<Vec<RecordDeletionView>>,
}

/// Records that a config change would delete.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
struct RecordDeletionView {
    kind: RecordDeletionKind,
    /// The new limit: bytes per partition for `beyondSize`, and otherwise milliseconds.
    #[schema(required)]
    limit: Option<u64>,
    /// The first 10 affected topics. Empty for all topics that inherit the default.
    topics: Vec<String>,
    topic_count: usize,
}

#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
enum RecordDeletionKind {
    OlderThan,
    BeyondSize,
    Compaction,
    Tombstones,
    Remote,
}

impl ConfigPreviewView {
    pub(super) async fn of(
        admin: &Admin,
        resource: &Resource,
        changes: &[(String, AlterOp)],
    ) -> Self {
        let deletions = Box::pin(RecordDeletion::of_change(admin, resource, changes)).await;
        let readable = changes.iter().filter_map(|(key, op)| match op {
            AlterOp::Set(value) => Some((key.clone(), quantity::exact(key, value)?)),
            _ => None,
        });
        Self {
            readable_values: readable.collect(),
            deletions: deletions
                .ok()
                .map(|found| found.into_iter().map(deletion_view).collect()),
        }
    }
}

fn deletion_view((deletion, mut topics): (RecordDeletion, Vec<String>)) -> RecordDeletionView {
    let (kind, limit) = match deletion {
        RecordDeletion::OlderThan(ms) => (RecordDeletionKind::OlderThan, Some(ms)),
        RecordDeletion::BeyondSize(bytes) => (RecordDeletionKind::BeyondSize, Some(bytes)),
        RecordDeletion::Compaction => (RecordDeletionKind::Compaction, None),
        RecordDeletion::Tombstones(ms) => (RecordDeletionKind::Tombstones, Some(ms)),
        RecordDeletion::Remote => (RecordDeletionKind::Remote, None),
    };
    let topic_count = topics.len();
    topics.truncate(NAMED_TOPICS_MAX);
    RecordDeletionView {
        kind,
        limit,
        topics,
        topic_count,
    }
}
