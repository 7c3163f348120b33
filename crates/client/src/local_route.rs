//! Reaches a broker on this machine when its advertised address cannot be reached from here, as happens on a cloud VM
//! whose firewall admits only other machines to its public address.

use std::net::IpAddr;
use std::time::Duration;

use bytes::Bytes;
use protocol::Str;
use tokio::net::TcpStream;
use tokio::time::timeout;

use crate::security::ConnectionSecurity;
use crate::{Address, Client, Config, Result, Security};

/// A machine reaches its own address at once, if it does at all.
const PROBE_TIMEOUT: Duration = Duration::from_secs(1);

/// A local address that is dialled instead of one broker's advertised address. Certificates are still verified against
/// the advertised host.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LocalRoute {
    pub(crate) advertised: Address,
    pub(crate) local: Address,
}

impl LocalRoute {
    /// The route to a broker that listens at `local`; `None` if its advertised address accepts connections.
    pub async fn if_needed(advertised: Address, local: Address) -> Option<Self> {
        if advertised.port == local.port && is_same_host(&advertised.host, &local.host) {
            return None;
        }
        let probe = TcpStream::connect((advertised.host.as_str(), advertised.port));
        let is_reachable = matches!(timeout(PROBE_TIMEOUT, probe).await, Ok(Ok(_)));
        (!is_reachable).then_some(Self { advertised, local })
    }

    /// The route to the broker at the client's bootstrap address, if that is a loopback address, the broker is Raudal,
    /// and its advertised address does not accept connections.
    pub async fn to_bootstrap_broker(client: &Client) -> Option<Self> {
        let bootstrap = client.bootstrap();
        if client.is_to_controllers()
            || !is_loopback(&bootstrap.address.host)
            || bootstrap.versions.question_support() != Some(true)
        {
            return None;
        }
        // Kafka's protocol has no way to ask a broker for its own id.
        let client_id = Str::from(client.config().client_id.as_str());
        let question = bootstrap.ask(client_id, Str::from_static("about"), Bytes::from("null"));
        let about: serde_json::Value = serde_json::from_slice(&question.await.ok()?.body).ok()?;
        let node_id = i32::try_from(about.get("nodeId")?.as_i64()?).ok()?;
        let advertised = client.cluster().brokers.get(&node_id)?.address.clone();
        Self::if_needed(advertised, bootstrap.address.clone()).await
    }

    /// The address that cannot be reached from this machine.
    #[must_use]
    pub fn advertised(&self) -> &Address {
        &self.advertised
    }
}

impl Client {
    /// As [`Client::connect_with`]. With a route, one broker is dialled at a local address instead of its advertised one.
    ///
    /// # Errors
    /// Those of [`Client::connect_with`].
    ///
    /// # Cancel safety
    /// Dropping the future closes the connections that it opened.
    pub async fn connect_via(
        config: Config,
        security: &Security,
        route: Option<LocalRoute>,
    ) -> Result<Self> {
        let access = ConnectionSecurity {
            reroute: route.map(|route| (route.advertised, route.local)),
            ..security.access().await?
        };
        Self::over(config, access).await
    }
}

fn is_same_host(one: &str, other: &str) -> bool {
    let is_localhost = |host: &str| matches!(host, "localhost" | "127.0.0.1");
    one == other || (is_localhost(one) && is_localhost(other))
}

fn is_loopback(host: &str) -> bool {
    host == "localhost" || host.parse().is_ok_and(|ip: IpAddr| ip.is_loopback())
}
