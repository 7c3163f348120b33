//! What can be limited, as people type it: `produce=10MB/s`.

use std::ffi::OsStr;

use clap_complete::CompletionCandidate;
use inspect::access::quotas::parse_limit;
use security::quota::{Kind, Limit};
use serde_json::{Value, json};

use crate::nearest::did_you_mean;
use crate::output::TableCell;

pub(super) use inspect::access::quotas::short_name as word;

/// What can be limited, in the order in which it is shown.
pub(super) const ALL: [Kind; 5] = [
    Kind::Produce,
    Kind::Fetch,
    Kind::Requests,
    Kind::Mutations,
    Kind::Connections,
];

/// The title of its column, with the unit.
pub(super) fn title(kind: Kind) -> &'static str {
    match kind {
        Kind::Produce => "PRODUCE/S",
        Kind::Fetch => "CONSUME/S",
        Kind::Requests => "REQUEST %",
        Kind::Mutations => "MUTATIONS/S",
        Kind::Connections => "CONNECTIONS/S",
    }
}

/// Its value in a table, `-` without one. Terminals show bytes with a unit.
pub(super) fn cell(kind: Kind, limit: Option<Limit>) -> TableCell {
    match (kind, limit.and_then(whole)) {
        (Kind::Produce | Kind::Fetch, Some(bytes)) => TableCell::bytes(Some(bytes)),
        _ => TableCell::optional(limit.map(Limit::get)),
    }
}

/// A value as JSON: whole numbers without a fraction.
pub(super) fn number(limit: Limit) -> Value {
    whole(limit).map_or_else(|| json!(limit.get()), |whole| json!(whole))
}

fn whole(limit: Limit) -> Option<i64> {
    limit.get().to_string().parse().ok()
}

/// Parses a limit's name: a short word, or Kafka's key.
pub(super) fn kind(text: &str) -> Result<Kind, String> {
    let plain = text.trim().to_ascii_lowercase().replace('-', "_");
    let named = |kind: &Kind| [word(*kind), kind.key()].contains(&&*plain);
    ALL.into_iter().find(named).ok_or_else(|| {
        let words = ALL.map(word);
        let meant = did_you_mean(&plain, words.into_iter().chain(ALL.map(Kind::key)));
        let known = format!("available: {}", words.join(", "));
        meant.map_or(known.clone(), |meant| format!("{meant} {known}"))
    })
}

/// Parses `produce=10MB/s`.
pub(super) fn setting(text: &str) -> Result<(Kind, Limit), String> {
    let Some((name, limit)) = text.split_once('=') else {
        let example = kind(text).map_or("produce=10MB/s".to_owned(), |kind| {
            format!("{}=VALUE", word(kind))
        });
        return Err(format!("specify a quota with its value, such as {example}"));
    };
    let kind = kind(name)?;
    Ok((kind, parse_limit(kind, limit)?))
}

/// Limits that begin as typed.
pub(super) fn names(typed: &OsStr) -> Vec<CompletionCandidate> {
    candidates(typed, "")
}

/// Limits that begin as typed, with `=` behind.
pub(super) fn settings(typed: &OsStr) -> Vec<CompletionCandidate> {
    candidates(typed, "=")
}

fn candidates(typed: &OsStr, end: &str) -> Vec<CompletionCandidate> {
    let typed = typed.to_string_lossy();
    let words = ALL.into_iter().map(word);
    let words = words.filter(|word| word.starts_with(&*typed));
    words
        .map(|word| CompletionCandidate::new(format!("{word}{end}")))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn short_words_units_and_kafkas_names_are_understood() {
        for (text, kind, value) in [
            ("produce=10MB/s", Kind::Produce, 10_485_760.0),
            ("consume=1048576", Kind::Fetch, 1_048_576.0),
            ("producer_byte_rate=1k", Kind::Produce, 1024.0),
            ("Consumer-Byte-Rate=1 KiB/s", Kind::Fetch, 1024.0),
            ("request=50%", Kind::Requests, 50.0),
            ("request_percentage=12.5", Kind::Requests, 12.5),
            ("mutations=0.5/s", Kind::Mutations, 0.5),
            ("connections=10/s", Kind::Connections, 10.0),
        ] {
            let limit = Limit::new(value).expect("a number");
            assert_eq!(setting(text), Ok((kind, limit)), "{text}");
        }
    }

    #[test]
    fn what_is_no_limit_is_answered_with_one() {
        for (text, part) in [
            ("produce", "as produce=VALUE"),
            ("10MB/s", "as produce=10MB/s"),
            ("produc=1k", "did you mean produce"),
            ("speed=1k", "available: produce, consume"),
            ("produce=fast", "as produce=10MB/s"),
            ("produce=10 parsecs", "as produce=10MB/s"),
            ("produce=0", "greater than 0"),
            ("request=-1", "greater than 0"),
            ("request=inf", "as request=50%"),
            ("connections=0.5", "as connections=10/s"),
        ] {
            let refused = setting(text).expect_err(text);
            assert!(refused.contains(part), "{text}: {refused}");
        }
    }

    #[test]
    fn whole_numbers_have_no_fraction() {
        let limit = |value| Limit::new(value).expect("a number");
        assert_eq!(number(limit(10_485_760.0)).to_string(), "10485760");
        assert_eq!(number(limit(12.5)).to_string(), "12.5");
        assert_eq!(
            cell(Kind::Requests, Some(limit(50.0))),
            TableCell::from("50")
        );
    }
}
