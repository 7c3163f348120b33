//! Reads and checks the listeners of a node.

use types::HostPort;

use super::listeners::{AdvertisedListener, ListenerConfig, ListenerProtocol, NodeListeners};
use super::roles::ProcessRoles;
use crate::listener_prefix::protocol_entry;
use crate::problem::{StartupProblem, StartupWarning};
use crate::reader::BrokerConfigReader;
use crate::value::items;

pub(super) const LISTENERS: &str = "listeners";
pub(super) const ADVERTISED: &str = "advertised.listeners";
pub(super) const PROTOCOLS: &str = "listener.security.protocol.map";
pub(super) const CONTROLLER_NAMES: &str = "controller.listener.names";
const INTER_BROKER: &str = "inter.broker.listener.name";
const INTER_BROKER_PROTOCOL: &str = "security.inter.broker.protocol";

/// Reads the listeners of a node with these roles. `host_name` is advertised for listeners without a host.
pub(super) fn read(
    reader: &BrokerConfigReader<'_>,
    roles: ProcessRoles,
    host_name: &str,
    warnings: &mut Vec<StartupWarning>,
) -> Result<NodeListeners, StartupProblem> {
    let text: Vec<String> = reader.read(LISTENERS);
    let text = text.join(",");
    let names = Names::read(reader)?;
    let all = read_listeners(&text, &names)?;
    check_ports(&text, &all)?;
    let (mut controller, broker): (Vec<_>, Vec<_>) = all
        .into_iter()
        .partition(|listener| names.is_controller(&listener.name));
    controller.sort_by_key(|listener| names.rank(&listener.name));
    check_roles(&text, roles, &names, &broker, &controller)?;
    let advertised = read_advertised(reader, &names, &broker, &controller, host_name, warnings)?;
    let (mut advertised_controller, advertised): (Vec<_>, Vec<_>) = advertised
        .into_iter()
        .partition(|listener| names.is_controller(&listener.name));
    advertised_controller.sort_by_key(|listener| names.rank(&listener.name));
    let inter_broker_name = read_inter_broker(reader, roles, &advertised)?;
    Ok(NodeListeners {
        broker,
        controller,
        advertised,
        advertised_controller,
        inter_broker_name,
        called_controller: names.called_controller(),
        secured_controllers: names.secured_controllers(),
    })
}

/// The configured listener names and their protocols.
struct Names {
    controller: Vec<String>,
    protocols: Vec<(String, ListenerProtocol)>,
    protocols_are_given: bool,
}

impl Names {
    fn read(reader: &BrokerConfigReader<'_>) -> Result<Self, StartupProblem> {
        let controller: Vec<String> = reader.read(CONTROLLER_NAMES);
        let text: String = reader.read::<Option<String>>(PROTOCOLS).unwrap_or_default();
        let mut protocols = Vec::new();
        for item in items(&text) {
            let pair = protocol_entry(item).and_then(|(name, protocol)| {
                Some((name.to_uppercase(), ListenerProtocol::parse(protocol)?))
            });
            protocols.push(pair.ok_or_else(|| {
                StartupProblem::new(
                    PROTOCOLS,
                    Some(&text),
                    format!("{item:?} is not a listener name with its security protocol"),
                    "write it as NAME:PLAINTEXT, with PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL",
                )
            })?);
        }
        Ok(Self {
            controller: controller.iter().map(|name| name.to_uppercase()).collect(),
            protocols,
            protocols_are_given: reader.text(PROTOCOLS).is_some(),
        })
    }

    fn is_controller(&self, name: &str) -> bool {
        self.controller.iter().any(|other| other == name)
    }

    /// The listener's place in `controller.listener.names`. The first one is called by other nodes.
    fn rank(&self, name: &str) -> usize {
        let found = self.controller.iter().position(|other| other == name);
        found.unwrap_or(usize::MAX)
    }

    fn called_controller(&self) -> ListenerProtocol {
        let first = self.controller.first();
        let protocol = first.and_then(|name| self.protocol(name));
        protocol.unwrap_or(ListenerProtocol::Plaintext)
    }

    /// The first name of each protocol but PLAINTEXT.
    fn secured_controllers(&self) -> Vec<(String, ListenerProtocol)> {
        let mut secured: Vec<(String, ListenerProtocol)> = Vec::new();
        for name in &self.controller {
            let protocol = self.protocol(name).unwrap_or(ListenerProtocol::Plaintext);
            let is_known = secured.iter().any(|(_, known)| *known == protocol);
            if protocol != ListenerProtocol::Plaintext && !is_known {
                secured.push((name.clone(), protocol));
            }
        }
        secured
    }

    /// The protocol of a listener. Without `listener.security.protocol.map`, a controller's listener is PLAINTEXT.
    fn protocol(&self, name: &str) -> Option<ListenerProtocol> {
        let entry = self.protocols.iter().find(|(other, _)| other == name);
        let fallback = !self.protocols_are_given && self.is_controller(name);
        entry
            .map(|(_, protocol)| *protocol)
            .or(fallback.then_some(ListenerProtocol::Plaintext))
    }
}

fn read_listeners(text: &str, names: &Names) -> Result<Vec<ListenerConfig>, StartupProblem> {
    let mut listeners: Vec<ListenerConfig> = Vec::new();
    for (name, bind) in read_addresses(LISTENERS, text)? {
        let protocol = protocol_of(LISTENERS, text, names, &name)?;
        if listeners.iter().any(|other| other.name == name) {
            let reason = format!("listener {name} is listed twice");
            let remedy = "give each listener a unique name";
            return Err(StartupProblem::new(LISTENERS, Some(text), reason, remedy));
        }
        listeners.push(ListenerConfig {
            name,
            protocol,
            bind,
        });
    }
    Ok(listeners)
}

fn protocol_of(
    key: &str,
    text: &str,
    names: &Names,
    name: &str,
) -> Result<ListenerProtocol, StartupProblem> {
    names.protocol(name).ok_or_else(|| {
        let reason = format!("no security protocol is known for listener {name}");
        let remedy = format!("add {name}:PLAINTEXT to {PROTOCOLS}, or correct the name");
        StartupProblem::new(key, Some(text), reason, remedy)
    })
}

/// Parses `NAME://host:port,NAME://host:port`. Returns the names in upper case.
fn read_addresses(key: &str, text: &str) -> Result<Vec<(String, HostPort)>, StartupProblem> {
    let read = |item: &str| {
        let (name, address) = item.split_once("://")?;
        let endpoint = HostPort::parse(address)?;
        (!name.is_empty()).then(|| (name.to_uppercase(), endpoint))
    };
    let mut addresses = Vec::new();
    for item in items(text) {
        let Some(address) = read(item) else {
            let reason = format!("{item:?} is not a valid listener");
            let remedy = "write it as NAME://host:port, for example PLAINTEXT://:9092";
            return Err(StartupProblem::new(key, Some(text), reason, remedy));
        };
        addresses.push(address);
    }
    Ok(addresses)
}

fn check_ports(text: &str, listeners: &[ListenerConfig]) -> Result<(), StartupProblem> {
    for (i, one) in listeners.iter().enumerate() {
        for other in &listeners[..i] {
            if collide(&one.bind, &other.bind) {
                let reason = format!(
                    "listeners {} and {} share port {}",
                    other.name, one.name, one.bind.port
                );
                let remedy = "give each listener a different port";
                return Err(StartupProblem::new(LISTENERS, Some(text), reason, remedy));
            }
        }
    }
    Ok(())
}

/// Two listeners may share a port only if one of them has an IPv4 address and the other one an IPv6 address.
fn collide(one: &HostPort, other: &HostPort) -> bool {
    let family = |endpoint: &HostPort| {
        let address: Result<std::net::IpAddr, _> = endpoint.host.parse();
        address.ok().map(|address| address.is_ipv4())
    };
    let differ = matches!((family(one), family(other)), (Some(a), Some(b)) if a != b);
    one.port != 0 && one.port == other.port && !differ
}

fn check_roles(
    text: &str,
    roles: ProcessRoles,
    names: &Names,
    broker: &[ListenerConfig],
    controller: &[ListenerConfig],
) -> Result<(), StartupProblem> {
    let wrong = |reason: &str, remedy: &str| {
        Err(StartupProblem::new(LISTENERS, Some(text), reason, remedy))
    };
    if roles.broker && broker.is_empty() {
        let reason = "a broker needs a listener that is not in controller.listener.names";
        return wrong(reason, "add one, for example PLAINTEXT://:9092");
    }
    if roles.broker && !roles.controller && !controller.is_empty() {
        let reason = format!(
            "{} is a controller listener, but this node is not a controller",
            controller[0].name
        );
        let remedy = "remove the names in controller.listener.names from listeners";
        return wrong(&reason, remedy);
    }
    if !roles.broker && !broker.is_empty() {
        let reason = format!("listener {} is not a controller listener", broker[0].name);
        let remedy = "add its name to controller.listener.names, or remove it from listeners";
        return wrong(&reason, remedy);
    }
    let listens = |name: &String| controller.iter().any(|listener| listener.name == *name);
    if roles.controller && !names.controller.is_empty() && !names.controller.iter().any(listens) {
        let reason = "no listener is in controller.listener.names";
        let remedy = format!("add one, for example {}://:9093", names.controller[0]);
        return wrong(reason, &remedy);
    }
    Ok(())
}

fn read_advertised(
    reader: &BrokerConfigReader<'_>,
    names: &Names,
    broker: &[ListenerConfig],
    controller: &[ListenerConfig],
    host_name: &str,
    warnings: &mut Vec<StartupWarning>,
) -> Result<Vec<AdvertisedListener>, StartupProblem> {
    let known = |name: &str| broker.iter().chain(controller).find(|it| it.name == name);
    let mut advertised: Vec<AdvertisedListener> = Vec::new();
    if let Some(text) = reader.text(ADVERTISED) {
        for (name, endpoint) in read_addresses(ADVERTISED, text)? {
            let Some(listener) = known(&name) else {
                // Brokers and dedicated controllers often share a template, with the addresses of both.
                if names.is_controller(&name) || broker.is_empty() {
                    let message = format!("{name} is ignored: this node has no such listener");
                    warnings.push(StartupWarning::new(ADVERTISED, message));
                    continue;
                }
                let reason = format!("{name} is not one of the listeners");
                let remedy = format!("add {name} to {LISTENERS}, or remove it here");
                return Err(StartupProblem::new(ADVERTISED, Some(text), reason, remedy));
            };
            check_routable(ADVERTISED, text, &name, &endpoint, host_name)?;
            if endpoint.is_unspecified() {
                let message = format!(
                    "clients cannot connect to {endpoint}, so {name} advertises {host_name}"
                );
                warnings.push(StartupWarning::new(ADVERTISED, message));
            }
            let address = advertise(listener, endpoint, host_name);
            warnings.extend(unreachable_warning(listener, &address.endpoint));
            advertised.push(address);
        }
        check_advertised(text, broker, &advertised)?;
    }
    let text: Vec<String> = reader.read(LISTENERS);
    let text = text.join(",");
    // Without `advertised.listeners`, all listeners are advertised as they are bound. Otherwise this is done only for
    // controller listeners, which clients never see.
    let by_default = if advertised.is_empty() { broker } else { &[] };
    for listener in by_default.iter().chain(controller) {
        if advertised.iter().all(|other| other.name != listener.name) {
            // A controller may bind any address. Other nodes call it at its entry in `controller.quorum.voters`,
            // and only without one at the address that is advertised here.
            if !names.is_controller(&listener.name) {
                check_routable(LISTENERS, &text, &listener.name, &listener.bind, host_name)?;
            }
            advertised.push(advertise(listener, listener.bind.clone(), host_name));
        }
    }
    Ok(advertised)
}

/// The packaged file binds loopback, so changing only `advertised.listeners` does not admit other machines. It is no error,
/// because a local proxy may forward the advertised address.
fn unreachable_warning(listener: &ListenerConfig, advertised: &HostPort) -> Option<StartupWarning> {
    let ListenerConfig { name, bind, .. } = listener;
    (bind.is_loopback() && !advertised.is_loopback()).then(|| {
        let message = format!(
            "{name} advertises {advertised}, but listens only on {bind}, which other machines cannot reach; to accept \
             their connections, change it to {name}://:{}",
            bind.port
        );
        StartupWarning::new(LISTENERS, message)
    })
}

/// A wildcard address is replaced with this machine's name.
fn advertise(
    listener: &ListenerConfig,
    mut endpoint: HostPort,
    host_name: &str,
) -> AdvertisedListener {
    if endpoint.is_wildcard() {
        host_name.clone_into(&mut endpoint.host);
    }
    AdvertisedListener {
        name: listener.name.clone(),
        protocol: listener.protocol,
        endpoint,
    }
}

fn check_advertised(
    text: &str,
    broker: &[ListenerConfig],
    advertised: &[AdvertisedListener],
) -> Result<(), StartupProblem> {
    let is_advertised =
        |listener: &ListenerConfig| advertised.iter().any(|it| it.name == listener.name);
    if broker.is_empty() || broker.iter().any(is_advertised) {
        return Ok(());
    }
    let reason = "no listener for clients is advertised";
    let remedy = "advertise at least one listener that is not in controller.listener.names";
    Err(StartupProblem::new(ADVERTISED, Some(text), reason, remedy))
}

/// Rejects `0.0.0.0`, which is the only wildcard address that Kafka refuses to advertise.
fn check_routable(
    key: &str,
    text: &str,
    name: &str,
    endpoint: &HostPort,
    host_name: &str,
) -> Result<(), StartupProblem> {
    let HostPort { host, port } = endpoint;
    if host != "0.0.0.0" {
        return Ok(());
    }
    let reason = format!("clients cannot connect to {host}, which listener {name} would advertise");
    let remedy = format!(
        "set {ADVERTISED} to an address that clients can reach, for example \
         {name}://{host_name}:{port}"
    );
    Err(StartupProblem::new(key, Some(text), reason, remedy))
}

/// The listener for connections between brokers: configured by its name, or the one that is named like the protocol.
fn read_inter_broker(
    reader: &BrokerConfigReader<'_>,
    roles: ProcessRoles,
    advertised: &[AdvertisedListener],
) -> Result<String, StartupProblem> {
    let name = reader.read::<Option<String>>(INTER_BROKER);
    let protocol = reader.text(INTER_BROKER_PROTOCOL);
    if let (Some(name), Some(_)) = (&name, protocol) {
        let reason = format!("{INTER_BROKER_PROTOCOL} is set as well");
        return Err(StartupProblem::new(
            INTER_BROKER,
            Some(name),
            reason,
            "set only one of the two",
        ));
    }
    let wanted = name.as_deref().or(protocol).unwrap_or("PLAINTEXT");
    let wanted = wanted.to_uppercase();
    if !roles.broker {
        return Ok(wanted);
    }
    let mut found = advertised.iter().find(|it| it.name == wanted);
    // Kafka refuses to start if no listener is called PLAINTEXT. With a single listener, it is clear which one is
    // meant.
    if let ([only], None, None) = (advertised, &name, protocol) {
        found = Some(only);
    }
    if let Some(listener) = found {
        return Ok(listener.name.clone());
    }
    let names: Vec<&str> = advertised.iter().map(|it| &*it.name).collect();
    let reason = format!("brokers cannot reach each other on {wanted}, which is not advertised");
    let remedy = format!("set it to one of {}", names.join(", "));
    Err(StartupProblem::new(
        INTER_BROKER,
        name.as_deref(),
        reason,
        remedy,
    ))
}
