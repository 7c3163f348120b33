//! Lets a client that only reads give up on the parts of a cluster that are down, and return the rest.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::{Instant, timeout};

use crate::client::ConnectionPurpose;
use crate::connection::BrokerConnection;
use crate::{Attempt, Client, Error, Result};

/// The wait for an outage is `default.api.timeout.ms` divided by this, which leaves time to read the rest.
const OUTAGE_WAIT_DIVISOR: u32 = 3;

/// The brokers to which a client cannot connect.
#[derive(Debug)]
pub(crate) struct BrokerOutages {
    /// How long a broker may be unreachable before calls give up on it, and how long it is then left alone.
    wait: Duration,
    brokers: Mutex<HashMap<i32, BrokerOutage>>,
}

#[derive(Debug)]
struct BrokerOutage {
    /// The start of the first attempt that failed.
    began: Instant,
    /// The end of the latest one.
    confirmed: Instant,
    error: Error,
}

impl BrokerOutages {
    fn record(&self, node_id: i32, started: Instant, error: &Error) {
        let mut brokers = self.brokers.lock();
        let outage = BrokerOutage {
            began: brokers.get(&node_id).map_or(started, |known| known.began),
            confirmed: Instant::now(),
            error: error.clone(),
        };
        brokers.insert(node_id, outage);
    }

    /// The error of a broker that has been unreachable for the whole wait, unless it is time to try it again.
    fn final_error(&self, node_id: i32) -> Option<Error> {
        let brokers = self.brokers.lock();
        let outage = brokers.get(&node_id)?;
        let is_final =
            outage.confirmed >= outage.began + self.wait && outage.confirmed.elapsed() < self.wait;
        is_final.then(|| outage.error.clone())
    }
}

impl Client {
    /// This client, for reading what is available during an outage.
    ///
    /// Calls are retried for a third of `default.api.timeout.ms`, though a response may still take all of it. A broker
    /// that is down or hangs costs that time once, and then fails later calls at once. Partitions and coordinators
    /// without a leader are not waited for. Calls about several items return an error for each item that is unavailable.
    #[must_use]
    pub fn with_partial_results(&self) -> Self {
        let mut client = self.clone();
        client.outages = Some(Arc::new(BrokerOutages {
            wait: self.config().api_timeout / OUTAGE_WAIT_DIVISOR,
            brokers: Mutex::default(),
        }));
        client
    }

    /// Whether the client was made by [`Client::with_partial_results`].
    pub(crate) const fn accepts_partial_results(&self) -> bool {
        self.outages.is_some()
    }

    /// How long a call is retried.
    pub(crate) fn retry_timeout(&self) -> Duration {
        let outages = self.outages.as_ref();
        outages.map_or(self.config().api_timeout, |outages| outages.wait)
    }

    /// Whether this is the error of a broker on which the client has given up.
    pub(crate) fn has_given_up(&self, error: &Error) -> bool {
        match (error, &self.outages) {
            (Error::BrokerUnreachable { node_id, .. }, Some(outages)) => {
                outages.final_error(*node_id).is_some() && !self.has_left(error)
            }
            _ => false,
        }
    }

    /// Whether this is the error of a broker that is no longer in the metadata, so that others may have taken over.
    pub(crate) fn has_left(&self, error: &Error) -> bool {
        matches!(error, Error::BrokerUnreachable { node_id, .. } if !self.cluster().brokers.contains_key(node_id))
    }

    /// As [`Client::broker`], with a connection for this purpose.
    pub(crate) async fn broker_on(
        &self,
        purpose: ConnectionPurpose,
        node_id: i32,
    ) -> Result<Arc<BrokerConnection>> {
        let Some(outages) = &self.outages else {
            return self.connect_to_broker(purpose, node_id).await;
        };
        if let Some(error) = outages.final_error(node_id)
            && !self.has_left(&error)
        {
            return Err(error);
        }
        let started = Instant::now();
        let connecting = Box::pin(self.connect_to_broker(purpose, node_id));
        let connected = timeout(outages.wait, connecting).await;
        let connected =
            connected.unwrap_or_else(|_elapsed| Err(self.no_response(node_id, started)));
        match &connected {
            Err(error @ Error::BrokerUnreachable { .. }) => outages.record(node_id, started, error),
            _ => drop(outages.brokers.lock().remove(&node_id)),
        }
        // The broker may have been fenced during the wait. A refresh itself connects for the purpose `Metadata`.
        if purpose != ConnectionPurpose::Metadata && outages.final_error(node_id).is_some() {
            drop(timeout(outages.wait / 4, Box::pin(self.refresh(&[], false))).await);
        }
        connected
    }

    fn no_response(&self, node_id: i32, started: Instant) -> Error {
        let cluster = self.cluster();
        let Some(broker) = cluster.brokers.get(&node_id) else {
            return Error::UnknownBroker { node_id };
        };
        Error::BrokerUnreachable {
            node_id,
            bootstrap: self.bootstrap_address(),
            attempt: Attempt {
                address: broker.address.clone(),
                reason: "no response".to_owned(),
                is_name_unknown: false,
                elapsed: started.elapsed(),
            },
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_broker_is_given_up_after_the_wait_and_tried_again_later() {
        let wait = Duration::from_secs(10);
        let outages = BrokerOutages {
            wait,
            brokers: Mutex::default(),
        };
        let fail = || outages.record(2, Instant::now(), &Error::Closed);
        fail();
        tokio::time::advance(wait).await;
        assert!(outages.final_error(2).is_none(), "it may have come back");
        fail();
        assert!(outages.final_error(2).is_some());
        assert!(outages.final_error(3).is_none());
        tokio::time::advance(wait).await;
        assert!(outages.final_error(2).is_none());
    }
}
