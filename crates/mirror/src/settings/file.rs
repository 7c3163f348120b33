//! Parses a MirrorMaker 2 configuration file.
//!
//! ```text
//! clusters = A, B
//! A.bootstrap.servers = a:9092     keys of a cluster; without the alias they hold for all
//! B.bootstrap.servers = b:9092
//! A->B.enabled = true              keys of a flow; without the arrow they hold for all
//! ```

use std::sync::Arc;
use std::time::Duration;

use client::{Address, Config, IsolationLevel, Security};
use config::Properties;
use config::security_keys::client_may_ignore;
use types::SCHEMAS_TOPIC;

use super::aliases::{ClusterAliases, EMPTY, is_fit_for_topics};
use super::names::{RenamedTopics, ReplicationPolicy};
pub use super::reader::MirrorKeyError;
use super::reader::{MirrorConfigReader, MirrorConfigScope};
use super::{
    FlowConfig, FlowPolicy, FlowPurpose, MirrorClusterConfig, NameFilter, OwnTopics,
    TopicDefaultsOrigin, unread_keys,
};

const PACKAGE: &str = "org.apache.kafka.connect.mirror.";
const FILTERS: [(&str, &str); 3] = [
    ("topic.filter.class", "DefaultTopicFilter"),
    ("group.filter.class", "DefaultGroupFilter"),
    (
        "config.property.filter.class",
        "DefaultConfigPropertyFilter",
    ),
];
const PRESERVE_OFFSETS: &str = "preserve.offsets";
const POSITION_TOPIC_KEY: &str = "offset.storage.topic";
const TOPICS_EXCLUDED: &str = r"mm2.*\.internal, .*\.replica, __.*";
const GROUPS_EXCLUDED: &str = "console-consumer-.*, connect-.*, __.*";
const CONFIGS_EXCLUDED: &str =
    r"message\.timestamp\.type, unclean\.leader\.election\.enable, min\.insync\.replicas";
/// There is a flow for each pair of clusters: 240 with these.
const CLUSTERS_MAX: usize = 16;
/// Half of Kafka's default. Partitions stand still this long when a broker goes silent.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(15);

/// The flows that a configuration file defines.
#[derive(Clone, Debug)]
pub struct MirrorSettings {
    /// One flow for each ordered pair of clusters, enabled or not.
    pub flows: Vec<FlowConfig>,
    /// A line for each key that has no effect.
    pub notes: Vec<String>,
}

impl MirrorSettings {
    /// Reads and checks all keys.
    ///
    /// # Errors
    /// The first key that is missing or wrong.
    pub(super) fn read(properties: &Properties) -> Result<Self, MirrorKeyError> {
        let reader = MirrorConfigReader::new(properties);
        let aliases = reader.under(vec![String::new()]).get("clusters", aliases)?;
        let missing =
            || MirrorKeyError::new("clusters", "is missing; name the clusters: clusters = A, B");
        let aliases = aliases.ok_or_else(missing)?;
        let mut flows = Vec::new();
        for source in &aliases {
            for target in aliases.iter().filter(|target| *target != source) {
                flows.push(flow(&reader, source, target)?);
            }
        }
        let renamed = ClusterAliases::read(&reader, &flows)?;
        let notes = notes(&reader, &aliases, &flows)?;
        refuse_circles(&flows)?;
        if !flows.iter().any(|flow| flow.is_enabled) {
            let key = format!("{}->{}.enabled", aliases[0], aliases[1]);
            return Err(MirrorKeyError::new(
                &key,
                "no flow is enabled; set one to true",
            ));
        }
        renamed.apply(&mut flows);
        Ok(Self { flows, notes })
    }
}

fn aliases(text: &str) -> Result<Vec<String>, String> {
    let mut aliases: Vec<String> = Vec::new();
    for alias in config::items(text).filter(|alias| !alias.is_empty()) {
        if !is_fit_for_topics(alias) {
            return Err(format!(
                "`{alias}` becomes part of topic names; use letters, digits, - and _"
            ));
        }
        if !aliases.iter().any(|known| known == alias) {
            aliases.push(alias.to_owned());
        }
        if aliases.len() > CLUSTERS_MAX {
            return Err(format!(
                "more than {CLUSTERS_MAX} clusters; use several files"
            ));
        }
    }
    match aliases.len() {
        0 | 1 => Err("a mirror needs two clusters: clusters = A, B".to_owned()),
        _ => Ok(aliases),
    }
}

fn flow(
    reader: &MirrorConfigReader<'_>,
    source: &str,
    target: &str,
) -> Result<FlowConfig, MirrorKeyError> {
    let name = format!("{source}->{target}");
    let keys = reader.under(vec![format!("{name}."), String::new()]);
    let of_consumer = reader.under(vec![
        format!("{name}.source.consumer."),
        format!("{name}.consumer."),
        format!("{source}.consumer."),
        "consumer.".to_owned(),
    ]);
    let of_worker = reader.under(vec![String::new(), format!("{target}.")]);
    let mut own_topics = own_topics(&keys, &of_worker, source)?;
    let group = reader.under(vec![format!("{target}.")]).text("group.id")?;
    own_topics.group = group.unwrap_or(own_topics.group);
    let levels = ["read_uncommitted", "read_committed"];
    let is_committed = of_consumer.either("isolation.level", levels, true)?;
    let preserves_offsets = keys.switch(PRESERVE_OFFSETS, false)?;
    if preserves_offsets && !is_committed {
        let reason = "copies only committed records; remove consumer.isolation.level";
        return Err(MirrorKeyError::new(PRESERVE_OFFSETS, reason));
    }
    own_topics.has_syncs &= !preserves_offsets;
    let naming = naming(&keys, [source, target], preserves_offsets)?;
    // Such a copy takes the place of its original one day, so nothing is excluded by default, as in a migration.
    let excluded = |by_default| if preserves_offsets { "" } else { by_default };
    let mut topics = choice(&keys, "topics", excluded(TOPICS_EXCLUDED))?;
    // A file that excludes `_schemas` means to keep the registries apart.
    let is_allowed = !topics.excluded.matches(SCHEMAS_TOPIC);
    let syncs_schemas = keys.switch("sync.schemas.enabled", is_allowed)?;
    // A record-by-record copy would overwrite the target's own schemas.
    let schemas = (syncs_schemas && naming.remote(source, SCHEMAS_TOPIC) == SCHEMAS_TOPIC)
        .then_some(SCHEMAS_TOPIC);
    // A promotion would close the position topic of the flows into the source.
    let of_source_worker = reader.under(vec![String::new(), format!("{source}.")]);
    let positions = of_source_worker.text(POSITION_TOPIC_KEY)?;
    let positions = positions.as_deref().filter(|_| preserves_offsets);
    for name in schemas.into_iter().chain(positions) {
        let excluded = topics.excluded.with_name(name);
        topics.excluded =
            excluded.map_err(|reason| MirrorKeyError::new("topics.exclude", reason))?;
    }
    let rules = FlowPolicy {
        purpose: FlowPurpose::Mirror,
        preserves_offsets,
        naming,
        topics,
        groups: choice(&keys, "groups", excluded(GROUPS_EXCLUDED))?,
        configs_excluded: exclusions(&keys, "config.properties", excluded(CONFIGS_EXCLUDED))?,
        defaults: match keys.maybe_either("use.defaults.from", ["target", "source"])? {
            Some(true) => TopicDefaultsOrigin::Source,
            Some(false) => TopicDefaultsOrigin::Target,
            None => TopicDefaultsOrigin::Unset,
        },
        copies_heartbeats: keys.switch("heartbeats.replication.enabled", true)?,
        isolation_level: match is_committed {
            true => IsolationLevel::ReadCommitted,
            false => IsolationLevel::ReadUncommitted,
        },
        replication_factor: keys.factor("replication.factor")?,
        own_topics,
        refresh_topics: keys.interval("refresh.topics", (true, 5))?,
        sync_configs: keys.interval("sync.topic.configs", (true, 30))?,
        sync_acls: keys.interval("sync.topic.acls", (true, 30))?,
        emit_heartbeats: keys.interval("emit.heartbeats", (true, 1))?,
        emit_checkpoints: keys.interval("emit.checkpoints", (true, 5))?,
        sync_group_offsets: keys.interval("sync.group.offsets", (preserves_offsets, 5))?,
    };
    for (key, built_in) in FILTERS {
        keys.get(key, |text| class(text, &[built_in]))?;
    }
    Ok(FlowConfig {
        source: site(reader, source, &name)?,
        target: site(reader, target, &name)?,
        is_enabled: keys.switch("enabled", false)?,
        syncs_schemas,
        rules: Arc::new(rules),
    })
}

fn own_topics(
    keys: &MirrorConfigScope<'_>,
    of_worker: &MirrorConfigScope<'_>,
    source: &str,
) -> Result<OwnTopics, MirrorKeyError> {
    let usual = OwnTopics::of(source);
    let positions = of_worker.text(POSITION_TOPIC_KEY)?;
    let places = ["source", "target"];
    Ok(OwnTopics {
        positions: positions.unwrap_or(usual.positions),
        group: usual.group,
        has_syncs: keys.switch("emit.offset-syncs.enabled", true)?,
        are_syncs_in_target: keys.either("offset-syncs.topic.location", places, false)?,
        positions_factor: of_worker.factor("offset.storage.replication.factor")?,
        syncs_factor: keys.factor("offset-syncs.topic.replication.factor")?,
        checkpoints_factor: keys.factor("checkpoints.topic.replication.factor")?,
        heartbeats_factor: keys.factor("heartbeats.topic.replication.factor")?,
    })
}

fn choice(
    keys: &MirrorConfigScope<'_>,
    name: &str,
    excluded: &str,
) -> Result<NameFilter, MirrorKeyError> {
    Ok(NameFilter {
        excluded: exclusions(keys, name, excluded)?,
        included: keys.patterns(name, ".*")?,
    })
}

fn exclusions(
    keys: &MirrorConfigScope<'_>,
    name: &str,
    default: &str,
) -> Result<super::NamePatterns, MirrorKeyError> {
    // Before Kafka 4.0 a file could say `blacklist`. Ignoring it would copy what must stay where it is.
    let formerly = keys.patterns(&format!("{name}.blacklist"), default)?;
    let given = keys.get(&format!("{name}.exclude"), super::NamePatterns::parse)?;
    Ok(given.unwrap_or(formerly))
}

fn naming(
    keys: &MirrorConfigScope<'_>,
    aliases: [&str; 2],
    preserves_offsets: bool,
) -> Result<ReplicationPolicy, MirrorKeyError> {
    const SEPARATOR: &str = "replication.policy.separator";
    let policies = ["DefaultReplicationPolicy", "IdentityReplicationPolicy"];
    let policy = keys.get("replication.policy.class", |text| class(text, &policies))?;
    if preserves_offsets && policy == Some(0) {
        let reason = "keeps the names of topics; remove replication.policy.class";
        return Err(MirrorKeyError::new(PRESERVE_OFFSETS, reason));
    }
    let separator = keys.get(SEPARATOR, |text| match text {
        "" => Err(EMPTY.to_owned()),
        _ => Ok(text.to_owned()),
    })?;
    let separator = separator.unwrap_or_else(|| ".".to_owned());
    if !is_fit_for_topics(&separator) {
        return Err(MirrorKeyError::new(
            SEPARATOR,
            "topic names allow only letters, digits, ., - and _",
        ));
    }
    if let Some(alias) = aliases.iter().find(|alias| alias.contains(&separator)) {
        let reason = format!(
            "`{alias}` contains the separator `{separator}`, so topics would be mirrored in an \
             endless loop"
        );
        return Err(MirrorKeyError::new("clusters", reason));
    }
    let is_everywhere = keys.switch("replication.policy.internal.topic.separator.enabled", true)?;
    Ok(ReplicationPolicy {
        renamed: match policy {
            _ if preserves_offsets => RenamedTopics::None,
            Some(1) => RenamedTopics::Heartbeats,
            _ => RenamedTopics::All,
        },
        internal_separator: if is_everywhere { &separator } else { "." }.to_owned(),
        separator,
    })
}

/// Which of MirrorMaker's own classes is named.
fn class(text: &str, known: &[&str]) -> Result<usize, String> {
    let name = text.strip_prefix(PACKAGE).unwrap_or(text);
    let found = known.iter().position(|it| *it == name);
    found.ok_or_else(|| {
        format!(
            "Java classes cannot be loaded; built in: {}",
            known.join(", ")
        )
    })
}

fn site(
    reader: &MirrorConfigReader<'_>,
    alias: &str,
    flow_name: &str,
) -> Result<MirrorClusterConfig, MirrorKeyError> {
    let roles = ["", "consumer.", "producer.", "admin."];
    let prefixes = roles.iter().map(|role| format!("{alias}.{role}"));
    let keys = reader.under(prefixes.chain([String::new()]).collect());
    let bootstrap = keys.get("bootstrap.servers", |text| {
        Address::parse_list(text).map_err(|error| error.to_string())
    })?;
    let key = format!("{alias}.bootstrap.servers");
    let missing =
        || MirrorKeyError::new(&key, "is missing; give a comma-separated list of host:port");
    let mut settings = client::Settings::new(bootstrap.ok_or_else(missing)?);
    settings.client = Config {
        client_id: flow_name.to_owned(),
        request_timeout: REQUEST_TIMEOUT,
        api_timeout: 2 * REQUEST_TIMEOUT,
        ..settings.client
    };
    for key in ["client.id", "request.timeout.ms", "default.api.timeout.ms"] {
        keys.get(key, |text| {
            settings.set(key, text).map_err(|it| it.to_string())
        })?;
    }
    let mut security = Security::default();
    for key in Security::KEYS {
        keys.get(key, |text| {
            security.set(key, text).map_err(|it| it.to_string())
        })?;
    }
    Ok(MirrorClusterConfig {
        alias: alias.into(),
        config: settings.client,
        security,
    })
}

/// A line for each key that was not read. The key of a flow between unknown clusters is an error: without it, other
/// topics would be copied than were meant.
fn notes(
    reader: &MirrorConfigReader<'_>,
    aliases: &[String],
    flows: &[FlowConfig],
) -> Result<Vec<String>, MirrorKeyError> {
    let mut notes = Vec::new();
    for (key, meant) in reader.unread() {
        let is_known = |alias: &str| aliases.iter().any(|known| known == alias);
        let flow = key.split('.').next().and_then(|it| it.split_once("->"));
        let is_of_flow = flow.is_some_and(|(from, to)| is_known(from) && is_known(to));
        if (flow.is_some() && !is_of_flow) || is_known(key) {
            let reason = format!(
                "does not name a flow between two of `clusters = {}`; write {}->{}.KEY, without \
                 spaces",
                aliases.join(", "),
                aliases[0],
                aliases[1]
            );
            return Err(MirrorKeyError::new(key, reason));
        }
        if let Some(reason) = unread_keys::error(key, reader.properties, flows) {
            return Err(MirrorKeyError::new(key, reason));
        }
        let prefixes = flows
            .iter()
            .map(FlowConfig::name)
            .chain(aliases.iter().cloned());
        let mut scoped = prefixes.filter_map(|prefix| key.strip_prefix(&prefix)?.strip_prefix('.'));
        let unprefixed = unread_keys::without_scopes(scoped.next().unwrap_or(key));
        let security_key =
            Some(unprefixed).filter(|name| name.starts_with("ssl.") || name.starts_with("sasl."));
        if security_key.is_some_and(|name| {
            !Security::KEYS.contains(&name)
                && !client_may_ignore(name, reader.properties.get(key).unwrap_or_default())
        }) {
            return Err(MirrorKeyError::new(
                key,
                "is not supported, and a security setting is never ignored; remove it",
            ));
        }
        notes.extend(match meant {
            _ if key.starts_with("config.providers") => None,
            Some(meant) => Some(format!("{key} has no effect; did you mean {meant}?")),
            None => Some(format!("{key} has no effect")),
        });
    }
    Ok(notes)
}

/// Topics that keep their names must not be copied in both directions: nothing would tell a copy from an original,
/// unless it is a mirror topic.
fn refuse_circles(flows: &[FlowConfig]) -> Result<(), MirrorKeyError> {
    let is_plain =
        |flow: &&FlowConfig| flow.is_enabled && flow.rules.naming.renamed != RenamedTopics::All;
    for there in flows.iter().filter(is_plain) {
        let is_back = |back: &FlowConfig| {
            (&back.source.alias, &back.target.alias) == (&there.target.alias, &there.source.alias)
                && back.rules.topics == there.rules.topics
                && !(back.preserves_offsets() && there.preserves_offsets())
        };
        if flows.iter().filter(is_plain).any(is_back) {
            let reason = "the same topics keep their names in both directions, and would be copied back and forth \
                          for ever; give each direction its own `topics`";
            return Err(MirrorKeyError::new(
                &format!("{}.enabled", there.name()),
                reason,
            ));
        }
    }
    Ok(())
}
