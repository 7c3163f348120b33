//! What clients have pushed to this broker (KIP-714), while a subscription asks for it.

use super::{MetricFamily, MetricType};

families! {
    VALUE Gauge "raudal_client_value" ["metric", "user", "client_id", "client_instance_id", "software", "consumergroup", "topic", "attributes"] "Last value of a gauge that a client has pushed. The metric label contains its name.";
    TOTAL Counter "raudal_client_total" ["metric", "user", "client_id", "client_instance_id", "software", "consumergroup", "topic", "attributes"] "Last value of a counter that a client has pushed. The metric label contains its name.";
    INSTANCES Gauge "kafka_server_client_metrics_instance_count" [] "Number of client instances that have recently requested subscriptions or pushed metrics.";
    PUSHES Counter "raudal_telemetry_pushes_total" [] "Number of telemetry pushes from clients that were read.";
    REFUSED Counter "raudal_telemetry_refused_total" [] "Number of telemetry subscription requests and pushes that were rejected.";
    DROPPED Counter "raudal_telemetry_dropped_total" [] "Number of pushed values that were dropped because they exceeded a limit or were neither a gauge nor a counter.";
}
