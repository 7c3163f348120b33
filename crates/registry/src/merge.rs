//! Works out which records give one registry the schemas of another, under the same IDs, subjects and versions.
//!
//! A merge only adds. It is therefore idempotent, and two registries can be merged in both directions without a loop.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::json;

use crate::record::{RegistryRecordKey, TENANT};
use crate::state::SchemaVersion;
use crate::{RegistryRecord, RegistryState, subject};

/// The difference between a source registry and a target registry.
#[derive(Debug, Default)]
pub struct RegistryMerge {
    /// The records to append to the target's topic. None replaces a value that the target has.
    pub records: Vec<RegistryRecord>,
    /// Schema versions in the source, including soft-deleted ones.
    pub version_count: usize,
    /// Those of them that the target lacks, including the versions of conflicting subjects.
    pub missing_count: usize,
    /// The subjects that are left out, each with the reason.
    pub conflicts: BTreeMap<String, String>,
}

impl RegistryMerge {
    /// Compares the two registries.
    ///
    /// A subject with a conflict is left out as a whole: adding its other versions would change the latest version of a
    /// subject that the target uses for something else.
    #[must_use]
    pub fn new(source: &RegistryState, target: &RegistryState) -> Self {
        let versions = || source.subjects.values().flat_map(BTreeMap::values);
        let mut missing: Vec<&SchemaVersion> = versions().filter(|own| !has(target, own)).collect();
        let missing_count = missing.len();
        let mut conflicts = conflicts(&missing, target);
        conflicts.extend(alias_conflicts(source, target, &conflicts));
        missing.retain(|version| !conflicts.contains_key(&*version.subject));
        // In the order of registration, so that a schema follows those that it references.
        missing.sort_by_key(|version| version.id);
        let mut records = new_contexts(&missing, target);
        records.extend(missing.iter().map(|new| new.record(new.is_deleted)));
        for (name, config) in &source.configs {
            // A subject without versions, such as an alias, must not reconfigure one that only the target uses.
            let is_merged = subject::is_subject_name(name)
                && !conflicts.contains_key(name)
                && !is_only_in_target(name, source, target);
            if is_merged && !target.configs.contains_key(name) {
                let mut value = json!(config);
                value["subject"] = json!(name);
                let subject = Some(name.clone());
                records.push(RegistryRecordKey::Config { subject }.with(value));
            }
        }
        Self {
            records,
            version_count: versions().count(),
            missing_count,
            conflicts,
        }
    }
}

fn has(target: &RegistryState, version: &SchemaVersion) -> bool {
    let existing = target.version(&version.subject, version.number);
    existing.is_some_and(|existing| existing.id == version.id && is_same_schema(existing, version))
}

/// Metadata and rules are not compared, because versions that share an ID may differ in them.
fn is_same_schema(left: &SchemaVersion, right: &SchemaVersion) -> bool {
    let (left, right) = (&left.stored.content, &right.stored.content);
    left.schema == right.schema
        && left.schema_type == right.schema_type
        && left.references == right.references
}

fn conflicts(missing: &[&SchemaVersion], target: &RegistryState) -> BTreeMap<String, String> {
    let mut conflicts = BTreeMap::new();
    for version in missing {
        if let Some(reason) = collision(version, target) {
            let subject = version.subject.to_string();
            conflicts.entry(subject).or_insert(reason);
        }
    }
    // In the target, a reference to a conflicting subject could resolve to a different schema.
    loop {
        let known_count = conflicts.len();
        for version in missing {
            let mut referred = version.referred();
            if let Some((name, _)) = referred.find(|(name, _)| conflicts.contains_key(&**name)) {
                let reason = || format!("version {} references {name}", version.number);
                let subject = version.subject.to_string();
                conflicts.entry(subject).or_insert_with(reason);
            }
        }
        if conflicts.len() == known_count {
            return conflicts;
        }
    }
}

fn is_only_in_target(name: &str, source: &RegistryState, target: &RegistryState) -> bool {
    target.subjects.contains_key(name) && !source.subjects.contains_key(name)
}

/// The aliases that would resolve to other schemas in the target, each with the reason.
fn alias_conflicts(
    source: &RegistryState,
    target: &RegistryState,
    conflicts: &BTreeMap<String, String>,
) -> Vec<(String, String)> {
    let aliases = source.configs.iter().filter_map(|(name, config)| {
        let alias = config.alias.as_deref().filter(|alias| !alias.is_empty())?;
        let meant = subject::qualify(alias, subject::split(name).0);
        let reason = if conflicts.contains_key(&meant) {
            format!("it is an alias of {meant}")
        } else if is_only_in_target(name, source, target) {
            format!("it is an alias of {meant} in the source, and has versions in the target")
        } else {
            return None;
        };
        Some((name.clone(), reason))
    });
    aliases.collect()
}

/// Why adding the version would change the meaning of an ID or of a version in the target.
fn collision(version: &SchemaVersion, target: &RegistryState) -> Option<String> {
    let (id, number) = (version.id, version.number);
    let same_id = target.with_id(version.context(), id).next();
    if let Some(other) = same_id.filter(|other| !is_same_schema(other, version)) {
        return Some(format!(
            "ID {id} is a different schema in the target (version {} of {})",
            other.number, other.subject
        ));
    }
    let other_id = target.version(&version.subject, number)?.id;
    Some(format!(
        "version {number} has ID {id} in the source and ID {other_id} in the target"
    ))
}

fn new_contexts(versions: &[&SchemaVersion], target: &RegistryState) -> Vec<RegistryRecord> {
    let is_new = |name: &&str| {
        let known = target.contexts.get(*name);
        *name != subject::DEFAULT_CONTEXT && !known.is_some_and(|context| context.is_recorded)
    };
    let names: BTreeSet<&str> = versions.iter().map(|version| version.context()).collect();
    let record = |name: &str| {
        let (tenant, context) = (TENANT.to_owned(), name.to_owned());
        RegistryRecordKey::Context { tenant, context }
            .with(json!({ "tenant": TENANT, "context": name }))
    };
    names.into_iter().filter(is_new).map(record).collect()
}
