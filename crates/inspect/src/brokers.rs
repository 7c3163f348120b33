//! Summarizes the replicas, leaderships and drain state of brokers.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use client::admin::{ClusterDescription, Resource};
use client::metadata::{Broker, Cluster, Topic};
use client::{Address, Admin};
use serde::Deserialize;
use types::HostPort;

/// How long a broker may take to describe its configs. A hanging broker must not delay a command that works without it.
pub const DESCRIBE_TIMEOUT: Duration = Duration::from_secs(2);

/// The broker config that switches draining on. Apache Kafka has no such config.
pub const DRAIN_KEY: &str = "raudal.broker.drain";

/// Whether the broker drains; `None` if the cluster does not support draining or the broker does not answer.
pub async fn is_draining(admin: &Admin, id: i32) -> Option<bool> {
    let configs = admin
        .describe_configs(&Resource::broker(id), false)
        .await
        .ok()?;
    let entry = configs
        .into_iter()
        .find(|config| config.name == DRAIN_KEY)?;
    Some(entry.value.as_deref() == Some("true"))
}

/// Which live brokers drain. Brokers that do not answer are missing.
pub async fn draining(admin: &Admin, description: &ClusterDescription) -> BTreeMap<i32, bool> {
    let up = description
        .brokers
        .iter()
        .filter(|b| b.is_fenced != Some(true));
    let asked = up.map(|broker| async {
        let id = broker.broker.id;
        let drains = is_draining(admin, id);
        let drains = tokio::time::timeout(DESCRIBE_TIMEOUT, drains).await;
        Some((id, drains.ok()??))
    });
    let said = futures_util::future::join_all(asked).await;
    said.into_iter().flatten().collect()
}

/// `broker 2`, or `brokers 2, 3`.
pub fn named(ids: &BTreeSet<i32>) -> String {
    let noun = if ids.len() == 1 { "broker" } else { "brokers" };
    let ids: Vec<String> = ids.iter().map(ToString::to_string).collect();
    format!("{noun} {}", ids.join(", "))
}

/// How many partitions a broker leads.
pub fn leads(topics: &Cluster, id: i32) -> usize {
    let partitions = topics.topics.values().flat_map(|topic| &topic.partitions);
    partitions.filter(|it| it.leader == id).count()
}

/// How many replicas a broker has.
pub fn replicas(topics: &Cluster, id: i32) -> usize {
    let partitions = topics.topics.values().flat_map(|topic| &topic.partitions);
    partitions.filter(|it| it.replicas.contains(&id)).count()
}

/// The numbers of topics and partitions in a cluster.
#[derive(Debug)]
pub struct ClusterCounts {
    /// Topics other than internal ones.
    pub topics: usize,
    /// Internal topics.
    pub internal_topics: usize,
    /// Partitions of all topics, including internal ones.
    pub partitions: usize,
    /// Partitions without a leader.
    pub leaderless: usize,
    /// Partitions with a replica that is out of sync.
    pub under_replicated: usize,
}

impl ClusterCounts {
    /// Counts them.
    #[must_use]
    pub fn new(cluster: &Cluster) -> Self {
        let internal = cluster
            .topics
            .values()
            .filter(|topic| topic.is_internal)
            .count();
        let partitions = || {
            cluster
                .topics
                .values()
                .flat_map(|t: &Arc<Topic>| &t.partitions)
        };
        Self {
            topics: cluster.topics.len() - internal,
            internal_topics: internal,
            partitions: partitions().count(),
            leaderless: partitions().filter(|p| !p.has_leader()).count(),
            under_replicated: partitions()
                .filter(|p| p.isr.len() < p.replicas.len())
                .count(),
        }
    }
}

/// Facts that only the broker itself can report. A field is `None` if it was not reported.
#[derive(Clone, Debug, Default)]
pub struct BrokerSelfReport {
    /// Whether the broker is draining.
    pub is_draining: Option<bool>,
    /// The broker's software version.
    pub version: Option<String>,
    /// The URL of the broker's console.
    pub console_url: Option<String>,
}

#[derive(Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
struct Told {
    version: String,
    is_draining: Option<bool>,
    consoles: Vec<Console>,
}

#[derive(Debug, Deserialize)]
struct Console {
    scheme: String,
    /// `None`: every address of the machine.
    host: Option<String>,
    port: u16,
}

impl Console {
    /// Its address for a browser that reaches the broker at `host`; `None` if it answers only its own machine.
    fn url(&self, host: &str) -> Option<String> {
        let is_loopback = |host: &str| {
            let (host, port) = (host.to_owned(), self.port);
            HostPort { host, port }.is_loopback()
        };
        let is_local = self.host.as_deref().is_some_and(is_loopback);
        let is_web = matches!(&*self.scheme, "http" | "https");
        let address = Address::new(self.host.as_deref().unwrap_or(host), self.port);
        (is_web && (!is_local || is_loopback(host))).then(|| format!("{}://{address}", self.scheme))
    }
}

/// Asks a broker about itself.
pub async fn about(admin: &Admin, broker: &Broker) -> BrokerSelfReport {
    let told = admin.ask::<Told>(broker.id, "about", &()).await;
    told.map_or_else(
        |_untold| BrokerSelfReport::default(),
        |told| BrokerSelfReport {
            is_draining: told.is_draining,
            console_url: told
                .consoles
                .iter()
                .find_map(|it| it.url(&broker.address.host)),
            version: Some(told.version),
        },
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_console_is_named_only_if_it_is_reached_like_its_broker() {
        let url = |bound: Option<&str>, broker| {
            let (scheme, host) = ("http".to_owned(), bound.map(str::to_owned));
            Console {
                scheme,
                host,
                port: 1,
            }
            .url(broker)
        };
        assert_eq!(url(None, "fd00::2").as_deref(), Some("http://[fd00::2]:1"));
        assert_eq!(
            url(Some("127.0.0.1"), "localhost").as_deref(),
            Some("http://127.0.0.1:1")
        );
        assert_eq!(url(Some("127.0.0.1"), "kafka-2"), None);
    }
}
