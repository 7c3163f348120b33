//! Transactions. Coordinators tell of ids, leaders of what is open in their partitions.

use super::{Family, Kind};

families! {
    IDS Gauge "raudal_transactional_ids" ["state"] "Transactional ids that this broker coordinates.";
    TIMED_OUT Counter "raudal_transactions_timed_out_total" [] "Transactions that this broker has aborted because they passed their timeout.";
    OLDEST Gauge "raudal_transaction_oldest_open_seconds" [] "Age of the oldest open transaction in the partitions led here; 0 if there is none.";
    LATE Gauge "kafka_server_replicamanager_partitionswithlatetransactionscount" [] "Partitions led here with a transaction that is open 5 minutes longer than transaction.max.timeout.ms.";
}
