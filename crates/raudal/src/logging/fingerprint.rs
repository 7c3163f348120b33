//! Decides whether two log lines are the same warning.
//!
//! The lines of a retry loop often differ in a measurement: an elapsed time, a size, an offset, a counter or the
//! caller's source port. The fingerprint omits these. It keeps every other number, because that may identify a broker, a
//! partition or an address, and a warning about one of them must not hide a warning about another.

use std::fmt;
use std::hash::{DefaultHasher, Hash as _, Hasher as _};
use std::net::SocketAddr;

use tracing::Event;
use tracing::field::{Field, Visit};

/// Fields that hold a measurement, besides those whose name ends with `count` or `offset`.
const MEASURED_FIELDS: [&str; 4] = ["left_out", "term", "ours", "theirs"];
/// The field for a caller's address, whose port changes with each connection.
const PEER_FIELD: &str = "peer";
/// The suffixes of a `Duration` in its `Debug` format.
const TIME_UNITS: [&str; 4] = ["ns", "µs", "ms", "s"];
/// In a text, a number is a measurement if one of these words precedes it, as in "offset 42".
const WORDS_BEFORE: [&str; 5] = ["at", "byte", "length", "offset", "request"];
/// In a text, a number is a measurement if one of these words follows it, as in "42 bytes".
const WORDS_AFTER: [&str; 6] = ["bytes", "more", "ms", "records", "requests", "s"];

/// A hash of an event's message and fields, without the measurements in them.
pub(super) fn fingerprint(event: &Event<'_>) -> u64 {
    let mut hasher = FieldHasher(DefaultHasher::new());
    event.record(&mut hasher);
    hasher.0.finish()
}

struct FieldHasher(DefaultHasher);

impl Visit for FieldHasher {
    fn record_debug(&mut self, field: &Field, value: &dyn fmt::Debug) {
        let mut text = String::new();
        // If the value's `Debug` fails, the part that it has written is used.
        let _partial = fmt::write(&mut text, format_args!("{value:?}"));
        self.record_str(field, &text);
    }

    fn record_str(&mut self, field: &Field, value: &str) {
        let name = field.name();
        name.hash(&mut self.0);
        if name.ends_with("count") || name.ends_with("offset") || MEASURED_FIELDS.contains(&name) {
            return;
        }
        match value.parse::<SocketAddr>() {
            Ok(address) if name == PEER_FIELD => address.ip().hash(&mut self.0),
            _ => hash_text(value, &mut self.0),
        }
    }
}

fn hash_text(text: &str, hasher: &mut DefaultHasher) {
    let words = text.split_whitespace();
    let words = words.map(|word| word.trim_matches(['(', ')', ',', ';', ':', '"']));
    let (mut words, mut previous) = (words.peekable(), "");
    while let Some(word) = words.next() {
        let has_unit = |unit| word.strip_suffix(unit).is_some_and(is_number);
        let is_labelled = WORDS_BEFORE.contains(&previous)
            || words.peek().is_some_and(|next| WORDS_AFTER.contains(next));
        let is_measurement =
            TIME_UNITS.into_iter().any(has_unit) || (is_labelled && is_number(word));
        if !is_measurement {
            word.hash(hasher);
        }
        previous = word;
    }
}

fn is_number(word: &str) -> bool {
    word.parse::<f64>().is_ok_and(f64::is_finite)
}
