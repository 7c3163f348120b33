//! Derives `server.properties` for a new machine from the settings of a running broker, with
//! instructions for installing it.

use client::Admin;
use client::admin::{ConfigSource, Resource};
use inspect::ClusterSnapshot;
use types::HostPort;

use crate::failure::{CommandFailure, Result};

/// Keys that every node has for itself.
const OWN: [&str; 4] = ["node.id", "broker.id", "process.roles", "broker.rack"];
/// Keys whose values are addresses, as `NAME://HOST:PORT`.
const ADDRESSES: [&str; 2] = ["listeners", "advertised.listeners"];

/// The node that the settings are for.
#[derive(Debug, Clone, Copy)]
pub(super) struct NewNode<'a> {
    pub(super) id: i32,
    /// The name by which clients and other nodes reach it.
    pub(super) host: &'a str,
    /// `process.roles`.
    pub(super) roles: &'a str,
    pub(super) rack: Option<&'a str>,
    /// `controller.quorum.bootstrap.servers`, for a controller that joins a running quorum.
    pub(super) bootstrap: Option<&'a str>,
}

/// The settings in a broker's file. A secret has no value.
pub(super) type ReferenceBrokerConfig = Vec<(String, Option<String>)>;

/// The settings in the file of a running broker.
///
/// # Errors
/// It does not answer, or does not tell.
pub(super) async fn of_broker(admin: &Admin, id: i32) -> Result<ReferenceBrokerConfig> {
    let resource = Resource::broker(id);
    let configs = admin.describe_configs(&resource, false).await?;
    let in_file = configs.into_iter().filter_map(|config| {
        let is_static = |source| source == ConfigSource::StaticBroker;
        let mut places = config.synonyms.into_iter();
        // A value that was set at run time stands before the one in the file.
        let in_file = places.find(|place| place.name == config.name && is_static(place.source));
        match in_file {
            Some(place) => Some((config.name, place.value)),
            None => is_static(config.source).then_some((config.name, config.value)),
        }
    });
    Ok(in_file.collect())
}

/// The settings of a running broker, if possible one with the same roles as node `id` had.
///
/// # Errors
/// No other broker tells its settings.
pub(super) async fn model(
    admin: &Admin,
    snapshot: &ClusterSnapshot,
    id: i32,
) -> Result<ReferenceBrokerConfig> {
    let quorum = snapshot
        .quorum
        .as_ref()
        .and_then(|quorum| quorum.as_ref().ok());
    let votes =
        |id: i32| quorum.is_some_and(|it| it.voters.iter().any(|voter| voter.node_id == id));
    let mut others = snapshot.up();
    others.retain(|other| *other != id);
    others.sort_by_key(|other| !votes(*other));
    match others.first() {
        Some(other) => of_broker(admin, *other).await,
        None => Err(CommandFailure::failed("no other broker is up")),
    }
}

/// Whether the broker that the settings are from is a controller, too.
pub(super) fn has_controller(model: &ReferenceBrokerConfig) -> bool {
    let mut roles = model.iter().filter(|(key, _)| key == "process.roles");
    roles.any(|(_, roles)| roles.as_ref().is_some_and(|it| it.contains("controller")))
}

/// The text of the new node's file.
pub(super) fn text(model: &ReferenceBrokerConfig, node: NewNode<'_>) -> String {
    let mut lines = vec![
        format!("node.id={}", node.id),
        format!("process.roles={}", node.roles),
    ];
    lines.extend(node.rack.map(|rack| format!("broker.rack={rack}")));
    let value = |name: &str| {
        let found = model.iter().find(|(key, _)| key == name);
        found.and_then(|(_, value)| value.as_deref())
    };
    let of_controllers: Vec<&str> = value("controller.listener.names")
        .unwrap_or("CONTROLLER")
        .split(',')
        .map(str::trim)
        .collect();
    if let Some(bootstrap) = node.bootstrap {
        lines.push(format!("controller.quorum.bootstrap.servers={bootstrap}"));
    }
    for (key, value) in model {
        let is_replaced = node.bootstrap.is_some() && key.starts_with("controller.quorum.");
        if OWN.contains(&&**key) || is_replaced {
            continue;
        }
        let Some(value) = value else {
            lines.push(format!("# {key}=...    a secret: as on the other nodes"));
            continue;
        };
        if key == "http.listeners" {
            let own = value
                .split(',')
                .map(|it| http_at_host(it.trim(), node.host));
            lines.push(format!("{key}={}", own.collect::<Vec<_>>().join(",")));
            continue;
        }
        if !ADDRESSES.contains(&&**key) {
            lines.push(format!("{key}={value}"));
            continue;
        }
        let listeners = value.split(',').map(str::trim).filter(|listener| {
            let name = listener.split_once("://").map_or("", |(name, _)| name);
            match of_controllers.contains(&name) {
                true => node.roles.contains("controller"),
                false => node.roles.contains("broker"),
            }
        });
        let own: Vec<String> = listeners.map(|it| at_host(it, node.host)).collect();
        if !own.is_empty() {
            lines.push(format!("{key}={}", own.join(",")));
        }
    }
    lines.join("\n")
}

/// The listener with the new node's host, unless it is bound to all addresses.
fn at_host(listener: &str, host: &str) -> String {
    let parts = listener.split_once("://").and_then(|(name, address)| {
        let (bound, port) = HostPort::split(address)?;
        Some((name, bound, port))
    });
    match parts {
        Some((_, "" | "0.0.0.0" | "::", _)) | None => listener.to_owned(),
        Some((name, _, port)) => format!("{name}://{}", HostPort::join(host, port)),
    }
}

/// The same for HTTP. A console that answers only its own machine is not opened to others.
fn http_at_host(listener: &str, host: &str) -> String {
    let is_local = |host: &str| {
        let host = host.trim_matches(['[', ']']).to_owned();
        HostPort { host, port: 0 }.is_loopback()
    };
    let address = listener.split_once("://").map(|(_, address)| address);
    let own_host = address.and_then(|it| Some(HostPort::split(it)?.0));
    let is_private = own_host.is_some_and(is_local);
    match is_private && !is_local(host) {
        true => listener.to_owned(),
        false => at_host(listener, host),
    }
}

/// Commands for the new machine, ready to paste. `format` is done before the first start.
pub(super) fn to_paste(properties: &str, format: Option<&str>) -> String {
    let format = format.map(|command| format!("{command}\n"));
    format!(
        "sudo apt-get install -y ./raudal.deb       # or as docs/install.md says\n\
         sudo tee /etc/raudal/server.properties >/dev/null <<'END'\n{properties}\nEND\n{}\
         sudo systemctl enable raudal\nsudo systemctl restart raudal",
        format.unwrap_or_default()
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    fn model() -> ReferenceBrokerConfig {
        let keys = [
            ("advertised.listeners", Some("PLAINTEXT://k1:9092")),
            ("broker.rack", Some("a")),
            ("controller.listener.names", Some("CONTROLLER")),
            ("controller.quorum.voters", Some("1@k1:9093,2@k2:9093")),
            ("listeners", Some("PLAINTEXT://:9092,CONTROLLER://k1:9093")),
            ("node.id", Some("1")),
            ("ssl.key.password", None),
        ];
        keys.map(|(key, value)| (key.to_owned(), value.map(str::to_owned)))
            .into()
    }

    #[test]
    fn a_node_gets_the_settings_of_the_others_with_its_own_name() {
        let node = NewNode {
            id: 2,
            host: "k2",
            roles: "broker,controller",
            rack: Some("b"),
            bootstrap: None,
        };
        let expected = "node.id=2\nprocess.roles=broker,controller\nbroker.rack=b\n\
            advertised.listeners=PLAINTEXT://k2:9092\ncontroller.listener.names=CONTROLLER\n\
            controller.quorum.voters=1@k1:9093,2@k2:9093\n\
            listeners=PLAINTEXT://:9092,CONTROLLER://k2:9093\n\
            # ssl.key.password=...    a secret: as on the other nodes";
        assert_eq!(text(&model(), node), expected);
    }

    #[test]
    fn a_broker_or_a_controller_alone_has_only_its_own_listeners() {
        let node = |roles, bootstrap| NewNode {
            id: 4,
            host: "fd00::4",
            roles,
            rack: None,
            bootstrap,
        };
        let broker = text(&model(), node("broker", None));
        assert!(
            broker.contains("\nlisteners=PLAINTEXT://:9092\n"),
            "{broker}"
        );
        let controller = text(&model(), node("controller", Some("k1:9093")));
        assert!(controller.contains("\nlisteners=CONTROLLER://[fd00::4]:9093\n"));
        assert!(controller.contains("\ncontroller.quorum.bootstrap.servers=k1:9093\n"));
        assert!(!controller.contains("voters") && !controller.contains("advertised"));
    }

    #[test]
    fn the_console_moves_to_the_new_host_unless_it_is_on_loopback() {
        let listeners = "HTTP://127.0.0.1:9644, HTTPS://10.0.0.1:9645";
        let model = vec![("http.listeners".to_owned(), Some(listeners.to_owned()))];
        let node = NewNode {
            id: 4,
            host: "10.0.0.4",
            roles: "controller",
            rack: None,
            bootstrap: None,
        };
        let text = text(&model, node);
        assert!(
            text.ends_with("http.listeners=HTTP://127.0.0.1:9644,HTTPS://10.0.0.4:9645"),
            "{text}"
        );
    }
}
