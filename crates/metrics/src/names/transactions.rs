//! Transactions. Coordinators tell of ids, leaders of what is open in their partitions.

use super::{MetricFamily, MetricType};

families! {
    IDS Gauge "raudal_transactional_ids" ["state"] "Number of transactional IDs that this broker coordinates.";
    TIMED_OUT Counter "raudal_transactions_timed_out_total" [] "Number of transactions that this broker has aborted because they timed out.";
    OLDEST Gauge "raudal_transaction_oldest_open_seconds" [] "Age of the oldest open transaction in the partitions that this broker leads, or 0 if there is none.";
    LATE Gauge "kafka_server_replicamanager_partitionswithlatetransactionscount" [] "Number of partitions that this broker leads with a transaction that has been open for 5 minutes longer than transaction.max.timeout.ms.";
}
