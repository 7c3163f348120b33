//! The settings of the copies, as far as they need more than the flow's periodic sync: the ledger, or the errors of copying.

use std::collections::{BTreeMap, BTreeSet};

use client::admin::{AlterOp, ConfigEntry, ConfigSource, Resource};
use futures_util::{StreamExt as _, TryStreamExt as _, stream};
use types::{ErrorCode, SCHEMAS_TOPIC};

use super::ledger::{self, MigrationLedger};
use super::write_block;
use crate::flow_state::FlowState;
use crate::pair::partitions_of;
use crate::settings::FlowPurpose;
use crate::topics::configs::{self, CopyStage, SIZE_LIMIT};
use crate::topics::{self, TopicToCopy, retention};
use crate::{ClusterPair, Error, Result};

/// The registry creates its topic with these, because a lost schema makes all of its records unreadable.
const REGISTRY_CONFIGS: [(&str, &str); 2] = [
    ("flush.messages", "1"),
    ("unclean.leader.election.enable", "false"),
];

/// Kafka's default, which is larger than any request.
const LARGE_SEGMENTS: (&str, &str) = ("segment.bytes", "1073741824");

/// What a hand-over does to the settings of one copy.
#[derive(Debug)]
pub(crate) struct FinalSettings {
    pub(crate) topic: String,
    /// The source's settings before it was closed.
    pub(crate) source: Vec<ConfigEntry>,
    /// The copy's settings now; empty if it does not exist.
    pub(super) copy: Vec<ConfigEntry>,
    /// The keys that the migration has set on the copy, or may have.
    copied_keys: BTreeSet<String>,
    /// The changes that the target accepts.
    changes: BTreeMap<String, AlterOp>,
    pub(crate) refused_keys: Vec<String>,
}

impl FinalSettings {
    fn new(
        pair: &ClusterPair,
        ledger: &MigrationLedger,
        topic: &str,
        (source, copy): (&[ConfigEntry], Vec<ConfigEntry>),
    ) -> Self {
        let source =
            write_block::before_closing(source, write_block::former_limit(ledger, topic, &copy));
        let copied_keys = ledger.copied_keys.get(topic).cloned().unwrap_or_default();
        // A key goes if the source no longer has it. The size limit was lifted for copying.
        let outdated = configs::own(&copy).filter(|(key, value)| {
            let is_lifted = (*key, *value) == (SIZE_LIMIT, configs::NO_SIZE_LIMIT);
            (copied_keys.contains(*key) || is_lifted) && configs::own_value(&source, key).is_none()
        });
        let outdated: BTreeSet<&str> = outdated.map(|(key, _)| key).collect();
        let mut changes: BTreeMap<_, _> = outdated
            .iter()
            .map(|key| ((*key).to_owned(), AlterOp::Delete))
            .collect();
        let remaining = without(&copy, &outdated);
        changes.extend(configs::changes(
            (&source, &remaining),
            &pair.rules,
            CopyStage::TakenOver,
        ));
        let required = required_by_registry(topic);
        changes.extend(required.map(|(key, value)| (key, AlterOp::Set(value))));
        if pair.rules.sync_configs.is_none() {
            changes.clear();
        }
        Self {
            topic: topic.to_owned(),
            source,
            copy,
            copied_keys,
            changes,
            refused_keys: Vec::new(),
        }
    }

    /// Moves the changes that the target rejects to `refused_keys`.
    async fn validate(mut self, pair: &ClusterPair) -> Result<Self> {
        let all = Vec::from_iter(self.changes.clone());
        if self.copy.is_empty() || is_accepted(pair, &self.topic, &all).await? {
            return Ok(self);
        }
        for change in all {
            if !is_accepted(pair, &self.topic, std::slice::from_ref(&change)).await? {
                self.changes.remove(&change.0);
                self.refused_keys.push(change.0);
            }
        }
        Ok(self)
    }

    /// Fails if the opened copy would remove records that the source keeps.
    fn require_retention(self, pair: &ClusterPair) -> Result<Self> {
        let mut copy = self.copy.clone();
        for entry in copy
            .iter_mut()
            .filter(|entry| self.changes.contains_key(&entry.name))
        {
            entry.value = configs::value(&self.source, &entry.name).map(str::to_owned);
        }
        if let Some((key, original, copied)) = retention::shortfalls(&self.source, &copy).next() {
            let (topic, source, target) = (&self.topic, &pair.source.alias, &pair.target.alias);
            let why = if self.refused_keys.iter().any(|refused| refused == key) {
                format!("{target} rejects that value")
            } else {
                "the flow does not sync that config".to_owned()
            };
            return Err(Error::Incompatible(format!(
                "{topic} would lose records with {key}={copied} in {target}: it has {original} in {source}, and {why}; give \
                 both topics the same value"
            )));
        }
        Ok(self)
    }

    /// Names the settings that the operator has given the copy, and what becomes of them. With `is_fresh`, no migration has
    /// worked on the copy yet, so all of its settings are the operator's.
    pub(crate) fn remarks(&self, pair: &ClusterPair, is_fresh: bool) -> Vec<String> {
        let (topic, both) = (&self.topic, (&self.source[..], &self.copy[..]));
        let at_start = configs::changes(both, &pair.rules, CopyStage::Copying);
        let (mut replaced, mut kept) = (Vec::new(), Vec::new());
        for (key, value) in configs::own(&self.copy) {
            let is_turned_off = configs::value(&self.source, key).is_none()
                && at_start.iter().any(|(changed, _)| changed == key);
            let is_replaced = match self.changes.get(key) {
                Some(AlterOp::Set(new)) => !configs::is_same_value(key, new, value),
                Some(_) => true,
                None => is_turned_off,
            };
            if is_replaced && (is_fresh || is_turned_off) {
                replaced.push(format!("{key}={value}"));
            } else if !is_replaced
                && !self.copied_keys.contains(key)
                && configs::value(&self.source, key)
                    .is_some_and(|theirs| !configs::is_same_value(key, theirs, value))
            {
                kept.push(format!("{key}={value}"));
            }
        }
        let mut remarks = Vec::new();
        if !replaced.is_empty() {
            let list = replaced.join(", ");
            remarks.push(format!(
                "{topic}: the source's configs replace the target's {list}"
            ));
        }
        if !kept.is_empty() {
            let list = kept.join(", ");
            remarks.push(format!("{topic} keeps {list}, which only the target has"));
        }
        let mut entries = self.source.iter();
        if entries.any(|entry| entry.name == SIZE_LIMIT && entry.value.is_none()) {
            remarks.push(format!(
                "{topic} is closed in the source and its former {SIZE_LIMIT} is unknown, so it gets the target's default"
            ));
        }
        remarks
    }
}

/// The settings that this topic gets whatever the source has.
pub(crate) fn required_by_registry(topic: &str) -> impl Iterator<Item = (String, String)> {
    let required = REGISTRY_CONFIGS
        .iter()
        .filter(move |_| topic == SCHEMAS_TOPIC);
    required.map(|(key, value)| ((*key).to_owned(), (*value).to_owned()))
}

/// The settings that a topic would have without these topic-level keys.
fn without(entries: &[ConfigEntry], keys: &BTreeSet<&str>) -> Vec<ConfigEntry> {
    let mut entries = entries.to_vec();
    for entry in entries
        .iter_mut()
        .filter(|entry| keys.contains(&*entry.name))
    {
        let level = entry.source;
        entry.synonyms.retain(|synonym| synonym.source != level);
        let inherited = entry.synonyms.first();
        entry.value = inherited.and_then(|synonym| synonym.value.clone());
        entry.source = ConfigSource::Default;
    }
    entries
}

async fn is_accepted(
    pair: &ClusterPair,
    topic: &str,
    changes: &[(String, AlterOp)],
) -> Result<bool> {
    match alter(pair, topic, changes, true).await {
        Ok(()) => Ok(true),
        // A standby is promoted with the values that the policy allows, unless those would remove records.
        Err(error) if topics::violates_policy(&error) => match pair.rules.purpose {
            FlowPurpose::Mirror => Ok(false),
            FlowPurpose::Migration => Err(error),
        },
        Err(error) if matches!(changes, [(key, _)] if retention::KEYS.contains(&key.as_str())) => {
            Err(error)
        }
        Err(error) => match error.code() {
            Some(
                ErrorCode::InvalidConfig | ErrorCode::InvalidRequest | ErrorCode::PolicyViolation,
            ) => Ok(false),
            _ => Err(error),
        },
    }
}

async fn alter(
    pair: &ClusterPair,
    topic: &str,
    changes: &[(String, AlterOp)],
    validates_only: bool,
) -> Result<()> {
    if changes.is_empty() {
        return Ok(());
    }
    let (target, resource) = (&pair.target, Resource::topic(topic));
    let altered = target
        .admin
        .alter_configs(&resource, changes, validates_only);
    altered.await.map_err(target.blame())
}

/// Works out the final settings of these topics, in their order, and has the target validate them. Nothing is changed.
pub(crate) async fn plan(
    pair: &ClusterPair,
    ledger: &MigrationLedger,
    listed: &[TopicToCopy],
) -> Result<Vec<Result<FinalSettings>>> {
    let here = topics::describe(&pair.source, topics::source_names(listed)).await?;
    let there = topics::describe(&pair.target, topics::remote_names(listed)).await?;
    let mut planned = Vec::new();
    for ((topic, here), there) in listed.iter().zip(here).zip(there) {
        let there = if topic.target.is_some() {
            there
        } else {
            Ok(Vec::new())
        };
        let new = |here: Vec<_>| {
            Ok(FinalSettings::new(
                pair,
                ledger,
                &topic.remote,
                (&here, there?),
            ))
        };
        planned.push(here.and_then(new));
    }
    let validated = stream::iter(planned).map(async |settings: Result<FinalSettings>| {
        settings?.validate(pair).await?.require_retention(pair)
    });
    Ok(validated.buffered(write_block::AT_ONCE).collect().await)
}

/// Gives the copies the settings with which applications use them. Each topic changes in one request, so that retention
/// never applies to a copy whose compaction is still suspended.
pub(crate) async fn take_over(
    pair: &ClusterPair,
    flow_state: &FlowState,
    listed: &[TopicToCopy],
) -> Result<()> {
    let planned = plan(pair, &MigrationLedger::read(pair).await?, listed).await?;
    let altering = stream::iter(planned).map(async |settings| {
        let FinalSettings {
            topic,
            changes,
            refused_keys,
            ..
        } = settings?;
        if !refused_keys.is_empty() {
            let keys = refused_keys.join(", ");
            flow_state.warn(format!(
                "{topic} is opened without {keys}: the target rejects the values"
            ));
        }
        alter(pair, &topic, &Vec::from_iter(changes), false).await
    });
    altering
        .buffer_unordered(write_block::AT_ONCE)
        .try_collect()
        .await
}

/// Records the keys that the flow copies, so that the cut-over can tell them from the operator's. For a topic that 0.2.0 has
/// closed, it also saves the size limit of the copy before the flow lifts it.
pub(crate) async fn record(pair: &ClusterPair) -> Result<()> {
    let (ledger, listed) = (
        MigrationLedger::read(pair).await?,
        topics::list(pair).await?,
    );
    let here = topics::describe(&pair.source, topics::source_names(&listed)).await?;
    let mut entries = Vec::new();
    for (topic, source) in listed.iter().zip(here) {
        // The flow reports a topic that cannot be described.
        let (name, Ok(source)) = (&topic.remote, source) else {
            continue;
        };
        let known = ledger.copied_keys.get(name).cloned().unwrap_or_default();
        let mut keys = known.clone();
        keys.extend(configs::own_at(&source, &pair.rules, CopyStage::TakenOver).into_keys());
        entries.extend((keys != known).then(|| ledger::copied_keys(name, &keys)));
        if configs::is_closed(&source)
            && topic.target.is_some()
            && !ledger.size_limits.contains_key(name)
        {
            for (_, copy) in write_block::describe(&pair.target, vec![name.clone()]).await? {
                let former = write_block::former_limit(&ledger, name, &copy);
                entries.extend(former.map(|limit| ledger::size_limit(name, &limit)));
            }
        }
    }
    ledger::write(pair, entries).await
}

/// Relaxes the settings of copies that reject records which the source accepted under former settings. It is done only when
/// needed, because a copy without compaction, or with large segments, takes more disk space than its source.
pub(crate) async fn admit_rejected(
    pair: &ClusterPair,
    flow_state: &FlowState,
    listed: &[TopicToCopy],
) -> Result<()> {
    let stalled_by = |code: ErrorCode| {
        let is_stalled = |topic: &&TopicToCopy| {
            partitions_of(&topic.source).any(|partition| {
                let trouble =
                    flow_state.resumed(&partition, |position, _| position.trouble.clone());
                trouble
                    .flatten()
                    .is_some_and(|why| why.contains(code.name()))
            })
        };
        Vec::from_iter(
            listed
                .iter()
                .filter(is_stalled)
                .map(|topic| topic.remote.clone()),
        )
    };
    let set = |(key, value): (&str, &str)| (key.to_owned(), AlterOp::Set(value.to_owned()));
    let names = stalled_by(ErrorCode::InvalidRecord);
    let here = write_block::describe(&pair.source, names.clone()).await?;
    let there = write_block::describe(&pair.target, names).await?;
    for ((name, source), (_, copy)) in here.iter().zip(&there) {
        if configs::is_compacted(source) && configs::is_compacted(copy) {
            let changes = configs::without_compaction(source).map(set);
            alter(pair, name, &changes, false).await?;
            flow_state.notify(format!(
                "{name} has records without a key, so its copy is not compacted until the cut-over"
            ));
        }
    }
    // The flow's next sync of the settings undoes this. The large batch is written long before.
    for name in stalled_by(ErrorCode::RecordListTooLarge) {
        alter(pair, &name, &[set(LARGE_SEGMENTS)], false).await?;
    }
    Ok(())
}
