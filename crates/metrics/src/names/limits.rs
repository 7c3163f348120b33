//! What has no series, because their number is limited.

use super::{MetricFamily, MetricType};

families! {
    LEFT_OUT Gauge "raudal_metrics_left_out" ["limit"] "Number of topics, partitions, groups or offsets whose series are omitted because of the configuration key in the limit label.";
}
