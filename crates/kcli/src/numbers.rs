//! Parses whole numbers with the range of Kafka's fields.

pub(crate) use inspect::numbers::natural;

/// Parses a partition, for clap.
pub(crate) fn partition(text: &str) -> Result<i32, String> {
    natural(text.trim()).ok_or_else(|| "expected a partition number, 0 or greater".to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_partition_is_not_negative() {
        assert!(partition("-1").is_err());
    }
}
