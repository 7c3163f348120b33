//! Parses whole numbers with the range of Kafka's fields.

use std::str::FromStr;

/// A number that consists of digits only, from 0 to the largest value of its type.
pub fn natural<T: FromStr>(text: &str) -> Option<T> {
    if text.bytes().all(|byte| byte.is_ascii_digit()) {
        text.parse().ok()
    } else {
        None
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_field_takes_all_that_kafka_writes_there() {
        assert_eq!(natural::<i64>("9223372036854775807"), Some(i64::MAX));
        assert_eq!(natural::<i32>("2147483647"), Some(i32::MAX));
        for text in ["", "-1", "+1", "1.0", "1e3", "9223372036854775808"] {
            assert_eq!(natural::<i64>(text), None, "{text}");
        }
    }
}
