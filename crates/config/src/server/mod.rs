//! The typed configuration of a node, which is checked as a whole.
//!
//! Three kinds of configuration work without any change: no file at all, Kafka's KRaft file as it is shipped, and an
//! old file with only `broker.id` and `listeners`. If nothing is said about roles, the node is broker and controller,
//! the only voter, and needs no controller listener.

mod access;
mod build;
mod checks;
mod contradictions;
mod http;
mod implausible;
mod leftovers;
mod likely_mistake;
mod listen;
mod listeners;
mod memory;
pub(crate) mod missing_quorum;
mod misspelled;
mod node_logins;
mod oidc;
mod quorum;
mod roles;
mod secrets;
mod settings;
#[cfg(test)]
mod tests;
mod unenforced;
mod voter_mismatch;

use std::collections::BTreeMap;
use std::path::PathBuf;

use security::acl::AuthorizerConfig;
use types::NodeId;

use crate::docs::why_ignored_in_file;
use crate::key::ConfigKeyScope;
use crate::otel::OtlpExportConfig;
use crate::properties::Properties;
use crate::remote::{self, RemoteStorageConfig};
use crate::sasl::{self, SaslServerConfig};
use crate::{listener_prefix, security_keys, table, tls};
use node_logins::{TO_BROKERS, TO_CONTROLLERS};
use secrets::ResolvedSecrets;

pub use crate::problem::{StartupProblem, StartupProblems, StartupWarning};
pub(crate) use access::{KEYS as KEYS_OF_ACCESS, is_used as is_access_controlled};
pub use checks::MIRROR_PREFIX;
pub use http::HttpConfig;
#[cfg(test)]
pub(crate) use implausible::why_implausible;
pub use leftovers::ignores_zookeeper;
pub use likely_mistake::likely_mistake;
pub use listeners::{AdvertisedListener, ListenerConfig, ListenerProtocol, NodeListeners};
pub use memory::BrokerMemoryBudgets;
pub use missing_quorum::quorum_lines;
pub use node_logins::NodeLogin;
pub use oidc::OidcConfig;
pub use quorum::{ConfiguredVoter, QuorumVoters};
pub use roles::ProcessRoles;
#[cfg(test)]
pub(crate) use settings::KEYS_READ;
pub use settings::{
    ClientTelemetry, Elections, Events, Fetching, Groups, Logs, MetadataLog, Metrics,
    MutationQuotas, Offsets, Producers, Quotas, Replication, Sessions, ShareCoordinator,
    ShareGroups, Sockets, StreamsGroups, Tokens, Topics, Transactions,
};
pub use voter_mismatch::VoterMismatch;

/// Facts about this machine, and about how the node was started.
#[derive(Clone, Debug)]
pub struct StartupContext {
    /// This machine's canonical host name, which is advertised for listeners without a host.
    pub host_name: String,
    /// Whether there is a `server.properties`. Without one, the node listens on localhost and stores its data under
    /// `./data`.
    pub has_file: bool,
}

/// A node's configuration. All values have been checked, also against each other.
#[derive(Clone, Debug)]
pub struct ServerConfig {
    /// `process.roles`.
    pub roles: ProcessRoles,
    /// `node.id`, or `broker.id`.
    pub node_id: NodeId,
    /// `broker.rack`.
    pub rack: Option<String>,
    /// The node's listeners, and the addresses that it advertises.
    pub listeners: NodeListeners,
    /// The listeners for metrics, health and the console.
    pub http: HttpConfig,
    /// The voters of the metadata quorum.
    pub quorum: QuorumVoters,
    /// The key whose value suggests several brokers although no quorum is configured, if there is one.
    pub sign_of_several_brokers: Option<&'static str>,
    /// `log.dirs`, else `log.dir`.
    pub log_dirs: Vec<PathBuf>,
    /// `metadata.log.dir`, else the first of `log_dirs`.
    pub metadata_log_dir: PathBuf,
    /// Defaults and limits for topics.
    pub topics: Topics,
    /// Sockets and connections.
    pub sockets: Sockets,
    /// The sizes of buffers and caches. [`ServerConfig::new`] assumes that the cgroup has no limit.
    pub memory: BrokerMemoryBudgets,
    /// Heartbeats and sessions of brokers.
    pub sessions: Sessions,
    /// Leader elections while no broker starts or stops.
    pub elections: Elections,
    /// Quotas of clients, except those for changes of the cluster.
    pub quotas: Quotas,
    /// Quotas for changes of the cluster.
    pub mutation_quotas: MutationQuotas,
    /// Limits on the series that a broker tells.
    pub metrics: Metrics,
    /// Limits on the metrics that clients push.
    pub client_telemetry: ClientTelemetry,
    /// Where the node sends its metrics, if anywhere.
    pub otel: Option<OtlpExportConfig>,
    /// Tiered storage, if a bucket is configured and not switched off.
    pub remote: Option<RemoteStorageConfig>,
    /// Delegation tokens.
    pub tokens: Tokens,
    /// The store of events and history.
    pub events: Events,
    /// Limits on fetches.
    pub fetching: Fetching,
    /// Maintenance of logs that topics cannot configure.
    pub logs: Logs,
    /// The state of idempotent producers.
    pub producers: Producers,
    /// Consumer groups.
    pub groups: Groups,
    /// Share groups.
    pub share_groups: ShareGroups,
    /// Streams groups.
    pub streams_groups: StreamsGroups,
    /// The share coordinator.
    pub share_coordinator: ShareCoordinator,
    /// Offsets that consumer groups commit.
    pub offsets: Offsets,
    /// Transactions.
    pub transactions: Transactions,
    /// Replication between brokers.
    pub replication: Replication,
    /// The metadata log and its quorum.
    pub metadata_log: MetadataLog,
    /// Who may do what, besides the access control lists. `None` without an authorizer: then everyone may do everything.
    pub access: Option<AuthorizerConfig>,
    /// How clients log in, for each listener with SASL.
    pub logins: BTreeMap<String, SaslServerConfig>,
    /// How this node logs in at others, for each listener with SASL on which it calls them.
    pub node_logins: BTreeMap<String, NodeLogin>,
    /// The SCRAM users that the variables of a container give a new cluster. [`ServerConfig::new`] leaves it empty.
    pub initial_scram_users: Vec<sasl::InitialScramUser>,
    /// The values set by the operator, by name: the file layer of [`crate::ConfigLayers`]. It also has values that the node
    /// has chosen itself, such as a data directory without a file.
    pub properties: Properties,
    /// Warnings for the operator.
    pub warnings: Vec<StartupWarning>,
}

impl ServerConfig {
    /// Reads and checks a node's configuration.
    ///
    /// # Errors
    /// All reasons why the node cannot start, each with key, value and remedy.
    pub fn new(properties: Properties, context: &StartupContext) -> Result<Self, StartupProblems> {
        let secrets = ResolvedSecrets::of(&properties);
        let given = properties.clone();
        let built = build::build(properties, context).and_then(|config| {
            access::check_controller_listeners(&config)?;
            Ok(config)
        });
        match built {
            Ok(mut config) => {
                let warnings = config.warnings.iter_mut();
                warnings.for_each(|warning| secrets.hide_in_warning(warning));
                Ok(config)
            }
            Err(mut problems) => {
                for problem in &mut problems.0 {
                    if let Some(variable) = given.variable(&problem.key) {
                        problem.reason = format!("{} (set by {variable})", problem.reason);
                    }
                    if let Some(mistake) = problem.value.as_deref().and_then(likely_mistake) {
                        problem.remedy = format!("{mistake}; {}", problem.remedy);
                    }
                    secrets.hide_in_problem(problem);
                }
                Err(problems)
            }
        }
    }

    /// Whether this node is the only voter according to its configuration: the quorum is embedded, or has this node as
    /// its only member.
    #[must_use]
    pub fn is_sole_voter(&self) -> bool {
        self.roles.controller
            && match &self.quorum {
                QuorumVoters::Embedded => true,
                QuorumVoters::Voters(voters) => {
                    matches!(&voters[..], [only] if only.node_id == self.node_id)
                }
                QuorumVoters::Bootstrap(servers) => {
                    matches!(&servers[..], [only] if self.listeners.are_controllers_at(only))
                }
            }
    }

    /// The settings that the node ignores because their key is unknown.
    #[must_use]
    pub fn invalid_settings(&self) -> Vec<StartupWarning> {
        let unknown_listener_keys = self.properties.iter().filter_map(|(name, _)| {
            let (_, key) = listener_prefix::split(name)?;
            let known = table::key(ConfigKeyScope::Broker, security_keys::unprefixed(key));
            known
                .is_none()
                .then(|| StartupWarning::invalid(name, "is not a known key and is ignored"))
        });
        let warnings = self
            .warnings
            .iter()
            .filter(|warning| warning.is_invalid_setting);
        warnings.cloned().chain(unknown_listener_keys).collect()
    }

    /// Why a key in this node's file has no effect, if it is known and has none.
    #[must_use]
    pub fn why_ignored(&self, name: &str) -> Option<&'static str> {
        if self.access.is_none() && KEYS_OF_ACCESS.contains(&name) {
            return Some(
                "No effect: there is no authorizer. Set authorizer.class.name to enable \
                 authorization.",
            );
        }
        if let Some(reason) = remote::why_ignored(self.remote.as_ref(), &self.properties, name) {
            return Some(reason);
        }
        why_ignored_in_file(name).or_else(|| {
            let (listener, key) = match listener_prefix::split(name) {
                Some((listener, key)) => (Some(listener), key),
                None => (None, name),
            };
            let is_meant = |name: &str| listener.is_none_or(|it| it.eq_ignore_ascii_case(name));
            let is_of_tls = tls::KEYS.contains(&key);
            let is_of_sasl = sasl::has_key(sasl::without_mechanism(key));
            let of_nodes = || {
                let own = self.listeners.controller.iter();
                let called = self.listeners.secured_controllers.iter();
                own.map(|it| (&it.name, it.protocol))
                    .chain(called.map(|(name, protocol)| (name, *protocol)))
            };
            let of_http = self.http.all().filter(|_| is_of_tls);
            let of_brokers = self.listeners.broker.iter().chain(of_http);
            let of_brokers = of_brokers.map(|it| (&it.name, it.protocol));
            let of_nodes = (is_of_tls || is_of_sasl).then(of_nodes);
            let all = of_brokers.chain(of_nodes.into_iter().flatten());
            let meant = all.filter(|(name, _)| is_meant(name));
            let meant: Vec<ListenerProtocol> = meant.map(|(_, protocol)| protocol).collect();
            if listener.is_some() && meant.is_empty() {
                return Some(
                    "No effect: the node has no listener with that name to which this key applies.",
                );
            }
            if is_of_sasl && !meant.iter().any(|it| it.has_sasl()) {
                return Some(
                    "No effect: none of the listeners to which this key applies uses SASL.",
                );
            }
            if is_of_tls && !meant.iter().any(|it| it.has_tls()) {
                return Some(
                    "No effect: none of the listeners to which this key applies uses TLS.",
                );
            }
            let is_for_nodes = [TO_BROKERS, TO_CONTROLLERS].contains(&key);
            let is_used = |login: &NodeLogin| login.mechanism_key == key;
            (is_for_nodes && !self.node_logins.values().any(is_used)).then_some(
                "No effect: this node does not use this mechanism to authenticate to \
                     another node.",
            )
        })
    }

    /// The groups claim of each broker listener that accepts OAuth tokens, by the listener's name.
    #[must_use]
    pub fn groups_claims(&self) -> BTreeMap<String, Option<String>> {
        let claim = |listener: &ListenerConfig| {
            let tokens = self.logins.get(&listener.name)?.tokens.as_ref()?;
            Some((listener.name.clone(), tokens.expected.groups_claim.clone()))
        };
        self.listeners.broker.iter().filter_map(claim).collect()
    }
}
