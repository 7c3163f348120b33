//! Describes what the records of a decision change, for the cluster's event history.

use serde_json::{Value, json};

use crate::record::RegistryRecordKey;
use crate::{RegistryRecord, RegistryState, subject};

/// A change of a subject, or of the compatibility level of a context.
#[derive(Debug)]
pub struct SubjectChange {
    /// The subject or context. It is empty for the default context.
    pub subject: String,
    /// What was changed.
    pub kind: SubjectChangeKind,
}

/// What a [`SubjectChange`] did.
#[derive(Debug)]
pub enum SubjectChangeKind {
    /// A version was created.
    Registered {
        /// The number of the version.
        version: i32,
        /// The schema ID.
        id: i64,
    },
    /// Versions were deleted.
    Deleted {
        /// The highest of the deleted versions.
        version: i32,
        /// The number of deleted versions.
        count: usize,
        /// Whether it was a permanent deletion instead of a soft one.
        is_permanent: bool,
    },
    /// The compatibility level changed. `None` stands for an inherited level.
    Compatibility {
        /// The previous level.
        before: Option<String>,
        /// The new level.
        after: Option<String>,
    },
}

impl SubjectChange {
    /// The topic whose ACLs apply to the subject; `None` for a context, to which those of the cluster apply.
    #[must_use]
    pub fn topic(&self) -> Option<&str> {
        Some(subject::topic_of(&self.subject)).filter(|topic| !topic.is_empty())
    }
}

/// The changes that `records` make to `state`, which has not replayed them yet.
pub(crate) fn changes_of(state: &RegistryState, records: &[RegistryRecord]) -> Vec<SubjectChange> {
    let mut changes: Vec<SubjectChange> = Vec::new();
    for change in records.iter().filter_map(|record| change_of(state, record)) {
        // A permanent deletion writes one tombstone for each version, beginning with the highest.
        if let SubjectChangeKind::Deleted { count: more, .. } = &change.kind
            && let Some(last) = changes.last_mut()
            && last.subject == change.subject
            && let SubjectChangeKind::Deleted { count, .. } = &mut last.kind
        {
            *count += *more;
        } else {
            changes.push(change);
        }
    }
    changes
}

fn change_of(state: &RegistryState, record: &RegistryRecord) -> Option<SubjectChange> {
    let key: RegistryRecordKey = serde_json::from_str(&record.key).ok()?;
    let value: Value = serde_json::from_str(record.value.as_deref().unwrap_or("null")).ok()?;
    let deleted = |version, count| SubjectChangeKind::Deleted {
        version,
        count,
        is_permanent: value.is_null(),
    };
    let (subject, kind) = match key {
        RegistryRecordKey::Schema { subject, version } => {
            if value.is_null() || value.get("deleted") == Some(&Value::Bool(true)) {
                (subject, deleted(version, 1))
            } else if state.live(&subject).any(|live| live.number == version) {
                // An import may write an existing version again.
                return None;
            } else {
                let id = value.get("id")?.as_i64()?;
                (subject, SubjectChangeKind::Registered { version, id })
            }
        }
        RegistryRecordKey::DeleteSubject { subject } => {
            let version = state.live(&subject).next_back()?.number;
            let count = state.live(&subject).count();
            (subject, deleted(version, count))
        }
        RegistryRecordKey::Config { subject } => {
            let scope = subject.unwrap_or_default();
            let level = |config: &Value| {
                let level = config.get("compatibilityLevel");
                level.and_then(Value::as_str).map(str::to_owned)
            };
            let (before, after) = (level(&json!(state.configs.get(&scope))), level(&value));
            if before == after {
                return None;
            }
            (scope, SubjectChangeKind::Compatibility { before, after })
        }
        _ => return None,
    };
    Some(SubjectChange { subject, kind })
}
