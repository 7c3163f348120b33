//! `DescribeConfigs` (32): every key of a resource, its value, and where the value comes from.

use config::describe::{self, DescribedConfig, DescribedSynonym};
use config::topic::default_min_insync_replicas;
use config::{ConfigKeyScope, ConfigLayers, Properties, ValueSource};
use metadata::{ConfigResourceType, MetadataImage};
use net::server::ServiceReply;
use protocol::Str;
use protocol::messages::describe_configs::{
    DescribeConfigsRequest, DescribeConfigsResource, DescribeConfigsResourceResult,
    DescribeConfigsResponse, DescribeConfigsResult, DescribeConfigsSynonym,
};
use security::acl;
use types::{ErrorCode, NodeId};

use super::RequestContext;
use super::view::name_problem;
use crate::loggers::RuntimeLoggerManager;
use crate::metadata_cache::configs;
use metadata::feature::RaudalVersion;

/// Kafka's number of the one kind of resource that is not in the metadata: a broker's log levels.
pub(super) const BROKER_LOGGER: i8 = 8;

pub(crate) fn handle(ctx: &RequestContext<'_>, request: DescribeConfigsRequest) -> ServiceReply {
    let image = ctx.state.core.metadata_cache.routing();
    let describer = ConfigDescriber {
        image: &image,
        node_id: ctx.state.core.node_id(),
        file: &ctx.state.core.config.properties,
        loggers: &ctx.state.loggers,
        with_synonyms: request.include_synonyms,
        with_documentation: request.include_documentation && ctx.version() >= 3,
    };
    let results = request.resources.iter().map(|resource| {
        match check_access(
            ctx,
            acl::Operation::DescribeConfigs,
            resource.resource_type,
            &resource.resource_name,
        ) {
            Err(code) => DescribeConfigsResult {
                error_code: code.to_wire(),
                error_message: Some(Str::from_static("Authorization failed.")),
                resource_type: resource.resource_type,
                resource_name: resource.resource_name.clone(),
                ..DescribeConfigsResult::default()
            },
            Ok(()) => describer.result(resource),
        }
    });
    ctx.respond(&DescribeConfigsResponse {
        results: results.collect(),
        ..DescribeConfigsResponse::default()
    })
}

/// Whether the client may do this with the configs of a resource.
pub(super) fn check_access(
    ctx: &RequestContext<'_>,
    operation: acl::Operation,
    resource_type: i8,
    name: &str,
) -> Result<(), ErrorCode> {
    let (kind, code) = guarded(resource_type);
    let name = match kind {
        acl::ResourceKind::Cluster => acl::CLUSTER,
        _ => name,
    };
    match ctx.authorize(operation, kind, name) {
        true => Ok(()),
        false => Err(code),
    }
}

/// What rules have to be about that allow access to configs of this type, and the code for those who have none.
fn guarded(resource_type: i8) -> (acl::ResourceKind, ErrorCode) {
    match ConfigResourceType::from_wire(resource_type) {
        Some(ConfigResourceType::Topic) => (
            acl::ResourceKind::Topic,
            ErrorCode::TopicAuthorizationFailed,
        ),
        Some(ConfigResourceType::Group) => (
            acl::ResourceKind::Group,
            ErrorCode::GroupAuthorizationFailed,
        ),
        Some(ConfigResourceType::Broker | ConfigResourceType::ClientMetrics) | None => (
            acl::ResourceKind::Cluster,
            ErrorCode::ClusterAuthorizationFailed,
        ),
    }
}

fn is_wanted(resource: &DescribeConfigsResource, key: &str) -> bool {
    let wanted = resource.configuration_keys.as_deref().unwrap_or_default();
    wanted.is_empty() || wanted.iter().any(|name| **name == *key)
}

type Refusal = (ErrorCode, String);

/// Describes resources for one request.
pub(super) struct ConfigDescriber<'a> {
    pub(super) image: &'a MetadataImage,
    pub(super) node_id: NodeId,
    pub(super) file: &'a Properties,
    pub(super) loggers: &'a RuntimeLoggerManager,
    pub(super) with_synonyms: bool,
    pub(super) with_documentation: bool,
}

impl ConfigDescriber<'_> {
    pub(super) fn result(&self, resource: &DescribeConfigsResource) -> DescribeConfigsResult {
        let (code, message, entries) = match self.entries(resource) {
            Ok(entries) => (ErrorCode::None, String::new(), entries),
            Err((code, message)) => (code, message, Vec::new()),
        };
        let configs = entries
            .into_iter()
            .filter(|entry| is_wanted(resource, &entry.name));
        DescribeConfigsResult {
            error_code: code.to_wire(),
            error_message: Some(message.into()),
            resource_type: resource.resource_type,
            resource_name: resource.resource_name.clone(),
            configs: configs.map(|entry| self.listed(entry)).collect(),
        }
    }

    fn entries(&self, resource: &DescribeConfigsResource) -> Result<Vec<DescribedConfig>, Refusal> {
        let name = &*resource.resource_name;
        match ConfigResourceType::from_wire(resource.resource_type) {
            Some(ConfigResourceType::Topic) => self.topic(resource),
            Some(ConfigResourceType::Broker) if name.is_empty() => Ok(self.all_brokers()),
            Some(ConfigResourceType::Broker) => {
                check_broker_id(self.node_id, name, " or empty string,")?;
                Ok(self.this_broker())
            }
            Some(ConfigResourceType::ClientMetrics) if name.is_empty() => Err(invalid(
                "Client metrics subscription name must not be empty",
            )),
            Some(ConfigResourceType::Group) if name.is_empty() => {
                Err(invalid("Group name must not be empty"))
            }
            Some(kind @ (ConfigResourceType::ClientMetrics | ConfigResourceType::Group)) => {
                Ok(self.resource(kind, name))
            }
            None if resource.resource_type == BROKER_LOGGER => {
                if name.is_empty() {
                    return Err(invalid("Broker id must not be empty"));
                }
                check_broker_id(self.node_id, name, "")?;
                Ok(self.loggers.describe().into_iter().map(logger).collect())
            }
            None => Err(invalid("There are no configs of this type")),
        }
    }

    fn topic(&self, resource: &DescribeConfigsResource) -> Result<Vec<DescribedConfig>, Refusal> {
        let name = &*resource.resource_name;
        if let Some(problem) = name_problem(name) {
            return Err((ErrorCode::InvalidTopicException, problem));
        }
        let Some(topic) = self.image.topic(name) else {
            return Err((ErrorCode::UnknownTopicOrPartition, String::new()));
        };
        let factor = i32::try_from(topic.replication_factor()).unwrap_or(i32::MAX);
        // Picked before they are worked out: `kcli cluster health` asks for one key of every topic.
        Ok(configs::with_topic_layers(
            (self.file, self.node_id),
            self.image,
            name,
            |layers| describe::some_of_topic(layers, factor, |key| is_wanted(resource, key)),
        ))
    }

    fn resource(&self, kind: ConfigResourceType, name: &str) -> Vec<DescribedConfig> {
        let scope = match kind {
            ConfigResourceType::Group => ConfigKeyScope::Group,
            ConfigResourceType::ClientMetrics => ConfigKeyScope::ClientMetrics,
            ConfigResourceType::Topic => ConfigKeyScope::Topic,
            ConfigResourceType::Broker => ConfigKeyScope::Broker,
        };
        self.with_layers(kind, name, |layers| describe::resource(scope, layers))
    }

    fn this_broker(&self) -> Vec<DescribedConfig> {
        let id = self.node_id.to_string();
        let names = |name| {
            let set = self.image.configs_of(ConfigResourceType::Broker, name);
            set.into_iter()
                .flat_map(|set| set.iter().map(|(key, _)| &**key))
        };
        let names_set: Vec<&str> = names(&id).chain(names("")).collect();
        let mut entries = self.with_layers(ConfigResourceType::Broker, "", |layers| {
            describe::broker(layers, names_set.iter().copied())
        });
        if self.file.get("default.replication.factor").is_none() {
            let factor = i32::try_from(self.image.default_replication_factor()).unwrap_or(1);
            for entry in &mut entries {
                entry.replace_default(&["default.replication.factor"], &factor);
                entry.replace_default(
                    &["min.insync.replicas"],
                    &default_min_insync_replicas(factor),
                );
            }
        }
        entries
    }

    fn all_brokers(&self) -> Vec<DescribedConfig> {
        let set = self.image.configs_of(ConfigResourceType::Broker, "");
        let names_set = set
            .into_iter()
            .flat_map(|set| set.iter().map(|(key, _)| &**key));
        let names_set: Vec<&str> = names_set.collect();
        self.with_layers(ConfigResourceType::Broker, "", |layers| {
            describe::cluster(layers, names_set.iter().copied())
        })
    }

    /// All places a value may stand in. A broker has no place of its own beyond the shared ones.
    fn with_layers<T>(
        &self,
        kind: ConfigResourceType,
        name: &str,
        describe: impl FnOnce(&ConfigLayers<'_>) -> T,
    ) -> T {
        let id = self.node_id.to_string();
        let own = match kind {
            ConfigResourceType::Broker => None,
            other => self.image.configs_of(other, name),
        };
        let broker = self.image.configs_of(ConfigResourceType::Broker, &id);
        let cluster = self.image.configs_of(ConfigResourceType::Broker, "");
        describe(&ConfigLayers {
            resource: Some(&|key| own.and_then(|set| set.get(key))),
            broker: Some(&|key| broker.and_then(|set| set.get(key))),
            cluster: Some(&|key| cluster.and_then(|set| set.get(key))),
            file: Some(&|key| self.file.get(key)),
        })
    }

    fn listed(&self, mut entry: DescribedConfig) -> DescribeConfigsResourceResult {
        if !RaudalVersion::of(self.image).is_durable_by_default() {
            entry.use_former_flush_default();
        }
        let synonyms = if self.with_synonyms {
            entry.synonyms
        } else {
            Vec::new()
        };
        let documentation = entry.documentation.filter(|_| self.with_documentation);
        DescribeConfigsResourceResult {
            name: entry.name.into(),
            value: entry.value.map(Str::from),
            read_only: entry.is_read_only,
            config_source: entry.source.to_wire(),
            is_sensitive: entry.is_sensitive,
            synonyms: synonyms.into_iter().map(listed_synonym).collect(),
            // 0 is Kafka's "unknown".
            config_type: entry.kind.map_or(0, config::ConfigType::to_wire),
            documentation: documentation.map(Str::from_static),
        }
    }
}

fn listed_synonym(synonym: DescribedSynonym) -> DescribeConfigsSynonym {
    DescribeConfigsSynonym {
        name: Str::from_static(synonym.name),
        value: synonym.value.map(Str::from),
        source: synonym.source.to_wire(),
    }
}

fn invalid(message: &str) -> Refusal {
    (ErrorCode::InvalidRequest, message.to_owned())
}

/// A broker knows its own file and no other's, so it answers for itself alone. `or` names what else
/// may be asked for.
pub(super) fn check_broker_id(node_id: NodeId, name: &str, or: &str) -> Result<(), Refusal> {
    match name.parse::<i32>() {
        Ok(id) if id == node_id.0 => Ok(()),
        Ok(id) => Err(invalid(&format!(
            "Unexpected broker id, expected {node_id}{or} but received {id}"
        ))),
        Err(_) => Err(invalid(&format!(
            "Broker id must be an integer, but it is: {name}"
        ))),
    }
}

fn logger((name, level): (&str, &str)) -> DescribedConfig {
    DescribedConfig {
        name: name.to_owned(),
        value: Some(level.to_owned()),
        source: ValueSource::BrokerLogger,
        kind: None,
        is_read_only: false,
        is_sensitive: false,
        synonyms: Vec::new(),
        documentation: None,
    }
}

#[cfg(test)]
mod tests;
