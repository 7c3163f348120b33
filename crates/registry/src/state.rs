//! The state that is replayed from the records of `_schemas`, and its indexes.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, OnceLock};

use serde::de::DeserializeOwned;
use serde_json::Value;

use crate::content::SchemaContent;
use crate::record::{
    AssociationKey, RegistryRecord, RegistryRecordKey, SchemaValue, SubjectAssociation,
};
use crate::settings::{Config, RegistryMode};
use crate::subject::{self, GLOBAL};
use crate::usage::PrincipalUsage;

/// About what an entry takes in the maps besides its text.
const ENTRY_BYTES: usize = 400;

/// A subject and one of its versions.
pub(crate) type SubjectAndVersion = (Arc<str>, i32);

/// All subjects, with their versions and settings.
#[derive(Debug, Default)]
pub struct RegistryState {
    pub(crate) subjects: BTreeMap<Arc<str>, BTreeMap<i32, SchemaVersion>>,
    pub(crate) contexts: BTreeMap<String, SchemaContext>,
    /// The versions that refer to each version.
    pub(crate) referrers: BTreeMap<SubjectAndVersion, BTreeSet<SubjectAndVersion>>,
    /// By subject or context; the default context has the empty name.
    pub(crate) configs: BTreeMap<String, Config>,
    pub(crate) modes: BTreeMap<String, RegistryMode>,
    pub(crate) associations: BTreeMap<AssociationKey, SubjectAssociation>,
    /// The approximate memory usage of the state.
    pub(crate) size_bytes: usize,
    pub(crate) usage: PrincipalUsage,
    /// New schemas get greater IDs than this, in every context.
    pub(crate) last_skipped_id: i32,
}

#[derive(Clone, Debug)]
pub(crate) struct SchemaVersion {
    pub(crate) subject: Arc<str>,
    pub(crate) number: i32,
    pub(crate) id: i32,
    /// Whether the version is soft-deleted. Its id still resolves to the schema.
    pub(crate) is_deleted: bool,
    /// Whether its numbers are known to be as they were registered. Raudal 0.2.0 and other registries rewrite them.
    pub(crate) has_exact_numbers: bool,
    pub(crate) stored: Arc<StoredSchema>,
}

/// The schema that all versions with the same id share.
#[derive(Debug)]
pub(crate) struct StoredSchema {
    pub(crate) content: SchemaContent,
    pub(crate) guid: u128,
    /// Its [rounded text](schemas::ParsedSchema::rounded), where that differs from the stored one.
    pub(crate) rounded: OnceLock<Option<String>>,
}

#[derive(Debug, Default)]
pub(crate) struct SchemaContext {
    /// Whether it has a record of its own.
    pub(crate) is_recorded: bool,
    pub(crate) highest_id: i32,
    pub(crate) versions_by_id: BTreeMap<i32, BTreeSet<SubjectAndVersion>>,
    pub(crate) guids: BTreeSet<(u128, i32)>,
}

impl RegistryState {
    /// Applies a committed record. Returns false for one that it skips: other registries have kinds of their own.
    pub fn replay(&mut self, key: &[u8], value: Option<&[u8]>) -> bool {
        let before = self.size_bytes;
        let is_applied = self.apply(key, value).is_some();
        if is_applied {
            self.usage.replay(key, value, before, self.size_bytes);
        }
        is_applied
    }

    /// Leaves the next `count` IDs unused in every context, because records that the log has lost may have assigned them.
    pub fn skip_ids(&mut self, count: i32) {
        let highest = self.contexts.values().map(|context| context.highest_id);
        let highest = highest.fold(self.last_skipped_id, i32::max);
        self.last_skipped_id = highest.saturating_add(count);
    }

    fn apply(&mut self, key: &[u8], value: Option<&[u8]>) -> Option<()> {
        match serde_json::from_slice(key).ok()? {
            RegistryRecordKey::Schema { subject, version } => match read(value)? {
                Some(value) => self.put(subject.into(), version, value)?,
                None => self.remove(&subject, version),
            },
            RegistryRecordKey::Config { subject } => {
                let subject = subject.unwrap_or_default();
                set(
                    &mut self.configs,
                    subject,
                    read(value)?,
                    &mut self.size_bytes,
                );
            }
            RegistryRecordKey::Mode { subject } => {
                let mode =
                    read::<Value>(value)?.map(|it| serde_json::from_value(it["mode"].clone()));
                let subject = subject.unwrap_or_default();
                set(
                    &mut self.modes,
                    subject,
                    mode.transpose().ok()?,
                    &mut self.size_bytes,
                );
            }
            RegistryRecordKey::Assoc(key) => set(
                &mut self.associations,
                key,
                read(value)?,
                &mut self.size_bytes,
            ),
            RegistryRecordKey::DeleteSubject { subject } => {
                let last = number(value, "version")?;
                let versions = self.subjects.get_mut(&*subject).into_iter();
                for (_, version) in versions.flat_map(|it| it.range_mut(..=last)) {
                    version.is_deleted = true;
                }
            }
            RegistryRecordKey::ClearSubject { subject } if value.is_some() => {
                let scope = subject.unwrap_or_default();
                let deleted = self.versions_in(&scope).filter(|it| it.is_deleted);
                for (subject, number) in deleted
                    .map(SchemaVersion::subject_and_version)
                    .collect::<Vec<_>>()
                {
                    self.remove(&subject, number);
                }
            }
            RegistryRecordKey::Context { context, .. } => {
                self.context_mut(&context).is_recorded = value.is_some();
            }
            RegistryRecordKey::Noop {
                context: Some(context),
            } => {
                let (highest, context) = (number(value, "highestId")?, self.context_mut(&context));
                context.highest_id = context.highest_id.max(highest);
            }
            RegistryRecordKey::ClearSubject { .. } | RegistryRecordKey::Noop { .. } => {}
        }
        Some(())
    }

    fn put(&mut self, subject: Arc<str>, number: i32, value: SchemaValue) -> Option<()> {
        let (context_name, id) = (subject::split(&subject).0, value.id);
        // Records may name this id already, so its first schema stays, as in other registries.
        let known = self
            .with_id(context_name, id)
            .next()
            .map(|it| Arc::clone(&it.stored));
        if known
            .as_ref()
            .is_some_and(|it| it.content.schema != value.content.schema)
        {
            return None;
        }
        self.remove(&subject, number);
        let stored = known
            .filter(|it| it.content == value.content)
            .unwrap_or_else(|| {
                Arc::new(StoredSchema {
                    guid: value.content.guid(),
                    content: value.content,
                    rounded: OnceLock::new(),
                })
            });
        let version = SchemaVersion {
            subject: Arc::clone(&subject),
            number,
            id,
            is_deleted: value.deleted,
            has_exact_numbers: value.has_exact_numbers,
            stored,
        };
        let context = self.context_mut(context_name);
        context.highest_id = context.highest_id.max(id);
        context
            .versions_by_id
            .entry(id)
            .or_default()
            .insert(version.subject_and_version());
        context.guids.insert((version.stored.guid, id));
        for referred in version.referred() {
            self.referrers
                .entry(referred)
                .or_default()
                .insert(version.subject_and_version());
        }
        self.size_bytes += version.size_bytes();
        self.subjects
            .entry(subject)
            .or_default()
            .insert(number, version);
        Some(())
    }

    fn remove(&mut self, subject: &str, number: i32) {
        let Some(version) = self
            .subjects
            .get_mut(subject)
            .and_then(|it| it.remove(&number))
        else {
            return;
        };
        if self.subjects.get(subject).is_some_and(BTreeMap::is_empty) {
            self.subjects.remove(subject);
        }
        self.size_bytes -= version.size_bytes();
        for referred in version.referred() {
            take_out(
                &mut self.referrers,
                &referred,
                &version.subject_and_version(),
            );
        }
        let context = self.context_mut(subject::split(subject).0);
        if take_out(
            &mut context.versions_by_id,
            &version.id,
            &version.subject_and_version(),
        ) {
            context.guids.remove(&(version.stored.guid, version.id));
        }
    }

    fn context_mut(&mut self, name: &str) -> &mut SchemaContext {
        if !self.contexts.contains_key(name) {
            self.size_bytes += ENTRY_BYTES + name.len();
        }
        self.contexts.entry(name.to_owned()).or_default()
    }

    /// All versions of a subject, oldest first, also those that are deleted softly.
    pub(crate) fn versions(
        &self,
        subject: &str,
    ) -> impl DoubleEndedIterator<Item = &SchemaVersion> + use<'_> {
        self.subjects
            .get(subject)
            .into_iter()
            .flat_map(BTreeMap::values)
    }

    /// Those that are not deleted.
    pub(crate) fn live(
        &self,
        subject: &str,
    ) -> impl DoubleEndedIterator<Item = &SchemaVersion> + use<'_> {
        self.versions(subject).filter(|it| !it.is_deleted)
    }

    /// The versions of a subject, or of all subjects of a context.
    pub(crate) fn versions_in<'s>(
        &'s self,
        scope: &'s str,
    ) -> impl Iterator<Item = &'s SchemaVersion> {
        let (context, name) = subject::split(scope);
        let is_meant =
            move |it: &str| it == scope || (name.is_empty() && subject::split(it).0 == context);
        let subjects = self.subjects.iter().filter(move |(it, _)| is_meant(it));
        subjects.flat_map(|(_, versions)| versions.values())
    }

    pub(crate) fn version(&self, subject: &str, number: i32) -> Option<&SchemaVersion> {
        self.subjects.get(subject)?.get(&number)
    }

    pub(crate) fn with_id(
        &self,
        context: &str,
        id: i32,
    ) -> impl Iterator<Item = &SchemaVersion> + use<'_> {
        let places = self
            .contexts
            .get(context)
            .and_then(|it| it.versions_by_id.get(&id));
        self.at(places)
    }

    pub(crate) fn with_guid(
        &self,
        context: &str,
        guid: u128,
    ) -> impl Iterator<Item = &SchemaVersion> + use<'_> {
        let context = self.contexts.get(context).into_iter();
        context.flat_map(move |context| {
            let ids = context.guids.range((guid, i32::MIN)..=(guid, i32::MAX));
            ids.flat_map(|(_, id)| self.at(context.versions_by_id.get(id)))
        })
    }

    pub(crate) fn referring_to(
        &self,
        version: &SchemaVersion,
    ) -> impl Iterator<Item = &SchemaVersion> + use<'_> {
        self.at(self.referrers.get(&version.subject_and_version()))
    }

    fn at<'s>(
        &'s self,
        places: Option<&'s BTreeSet<SubjectAndVersion>>,
    ) -> impl Iterator<Item = &'s SchemaVersion> {
        let places = places.into_iter().flatten();
        places.filter_map(|(subject, number)| self.version(subject, *number))
    }

    pub(crate) fn associations_of<'s>(
        &'s self,
        subject: &'s str,
    ) -> impl Iterator<Item = &'s SubjectAssociation> {
        self.associations
            .values()
            .filter(move |it| it.key.subject == subject)
    }

    /// What holds for a subject or context.
    pub(crate) fn config_of(&self, scope: &str) -> Config {
        let layers = layers(scope);
        let set = layers.iter().filter_map(|it| self.configs.get(it));
        set.fold(Config::default(), Config::or).with_level()
    }

    pub(crate) fn mode_of(&self, scope: &str) -> RegistryMode {
        let set = layers(scope).map(|it| self.modes.get(&it).copied());
        match set.contains(&Some(RegistryMode::ReadOnlyOverride)) {
            true => RegistryMode::ReadOnlyOverride,
            false => set.into_iter().flatten().next().unwrap_or_default(),
        }
    }
}

impl SchemaVersion {
    pub(crate) fn subject_and_version(&self) -> SubjectAndVersion {
        (Arc::clone(&self.subject), self.number)
    }

    pub(crate) fn context(&self) -> &str {
        subject::split(&self.subject).0
    }

    /// The record that stores it.
    pub(crate) fn record(&self, deleted: bool) -> RegistryRecord {
        let (subject, version) = (self.subject.to_string(), self.number);
        let value = SchemaValue {
            subject: subject.clone(),
            version,
            id: self.id,
            content: self.stored.content.clone(),
            deleted,
            has_exact_numbers: self.has_exact_numbers,
        };
        RegistryRecordKey::Schema { subject, version }.with(value)
    }

    pub(crate) fn referred(&self) -> impl Iterator<Item = SubjectAndVersion> {
        let references = self.stored.content.references.iter();
        references.map(|it| {
            (
                subject::qualify(&it.subject, self.context()).into(),
                it.version,
            )
        })
    }

    pub(crate) fn size_bytes(&self) -> usize {
        let content = &self.stored.content;
        let beside = (&content.references, &content.metadata, &content.rule_set);
        let entry_count = 1 + content.references.len();
        entry_count * ENTRY_BYTES
            + self.subject.len()
            + content.schema.len()
            + size_of_json(&beside)
    }
}

/// Where the settings of a subject come from, the nearest first.
fn layers(scope: &str) -> [String; 3] {
    let context = subject::join(subject::split(scope).0, "");
    [scope.to_owned(), context, GLOBAL.to_owned()]
}

/// `None` if it is malformed, `Some(None)` for a tombstone.
fn read<T: DeserializeOwned>(value: Option<&[u8]>) -> Option<Option<T>> {
    value.map(serde_json::from_slice).transpose().ok()
}

fn number(value: Option<&[u8]>, field: &str) -> Option<i32> {
    read::<Value>(value)??[field].as_i64()?.try_into().ok()
}

fn set<K, V>(map: &mut BTreeMap<K, V>, key: K, value: Option<V>, size_bytes: &mut usize)
where
    K: Ord + serde::Serialize,
    V: serde::Serialize,
{
    let key_bytes = ENTRY_BYTES + size_of_json(&key);
    *size_bytes += value.as_ref().map_or(0, |it| key_bytes + size_of_json(it));
    let former = match value {
        Some(value) => map.insert(key, value),
        None => map.remove(&key),
    };
    *size_bytes -= former.map_or(0, |it| key_bytes + size_of_json(&it));
}

fn size_of_json(value: &impl serde::Serialize) -> usize {
    serde_json::to_vec(value).map_or(0, |it| it.len())
}

/// Removes a place from an index, and returns whether it was the last one of its key.
fn take_out<K: Ord>(
    index: &mut BTreeMap<K, BTreeSet<SubjectAndVersion>>,
    key: &K,
    place: &SubjectAndVersion,
) -> bool {
    let is_last = index
        .get_mut(key)
        .is_some_and(|it| it.remove(place) && it.is_empty());
    if is_last {
        index.remove(key);
    }
    is_last
}
