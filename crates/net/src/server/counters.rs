//! The metrics of a listener.

use std::sync::Arc;
use std::sync::atomic::AtomicU64;

use super::ConnectionTable;
use crate::budget::ListenerBudgets;

/// The counters of one listener. Their ordering is relaxed, because they synchronize nothing else.
#[derive(Debug)]
pub struct ListenerCounters {
    /// Open connections, including idle ones.
    pub open: AtomicU64,
    /// Parked connections, which are idle and have no task.
    pub resting: AtomicU64,
    /// Connections accepted since the start.
    pub accepted: AtomicU64,
    /// Connections closed because a limit was reached.
    pub refused: AtomicU64,
    /// Connections whose task panicked.
    pub panicked: AtomicU64,
    /// Successful SASL authentications.
    pub logins: AtomicU64,
    /// Failed SASL authentications and TLS handshakes.
    pub failed_logins: AtomicU64,
    /// The identity and the traffic of each open connection.
    pub connections: Arc<ConnectionTable>,
    budgets: ListenerBudgets,
}

impl ListenerCounters {
    pub(super) fn new(budgets: ListenerBudgets) -> Self {
        Self {
            open: AtomicU64::new(0),
            resting: AtomicU64::new(0),
            accepted: AtomicU64::new(0),
            refused: AtomicU64::new(0),
            panicked: AtomicU64::new(0),
            logins: AtomicU64::new(0),
            failed_logins: AtomicU64::new(0),
            connections: Arc::default(),
            budgets,
        }
    }

    /// The bytes of requests that are in memory, and their limit.
    #[must_use]
    pub fn request_bytes(&self) -> (usize, usize) {
        self.budgets.0.iter().fold((0, 0), |(used, limit), budget| {
            (used + budget.used_bytes(), limit + budget.limit_bytes())
        })
    }
}
