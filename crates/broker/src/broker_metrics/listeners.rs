//! Metrics of connections, authentications and memory budgets.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use metrics::names::requests as names;
use metrics::{LabelValue, MetricFamily, MetricsPage};
use net::server::{ConnectionTable, ListenerCounters};
use parking_lot::Mutex;

/// The counters of the listeners that are served, by name. Locked to add or read one.
#[derive(Debug, Default)]
pub(crate) struct ListenerMetricsMap(Mutex<Vec<(String, Arc<ListenerCounters>)>>);

type Field = fn(&ListenerCounters) -> &AtomicU64;

const FAMILIES: [(&MetricFamily, Field); 4] = [
    (&names::CONNECTIONS, |it| &it.open),
    (&names::CONNECTIONS_OPENED, |it| &it.accepted),
    (&names::LOGINS, |it| &it.logins),
    (&names::FAILED_LOGINS, |it| &it.failed_logins),
];

impl ListenerMetricsMap {
    pub(crate) fn add(&self, name: &str, counters: Arc<ListenerCounters>) {
        self.0.lock().push((name.to_owned(), counters));
    }

    pub(crate) fn connection_count(&self) -> u64 {
        let all = self.0.lock();
        let counts = all.iter().map(|(_, it)| it.open.load(Ordering::Relaxed));
        counts.sum()
    }

    /// The open connections of each listener, with its name.
    pub(crate) fn connection_tables(&self) -> Vec<(String, Arc<ConnectionTable>)> {
        let all = self.0.lock();
        all.iter()
            .map(|(name, counters)| (name.clone(), Arc::clone(&counters.connections)))
            .collect()
    }

    /// Writes the listeners, and the `other` budgets of memory with their used bytes and their limits.
    pub(crate) fn write(&self, page: &mut MetricsPage<'_>, other: &[(&str, (usize, usize))]) {
        let listeners = self.0.lock().clone();
        for (family, field) in FAMILIES {
            let mut samples = page.family(family);
            for (name, counters) in &listeners {
                let count = field(counters).load(Ordering::Relaxed);
                samples.add(&[name.as_str().into()], count);
            }
        }
        let other = other
            .iter()
            .map(|(name, bytes)| (vec![LabelValue::Text(name)], *bytes));
        let mut budgets: Vec<_> = other.collect();
        for (name, counters) in &listeners {
            let labels = vec!["requests".into(), name.as_str().into()];
            budgets.push((labels, counters.request_bytes()));
        }
        let mut samples = page.family(&names::BUDGET_USED);
        for (labels, (used_bytes, _)) in &budgets {
            samples.add(labels, *used_bytes);
        }
        let mut samples = page.family(&names::BUDGET_LIMIT);
        for (labels, (_, limit_bytes)) in &budgets {
            samples.add(labels, *limit_bytes);
        }
    }
}
