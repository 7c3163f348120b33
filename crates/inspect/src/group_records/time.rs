//! Timestamps in records.

use serde_json::Value;

use crate::time_spec;

/// A timestamp as text; null if it is negative.
pub(super) fn time(timestamp_ms: i64) -> Value {
    match timestamp_ms {
        ..0 => Value::Null,
        ms => Value::from(time_spec::display(ms)),
    }
}
