//! Builds a node's configuration, and checks its parts against each other.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use security::sasl::SaslMechanism;
use types::{HostPort, NodeId};

use super::http::HttpConfig;
use super::listen::{self, ADVERTISED, CONTROLLER_NAMES};
use super::listeners::{ListenerConfig, ListenerProtocol, NodeListeners};
use super::memory::BrokerMemoryBudgets;
use super::missing_quorum::{KRAFT_KEYS, sign_of_several_brokers};
use super::quorum::{BOOTSTRAP, QuorumVoters, VOTERS};
use super::roles::{ProcessRoles, ROLES};
use super::settings::{
    ClientTelemetry, Elections, Events, Fetching, Groups, Logs, MetadataLog, Metrics,
    MutationQuotas, Offsets, Producers, Quotas, Replication, Sessions, ShareCoordinator,
    ShareGroups, Sockets, StreamsGroups, Tokens, Topics, Transactions,
};
use super::{ServerConfig, StartupContext};
use super::{access, checks, leftovers, node_logins};
use crate::otel::OtlpExportConfig;
use crate::problem::{StartupProblem, StartupProblems, StartupWarning};
use crate::properties::Properties;
use crate::reader::BrokerConfigReader;
use crate::remote::{self, BucketProvider, BucketUrl, RemoteStorageConfig};
use crate::sasl::SaslServerConfig;
use crate::value::items;

const NODE_ID: &str = "node.id";
const BROKER_ID: &str = "broker.id";

/// The id of a node without `node.id`. Only a single node may do without it.
const LONE_NODE_ID: &str = "1";

pub(super) fn build(
    mut properties: Properties,
    context: &StartupContext,
) -> Result<ServerConfig, StartupProblems> {
    let mut warnings = leftovers::remove(&mut properties);
    let findings = checks::check(&properties);
    if !findings.problems.is_empty() {
        return Err(StartupProblems(findings.problems));
    }
    let several_brokers = sign_of_several_brokers(|key| properties.get(key));
    let worked_out = choose_defaults(&mut properties, context);
    let reader = BrokerConfigReader::new(&properties);
    let roles = ProcessRoles::read(&reader)?;
    let node_id = read_node_id(&reader)?;
    let quorum = QuorumVoters::read(&reader, &mut warnings)?;
    let listeners = listen::read(&reader, roles, &context.host_name, &mut warnings)?;
    check_quorum(&reader, roles, node_id, &quorum, &listeners)?;
    let log_dirs = read_log_dirs(&reader)?;
    let metadata_log_dir = reader
        .read::<Option<String>>("metadata.log.dir")
        .map_or_else(|| log_dirs[0].clone(), PathBuf::from);
    warnings.extend(findings.warnings);
    warnings.extend(worked_out);
    let access = access::read(&reader, &mut warnings)?;
    let is_alone = match &quorum {
        QuorumVoters::Embedded => true,
        QuorumVoters::Voters(voters) => voters.len() == 1 && roles.broker && roles.controller,
        QuorumVoters::Bootstrap(_) => false,
    };
    if let Some(policy) = &access
        && !is_alone
    {
        access::check_nodes(&properties, policy, &listeners)?;
    }
    let mut logins = BTreeMap::new();
    for listener in listeners.broker.iter().filter(|it| it.protocol.has_sasl()) {
        let own = SaslServerConfig::read(&properties, &listener.name)?;
        warn_about_passwords(listener, &own, &mut warnings);
        if let Some(tokens) = &own.tokens {
            warnings.extend(tokens.check_public_accounts(&listener.name, access.is_some())?);
            warnings.extend(tokens.exposed_keys_warning(&listener.name));
        }
        if let Some(kerberos) = &own.kerberos {
            warnings.extend(kerberos.service_name_warning());
        }
        logins.insert(listener.name.clone(), own);
    }
    for listener in listeners
        .controller
        .iter()
        .filter(|it| it.protocol.has_sasl())
    {
        let mut own = SaslServerConfig::read(&properties, &listener.name)?;
        node_logins::restrict_to_plain(&mut own, &listener.name)?;
        warn_about_passwords(listener, &own, &mut warnings);
        logins.insert(listener.name.clone(), own);
    }
    let node_logins = node_logins::read(&properties, &listeners, is_alone)?;
    node_logins::check(&node_logins, &logins, access.as_ref(), &mut warnings)?;
    let http = HttpConfig::read(&reader, &listeners, &logins, &mut warnings)?;
    warn_about_listeners(&listeners, access.is_some(), &mut warnings);
    warn_about_advertised(&listeners, &mut warnings);
    warn_about_voters(&quorum, &mut warnings);
    let several_brokers = several_brokers.filter(|_| quorum == QuorumVoters::Embedded);
    warnings.extend(several_brokers.map(missing_quorum_warning));
    warn_about_dirs(&log_dirs, &mut warnings);
    let groups = Groups::read(&properties);
    warn_about_assignors(&groups.group_consumer_assignors, &mut warnings);
    let rack = reader.read("broker.rack");
    let remote = RemoteStorageConfig::read(&mut properties, roles.broker, &mut warnings)?;
    if let Some(remote) = &remote {
        warn_about_bucket(&remote.bucket.url, &log_dirs, is_alone, &mut warnings);
    }
    Ok(ServerConfig {
        roles,
        node_id,
        rack,
        listeners,
        http,
        quorum,
        sign_of_several_brokers: several_brokers.map(|(key, _)| key),
        log_dirs,
        metadata_log_dir,
        topics: Topics::read(&properties),
        sockets: Sockets::read(&properties),
        memory: BrokerMemoryBudgets::new(&properties, None),
        sessions: Sessions::read(&properties),
        elections: Elections::read(&properties),
        quotas: Quotas::read(&properties),
        mutation_quotas: MutationQuotas::read(&properties),
        metrics: Metrics::read(&properties),
        client_telemetry: ClientTelemetry::read(&properties),
        otel: OtlpExportConfig::read(&properties, &mut warnings)?,
        remote,
        tokens: Tokens::read(&properties),
        events: Events::read(&properties),
        fetching: Fetching::read(&properties),
        logs: Logs::read(&properties),
        producers: Producers::read(&properties),
        groups,
        share_groups: ShareGroups::read(&properties),
        streams_groups: StreamsGroups::read(&properties),
        share_coordinator: ShareCoordinator::read(&properties),
        offsets: Offsets::read(&properties),
        transactions: Transactions::read(&properties),
        replication: Replication::read(&properties),
        metadata_log: MetadataLog::read(&properties),
        access,
        logins,
        node_logins,
        initial_scram_users: Vec::new(),
        properties,
        warnings,
    })
}

/// Sets the defaults of a single node. Returns a warning if one of them may be unexpected.
fn choose_defaults(
    properties: &mut Properties,
    context: &StartupContext,
) -> Option<StartupWarning> {
    let mut worked_out = None;
    if !context.has_file {
        if !properties.is_set("listeners") {
            if let Some(variable) = properties.variable(ADVERTISED) {
                if let Some(everywhere) = listeners_like(properties.get(ADVERTISED)) {
                    let message = format!("not set; using {everywhere}, derived from {variable}");
                    worked_out = Some(StartupWarning::new("listeners", message));
                    properties.set("listeners", everywhere);
                }
            } else {
                properties.set("listeners", "PLAINTEXT://localhost:9092");
            }
        }
        // A key that is set but empty is a mistake, and is refused below.
        if properties.get("log.dirs").is_none() && properties.get("log.dir").is_none() {
            properties.set("log.dirs", "./data");
        }
    }
    let says_nothing_of_quorum = !KRAFT_KEYS.iter().any(|name| properties.is_set(name));
    if says_nothing_of_quorum {
        properties.set(ROLES, "broker,controller");
        if !properties.is_set(NODE_ID) && !properties.is_set(BROKER_ID) {
            properties.set(NODE_ID, LONE_NODE_ID);
        }
    }
    // As in Kafka, each of the two keys also sets the other one.
    if let Some(id) = properties.get(BROKER_ID).map(str::to_owned) {
        if !properties.is_set(NODE_ID) {
            properties.set(NODE_ID, id);
        }
    } else if let Some(id) = properties.get(NODE_ID).map(str::to_owned) {
        properties.set(BROKER_ID, id);
    }
    worked_out
}

/// Containers are often configured with advertised listeners only. As in Kafka's image, a node without a file then
/// listens on the same ports on every address.
fn listeners_like(advertised: Option<&str>) -> Option<String> {
    let everywhere = |item: &str| {
        let (name, address) = item.split_once("://")?;
        let (_, port) = HostPort::split(address)?;
        Some(format!("{name}://:{port}"))
    };
    let listeners: Option<Vec<String>> = items(advertised?).map(everywhere).collect();
    listeners
        .filter(|all| !all.is_empty())
        .map(|all| all.join(","))
}

fn read_node_id(reader: &BrokerConfigReader<'_>) -> Result<NodeId, StartupProblem> {
    let remedy = "give each node of the cluster a unique ID of 0 or greater";
    let Some(text) = reader.text(NODE_ID) else {
        let reason = "every node of a KRaft cluster needs an ID";
        return Err(StartupProblem::new(NODE_ID, None, reason, remedy));
    };
    let id: i32 = reader.read(NODE_ID);
    if id < 0 {
        let reason = "a node ID cannot be negative";
        return Err(StartupProblem::new(NODE_ID, Some(text), reason, remedy));
    }
    if reader.read::<i32>(BROKER_ID) != id {
        let reason = format!("{BROKER_ID} is {}", reader.read::<i32>(BROKER_ID));
        let remedy = "give both the same value, or remove broker.id";
        return Err(StartupProblem::new(NODE_ID, Some(text), reason, remedy));
    }
    Ok(NodeId(id))
}

fn check_quorum(
    reader: &BrokerConfigReader<'_>,
    roles: ProcessRoles,
    node_id: NodeId,
    quorum: &QuorumVoters,
    listeners: &NodeListeners,
) -> Result<(), StartupProblem> {
    let controller_names: Vec<String> = reader.read(CONTROLLER_NAMES);
    let is_lone = matches!(quorum, QuorumVoters::Embedded);
    if is_lone && !(roles.broker && roles.controller) {
        let reason = "this node cannot find the controllers";
        let remedy = format!("set it to the controllers' host:port, or set {VOTERS}");
        return Err(StartupProblem::new(BOOTSTRAP, None, reason, remedy));
    }
    if !is_lone && controller_names.is_empty() {
        let reason = "this node needs the name of the controller listener";
        let remedy = "set it to CONTROLLER";
        return Err(StartupProblem::new(CONTROLLER_NAMES, None, reason, remedy));
    }
    if !is_lone && roles.controller && listeners.controller.is_empty() {
        let reason = "no listener is in controller.listener.names";
        let remedy = format!("add {}://:9093", controller_names[0]);
        return Err(StartupProblem::new(
            "listeners",
            reader.text("listeners"),
            reason,
            remedy,
        ));
    }
    if let Some(first) = listeners.controller.first()
        && first.protocol != listeners.called_controller
    {
        let reason = format!(
            "its first listener is {}, which uses {}, but this controller listens on {} with {}",
            controller_names[0], listeners.called_controller, first.name, first.protocol
        );
        let remedy = format!(
            "put {} first, or add {} to listeners",
            first.name, controller_names[0]
        );
        let names = reader.text(CONTROLLER_NAMES);
        return Err(StartupProblem::new(CONTROLLER_NAMES, names, reason, remedy));
    }
    let QuorumVoters::Voters(voters) = quorum else {
        return Ok(());
    };
    let own = voters.iter().find(|voter| voter.node_id == node_id);
    let votes = own.is_some();
    if votes == roles.controller {
        let own_port = own.map(|voter| voter.endpoint.port);
        return own_port.map_or(Ok(()), |port| check_own_port(reader, port, listeners));
    }
    let (reason, remedy) = if votes {
        (
            "contains node {id}, which is not a controller",
            "remove node {id}, or add controller to process.roles",
        )
    } else {
        (
            "does not contain node {id}, which is a controller",
            "add {id}@host:port, or remove controller from process.roles",
        )
    };
    let filled = |text: &str| text.replace("{id}", &node_id.to_string());
    Err(StartupProblem::new(
        VOTERS,
        reader.text(VOTERS),
        filled(reason),
        filled(remedy),
    ))
}

/// Checks that this node's port in `controller.quorum.voters` is not that of a listener with another protocol than the
/// one by which nodes call each other.
fn check_own_port(
    reader: &BrokerConfigReader<'_>,
    port: u16,
    listeners: &NodeListeners,
) -> Result<(), StartupProblem> {
    let Some(first) = listeners.controller.first() else {
        return Ok(());
    };
    let mut others = listeners.controller.iter();
    let other = others.find(|it| it.bind.port == port && it.protocol != first.protocol);
    let Some(other) = other else {
        return Ok(());
    };
    let reason = format!(
        "port {port} belongs to listener {}, but the first listener in {CONTROLLER_NAMES} is {}",
        other.name, first.name
    );
    let remedy = format!(
        "use the ports of {} here, or change the order of the controller listeners",
        first.name
    );
    Err(StartupProblem::new(
        VOTERS,
        reader.text(VOTERS),
        reason,
        remedy,
    ))
}

fn read_log_dirs(reader: &BrokerConfigReader<'_>) -> Result<Vec<PathBuf>, StartupProblem> {
    // An empty `log.dirs` is refused, because it may come from a variable that was not set. Using `log.dir` instead
    // would put the data into an unexpected place.
    let key = match reader.text("log.dirs") {
        Some(_) => "log.dirs",
        None => "log.dir",
    };
    let dirs: Vec<String> = reader.read(key);
    let mut paths: Vec<PathBuf> = Vec::new();
    for dir in &dirs {
        let path = PathBuf::from(dir);
        if dir.is_empty() || paths.contains(&path) {
            let reason = "a directory is empty or is listed twice";
            let remedy = "list each directory only once";
            return Err(StartupProblem::new(
                key,
                Some(&dirs.join(",")),
                reason,
                remedy,
            ));
        }
        paths.push(path);
    }
    if paths.is_empty() {
        let reason = "it is empty, so there is nowhere to keep data";
        let remedy = "set it to a directory, or remove it";
        return Err(StartupProblem::new(key, reader.text(key), reason, remedy));
    }
    Ok(paths)
}

fn warn_about_listeners(
    listeners: &NodeListeners,
    has_authorizer: bool,
    warnings: &mut Vec<StartupWarning>,
) {
    let of_brokers = match has_authorizer {
        true => "every client is User:ANONYMOUS",
        false => "every client has full access",
    };
    let of_brokers = listeners.broker.iter().map(|it| (it, of_brokers));
    let of_controllers = "any client can change the whole cluster";
    let of_controllers = listeners.controller.iter().map(|it| (it, of_controllers));
    for (listener, consequence) in of_brokers.chain(of_controllers) {
        if listener.protocol == ListenerProtocol::Plaintext && !listener.bind.is_loopback() {
            let message = format!(
                "{} on {} is neither encrypted nor authenticated, and reachable from other \
                 machines; {consequence}",
                listener.name, listener.bind
            );
            warnings.push(StartupWarning::new("listeners", message));
        }
    }
    let is_apart = listeners.broker.is_empty();
    for listener in listeners
        .controller
        .iter()
        .filter(|_| is_apart && !has_authorizer)
    {
        if listener.protocol != ListenerProtocol::Plaintext && !listener.bind.is_loopback() {
            let message = format!(
                "any client that can authenticate on {}, including one with a certificate from \
                 the same CA, can change the whole cluster; set authorizer.class.name and \
                 super.users as on the brokers",
                listener.name
            );
            warnings.push(StartupWarning::new("super.users", message));
        }
    }
}

fn warn_about_passwords(
    listener: &ListenerConfig,
    logins: &SaslServerConfig,
    warnings: &mut Vec<StartupWarning>,
) {
    let is_told = logins.mechanisms.contains(&SaslMechanism::Plain) && !listener.protocol.has_tls();
    if is_told && !listener.bind.is_loopback() {
        let message = format!(
            "the passwords that clients send to {} with PLAIN are not encrypted; use SASL_SSL, or \
             a SCRAM mechanism",
            listener.name
        );
        warnings.push(StartupWarning::new("sasl.enabled.mechanisms", message));
    }
}

/// The most common mistake: clients can connect, but are then told to connect to their own machine.
fn warn_about_advertised(listeners: &NodeListeners, warnings: &mut Vec<StartupWarning>) {
    for advertised in listeners
        .advertised
        .iter()
        .filter(|it| it.endpoint.is_loopback())
    {
        let bound = listeners
            .broker
            .iter()
            .find(|it| it.name == advertised.name);
        if bound.is_some_and(|bound| !bound.bind.is_loopback()) {
            let message = format!(
                "clients on other machines can reach {}, but are then directed to {}, which is \
                 their own machine; advertise an address that they can reach",
                advertised.name, advertised.endpoint
            );
            warnings.push(StartupWarning::new("advertised.listeners", message));
        }
    }
}

fn warn_about_voters(quorum: &QuorumVoters, warnings: &mut Vec<StartupWarning>) {
    let (key, count) = match quorum {
        QuorumVoters::Embedded => return,
        QuorumVoters::Voters(voters) => (VOTERS, voters.len()),
        QuorumVoters::Bootstrap(servers) => (BOOTSTRAP, servers.len()),
    };
    if count % 2 == 0 {
        let survived = match count {
            2 => {
                "two voters tolerate no failure: while either is down, no partition leader can be \
                 elected and no topic can be created"
                    .to_owned()
            }
            _ => format!(
                "{count} voters tolerate no more failures than {}",
                count - 1
            ),
        };
        let message = format!(
            "{survived}; add a voter, which can be a dedicated controller on a small machine"
        );
        warnings.push(StartupWarning::new(key, message));
    }
}

fn missing_quorum_warning((key, value): (&str, i64)) -> StartupWarning {
    let message = format!(
        "{value} suggests a cluster with several brokers, but {VOTERS} is not set, so this node \
         is a single-node cluster; `raudal check-config` prints the lines to add"
    );
    StartupWarning::new(key, message)
}

fn warn_about_dirs(dirs: &[PathBuf], warnings: &mut Vec<StartupWarning>) {
    for dir in dirs.iter().filter(|dir| dir.starts_with("/tmp")) {
        let message = format!("{} does not survive a reboot", dir.display());
        warnings.push(StartupWarning::new("log.dirs", message));
    }
}

fn warn_about_bucket(
    url: &BucketUrl,
    log_dirs: &[PathBuf],
    is_alone: bool,
    warnings: &mut Vec<StartupWarning>,
) {
    if url.provider != BucketProvider::File {
        return;
    }
    if log_dirs
        .iter()
        .any(|dir| Path::new(&url.bucket).starts_with(dir))
    {
        let message =
            "the directory is inside log.dirs, so it frees no space and is lost with the logs";
        warnings.push(StartupWarning::new(remote::URL, message));
    }
    if !is_alone {
        let message = "all brokers must share this directory, for example over NFS; otherwise a \
                       new leader cannot read the tiered records";
        warnings.push(StartupWarning::new(remote::URL, message));
    }
}

fn warn_about_assignors(names: &[String], warnings: &mut Vec<StartupWarning>) {
    for name in names {
        if name != "uniform" && name != "range" {
            let message = format!(
                "{name} is not a built-in assignor, so groups that select it use uniform; list \
                 only uniform and range"
            );
            warnings.push(StartupWarning::new("group.consumer.assignors", message));
        }
    }
}
