//! The client connections of all brokers, with their rates between two samples.

use std::collections::HashMap;
use std::time::Duration;

use client::Admin;
use client::admin::AskError;
use net::server::{ConnectionListing, ConnectionStatistics};
use serde::Serialize;
use utoipa::ToSchema;

use crate::timeline::{UnheardBroker, ask_all};

/// The open client connections of the brokers that responded.
#[derive(Debug)]
pub struct ClusterConnections {
    /// Sorted by bytes per second in both directions, busiest first.
    pub connections: Vec<MeasuredConnection>,
    /// The number of open connections. It exceeds the length of `connections` if a broker truncated its listing.
    pub total: usize,
    /// The brokers whose connections are missing.
    pub unheard: Vec<UnheardBroker>,
}

/// An open client connection. A truncated name ends with `…`. The rates are null if the first sample lacks the connection.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct MeasuredConnection {
    /// The broker's ID.
    pub broker: i32,
    /// Unique within the broker's process.
    pub id: u64,
    /// The name of the listener.
    pub listener: String,
    /// The client's IP address and port.
    pub address: String,
    /// When the broker accepted the connection.
    pub opened_at: i64,
    /// Null before the first request.
    #[schema(required)]
    pub principal: Option<String>,
    /// The client ID of the latest request.
    #[schema(required)]
    pub client_id: Option<String>,
    /// The name of the client's software, if the client sent it.
    #[schema(required)]
    pub software_name: Option<String>,
    /// The version of the client's software, if the client sent it.
    #[schema(required)]
    pub software_version: Option<String>,
    /// The number of requests since the connection was opened.
    pub requests: u64,
    /// The bytes that the broker has received since then.
    pub bytes_in: u64,
    /// The bytes that the broker has sent since then.
    pub bytes_out: u64,
    /// The rate of requests.
    #[schema(required)]
    pub requests_per_second: Option<f64>,
    /// The rate at which the broker receives bytes.
    #[schema(required)]
    pub bytes_in_per_second: Option<u64>,
    /// The rate at which the broker sends bytes.
    #[schema(required)]
    pub bytes_out_per_second: Option<u64>,
}

impl ClusterConnections {
    /// Lists the connections of every broker twice, `interval` apart.
    ///
    /// # Errors
    /// No broker returned a listing, for example because the user lacks Describe on the cluster.
    ///
    /// # Cancel safety
    /// Cancel-safe.
    pub async fn measure(admin: &Admin, interval: Duration) -> Result<Self, AskError> {
        let subject = ConnectionListing::SUBJECT;
        let (first, _) = ask_all::<ConnectionListing>(admin, subject, &()).await?;
        tokio::time::sleep(interval).await;
        let (second, unheard) = ask_all::<ConnectionListing>(admin, subject, &()).await?;
        Ok(Self {
            total: second.iter().map(|listing| listing.total).sum(),
            connections: with_rates(&first, second),
            unheard,
        })
    }
}

/// The connections of the second samples, busiest first.
fn with_rates(
    first: &[ConnectionListing],
    second: Vec<ConnectionListing>,
) -> Vec<MeasuredConnection> {
    let zero = ConnectionStatistics::default();
    let mut all = Vec::new();
    for later in second {
        let earlier = first.iter().find(|sample| sample.node_id == later.node_id);
        // The opening time is part of the key, because a restarted broker reuses IDs.
        let known: HashMap<_, _> = earlier
            .into_iter()
            .flat_map(|sample| &sample.connections)
            .map(|connection| ((connection.id, connection.opened_at), connection))
            .collect();
        for connection in later.connections {
            let baseline = earlier.and_then(|sample| {
                let elapsed_ms = u64::try_from(later.at.saturating_sub(sample.at)).ok()?;
                let before = known.get(&(connection.id, connection.opened_at)).copied();
                let is_new = connection.opened_at >= sample.at;
                Some((before.or(is_new.then_some(&zero))?, elapsed_ms))
            });
            all.push(MeasuredConnection::new(later.node_id, connection, baseline));
        }
    }
    all.sort_by(|a, b| {
        let requests =
            |connection: &MeasuredConnection| connection.requests_per_second.unwrap_or(0.0);
        let by_bytes = b.bytes_per_second().cmp(&a.bytes_per_second());
        by_bytes.then(requests(b).total_cmp(&requests(a)))
    });
    all
}

impl MeasuredConnection {
    /// `baseline` has the connection's earlier counters, and the milliseconds since they were read.
    fn new(
        broker: i32,
        now: ConnectionStatistics,
        baseline: Option<(&ConnectionStatistics, u64)>,
    ) -> Self {
        let rate = |counter: fn(&ConnectionStatistics) -> u64| {
            let (before, elapsed_ms) = baseline?;
            let growth = counter(&now).saturating_sub(counter(before));
            growth.saturating_mul(1000).checked_div(elapsed_ms)
        };
        let request_hundredths = rate(|counters| counters.requests.saturating_mul(100));
        let bytes_in_per_second = rate(|counters| counters.bytes_in);
        let bytes_out_per_second = rate(|counters| counters.bytes_out);
        Self {
            broker,
            id: now.id,
            listener: now.listener,
            address: now.address,
            opened_at: now.opened_at,
            principal: now.principal,
            client_id: now.client_id,
            software_name: now.software_name,
            software_version: now.software_version,
            requests: now.requests,
            bytes_in: now.bytes_in,
            bytes_out: now.bytes_out,
            requests_per_second: request_hundredths.map(|hundredths| hundredths as f64 / 100.0),
            bytes_in_per_second,
            bytes_out_per_second,
        }
    }

    fn bytes_per_second(&self) -> Option<u64> {
        let received = self.bytes_in_per_second?;
        Some(received.saturating_add(self.bytes_out_per_second?))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A listing of connections that are given by ID, opening time and received bytes.
    fn listing(node_id: i32, at: i64, connections: &[(u64, i64, u64)]) -> ConnectionListing {
        let statistics = |&(id, opened_at, bytes_in): &(u64, i64, u64)| ConnectionStatistics {
            id,
            opened_at,
            bytes_in,
            ..ConnectionStatistics::default()
        };
        ConnectionListing {
            node_id,
            at,
            total: connections.len(),
            connections: connections.iter().map(statistics).collect(),
        }
    }

    #[test]
    fn rates_need_an_earlier_sample_or_a_new_connection_and_the_busiest_comes_first() {
        let first = [listing(1, 1000, &[(1, 0, 9000), (2, 0, 500), (4, 0, 1)])];
        let second = vec![
            // ID 2 was reused after a restart, 3 was beyond the first listing's limit, and 4 was closed.
            listing(1, 3000, &[(1, 0, 9200), (2, 2000, 600), (3, 0, 7000)]),
            // Broker 2 did not respond the first time.
            listing(2, 3000, &[(1, 0, 9900)]),
        ];
        let rates: Vec<_> = with_rates(&first, second)
            .iter()
            .map(|row| (row.broker, row.id, row.bytes_in_per_second))
            .collect();
        let expected = [
            (1, 2, Some(300)),
            (1, 1, Some(100)),
            (1, 3, None),
            (2, 1, None),
        ];
        assert_eq!(rates, expected);
    }
}
