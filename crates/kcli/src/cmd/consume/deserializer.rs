//! Kafka's own deserializers, by the names that its console consumer takes.

use std::borrow::Cow;

/// What the bytes of a key, a value or a header are.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(super) enum ConsoleDeserializer {
    /// Text, or bytes that are printed as they are.
    #[default]
    Bytes,
    Short,
    Integer,
    Long,
    Float,
    Double,
    Boolean,
}

impl ConsoleDeserializer {
    /// Parses the name of a class, with or without its package.
    ///
    /// # Errors
    /// A sentence with the names that are known.
    pub(super) fn parse(name: &str) -> Result<Self, String> {
        let class = name.trim().rsplit('.').next().unwrap_or_default();
        Ok(match class {
            "StringDeserializer"
            | "UUIDDeserializer"
            | "BytesDeserializer"
            | "ByteArrayDeserializer"
            | "ByteBufferDeserializer" => Self::Bytes,
            "ShortDeserializer" => Self::Short,
            "IntegerDeserializer" => Self::Integer,
            "LongDeserializer" => Self::Long,
            "FloatDeserializer" => Self::Float,
            "DoubleDeserializer" => Self::Double,
            "BooleanDeserializer" => Self::Boolean,
            _ => {
                return Err(format!(
                    "{name}: kcli cannot run Java classes; available: String-, ByteArray-, \
                     Short-, Integer-, Long-, Float-, Double-, Boolean- and UUIDDeserializer"
                ));
            }
        })
    }

    /// The bytes as Kafka's tool prints them; as they are if they have another length than this type.
    pub(super) fn text(self, bytes: &[u8]) -> Cow<'_, [u8]> {
        let number = match self {
            Self::Bytes => None,
            Self::Short => bytes
                .try_into()
                .ok()
                .map(|it| i16::from_be_bytes(it).to_string()),
            Self::Integer => bytes
                .try_into()
                .ok()
                .map(|it| i32::from_be_bytes(it).to_string()),
            Self::Long => bytes
                .try_into()
                .ok()
                .map(|it| i64::from_be_bytes(it).to_string()),
            // With a point, as Java writes them.
            Self::Float => bytes
                .try_into()
                .ok()
                .map(|it| format!("{:?}", f32::from_be_bytes(it))),
            Self::Double => bytes
                .try_into()
                .ok()
                .map(|it| format!("{:?}", f64::from_be_bytes(it))),
            Self::Boolean => match bytes {
                [0] => Some("false".to_owned()),
                [1] => Some("true".to_owned()),
                _ => None,
            },
        };
        number.map_or(Cow::from(bytes), |number| Cow::from(number.into_bytes()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn text(class: &str, bytes: &[u8]) -> String {
        let deserializer = ConsoleDeserializer::parse(class).expect(class);
        String::from_utf8_lossy(&deserializer.text(bytes)).into_owned()
    }

    #[test]
    fn numbers_are_printed_as_java_prints_them() {
        let package = "org.apache.kafka.common.serialization.";
        for (class, bytes, expected) in [
            ("LongDeserializer", &7_i64.to_be_bytes()[..], "7"),
            ("IntegerDeserializer", &(-1_i32).to_be_bytes(), "-1"),
            ("ShortDeserializer", b"zz", "31354"),
            ("DoubleDeserializer", &2_f64.to_be_bytes(), "2.0"),
            ("BooleanDeserializer", &[1], "true"),
            ("StringDeserializer", b"ab", "ab"),
            ("LongDeserializer", b"ab", "ab"),
        ] {
            assert_eq!(
                text(&format!("{package}{class}"), bytes),
                expected,
                "{class}"
            );
        }
        assert!(ConsoleDeserializer::parse("io.confluent.KafkaAvroDeserializer").is_err());
    }
}
