//! `--grep`: records whose value, key or header matches.

use client::consumer::ConsumerRecord;
use regex::bytes::Regex;

/// One condition.
#[derive(Debug, Clone)]
pub(super) struct GrepCondition {
    field: GrepField,
    regex: Regex,
}

#[derive(Debug, Clone, PartialEq, Eq)]
enum GrepField {
    Value,
    Key,
    Header(String),
}

impl GrepCondition {
    /// Reads `RE`, `v:RE`, `k:RE` or `h:NAME=RE`.
    pub(super) fn parse(text: &str) -> Result<Self, String> {
        let (field, pattern) = match text.split_at_checked(2) {
            Some(("v:", pattern)) => (GrepField::Value, pattern),
            Some(("k:", pattern)) => (GrepField::Key, pattern),
            Some(("h:", rest)) => match rest.split_once('=') {
                Some((name, pattern)) => (GrepField::Header(name.to_owned()), pattern),
                None => return Err("expected h:NAME=RE".to_owned()),
            },
            _ => (GrepField::Value, text),
        };
        let regex = Regex::new(pattern).map_err(|error| error.to_string())?;
        Ok(Self { field, regex })
    }

    /// Whether the event matches. A null field never matches.
    pub(super) fn matches(&self, record: &ConsumerRecord) -> bool {
        let is_match = |bytes: Option<&bytes::Bytes>| bytes.is_some_and(|b| self.regex.is_match(b));
        match &self.field {
            GrepField::Value => is_match(record.value.as_ref()),
            GrepField::Key => is_match(record.key.as_ref()),
            GrepField::Header(name) => {
                let headers = record.headers.iter().filter(|header| *header.key == **name);
                headers
                    .into_iter()
                    .any(|header| is_match(header.value.as_ref()))
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use client::producer::RecordHeader;

    use super::*;

    fn matches(pattern: &str) -> bool {
        let record = ConsumerRecord {
            topic: "t".into(),
            partition: 0,
            offset: 0,
            leader_epoch: 0,
            timestamp_ms: 0,
            is_log_append_time: false,
            is_transactional: false,
            key: Some("es".into()),
            value: Some("Madrid".into()),
            headers: vec![RecordHeader::new("source", Some("test".into()))],
            producer_id: -1,
            producer_epoch: -1,
        };
        GrepCondition::parse(pattern)
            .expect(pattern)
            .matches(&record)
    }

    #[test]
    fn each_part_of_an_event_can_be_searched() {
        for pattern in ["drid$", "v:^M", "k:^es$", "h:source=te.t"] {
            assert!(matches(pattern), "{pattern}");
        }
        for pattern in ["paris", "k:M", "h:source=x", "h:other=test"] {
            assert!(!matches(pattern), "{pattern}");
        }
    }

    #[test]
    fn patterns_that_are_none_are_refused() {
        assert!(GrepCondition::parse("(").is_err());
        assert!(GrepCondition::parse("h:x").is_err());
    }
}
