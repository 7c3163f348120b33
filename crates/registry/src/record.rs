//! The records of `_schemas`: JSON in keys and values, as Confluent's registry writes them. Compaction goes by the bytes of
//! a key, so the order of its fields is theirs, too.

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::content::SchemaContent;

/// The only one that a registry outside Confluent's cloud has.
pub(crate) const TENANT: &str = "default";

/// A record to append.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RegistryRecord {
    /// The key, as JSON.
    pub key: String,
    /// The value, as JSON; `None` for a tombstone.
    pub value: Option<String>,
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(tag = "keytype", rename_all = "SCREAMING_SNAKE_CASE")]
pub(crate) enum RegistryRecordKey {
    Schema {
        subject: String,
        version: i32,
    },
    /// Without a subject, this is the config of the default context.
    Config {
        subject: Option<String>,
    },
    Mode {
        subject: Option<String>,
    },
    /// The value holds the version up to which all versions are soft-deleted.
    DeleteSubject {
        subject: String,
    },
    /// Removes the soft-deleted versions. Only other registries write this record.
    ClearSubject {
        subject: Option<String>,
    },
    Context {
        tenant: String,
        context: String,
    },
    Assoc(AssociationKey),
    /// Other registries skip this record. With a context, its value holds the highest id that the
    /// context has assigned, which compaction would otherwise lose with the last schema that had
    /// it.
    Noop {
        #[serde(default, skip_serializing_if = "Option::is_none")]
        context: Option<String>,
    },
}

#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct SchemaValue {
    pub(crate) subject: String,
    pub(crate) version: i32,
    pub(crate) id: i32,
    #[serde(flatten)]
    pub(crate) content: SchemaContent,
    #[serde(default)]
    pub(crate) deleted: bool,
    /// Only Raudal writes this field, and only where a number could have been rounded.
    #[serde(
        default,
        rename = "exactNumbers",
        skip_serializing_if = "std::ops::Not::not"
    )]
    pub(crate) has_exact_numbers: bool,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub(crate) struct AssociationKey {
    pub(crate) tenant: String,
    pub(crate) resource_name: String,
    pub(crate) resource_namespace: String,
    pub(crate) resource_type: String,
    /// `key` or `value`.
    pub(crate) association_type: String,
    pub(crate) subject: String,
}

/// Tells serializers which subject a topic's keys or values have.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct SubjectAssociation {
    #[serde(flatten)]
    pub(crate) key: AssociationKey,
    pub(crate) guid: String,
    pub(crate) resource_id: String,
    pub(crate) lifecycle: AssociationLifecycle,
    /// Whether the subject takes no further version.
    #[serde(default)]
    pub(crate) frozen: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "UPPERCASE")]
pub(crate) enum AssociationLifecycle {
    /// The subject belongs to the topic alone, and may be deleted with the association.
    Strong,
    Weak,
}

impl RegistryRecordKey {
    pub(crate) fn with(&self, value: impl Serialize) -> RegistryRecord {
        RegistryRecord {
            value: Some(json!(value).to_string()),
            ..self.tombstone()
        }
    }

    pub(crate) fn tombstone(&self) -> RegistryRecord {
        let mut key = json!(self);
        key["magic"] = Value::from(u8::from(matches!(self, Self::Schema { .. })));
        RegistryRecord {
            key: key.to_string(),
            value: None,
        }
    }
}

impl RegistryRecord {
    pub(crate) fn size_bytes(&self) -> usize {
        self.key.len() + self.value.as_ref().map_or(0, String::len)
    }
}
