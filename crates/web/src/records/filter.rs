//! The filter of a record search.

use bytes::Bytes;
use client::consumer::ConsumerRecord;
use inspect::schema_records::FieldCondition;
use types::TimestampMs;

use super::record_view::meaning;
use crate::{ApiError, Result};

const TERM_BYTES_MAX: usize = 1000;
const HEADER_COUNT_MAX: usize = 10;
const CONDITION_COUNT_MAX: usize = 10;

/// Conditions that a record must all meet. Texts match as case-insensitive substrings.
#[derive(Clone, Debug, Default)]
pub(crate) struct RecordSearchFilter {
    text: Option<SearchTerm>,
    key: Option<SearchTerm>,
    /// Header names, each with an optional text that the value must contain.
    headers: Vec<(String, Option<SearchTerm>)>,
    conditions: Vec<FieldCondition>,
    /// The latest timestamp.
    pub(super) until: Option<TimestampMs>,
}

impl RecordSearchFilter {
    /// Empty texts are no conditions. A header is `name` or `name=text`.
    ///
    /// # Errors
    /// A text is too long, or there are too many headers.
    pub(crate) fn new(
        text: &str,
        key: &str,
        headers: &[String],
        until: Option<TimestampMs>,
    ) -> Result<Self> {
        if headers.len() > HEADER_COUNT_MAX {
            let message = format!("a search can have at most {HEADER_COUNT_MAX} header filters");
            return Err(ApiError::bad_input(message));
        }
        let headers = headers.iter().map(|header| {
            let (name, text) = header.split_once('=').unwrap_or((header, ""));
            Ok((name.to_owned(), SearchTerm::new(text)?))
        });
        Ok(Self {
            text: SearchTerm::new(text)?,
            key: SearchTerm::new(key)?,
            headers: headers.collect::<Result<_>>()?,
            conditions: Vec::new(),
            until,
        })
    }

    /// Adds comparisons such as `value.total > 100`.
    ///
    /// # Errors
    /// One is malformed, or there are too many.
    pub(crate) fn with_conditions(self, texts: &[String]) -> Result<Self> {
        if texts.len() > CONDITION_COUNT_MAX {
            let message = format!("a search can have at most {CONDITION_COUNT_MAX} conditions");
            return Err(ApiError::bad_input(message));
        }
        let parse = |text: &String| {
            let invalid = |reason| format!("invalid condition {text:.100}: {reason}");
            let parsed = text.parse::<FieldCondition>();
            parsed.map_err(invalid).map_err(ApiError::bad_input)
        };
        let conditions = texts.iter().map(parse).collect::<Result<_>>()?;
        Ok(Self { conditions, ..self })
    }

    /// Whether the filter looks at keys or values, which then have to be decoded.
    pub(super) fn reads_content(&self) -> bool {
        self.text.is_some() || self.key.is_some() || !self.conditions.is_empty()
    }

    /// Records of internal topics are searched as they are shown. A record with a schema must have been decoded.
    pub(super) fn matches(&self, record: &ConsumerRecord) -> bool {
        let has_header = |(name, text): &(String, Option<SearchTerm>)| {
            let mut named = record.headers.iter().filter(|it| *it.key == **name);
            named.any(|it| text.as_ref().is_none_or(|text| is_in(text, &it.value)))
        };
        let is_late = self.until.is_some_and(|ms| record.timestamp_ms > ms);
        if is_late || !self.headers.iter().all(has_header) {
            return false;
        }
        if !self.reads_content() {
            return true;
        }
        let decoded = meaning(record).map(|meaning| {
            let text = |json: serde_json::Value| Some(Bytes::from(json.to_string()));
            ConsumerRecord {
                key: text(meaning.key),
                value: text(meaning.value),
                ..record.clone()
            }
        });
        let record = decoded.as_ref().unwrap_or(record);
        let (key, value) = (&record.key, &record.value);
        let is_anywhere = |text: &SearchTerm| {
            let mut headers = record.headers.iter();
            is_in(text, key)
                || is_in(text, value)
                || headers.any(|it| text.is_in(it.key.as_bytes()) || is_in(text, &it.value))
        };
        self.key.as_ref().is_none_or(|text| is_in(text, key))
            && self.text.as_ref().is_none_or(is_anywhere)
            && self
                .conditions
                .iter()
                .all(|condition| condition.matches(record))
    }
}

fn is_in(text: &SearchTerm, bytes: &Option<Bytes>) -> bool {
    bytes.as_ref().is_some_and(|bytes| text.is_in(bytes))
}

/// A text that is searched for literally and in any case. It is not compiled to a regular expression: a substring search
/// takes linear time whatever the term is.
#[derive(Clone, Debug)]
struct SearchTerm {
    folded: String,
}

impl SearchTerm {
    fn new(text: &str) -> Result<Option<Self>> {
        if text.len() > TERM_BYTES_MAX {
            let message = format!("a search term can have at most {TERM_BYTES_MAX} bytes");
            return Err(ApiError::bad_input(message));
        }
        let folded = fold_case(text);
        Ok((!folded.is_empty()).then_some(Self { folded }))
    }

    fn is_in(&self, bytes: &[u8]) -> bool {
        let mut chunks = bytes.utf8_chunks().map(|chunk| chunk.valid());
        chunks.any(|text| {
            if self.folded.is_ascii() {
                text.len() >= self.folded.len() && text.to_ascii_lowercase().contains(&self.folded)
            } else {
                !text.is_ascii() && fold_case(text).contains(&self.folded)
            }
        })
    }
}

/// Lower case, in which the two forms of the Greek sigma are the same letter.
fn fold_case(text: &str) -> String {
    text.to_lowercase().replace('ς', "σ")
}

#[cfg(test)]
mod tests {
    use client::producer::RecordHeader;

    use super::super::record_view::tests::{COMMIT, record};
    use super::*;

    fn finds(text: &str, key: &str, header: &str, until: Option<i64>) -> bool {
        let record = ConsumerRecord {
            value: Some(Bytes::from_static(b"\xffen Bogot\xc3\xa1 (D.C.)")),
            headers: vec![
                RecordHeader::new("trace", Some("a=1".into())),
                RecordHeader::new("flag", None),
            ],
            ..record("t", b"user-42")
        };
        let headers: Vec<_> = header.split_whitespace().map(str::to_owned).collect();
        let filter = RecordSearchFilter::new(text, key, &headers, until).expect("valid");
        filter.matches(&record)
    }

    #[test]
    fn text_is_found_anywhere_literally_and_in_any_case() {
        for text in ["", "BOGOTÁ", "(d.c.)", "user", "TRACE", "a=1"] {
            assert!(finds(text, "", "", None), "{text}");
        }
        assert!(!finds("B.got", "", "", None));
    }

    #[test]
    fn case_is_ignored_in_every_script() {
        for (term, text) in [("ΟΔΟΣ", "οδοσήμανση"), ("οδος", "ΟΔΟΣΗ"), ("ЁЖ", "ёжик")]
        {
            let term = SearchTerm::new(term).expect("valid").expect("not empty");
            assert!(term.is_in(text.as_bytes()), "{text}");
        }
    }

    #[test]
    fn all_conditions_have_to_hold() {
        assert!(finds("bogot", "42", "trace=A=1 flag", Some(1000)));
        assert!(!finds("", "bogot", "", None));
        assert!(!finds("", "", "trace=b", None));
        assert!(!finds("", "", "trace tra", None));
        assert!(!finds("", "", "", Some(999)));
    }

    #[test]
    fn internal_records_are_searched_as_they_are_shown() {
        let filter = RecordSearchFilter::new("offsetcommit", "", &[], None).expect("valid");
        let commit = record("__consumer_offsets", COMMIT);
        assert!(filter.matches(&commit));
        for (condition, is_match) in [("key.partition = 2", true), ("key.partition > 2", false)] {
            let narrowed = filter.clone().with_conditions(&[condition.to_owned()]);
            assert_eq!(narrowed.expect("valid").matches(&commit), is_match);
        }
    }

    #[test]
    fn endless_terms_are_refused() {
        assert!(RecordSearchFilter::new(&"ß".repeat(500), "", &[], None).is_ok());
        assert!(RecordSearchFilter::new(&"a".repeat(1001), "", &[], None).is_err());
        assert!(RecordSearchFilter::new("", "", &vec!["h".to_owned(); 11], None).is_err());
    }
}
