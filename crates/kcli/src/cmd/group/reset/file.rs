//! Reads and writes offsets in the format of Kafka's tool: `topic,partition,offset` or `group,topic,partition,offset`
//! in each line. With a header line, columns may be in any order.

use std::collections::BTreeMap;
use std::path::Path;
use std::str::FromStr;

use inspect::groups::OffsetChange;
use types::{Offset, TopicPartition};

use crate::failure::{CommandFailure, Result};
use crate::numbers;
use crate::text_file::table::{InputTableRow, rows};
use crate::text_file::{self, NonUnicodePolicy};

/// Names of the offset column: ours, those of Kafka's tool, and those in kcli's own tables.
const OFFSET_NAMES: [&str; 4] = ["offset", "new-offset", "current-offset", "committed"];

/// The offsets in a file, for one group.
pub(super) fn read(path: &Path, group: &str) -> Result<BTreeMap<TopicPartition, Offset>> {
    let text = text_file::read(path, NonUnicodePolicy::Refuse).map_err(CommandFailure::failed)?;
    parse(&text, group)
        .map_err(|error| CommandFailure::failed(format!("{}: {error}", path.display())))
}

fn parse(text: &str, group: &str) -> Result<BTreeMap<TopicPartition, Offset>, String> {
    let mut offsets = BTreeMap::new();
    let mut rows = rows(text).peekable();
    let columns = match rows.next_if(is_header) {
        Some(header) => Some(Columns::of(&header)?),
        None => None,
    };
    for row in rows {
        let columns = columns.unwrap_or_else(|| Columns::by_count(row.fields.len()));
        let field = |column: usize| row.fields.get(column).map_or("", String::as_str);
        if columns.group.is_some_and(|column| field(column) != group) {
            continue;
        }
        let topic = field(columns.topic);
        let partition = whole::<i32>(field(columns.partition));
        let offset = whole::<Offset>(field(columns.offset));
        let is_as_long = row.fields.len() <= columns.count;
        match (partition, offset) {
            (Some(partition), Some(offset)) if !topic.is_empty() && is_as_long => {
                offsets.insert(TopicPartition::new(topic, partition), offset);
            }
            _ => return Err(refused(&row, field(columns.offset))),
        }
    }
    Ok(offsets)
}

/// Parses a whole number. Spreadsheets write `5.0` if another cell of the column is empty.
fn whole<T: FromStr>(text: &str) -> Option<T> {
    numbers::natural(text.strip_suffix(".0").unwrap_or(text))
}

fn refused(row: &InputTableRow, offset: &str) -> String {
    let (number, shown) = (row.line, row.fields.join(","));
    let is_rounded = offset.contains(['e', 'E']) && offset.parse::<f64>().is_ok();
    match is_rounded {
        true => format!(
            "line {number}: the offset {offset} was rounded by a spreadsheet; it must have all \
             its digits"
        ),
        false => format!(
            "line {number}: {shown:?}: expected topic,partition,offset or \
             group,topic,partition,offset"
        ),
    }
}

/// Whether the first line is a header: its partition is not a number.
fn is_header(row: &InputTableRow) -> bool {
    let has = |name: &str| {
        row.fields
            .iter()
            .any(|field| field.eq_ignore_ascii_case(name))
    };
    has("topic") && has("partition")
}

/// The position of each column.
#[derive(Debug, Clone, Copy)]
struct Columns {
    group: Option<usize>,
    topic: usize,
    partition: usize,
    offset: usize,
    /// The number of columns.
    count: usize,
}

impl Columns {
    fn by_count(count: usize) -> Self {
        let group = (count == 4).then_some(0);
        let first = usize::from(count == 4);
        Self {
            group,
            topic: first,
            partition: first + 1,
            offset: first + 2,
            count: first + 3,
        }
    }

    fn of(header: &InputTableRow) -> Result<Self, String> {
        let find = |name: &str| {
            header
                .fields
                .iter()
                .position(|f| f.eq_ignore_ascii_case(name))
        };
        let (line, offset) = (header.line, OFFSET_NAMES.into_iter().find_map(find));
        match (find("topic"), find("partition"), offset) {
            (Some(topic), Some(partition), Some(offset)) => Ok(Self {
                group: find("group"),
                topic,
                partition,
                offset,
                count: usize::MAX,
            }),
            _ => Err(format!(
                "line {line}: no column is named offset; found: {}",
                header.fields.join(",")
            )),
        }
    }
}

/// A plan in the format of Kafka's tool.
pub(super) fn export(changes: &[OffsetChange]) -> String {
    let lines = changes.iter().map(|change| {
        let key = &change.partition;
        format!("{},{},{}\n", key.topic, key.partition, change.after)
    });
    lines.collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn expected() -> BTreeMap<TopicPartition, Offset> {
        let key = |partition| TopicPartition::new("t", partition);
        BTreeMap::from([(key(0), 5), (key(70_000), 5_000_000_000)])
    }

    #[test]
    fn both_of_kafkas_forms_are_read() {
        for text in [
            "t,0,5\nt,70000,5000000000\n",
            "t,0.0,5.0\nt,70000.0,5000000000.0\n",
            "\"g\",\"t\",0,5\nh,t,0,1\n\ng,t,70000,5000000000",
        ] {
            assert_eq!(parse(text, "g"), Ok(expected()), "{text}");
        }
        for text in [
            "t,0",
            "t,x,1",
            "t,0,-1",
            "a,b,c,d,e",
            "t,0,1.5",
            "t,0,9223372036854775808",
        ] {
            let refused = parse(text, "g").expect_err(text);
            assert!(refused.starts_with("line 1"), "{refused}");
        }
    }

    #[test]
    fn a_header_says_which_column_is_which() {
        for text in [
            "topic;partition;offset\nt;0;5\nt;70000;5000000000",
            "Offset\tPartition\tTopic\n5\t0\tt\n5000000000\t70000\tt",
            "GROUP,TOPIC,PARTITION,COMMITTED,END\ng,t,0,5,9\nh,t,1,1,1\ng,t,70000,5000000000,9",
        ] {
            assert_eq!(parse(text, "g"), Ok(expected()), "{text}");
        }
        let refused = parse("topic,partition,lag\nt,0,5", "g").expect_err("no offset");
        assert!(refused.contains("named offset"), "{refused}");
    }

    #[test]
    fn a_rounded_offset_is_named_as_such() {
        let refused = parse("t,0,5E+09", "g").expect_err("digits are lost");
        assert!(refused.contains("rounded"), "{refused}");
    }
}
