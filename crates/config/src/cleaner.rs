//! The settings for compacting a node's logs.

use std::time::Duration;

use crate::layers::ConfigLayers;
use crate::value::ConfigValue;

/// The settings of the log cleaner. They may change while the node runs.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct CleanerConfig {
    /// `log.cleaner.enable`: whether logs are compacted at all.
    pub enable: bool,
    /// `log.cleaner.threads`.
    pub threads: usize,
    /// `log.cleaner.backoff.ms`: the pause after finding nothing to compact.
    pub backoff: Duration,
    /// `log.cleaner.dedupe.buffer.size`, for all threads together.
    pub dedupe_buffer_bytes: u64,
    /// `log.cleaner.io.buffer.load.factor`: how full the dedupe buffer may get, from 0 to 1.
    pub dedupe_buffer_load_factor: f64,
    /// `log.cleaner.io.buffer.size`, for all threads together.
    pub io_buffer_bytes: usize,
    /// `log.cleaner.io.max.bytes.per.second`: bytes read and written, by all threads together.
    pub io_bytes_per_second_max: f64,
}

/// The keys that this module reads.
#[cfg(test)]
pub(crate) const KEYS: &[&str] = &[
    "log.cleaner.backoff.ms",
    "log.cleaner.dedupe.buffer.size",
    "log.cleaner.enable",
    "log.cleaner.io.buffer.load.factor",
    "log.cleaner.io.buffer.size",
    "log.cleaner.io.max.bytes.per.second",
    "log.cleaner.threads",
];

/// The effective settings. `default_dedupe_bytes` applies if no layer sets `log.cleaner.dedupe.buffer.size`.
#[must_use]
pub fn effective(layers: &ConfigLayers<'_>, default_dedupe_bytes: usize) -> CleanerConfig {
    const DEDUPE_BYTES: &str = "log.cleaner.dedupe.buffer.size";
    let is_dedupe_set = [layers.broker, layers.cluster, layers.file]
        .into_iter()
        .flatten()
        .any(|layer| layer(DEDUPE_BYTES).is_some());
    let read = Reader { layers };
    let unsigned = |name| u64::try_from(read.whole(name)).unwrap_or(0);
    let size = |name| usize::try_from(read.whole(name)).unwrap_or(0);
    CleanerConfig {
        enable: matches!(
            layers.broker_value("log.cleaner.enable"),
            Some(ConfigValue::Boolean(true))
        ),
        threads: size("log.cleaner.threads"),
        backoff: Duration::from_millis(unsigned("log.cleaner.backoff.ms")),
        dedupe_buffer_bytes: if is_dedupe_set {
            unsigned(DEDUPE_BYTES)
        } else {
            default_dedupe_bytes as u64
        },
        dedupe_buffer_load_factor: read.fraction("log.cleaner.io.buffer.load.factor"),
        io_buffer_bytes: size("log.cleaner.io.buffer.size"),
        io_bytes_per_second_max: read.fraction("log.cleaner.io.max.bytes.per.second"),
    }
}

struct Reader<'a, 'b> {
    layers: &'a ConfigLayers<'b>,
}

impl Reader<'_, '_> {
    fn whole(&self, name: &str) -> i64 {
        match self.layers.broker_value(name) {
            Some(ConfigValue::Whole(n)) => n,
            _ => 0,
        }
    }

    fn fraction(&self, name: &str) -> f64 {
        match self.layers.broker_value(name) {
            Some(ConfigValue::Fraction(x)) => x,
            _ => 0.0,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn defaults_are_kafkas_except_for_the_dedupe_buffer() {
        let config = effective(&ConfigLayers::default(), 32 << 20);
        let expected = CleanerConfig {
            enable: true,
            threads: 1,
            backoff: Duration::from_secs(15),
            dedupe_buffer_bytes: 32 << 20,
            dedupe_buffer_load_factor: 0.9,
            io_buffer_bytes: 512 << 10,
            io_bytes_per_second_max: f64::MAX,
        };
        assert_eq!(config, expected);
    }

    #[test]
    fn the_nearest_layer_with_a_valid_value_applies() {
        let broker = |name: &str| (name == "log.cleaner.threads").then_some("many");
        let cluster = |name: &str| match name {
            "log.cleaner.threads" => Some("3"),
            "log.cleaner.dedupe.buffer.size" => Some("134217728"),
            "log.cleaner.io.max.bytes.per.second" => Some("1e6"),
            _ => None,
        };
        let file = |name: &str| match name {
            "log.cleaner.threads" => Some("5"),
            "log.cleaner.enable" => Some("false"),
            _ => None,
        };
        let config = effective(
            &ConfigLayers {
                resource: None,
                broker: Some(&broker),
                cluster: Some(&cluster),
                file: Some(&file),
            },
            32 << 20,
        );
        assert_eq!(config.dedupe_buffer_bytes, 128 << 20);
        assert!(!config.enable && config.threads == 3);
        assert!((config.io_bytes_per_second_max - 1e6).abs() < 1.0);
    }
}
