//! Requests of clients, their connections, and the threads that serve them.

use super::{Family, Kind};

families! {
    COUNT Counter "kafka_network_requestmetrics_requests_total" ["request", "version"] "Requests that have arrived.";
    ERRORS Counter "kafka_network_requestmetrics_errors_total" ["request", "error"] "Responses by their first error code, NONE if they have none.";
    TOTAL_TIME Gauge "kafka_network_requestmetrics_totaltimems" ["request", "quantile"] "Milliseconds from a request to its response, lately.";
    TOTAL_TIME_COUNT Counter "kafka_network_requestmetrics_totaltimems_count" ["request"] "Requests that were completed.";
    DURATION Histogram "raudal_request_duration_seconds" ["api"] "Time from a request to its response; for Fetch without its wait for records.";
    THROTTLED Counter "raudal_throttled_requests_total" ["api"] "Responses that told a client to pause for a quota.";
    THROTTLE_TIME Counter "raudal_throttle_seconds_total" ["api"] "Time that clients were told to pause for quotas.";
    DENIED Counter "raudal_authorization_denied_total" [] "Operations that access control lists have denied.";
    HANDLER_IDLE Gauge "kafka_server_kafkarequesthandlerpool_requesthandleravgidle_percent" [] "Share of time, from 0 to 1, in which the threads that serve clients were idle, lately.";
    NETWORK_IDLE Gauge "kafka_network_socketserver_networkprocessoravgidle_percent" [] "The same share: the same threads read the sockets.";
    CONNECTIONS Gauge "kafka_server_socket_server_metrics_connection_count" ["listener"] "Open connections of clients.";
    CONNECTIONS_OPENED Counter "kafka_server_socket_server_metrics_connection_creation_total" ["listener"] "Connections that were accepted.";
    LOGINS Counter "kafka_server_socket_server_metrics_successful_authentication_total" ["listener"] "Logins with SASL that have succeeded.";
    FAILED_LOGINS Counter "kafka_server_socket_server_metrics_failed_authentication_total" ["listener"] "Logins with SASL and TLS handshakes that have failed.";
    CERTIFICATE_EXPIRY Gauge "raudal_certificate_expiry_timestamp_seconds" ["listener"] "When the listener's certificate expires, in seconds since 1970.";
    FETCH_SESSIONS Gauge "kafka_server_fetchsessioncache_numincrementalfetchsessions" [] "Fetch sessions that the broker keeps.";
    BUDGET_USED Gauge "raudal_memory_budget_used_bytes" ["budget", "listener"] "Memory in use for requests (by listener), responses, or replication.";
    FETCHES_CUT_SHORT Counter "raudal_fetches_cut_short_total" [] "Fetches that got fewer records than there were, because responses that other clients had not read used up the budget.";
    BUDGET_LIMIT Gauge "raudal_memory_budget_limit_bytes" ["budget", "listener"] "Memory that may be used for requests (by listener), responses, or replication.";
}
