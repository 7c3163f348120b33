//! How many connections a listener takes, as it is set while the broker runs.

use std::collections::HashMap;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use config::connections::{ConnectionConfig, effective};
use metadata::MetadataImage;
use net::server::{ConnectionCounts, ConnectionRates};
use security::quota::{Kind, Limit, Whom};
use tokio::sync::watch;
use tokio::time::{Instant, timeout_at};
use tokio_util::sync::CancellationToken;
use tracing::warn;

use crate::state::BrokerState;

/// Between two attempts to find a host that has no address yet.
const LOOK_UP_EVERY: Duration = Duration::from_secs(60);

/// What holds now for the listener of that name, but for exceptions whose names have to be looked up.
pub(super) fn counts(state: &BrokerState, listener: &str) -> ConnectionCounts {
    let wanted = wanted(state, listener);
    let exceptions = wanted.config.overrides.iter();
    let known = exceptions.filter_map(|(host, count)| Some((host.parse().ok()?, *count)));
    with_exceptions(&wanted, known.collect())
}

/// Sends what holds whenever it changes, until `stop`.
///
/// # Cancel safety
/// Dropping the future ends it.
pub(crate) async fn follow(
    state: Arc<BrokerState>,
    listener: String,
    counts: watch::Sender<ConnectionCounts>,
    stop: CancellationToken,
) {
    let mut metadata_cache = state.core.metadata_cache.offsets();
    let mut known = None;
    // A name server that was away may be back.
    let mut again_at: Option<Instant> = None;
    let following = async {
        loop {
            let next = wanted(&state, &listener);
            let is_due = again_at.is_some_and(|at| at <= Instant::now());
            if is_due || known.as_ref() != Some(&next) {
                let (exceptions, are_all_known) = look_up(&next.config.overrides).await;
                counts.send_replace(with_exceptions(&next, exceptions));
                again_at = (!are_all_known).then(|| Instant::now() + LOOK_UP_EVERY);
                known = Some(next);
            }
            let changed = metadata_cache.changed();
            let is_over = match again_at {
                None => changed.await.is_err(),
                Some(at) => matches!(timeout_at(at, changed).await, Ok(Err(_))),
            };
            if is_over {
                return;
            }
        }
    };
    // A name server may take its time.
    stop.run_until_cancelled(following).await;
}

/// What configuration and quotas say.
#[derive(PartialEq)]
struct Wanted {
    config: ConnectionConfig,
    rates: ConnectionRates,
}

fn wanted(state: &BrokerState, listener: &str) -> Wanted {
    let image = state.core.metadata_cache.routing();
    let listeners = &state.core.config.listeners;
    let is_for_brokers = listeners.inter_broker_name == listener && listeners.broker.len() > 1;
    let config = state
        .core
        .with_broker_layers(&image, |layers| effective(layers, listener, is_for_brokers));
    let rates = rates(&image, config.max_per_second, state.quotas.saved_seconds());
    Wanted { config, rates }
}

fn rates(image: &MetadataImage, max_per_second: usize, saved_seconds: f64) -> ConnectionRates {
    // The default is the largest number that Kafka can say.
    let limit = u32::try_from(max_per_second)
        .ok()
        .filter(|max| *max < i32::MAX.cast_unsigned());
    let mut rates = ConnectionRates {
        all: limit.and_then(|max| Limit::new(f64::from(max))),
        saved_seconds,
        ..ConnectionRates::default()
    };
    for (clients, kind, limit) in image.quotas().iter() {
        match &clients.ip {
            Some(Whom::Default) if kind == Kind::Connections => rates.per_ip = Some(limit),
            Some(Whom::Named(address)) if kind == Kind::Connections => {
                let address = address.parse().map(|ip: IpAddr| ip.to_canonical());
                rates.per_ip_overrides.extend(address.map(|ip| (ip, limit)));
            }
            _ => {}
        }
    }
    rates
}

fn with_exceptions(wanted: &Wanted, exceptions: HashMap<IpAddr, usize>) -> ConnectionCounts {
    ConnectionCounts {
        max: wanted.config.max,
        max_per_ip: wanted.config.max_per_ip,
        max_per_ip_overrides: exceptions,
        rates: wanted.rates.clone(),
    }
}

/// What holds for which address, and whether every name was found.
async fn look_up(overrides: &[(String, usize)]) -> (HashMap<IpAddr, usize>, bool) {
    let (mut exceptions, mut are_all_known) = (HashMap::new(), true);
    for (host, count) in overrides {
        match tokio::net::lookup_host((host.as_str(), 0)).await {
            Ok(addresses) => {
                exceptions.extend(addresses.map(|it| (it.ip().to_canonical(), *count)));
            }
            Err(error) => {
                are_all_known = false;
                warn!(key = "max.connections.per.ip.overrides", host, %error, "unknown host");
            }
        }
    }
    (exceptions, are_all_known)
}
