//! `--delete` and `--delete-offsets`.

use client::Admin;
use types::{ErrorCode, TopicPartition};

use crate::compat::columns::{self, row};
use crate::compat::message::{self, refused_with_class as refused};
use crate::failure::{CommandFailure, Result};
use crate::notation::PartitionSelector;
use crate::output::print_text;
use crate::topics::partitions;

/// Deletes groups with all their offsets.
pub(super) async fn groups(groups: &[String], admin: &Admin) -> Result {
    let names: Vec<&str> = groups.iter().map(String::as_str).collect();
    let results = admin.delete_groups(&names).await.map_err(refused)?;
    let results = results.into_iter();
    let explained =
        |result: client::Result<()>| result.map_err(|error| message::with_class(&error));
    report_deletions(
        "consumer",
        results.map(|(group, result)| (group, explained(result))),
    )
}

/// Prints which groups were deleted, and why the others were not. `kind` is `consumer` or `share`.
pub(in crate::compat) fn report_deletions(
    kind: &str,
    results: impl IntoIterator<Item = (String, Result<(), String>)>,
) -> Result {
    let (mut deleted, mut failed) = (Vec::new(), String::new());
    for (group, result) in results {
        match result {
            Ok(()) => deleted.push(format!("'{group}'")),
            Err(why) => {
                failed += &format!("* Group '{group}' could not be deleted due to: {why}\n");
            }
        }
    }
    let deleted = deleted.join(", ");
    let told = match (failed.is_empty(), deleted.is_empty()) {
        (true, _) => format!("Deletion of requested {kind} groups ({deleted}) was successful.\n"),
        (false, true) => format!("\nError: Deletion of some {kind} groups failed:\n{failed}"),
        (false, false) => format!(
            "\nError: Deletion of some {kind} groups failed:\n{failed}\nThese {kind} groups were deleted successfully: \
             {deleted}\n"
        ),
    };
    print_text(&told)
}

/// Deletes what a group has committed for topics.
pub(super) async fn offsets(groups: &[String], topics: &[String], admin: &Admin) -> Result {
    let [group] = groups else {
        return Err(CommandFailure::usage(
            "--delete-offsets takes a single group: specify --group NAME once",
        ));
    };
    if topics.is_empty() {
        return Err(CommandFailure::usage(
            "no topic specified: add --topic NAME",
        ));
    }
    let (mut meant, mut rows) = (Vec::new(), Vec::new());
    for part in topics {
        let part = PartitionSelector::parse(part).map_err(CommandFailure::usage)?;
        match admin.client().topic(&part.topic).await {
            Ok(topic) => {
                let chosen = partitions(&topic, part.partitions.as_deref())?.into_iter();
                meant.extend(chosen.map(|index| TopicPartition::new(part.topic.as_str(), index)));
            }
            Err(error) => rows.push(vec![part.topic, "-".to_owned(), status(Err(&error))]),
        }
    }
    let results = admin.delete_offsets(group, &meant).await;
    let mut first_error = None;
    for partition in meant {
        let result = match &results {
            Ok(results) => results
                .get(&partition)
                .map_or(Ok(()), |result| result.as_ref().copied()),
            Err(error) => Err(error),
        };
        first_error = first_error.or(result.err().cloned());
        rows.push(vec![
            partition.topic.to_string(),
            partition.partition.to_string(),
            status(result),
        ]);
    }
    let told = match first_error {
        None => format!("Request succeeded for deleting offsets from group {group}.\n"),
        Some(error) if error.code() == Some(ErrorCode::GroupSubscribedToTopic) => {
            "\nError: Encountered some partition-level error, see the follow-up details.\n"
                .to_owned()
        }
        Some(error) => format!("\nError: {}\n", message::of(&error)),
    };
    rows.sort();
    // The last column has one width, however long an error is.
    rows.insert(0, row(["TOPIC", "PARTITION", "STATUS         "]));
    let table = columns::lines(&[15, 10, 0], &rows).join("\n");
    print_text(&format!("{told}\n{table}\n"))
}

fn status(result: Result<(), &client::Error>) -> String {
    result.map_or_else(
        |error| format!("Error: {}", message::with_class(error)),
        |()| "Successful     ".to_owned(),
    )
}
