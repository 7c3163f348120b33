//! Configs of topics, brokers and groups, and log levels: read with their origin, changed key by key.

use std::collections::HashSet;

use protocol::Str;
use protocol::messages::describe_configs::{
    DescribeConfigsRequest, DescribeConfigsResource, DescribeConfigsResourceResult,
};
use protocol::messages::incremental_alter_configs::{
    AlterConfigsResource, AlterableConfig, IncrementalAlterConfigsRequest,
};

use super::{Admin, text};
use crate::request::RequestTarget;
use crate::{Error, Result};

/// Kafka's number of topics among the resource types.
const TOPIC: i8 = 2;
/// Kafka's number of groups among the resource types.
const GROUP: i8 = 32;
/// Kafka's number of a node's log levels among the resource types.
const BROKER_LOGGER: i8 = 8;
/// Kafka's number of the source of log levels.
const LOGGER_SOURCE: i8 = 6;
/// Topics or groups described with one request.
const RESOURCES_PER_REQUEST: usize = 500;

/// The resources that have configs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ResourceKind {
    /// A topic.
    Topic,
    /// A broker by id; with an empty name, the default of all brokers.
    Broker,
    /// A group. It need not exist yet: its configs apply once it does.
    Group,
}

/// A resource that has configs.
#[derive(Debug, Clone, PartialEq, Eq)]
#[doc(alias = "ConfigResource")]
pub struct Resource {
    /// The resource's type.
    pub kind: ResourceKind,
    /// The resource's name.
    pub name: String,
}

/// A resource as requests address it. Unlike [`Resource`], it can be a node's loggers.
struct RequestedResource {
    kind: i8,
    name: Str,
    /// The node that must receive the request, if not any node will do.
    node_id: Option<i32>,
    /// The resource in error messages.
    description: String,
}

impl RequestedResource {
    fn loggers(node_id: i32) -> Self {
        Self {
            kind: BROKER_LOGGER,
            name: Str::from(node_id.to_string()),
            node_id: Some(node_id),
            description: format!("the loggers of node {node_id}"),
        }
    }
}

impl Resource {
    /// The configs of a topic.
    #[must_use]
    pub fn topic(name: &str) -> Self {
        Self {
            kind: ResourceKind::Topic,
            name: name.to_owned(),
        }
    }

    /// The configs of one broker.
    #[must_use]
    pub fn broker(id: i32) -> Self {
        Self {
            kind: ResourceKind::Broker,
            name: id.to_string(),
        }
    }

    /// The cluster-wide defaults of the brokers' configs.
    #[must_use]
    pub const fn all_brokers() -> Self {
        Self {
            kind: ResourceKind::Broker,
            name: String::new(),
        }
    }

    fn requested(&self) -> RequestedResource {
        RequestedResource {
            kind: self.wire_kind(),
            name: Str::from(self.name.as_str()),
            node_id: self.node_id(),
            description: self.describe(),
        }
    }

    fn wire_kind(&self) -> i8 {
        match self.kind {
            ResourceKind::Topic => TOPIC,
            ResourceKind::Broker => 4,
            ResourceKind::Group => GROUP,
        }
    }

    /// The broker to ask: only a broker itself knows its static configs.
    fn node_id(&self) -> Option<i32> {
        match self.kind {
            ResourceKind::Topic | ResourceKind::Group => None,
            ResourceKind::Broker => self.name.parse().ok(),
        }
    }

    fn describe(&self) -> String {
        match self.kind {
            ResourceKind::Topic => format!("topic {}", self.name),
            ResourceKind::Broker if self.name.is_empty() => "all brokers".to_owned(),
            ResourceKind::Broker => format!("broker {}", self.name),
            ResourceKind::Group => format!("group {}", self.name),
        }
    }
}

/// Where a value comes from.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ConfigSource {
    /// Set on the topic.
    Topic,
    /// Set on this broker, dynamically.
    DynamicBroker,
    /// Set for all brokers, dynamically.
    DynamicDefaultBroker,
    /// Set in the broker's `server.properties`.
    StaticBroker,
    /// Not set; the default applies.
    Default,
    /// Set on the group.
    Group,
    /// A source that this client does not know, by number.
    Other(i8),
}

impl ConfigSource {
    fn from_wire(code: i8) -> Self {
        match code {
            1 => Self::Topic,
            2 => Self::DynamicBroker,
            3 => Self::DynamicDefaultBroker,
            4 => Self::StaticBroker,
            5 => Self::Default,
            8 => Self::Group,
            other => Self::Other(other),
        }
    }

    /// Kafka's name.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Topic => "DYNAMIC_TOPIC_CONFIG",
            Self::DynamicBroker => "DYNAMIC_BROKER_CONFIG",
            Self::DynamicDefaultBroker => "DYNAMIC_DEFAULT_BROKER_CONFIG",
            Self::StaticBroker => "STATIC_BROKER_CONFIG",
            Self::Default => "DEFAULT_CONFIG",
            Self::Group => "DYNAMIC_GROUP_CONFIG",
            Self::Other(LOGGER_SOURCE) => "DYNAMIC_BROKER_LOGGER_CONFIG",
            Self::Other(_) => "UNKNOWN",
        }
    }
}

/// One config with its value and origin.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ConfigEntry {
    /// The config's key.
    pub name: String,
    /// The config's value; `None` if unset or sensitive.
    pub value: Option<String>,
    /// Where the value comes from.
    pub source: ConfigSource,
    /// Whether it can be changed at all.
    pub is_read_only: bool,
    /// Whether its value is kept secret.
    pub is_sensitive: bool,
    /// All places that hold a value for the config, the one that counts first.
    pub synonyms: Vec<ConfigSynonym>,
    /// What the config is for, if the broker tells.
    pub documentation: Option<String>,
}

/// A place that holds a value for a config.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ConfigSynonym {
    /// The config's key in that place.
    pub name: String,
    /// The value in that place.
    pub value: Option<String>,
    /// The place.
    pub source: ConfigSource,
}

/// A change of one config.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum AlterOp {
    /// Sets a value.
    Set(String),
    /// Removes the value, so that the default applies.
    Delete,
    /// Appends a value to a list.
    Append(String),
    /// Removes a value from a list.
    Subtract(String),
}

impl AlterOp {
    fn to_wire(&self) -> (i8, Option<Str>) {
        match self {
            Self::Set(value) => (0, Some(Str::from(value.as_str()))),
            Self::Delete => (1, None),
            Self::Append(value) => (2, Some(Str::from(value.as_str()))),
            Self::Subtract(value) => (3, Some(Str::from(value.as_str()))),
        }
    }
}

impl Admin {
    /// All configs of one resource, in the order of their keys.
    ///
    /// # Errors
    /// The resource does not exist, or the request failed.
    pub async fn describe_configs(
        &self,
        resource: &Resource,
        with_documentation: bool,
    ) -> Result<Vec<ConfigEntry>> {
        self.describe_resource(resource.requested(), with_documentation)
            .await
    }

    /// The loggers of one node with their effective levels, in the order of their names (KIP-412). A node that is
    /// only a controller needs a client of the controllers.
    ///
    /// # Errors
    /// The node is unknown or refused, or the request failed.
    pub async fn describe_loggers(&self, node_id: i32) -> Result<Vec<ConfigEntry>> {
        self.describe_resource(RequestedResource::loggers(node_id), false)
            .await
    }

    async fn describe_resource(
        &self,
        resource: RequestedResource,
        with_documentation: bool,
    ) -> Result<Vec<ConfigEntry>> {
        let request = DescribeConfigsRequest {
            resources: vec![DescribeConfigsResource {
                resource_type: resource.kind,
                resource_name: resource.name.clone(),
                configuration_keys: None,
            }],
            include_synonyms: true,
            include_documentation: with_documentation,
        };
        let target = RequestTarget::node_or_any(resource.node_id);
        let make = |_version| request.clone();
        let (_version, response) = self.client.request(target, make, |_| Ok(())).await?;
        let what = || format!("configs of {}", resource.description);
        let result = response.results.first().ok_or_else(|| no_result(what()))?;
        Error::check(result.error_code, result.error_message.as_deref(), what)?;
        let mut entries: Vec<_> = result.configs.iter().map(entry).collect();
        entries.sort_by(|a, b| a.name.cmp(&b.name));
        Ok(entries)
    }

    /// These configs of many topics, or all if `keys` is empty, with a result for each topic.
    ///
    /// # Errors
    /// The request as a whole failed.
    pub async fn topic_configs(
        &self,
        topics: &[String],
        keys: &[&str],
    ) -> Result<Vec<(String, Result<Vec<ConfigEntry>>)>> {
        self.describe_many((TOPIC, "topic"), topics, keys).await
    }

    /// All configs of many groups, with a result for each group. Brokers before Kafka 4.0 have no group configs, and
    /// give no results.
    ///
    /// # Errors
    /// The request as a whole failed.
    pub async fn group_configs(
        &self,
        groups: &[String],
    ) -> Result<Vec<(String, Result<Vec<ConfigEntry>>)>> {
        // Older brokers log an error for a resource type that they do not know.
        let features = self.api_versions(None).await?.supported_features;
        if !features.contains_key("group.version") {
            return Ok(Vec::new());
        }
        self.describe_many((GROUP, "group"), groups, &[]).await
    }

    async fn describe_many(
        &self,
        (resource_type, noun): (i8, &str),
        names: &[String],
        keys: &[&str],
    ) -> Result<Vec<(String, Result<Vec<ConfigEntry>>)>> {
        // Only null means all keys: Kafka before 2.7 and Redpanda return no configs for an empty list.
        let keys = Vec::from_iter(keys.iter().map(|key| Str::from(*key)));
        let keys = (!keys.is_empty()).then_some(keys);
        let mut described = Vec::with_capacity(names.len());
        for chunk in names.chunks(RESOURCES_PER_REQUEST) {
            let resources = chunk.iter().map(|name| DescribeConfigsResource {
                resource_type,
                resource_name: Str::from(name.as_str()),
                configuration_keys: keys.clone(),
            });
            let request = DescribeConfigsRequest {
                resources: resources.collect(),
                include_synonyms: true,
                include_documentation: false,
            };
            let make = |_version| request.clone();
            let (_version, response) = self
                .client
                .request(RequestTarget::Any, make, |_| Ok(()))
                .await?;
            described.extend(response.results.iter().map(|result| {
                let name = result.resource_name.to_string();
                let message = result.error_message.as_deref();
                let what = || format!("configs of {noun} {name}");
                let checked = Error::check(result.error_code, message, what);
                let configs = checked.map(|()| result.configs.iter().map(entry).collect());
                (name, configs)
            }));
            let answered =
                HashSet::<&str>::from_iter(response.results.iter().map(|it| &*it.resource_name));
            let unanswered = chunk
                .iter()
                .filter(|name| !answered.contains(name.as_str()));
            described.extend(unanswered.map(|name| {
                (
                    name.clone(),
                    Err(no_result(format!("configs of {noun} {name}"))),
                )
            }));
        }
        Ok(described)
    }

    /// Changes configs of one resource: all of them or none.
    ///
    /// # Errors
    /// The broker refused, or the request failed.
    pub async fn alter_configs(
        &self,
        resource: &Resource,
        changes: &[(String, AlterOp)],
        validates_only: bool,
    ) -> Result<()> {
        let resource = resource.requested();
        let target = resource
            .node_id
            .map_or(RequestTarget::Controller, RequestTarget::Node);
        self.alter_resource(target, resource, changes, validates_only)
            .await
    }

    /// As [`Admin::alter_configs`], but through any broker, so that it works for a broker that is down. Raudal accepts
    /// this for the configs that drain and decommission a broker.
    ///
    /// # Errors
    /// The cluster rejected the change, or the request failed.
    pub async fn alter_configs_through_any_broker(
        &self,
        resource: &Resource,
        changes: &[(String, AlterOp)],
    ) -> Result<()> {
        // The broker that the metadata names as the controller may be the unreachable one.
        self.alter_resource(RequestTarget::Any, resource.requested(), changes, false)
            .await
    }

    /// Sets or deletes log levels of one node: all of them or none. The levels last until the node restarts.
    ///
    /// # Errors
    /// The node is unknown or refused, or the request failed.
    pub async fn alter_loggers(
        &self,
        node_id: i32,
        changes: &[(String, AlterOp)],
        validates_only: bool,
    ) -> Result<()> {
        let resource = RequestedResource::loggers(node_id);
        self.alter_resource(
            RequestTarget::Node(node_id),
            resource,
            changes,
            validates_only,
        )
        .await
    }

    async fn alter_resource(
        &self,
        target: RequestTarget<'_>,
        resource: RequestedResource,
        changes: &[(String, AlterOp)],
        validates_only: bool,
    ) -> Result<()> {
        let configs = changes.iter().map(|(name, op)| {
            let (config_operation, value) = op.to_wire();
            AlterableConfig {
                name: Str::from(name.as_str()),
                config_operation,
                value,
            }
        });
        let request = IncrementalAlterConfigsRequest {
            resources: vec![AlterConfigsResource {
                resource_type: resource.kind,
                resource_name: resource.name.clone(),
                configs: configs.collect(),
            }],
            validate_only: validates_only,
        };
        let make = |_version| request.clone();
        let (_version, response) = self.client.request(target, make, |_| Ok(())).await?;
        let what = || format!("change configs of {}", resource.description);
        let result = response
            .responses
            .first()
            .ok_or_else(|| no_result(what()))?;
        Error::check(result.error_code, result.error_message.as_deref(), what)
    }
}

/// A response that omits a resource means neither that it has no configs, nor that they were changed.
fn no_result(what: String) -> Error {
    let reason = "the response has no result for it".to_owned();
    Error::Malformed { what, reason }
}

fn entry(config: &DescribeConfigsResourceResult) -> ConfigEntry {
    let synonyms = config.synonyms.iter().map(|synonym| ConfigSynonym {
        name: synonym.name.to_string(),
        value: text(synonym.value.as_ref()),
        source: ConfigSource::from_wire(synonym.source),
    });
    ConfigEntry {
        name: config.name.to_string(),
        value: text(config.value.as_ref()),
        source: ConfigSource::from_wire(config.config_source),
        is_read_only: config.read_only,
        is_sensitive: config.is_sensitive,
        synonyms: synonyms.collect(),
        documentation: text(config.documentation.as_ref()),
    }
}
