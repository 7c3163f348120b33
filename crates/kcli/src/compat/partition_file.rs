//! JSON files that name partitions: `{"partitions": [{"topic": "cities", "partition": 0}]}`.

use std::collections::BTreeSet;
use std::path::Path;

use serde::Deserialize;
use serde::de::DeserializeOwned;
use types::TopicPartition;

use crate::failure::{CommandFailure, Result};
use crate::text_file::{self, NonUnicodePolicy};

#[derive(Debug, Deserialize)]
struct File {
    partitions: Vec<Entry>,
}

/// A partition, perhaps with an offset.
#[derive(Debug, Deserialize)]
struct Entry {
    topic: String,
    partition: i32,
    offset: Option<i64>,
}

/// The partitions in a file, with their offsets.
///
/// # Errors
/// The file cannot be read, or names a partition twice.
pub(super) fn read(path: &Path) -> Result<Vec<(TopicPartition, Option<i64>)>> {
    let refused = |reason: String| CommandFailure::failed(format!("{}: {reason}", path.display()));
    let file: File = read_json(path)?;
    let entries = file.partitions.into_iter();
    let partitions: Vec<_> = entries
        .map(|entry| {
            (
                TopicPartition::new(entry.topic.as_str(), entry.partition),
                entry.offset,
            )
        })
        .collect();
    let mut seen = BTreeSet::new();
    match partitions
        .iter()
        .find(|(partition, _)| !seen.insert(partition))
    {
        Some((twice, _)) => Err(refused(format!("lists {twice} twice"))),
        None => Ok(partitions),
    }
}

/// Reads the JSON document in a file of any Unicode encoding.
///
/// # Errors
/// The file cannot be read, or its document is no `T`.
pub(super) fn read_json<T: DeserializeOwned>(path: &Path) -> Result<T> {
    let text = text_file::read(path, NonUnicodePolicy::Refuse).map_err(CommandFailure::failed)?;
    parse_json(&text).map_err(|failure| failure.at(&path.display()))
}

/// Kafka's tools ignore what follows the document, such as the sentence after a printed rollback plan. A second
/// document is rejected here, because either one may be meant.
fn parse_json<T: DeserializeOwned>(text: &str) -> Result<T> {
    const HINT: &str =
        "save one JSON document in the file, without the headings that a tool prints around it";
    let mut documents = serde_json::Deserializer::from_str(text).into_iter();
    let first = documents
        .next()
        .ok_or_else(|| CommandFailure::failed("the file is empty"))?;
    let first = first.map_err(|error| {
        let has_heading = !text.trim_start().starts_with('{');
        CommandFailure::failed(error.to_string()).hint_if(has_heading.then(|| HINT.to_owned()))
    })?;
    if text[documents.byte_offset()..].contains('{') {
        return Err(CommandFailure::failed("the file has more than one JSON document").hint(HINT));
    }
    Ok(first)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_has_one_document_and_any_text_after_it() {
        const PLAN: &str = r#"{"partitions": [{"topic": "t", "partition": 0}]}"#;
        let parsed = |text: String| parse_json::<File>(&text).map(|file| file.partitions.len());
        assert_eq!(
            parsed(format!("\n{PLAN}\n\nSave this")).expect("one document"),
            1
        );
        for text in [format!("{PLAN}\n{PLAN}"), format!("Proposed\n{PLAN}")] {
            let failure = parsed(text).expect_err("ambiguous");
            assert!(
                failure.hints[0].contains("one JSON document"),
                "{failure:?}"
            );
        }
        assert!(parsed(" ".to_owned()).is_err());
    }
}
