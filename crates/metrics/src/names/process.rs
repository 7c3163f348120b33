//! The process, as Prometheus' own libraries name it.

use super::{MetricFamily, MetricType};

families! {
    CPU Counter "process_cpu_seconds_total" [] "CPU time that the process has used, in seconds.";
    OPEN_FILES Gauge "process_open_fds" [] "Number of open file descriptors, including sockets.";
    FILES_MAX Gauge "process_max_fds" [] "Maximum number of open file descriptors.";
    VIRTUAL_MEMORY Gauge "process_virtual_memory_bytes" [] "Virtual memory size of the process, in bytes.";
    MEMORY Gauge "process_resident_memory_bytes" [] "Resident memory size of the process, in bytes.";
    STARTED Gauge "process_start_time_seconds" [] "Start time of the process, in seconds since the Unix epoch.";
    THREADS Gauge "process_threads" [] "Number of threads in the process.";
    DISK_READ Counter "kafka_server_kafkaserver_linux_disk_read_bytes" [] "Bytes read from disk on behalf of the process.";
    DISK_WRITTEN Counter "kafka_server_kafkaserver_linux_disk_write_bytes" [] "Bytes written to disk on behalf of the process.";
    TIME Gauge "raudal_time_seconds" [] "Current time on the node's clock, in seconds since the Unix epoch.";
    BUILD Gauge "raudal_build_info" ["version"] "Always 1. The version label contains the version of Raudal.";
}
