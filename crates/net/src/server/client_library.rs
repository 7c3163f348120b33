//! Identifies a client's library by the software name and version of its `ApiVersions` request (KIP-511).

/// Major, minor and patch. Every connection stores one, so it is small.
pub type LibraryVersion = [u8; 3];

/// The libraries that the broker tells apart. A version that cannot be parsed is 0.0.0.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum ClientLibrary {
    /// Kafka's Java client, with the version of Apache Kafka.
    Java(LibraryVersion),
    /// librdkafka or a wrapper of it, with the version of librdkafka.
    Librdkafka(LibraryVersion),
    /// franz-go.
    FranzGo(LibraryVersion),
    /// The crate `client`.
    Raudal,
    /// Any other library, or a client that has not named its software.
    #[default]
    Unknown,
}

impl ClientLibrary {
    pub(super) fn identify(name: &str, version: &str) -> Self {
        // As in `2.3.0-rdkafka-2.3.0` and `1.0.0-librdkafka-2.6.1`.
        if let Some((_wrapper, version)) = version.rsplit_once("rdkafka-") {
            return Self::Librdkafka(parse_version(version));
        }
        match name {
            "apache-kafka-java" => Self::Java(apache_kafka_version(version)),
            "librdkafka" | "confluent-kafka-go" | "confluent-kafka-dotnet" => {
                Self::Librdkafka(parse_version(version))
            }
            "kgo" => Self::FranzGo(parse_version(version)),
            "raudal-client" => Self::Raudal,
            // The version may be the wrapper's own.
            _ if name.contains("rdkafka") => Self::Librdkafka([0; 3]),
            _ => Self::Unknown,
        }
    }
}

/// Confluent Platform 7.x.y contains Kafka 3.x.0 or later, and 8.x.y contains 4.x.0 or later.
fn apache_kafka_version(version: &str) -> LibraryVersion {
    let [major, minor, patch] = parse_version(version);
    if version.contains("-ccs") || version.contains("-ce") {
        [major.saturating_sub(4), minor, 0]
    } else {
        [major, minor, patch]
    }
}

/// Ignores a leading `v`, and whatever follows the third number.
fn parse_version(version: &str) -> LibraryVersion {
    let mut numbers = version.trim_start_matches('v').split(['.', '-']);
    let mut next = || numbers.next()?.parse().ok();
    match (next(), next(), next()) {
        (Some(major), Some(minor), Some(patch)) => [major, minor, patch],
        _ => [0; 3],
    }
}

#[cfg(test)]
mod tests {
    use super::ClientLibrary::{FranzGo, Java, Librdkafka, Unknown};
    use super::*;

    #[test]
    fn a_wrapper_or_a_distribution_has_the_version_of_its_library() {
        for (name, version, expected) in [
            ("apache-kafka-java", "4.4.0", Java([4, 4, 0])),
            ("apache-kafka-java", "3.4.1.7.1.9.0-387", Java([3, 4, 1])),
            ("apache-kafka-java", "7.2.9-ccs", Java([3, 2, 0])),
            ("apache-kafka-java", "8.0.0-ce", Java([4, 0, 0])),
            ("apache-kafka-java", "unknown", Java([0, 0, 0])),
            ("librdkafka", "2.16.1-RC2", Librdkafka([2, 16, 1])),
            ("confluent-kafka-go", "2.8.0", Librdkafka([2, 8, 0])),
            (
                "confluent-kafka-python",
                "2.8.2-rdkafka-2.0.2",
                Librdkafka([2, 0, 2]),
            ),
            (
                "confluent-kafka-javascript",
                "1.0.0-librdkafka-2.6.1",
                Librdkafka([2, 6, 1]),
            ),
            ("zigrdkafka", "9.0.0", Librdkafka([0, 0, 0])),
            ("kgo", "v1.22.5", FranzGo([1, 22, 5])),
            ("kgo", "v99999999999.0.0", FranzGo([0, 0, 0])),
            ("sarama", "v1.62.0", Unknown),
        ] {
            assert_eq!(
                ClientLibrary::identify(name, version),
                expected,
                "{name} {version}"
            );
        }
    }
}
