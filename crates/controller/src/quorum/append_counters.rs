//! What this node has exchanged with other voters, for metrics.

use metrics::Counter;

/// Requests to append entries, in both directions. Shared; counters, no lock.
#[derive(Debug, Default)]
pub(crate) struct AppendCounters {
    pub(crate) requests_sent: Counter,
    pub(crate) responses_received: Counter,
    pub(crate) bytes_sent: Counter,
    pub(crate) bytes_received: Counter,
    pub(crate) entries_received: Counter,
}
