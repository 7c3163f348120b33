//! The quorum of controllers. Each tells its own view. An offset is an entry of the metadata log.

use super::{MetricFamily, MetricType};

families! {
    STATE Gauge "kafka_server_raftmetrics_current_state" ["current_state"] "Always 1. The label contains this node's state in the quorum: leader, follower, candidate, unattached or observer.";
    LEADER Gauge "kafka_server_raftmetrics_current_leader" [] "Node ID of the quorum leader, or -1 if it is unknown.";
    EPOCH Gauge "kafka_server_raftmetrics_current_epoch" [] "Current quorum epoch (Raft term), which increases with every election.";
    VOTE Gauge "kafka_server_raftmetrics_current_vote" [] "ID of the node for which this node voted in the current epoch, or -1 if it has not voted.";
    HIGH_WATERMARK Gauge "kafka_server_raftmetrics_high_watermark" [] "High watermark of the metadata log: the offset after the last entry that is committed and applied on this node.";
    LOG_END Gauge "kafka_server_raftmetrics_log_end_offset" [] "Log end offset of this node's metadata log.";
    COMMIT_LATENCY Gauge "kafka_server_raftmetrics_commit_latency_avg" [] "Recent average time to commit a metadata change that this node proposed, in milliseconds.";
    APPEND_RATE Gauge "kafka_server_raftmetrics_append_records_rate" [] "Recent number of metadata log entries per second that this node has appended as the leader.";
    FETCH_RATE Gauge "kafka_server_raftmetrics_fetch_records_rate" [] "Recent number of metadata log entries per second that this node has received from the leader.";
    BYTES_IN Counter "kafka_server_raftchannelmetrics_incoming_byte_total" [] "Bytes of metadata log entries and acknowledgements received from other controllers.";
    BYTES_OUT Counter "kafka_server_raftchannelmetrics_outgoing_byte_total" [] "Bytes of metadata log entries and acknowledgements sent to other controllers.";
    REQUESTS Counter "kafka_server_raftchannelmetrics_request_total" [] "Number of requests to append entries that this node has sent.";
    RESPONSES Counter "kafka_server_raftchannelmetrics_response_total" [] "Number of responses that this node has received to its requests to append entries.";
    COMMIT_TIME Histogram "raudal_quorum_commit_duration_seconds" [] "Time taken to commit a metadata change that this node proposed.";
    VOTERS Gauge "raudal_quorum_voters" [] "Number of voters in the quorum. Only the leader exports it.";
    VOTERS_ALIVE Gauge "raudal_quorum_voters_alive" [] "Number of voters, including the leader, that have responded to the leader within the election timeout. Only the leader exports it.";
    MARGIN Gauge "raudal_quorum_margin" [] "Number of additional voters that can fail without the quorum losing its majority. Only the leader exports it.";
    VOTER_LAG Gauge "raudal_quorum_voter_lag_entries" ["voter"] "Number of metadata log entries by which the voter lags behind. Only the leader exports it.";
}
