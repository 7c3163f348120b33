//! The content that a schema id identifies: the text, the references, and the metadata and rules of
//! a data contract.
//!
//! The registry stores rules, and clients execute them.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use md5::{Digest as _, Md5};
use schemas::SchemaFormat;
use serde::{Deserialize, Deserializer, Serialize};

use crate::quoted_values;

/// The property of metadata that names the version.
pub(crate) const VERSION_PROPERTY: &str = "confluent:version";

/// The content of a schema, with the field names used in requests, responses and records.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub(crate) struct SchemaContent {
    /// `None` for Avro: old clients know no other type.
    #[serde(
        skip_serializing_if = "Option::is_none",
        deserialize_with = "schema_type"
    )]
    pub(crate) schema_type: Option<String>,
    #[serde(skip_serializing_if = "Vec::is_empty", deserialize_with = "or_empty")]
    pub(crate) references: Vec<SchemaReference>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) metadata: Option<SchemaMetadata>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) rule_set: Option<RuleSet>,
    #[serde(deserialize_with = "or_empty")]
    pub(crate) schema: Arc<str>,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct SchemaReference {
    pub(crate) name: String,
    pub(crate) subject: String,
    #[serde(deserialize_with = "quoted_values::required")]
    pub(crate) version: i32,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct SchemaMetadata {
    #[serde(
        skip_serializing_if = "BTreeMap::is_empty",
        deserialize_with = "or_empty"
    )]
    tags: BTreeMap<String, BTreeSet<String>>,
    #[serde(
        skip_serializing_if = "BTreeMap::is_empty",
        deserialize_with = "or_empty"
    )]
    pub(crate) properties: BTreeMap<String, String>,
    #[serde(
        skip_serializing_if = "BTreeSet::is_empty",
        deserialize_with = "or_empty"
    )]
    sensitive: BTreeSet<String>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub(crate) struct RuleSet {
    #[serde(skip_serializing_if = "Vec::is_empty", deserialize_with = "or_empty")]
    migration_rules: Vec<Rule>,
    #[serde(skip_serializing_if = "Vec::is_empty", deserialize_with = "or_empty")]
    domain_rules: Vec<Rule>,
    #[serde(skip_serializing_if = "Vec::is_empty", deserialize_with = "or_empty")]
    encoding_rules: Vec<Rule>,
    #[serde(skip_serializing_if = "Option::is_none")]
    enable_at: Option<String>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct Rule {
    name: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    doc: Option<String>,
    #[serde(deserialize_with = "or_empty")]
    kind: RuleKind,
    #[serde(deserialize_with = "or_empty")]
    mode: RuleMode,
    r#type: String,
    #[serde(
        skip_serializing_if = "BTreeSet::is_empty",
        deserialize_with = "or_empty"
    )]
    tags: BTreeSet<String>,
    #[serde(
        skip_serializing_if = "BTreeMap::is_empty",
        deserialize_with = "or_empty"
    )]
    params: BTreeMap<String, String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    expr: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    on_success: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    on_failure: Option<String>,
    #[serde(deserialize_with = "quoted_values::or_false")]
    disabled: bool,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "UPPERCASE")]
enum RuleKind {
    #[default]
    Transform,
    Condition,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "UPPERCASE")]
enum RuleMode {
    Upgrade,
    Downgrade,
    UpDown,
    Write,
    Read,
    #[default]
    WriteRead,
}

impl SchemaContent {
    /// Whether its rules encode payloads, which brokers then cannot check.
    pub(crate) fn is_encoded(&self) -> bool {
        let mut rules = self.rule_set.iter().flat_map(|it| &it.encoding_rules);
        rules.any(|it| !it.disabled)
    }

    pub(crate) fn type_name(&self) -> &str {
        self.schema_type
            .as_deref()
            .unwrap_or(SchemaFormat::Avro.name())
    }

    /// Whether the schema is written in JSON.
    pub(crate) fn is_json_text(&self) -> bool {
        matches!(
            SchemaFormat::named(self.type_name()),
            Some(SchemaFormat::Avro | SchemaFormat::Json)
        )
    }

    pub(crate) fn property(&self, name: &str) -> Option<&str> {
        Some(self.metadata.as_ref()?.properties.get(name)?)
    }

    /// The MD5 of its parts in the order of Confluent's registry, so that records with a GUID stay readable after a move.
    pub(crate) fn guid(&self) -> u128 {
        let mut hash = Md5::new_with_prefix(&*self.schema);
        for reference in &self.references {
            hash.update(&reference.name);
            hash.update(&reference.subject);
            hash.update(reference.version.to_be_bytes());
        }
        if let Some(metadata) = &self.metadata {
            hash.update([1]);
            let tags = metadata
                .tags
                .iter()
                .flat_map(|(path, tags)| [path].into_iter().chain(tags));
            let properties = metadata.properties.iter().flat_map(<[_; 2]>::from);
            tags.chain(properties)
                .chain(&metadata.sensitive)
                .for_each(|it| hash.update(it));
        }
        if let Some(rule_set) = &self.rule_set {
            hash.update([1]);
            rule_set
                .lists()
                .into_iter()
                .flatten()
                .for_each(|it| it.add_to(&mut hash));
            rule_set.enable_at.iter().for_each(|it| hash.update(it));
        }
        u128::from_be_bytes(hash.finalize().into())
    }
}

/// A setting that is merged from layers: a default, the request's value, and an override.
pub(crate) trait LayeredSetting: Clone {
    /// Merges two layers. Values of `upper` take precedence.
    fn under(self, upper: &Self) -> Self;

    /// Merges the layers, which are given lowest first.
    fn merged(layers: [Option<&Self>; 3]) -> Option<Self> {
        let mut layers = layers.into_iter().flatten();
        let lowest = layers.next()?.clone();
        Some(layers.fold(lowest, Self::under))
    }
}

impl SchemaMetadata {
    /// Whether they are equal but for the property that names the version. None is like empty ones.
    pub(crate) fn are_alike(one: Option<&Self>, other: Option<&Self>) -> bool {
        let empty = Self::default();
        let [one, other] = [one, other].map(|it| it.unwrap_or(&empty));
        let [own, others] = [one, other].map(|it| {
            it.properties
                .iter()
                .filter(|(key, _)| *key != VERSION_PROPERTY)
        });
        own.eq(others) && (&one.tags, &one.sensitive) == (&other.tags, &other.sensitive)
    }
}

impl LayeredSetting for SchemaMetadata {
    fn under(mut self, upper: &Self) -> Self {
        self.tags.extend(upper.tags.clone());
        self.properties.extend(upper.properties.clone());
        self.sensitive.extend(upper.sensitive.clone());
        self
    }
}

impl LayeredSetting for RuleSet {
    fn under(self, upper: &Self) -> Self {
        let join = |mut lower: Vec<Rule>, upper: &[Rule]| {
            let names: BTreeSet<_> = upper.iter().map(|it| &it.name).collect();
            lower.retain(|rule| !names.contains(&rule.name));
            [&lower, upper].concat()
        };
        Self {
            migration_rules: join(self.migration_rules, &upper.migration_rules),
            domain_rules: join(self.domain_rules, &upper.domain_rules),
            encoding_rules: join(self.encoding_rules, &upper.encoding_rules),
            enable_at: upper.enable_at.clone().or(self.enable_at),
        }
    }
}

impl RuleSet {
    fn lists(&self) -> [&[Rule]; 3] {
        [
            &self.migration_rules,
            &self.domain_rules,
            &self.encoding_rules,
        ]
    }

    /// What is wrong with it.
    pub(crate) fn flaw(&self) -> Option<String> {
        for (index, rules) in self.lists().into_iter().enumerate() {
            let mut names = BTreeSet::new();
            for Rule {
                name, r#type, mode, ..
            } in rules
            {
                let is_migration = matches!(
                    mode,
                    RuleMode::Upgrade | RuleMode::Downgrade | RuleMode::UpDown
                );
                if name.is_empty() || r#type.is_empty() || !names.insert(name) {
                    return Some(format!("Rule '{name}' needs a type and a unique name"));
                } else if is_migration != (index == 0) {
                    return Some(format!(
                        "Rule '{name}': migration rules must use the mode UPGRADE, DOWNGRADE or \
                         UPDOWN, and other rules must not"
                    ));
                }
            }
        }
        None
    }
}

impl Rule {
    fn add_to(&self, hash: &mut Md5) {
        let names = format!("{:?}{:?}", self.kind, self.mode).to_uppercase();
        let head = [&self.name]
            .into_iter()
            .chain(&self.doc)
            .chain([&names, &self.r#type]);
        let params = self.params.iter().flat_map(<[_; 2]>::from);
        let tail = [&self.expr, &self.on_success, &self.on_failure]
            .into_iter()
            .flatten();
        head.chain(&self.tags)
            .chain(params)
            .chain(tail)
            .for_each(|it| hash.update(it));
        if self.disabled {
            hash.update([1]);
        }
    }
}

/// Clients write `null` for an empty list.
fn or_empty<'de, D, T>(from: D) -> Result<T, D::Error>
where
    D: Deserializer<'de>,
    T: Deserialize<'de> + Default,
{
    Option::deserialize(from).map(Option::unwrap_or_default)
}

fn schema_type<'de, D: Deserializer<'de>>(from: D) -> Result<Option<String>, D::Error> {
    let name = Option::<String>::deserialize(from)?.map(|it| it.to_ascii_uppercase());
    Ok(name.filter(|it| !it.is_empty() && it != SchemaFormat::Avro.name()))
}
