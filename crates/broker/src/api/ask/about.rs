//! The subject `about`: what the console and `kcli` show of a broker beside the metadata.

use config::server::{ListenerConfig, QuorumVoters, ServerConfig};
use rpc::transport::host_and_port;
use security::acl::{CLUSTER, Operation, ResourceKind};
use serde_json::{Value, json};

use super::{Asking, share_blocked};
use crate::metadata_cache::configs::is_cleanup_suspended;
use crate::peers::address_of;

/// Every client may know where else it can open the console: it needs that when a broker dies.
pub(super) fn answer(asking: &Asking) -> Value {
    let state = &asking.state;
    let may_know = asking
        .with_guard(|it| it.authorize(Operation::DescribeConfigs, ResourceKind::Cluster, CLUSTER));
    let may_describe = asking
        .with_guard(|guard| guard.authorize(Operation::Describe, ResourceKind::Cluster, CLUSTER));
    json!({
        "nodeId": state.core.node_id().0,
        "version": env!("CARGO_PKG_VERSION"),
        "isDraining": may_know.then(|| state.core.image().is_draining(state.core.node_id())),
        "consoles": consoles(&state.core.config),
        "condition": may_describe.then(|| condition(asking)),
        "groupsClaims": may_describe.then(|| state.core.config.groups_claims()),
    })
}

/// The input of health checks. It needs the same permission as `DescribeLogDirs`.
fn condition(asking: &Asking) -> Value {
    let state = &asking.state;
    let image = state.core.image();
    let demoted: Vec<_> = image
        .demoted()
        .map(|(broker, cause)| json!({ "broker": broker.0, "reason": cause.to_string() }))
        .collect();
    let in_maintenance = image.brokers().filter_map(|broker| {
        Some(json!({ "broker": broker.id.0, "untilMs": image.maintenance_end_ms(broker.id)? }))
    });
    let in_maintenance: Vec<_> = in_maintenance.collect();
    let fenced = image.brokers().filter(|broker| broker.fenced);
    let fenced: Vec<_> = fenced.map(|broker| broker.id.0).collect();
    let full = state.core.log_dirs.full_directories().into_iter();
    let full: Vec<_> = full.map(|path| path.display().to_string()).collect();
    let stalling: Vec<_> = state.stalling_peers.lock().iter().map(|id| id.0).collect();
    let sync_lag = state.core.log_dirs.sync_lag();
    let own = image.broker(state.core.node_id());
    let address =
        own.and_then(|own| address_of(own, &state.core.config.listeners.inter_broker_name));
    json!({
        "interBrokerAddress": address.as_deref().map(host_and_port),
        "stallingPeers": stalling,
        "diskLatencySeconds": state.disk_latency().unwrap_or_default().as_secs_f64(),
        "syncLagSeconds": sync_lag.is_behind.then_some(sync_lag.duration.as_secs_f64()),
        "wallMs": state.core.clock.wall_ms(),
        "isClockUnconfirmed": state.core.cluster_clock.is_overdue(),
        "isDiskFull": state.disk_space.is_full(),
        "fullLogDirs": full,
        "metadataOffset": image.offset(),
        "demotedBrokers": demoted,
        "inMaintenance": in_maintenance,
        "fenced": fenced,
        "blockedShareGroups": share_blocked::answer(asking),
        "tlsWarnings": net::tls::file_warnings(state.core.clock.wall_ms()),
        "producerIds": producer_ids(asking),
        "strayLogs": stray_logs(asking),
        "isCleanupSuspended": state.core.with_broker_layers(&image, is_cleanup_suspended),
        "quorumConfig": quorum_config(&state.core.config.quorum),
    })
}

/// The values of `controller.quorum.voters` and `controller.quorum.bootstrap.servers`.
fn quorum_config(quorum: &QuorumVoters) -> Value {
    let (mut voters, mut servers) = (Vec::new(), Vec::new());
    match quorum {
        QuorumVoters::Embedded => {}
        QuorumVoters::Voters(all) => {
            voters.extend(
                all.iter()
                    .map(|voter| format!("{}@{}", voter.node_id, voter.endpoint)),
            );
        }
        QuorumVoters::Bootstrap(all) => servers.extend(all.iter().map(ToString::to_string)),
    }
    json!({ "voters": voters.join(","), "bootstrapServers": servers.join(",") })
}

fn producer_ids(asking: &Asking) -> Value {
    let limit = asking.state.core.log_dirs.producer_limit();
    let top = asking
        .state
        .producer_clients
        .top()
        .map(|(client, percent)| {
            json!({
                "clientId": client.client_id,
                "principal": client.principal,
                "host": client.host.to_string(),
                "percent": percent,
            })
        });
    json!({ "count": limit.count(), "max": limit.count_max(), "topClient": top })
}

fn stray_logs(asking: &Asking) -> Value {
    const NAMED_TOPICS_MAX: usize = 20;
    let report = asking.state.replication.strays.report();
    let kept = report.kept.iter().map(|kept| {
        json!({
            "path": kept.path.display().to_string(),
            "bytes": kept.size_bytes,
            "reason": kept.reason.to_string(),
        })
    });
    let unknown = report.unknown_topics.iter().take(NAMED_TOPICS_MAX);
    json!({
        "count": report.count,
        "bytes": report.size_bytes,
        "keptCount": report.kept_count,
        "largestKept": kept.collect::<Vec<_>>(),
        "unknownTopicCount": report.unknown_topics.len(),
        "unknownTopics": unknown.map(|name| &**name).collect::<Vec<_>>(),
    })
}

/// Without `http.listeners` the port may be that of another node on the machine.
fn consoles(config: &ServerConfig) -> Vec<Value> {
    let listeners = config.http.listeners.iter();
    let known = listeners.filter(|it| config.http.is_set && it.bind.port != 0);
    let console = |ListenerConfig { name, bind, .. }: &ListenerConfig| {
        json!({
            "scheme": name.to_lowercase(),
            "host": (!bind.is_wildcard()).then_some(&bind.host),
            "port": bind.port,
        })
    };
    known.map(console).collect()
}
