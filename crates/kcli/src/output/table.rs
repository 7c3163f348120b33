//! Tables with aligned columns.

use std::borrow::Cow;
use std::path::Path;

use serde_json::Value;

use super::color::{ColorTone, paint};
use super::escape::printable;
use super::format::{OutputFormat, OutputOptions};
use super::wrap::{self, ColumnWidths, length, longest_word};
use crate::failure::{CommandFailure, Result};
use crate::nearest::did_you_mean;
use crate::quantity;

/// A column.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct TableColumn {
    /// Its title, in capitals.
    pub(crate) header: &'static str,
    /// The title on terminals. It differs if `header` is unclear, but scripts rely on it.
    readable: &'static str,
    /// Whether it is shown with `-o wide` only.
    pub(crate) is_wide: bool,
    /// Whether it is right-aligned, as numbers are.
    pub(crate) is_right_aligned: bool,
}

impl TableColumn {
    /// A column of text.
    pub(crate) fn new(header: &'static str) -> Self {
        Self {
            header,
            readable: header,
            is_wide: false,
            is_right_aligned: false,
        }
    }

    /// Sets the title on terminals. `--columns` accepts both titles.
    pub(crate) fn on_terminals(self, readable: &'static str) -> Self {
        Self { readable, ..self }
    }

    fn title(&self, output: &OutputOptions) -> &'static str {
        output.width.map_or(self.header, |_| self.readable)
    }

    /// A column of numbers.
    pub(crate) fn number(header: &'static str) -> Self {
        Self {
            is_right_aligned: true,
            ..Self::new(header)
        }
    }

    /// A column that is shown with `-o wide`, in CSV, and when `--columns` names it.
    pub(crate) fn wide(header: &'static str) -> Self {
        Self {
            is_wide: true,
            ..Self::new(header)
        }
    }
}

/// A cell of a table.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct TableCell {
    /// Its text, as scripts get it.
    pub(crate) text: String,
    /// Its colour.
    pub(crate) tone: ColorTone,
    /// The text that terminals show instead, if the plain text is hard to read.
    readable: Option<String>,
}

impl TableCell {
    /// A cell with a colour.
    pub(crate) fn toned(text: impl Into<String>, tone: ColorTone) -> Self {
        Self {
            text: text.into(),
            tone,
            readable: None,
        }
    }

    /// A number of bytes, `-` if it is unknown. Terminals show it with a unit.
    pub(crate) fn bytes(count: Option<i64>) -> Self {
        let readable = count.and_then(|count| u64::try_from(count).ok());
        Self {
            readable: readable.map(quantity::size),
            ..Self::optional(count)
        }
    }

    /// The value of a config. Terminals show sizes and times with a unit.
    pub(crate) fn config(key: &str, value: Option<&str>) -> Self {
        Self {
            readable: value.and_then(|value| quantity::shown(key, value)),
            ..Self::optional(value)
        }
    }

    /// A file. Terminals show its path within `folder`, which is printed above the table.
    pub(crate) fn file_in(folder: &Path, file: &Path) -> Self {
        let within = file.strip_prefix(folder).ok();
        Self {
            readable: within.map(|within| within.display().to_string()),
            ..Self::from(file.display().to_string())
        }
    }

    /// The text to show: the readable one on terminals.
    pub(super) fn shown(&self, output: &OutputOptions) -> Cow<'_, str> {
        let readable = self.readable.as_deref().filter(|_| output.width.is_some());
        printable(readable.unwrap_or(&self.text), &[])
    }

    /// A list with commas between, `-` if empty.
    pub(crate) fn list<T: ToString>(items: &[T]) -> Self {
        let all: Vec<_> = items.iter().map(ToString::to_string).collect();
        match all.is_empty() {
            true => Self::from("-"),
            false => Self::from(all.join(",")),
        }
    }

    /// A JSON value. Lists have commas between their items; null and empty lists are `-`.
    pub(crate) fn of(value: &Value) -> Self {
        match value {
            Value::Null => Self::from("-"),
            Value::String(text) => Self::from(text.as_str()),
            Value::Array(items) => {
                let items: Vec<_> = items.iter().map(|item| Self::of(item).text).collect();
                Self::list(&items)
            }
            other => Self::from(other.to_string()),
        }
    }

    /// A value, or `-` if it is missing.
    pub(crate) fn optional(item: Option<impl ToString>) -> Self {
        item.map_or_else(|| Self::from("-"), |item| Self::from(item.to_string()))
    }
}

impl<T: Into<String>> From<T> for TableCell {
    fn from(text: T) -> Self {
        Self::toned(text, ColorTone::Plain)
    }
}

/// A table. Each row has a name, for `-o name`.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct TextTable {
    pub(crate) columns: Vec<TableColumn>,
    pub(crate) rows: Vec<Vec<TableCell>>,
    names: Vec<String>,
}

impl TextTable {
    /// A table without rows.
    pub(crate) fn new(columns: Vec<TableColumn>) -> Self {
        Self {
            columns,
            ..Self::default()
        }
    }

    /// Adds a row: as many cells as there are columns.
    pub(crate) fn push(&mut self, name: impl Into<String>, row: Vec<TableCell>) {
        debug_assert_eq!(row.len(), self.columns.len(), "one cell for each column");
        self.names.push(name.into());
        self.rows.push(row);
    }

    /// Adds the rows of a table with the same columns.
    pub(crate) fn append(&mut self, other: Self) {
        debug_assert_eq!(self.columns, other.columns, "the same columns");
        self.rows.extend(other.rows);
        self.names.extend(other.names);
    }

    /// The names of the rows, one a line.
    pub(crate) fn names(&self) -> String {
        let mut names = self.names.clone();
        names.dedup();
        names
            .iter()
            .map(|name| format!("{}\n", printable(name, &[])))
            .collect()
    }

    /// The columns that `--columns` names, or those of the format.
    pub(crate) fn selected(&self, output: &OutputOptions) -> Result<Self> {
        let shown: Vec<usize> = match &output.columns {
            Some(wanted) => wanted
                .iter()
                .map(|name| self.column(name))
                .collect::<Result<_>>()?,
            None => (0..self.columns.len())
                .filter(|i| output.format != OutputFormat::Table || !self.columns[*i].is_wide)
                .collect(),
        };
        let pick =
            |row: &Vec<TableCell>| shown.iter().filter_map(|i| row.get(*i).cloned()).collect();
        Ok(Self {
            columns: shown.iter().map(|i| self.columns[*i].clone()).collect(),
            rows: self.rows.iter().map(pick).collect(),
            names: self.names.clone(),
        })
    }

    fn column(&self, name: &str) -> Result<usize> {
        let headers = self.columns.iter().map(|column| column.header);
        let found = self.columns.iter().position(|column| {
            column.header.eq_ignore_ascii_case(name) || column.readable.eq_ignore_ascii_case(name)
        });
        found.ok_or_else(|| {
            let all: Vec<_> = headers.map(str::to_lowercase).collect();
            CommandFailure::usage(format!(
                "--columns: no column {name:?}; available: {}",
                all.join(", ")
            ))
            .hint_if(did_you_mean(name, all.iter().map(String::as_str)))
        })
    }

    /// The table as text, with two blanks between columns and no wider than the terminal.
    pub(crate) fn text(&self, output: &OutputOptions) -> Result<String> {
        let table = self.selected(output)?;
        let widths = table.widths(output);
        let mut text = String::new();
        if output.has_header {
            let header: Vec<_> = table
                .columns
                .iter()
                .map(|c| TableCell::from(c.title(output)))
                .collect();
            table.push_row(&header, &widths, output, &mut text);
        }
        for row in &table.rows {
            table.push_row(row, &widths, output, &mut text);
        }
        Ok(text)
    }

    fn widths(&self, output: &OutputOptions) -> Vec<usize> {
        let of_column = |(i, column): (usize, &TableColumn)| {
            let header = match output.has_header {
                true => column.title(output).len(),
                false => 0,
            };
            let cells = || self.rows.iter().filter_map(|row| row.get(i));
            let natural = cells().map(|cell| length(&cell.shown(output))).max();
            let least = cells().map(|cell| longest_word(&cell.shown(output))).max();
            ColumnWidths {
                natural: natural.unwrap_or(0).max(header),
                least: least.unwrap_or(0).max(header),
                header,
                is_wrapped: !column.is_right_aligned,
            }
        };
        let columns: Vec<ColumnWidths> = self.columns.iter().enumerate().map(of_column).collect();
        let between = 2 * columns.len().saturating_sub(1);
        let room = output.width.map_or(usize::MAX, usize::from);
        wrap::fit(&columns, room.saturating_sub(between))
    }

    /// Appends a row, on as many lines as its longest cell needs.
    fn push_row(
        &self,
        row: &[TableCell],
        widths: &[usize],
        output: &OutputOptions,
        text: &mut String,
    ) {
        let cells = row.iter().zip(widths);
        let cells = cells.map(
            |(cell, width)| match length(&cell.shown(output)) <= *width {
                true => vec![cell.shown(output).into_owned()],
                false => wrap::lines(&cell.shown(output), *width),
            },
        );
        let cells: Vec<Vec<String>> = cells.collect();
        for line in 0..cells.iter().map(Vec::len).max().unwrap_or(1) {
            let parts = cells
                .iter()
                .map(|lines| lines.get(line).map_or("", String::as_str));
            let toned = parts.zip(row.iter().map(|cell| cell.tone));
            self.push_line(toned, widths, output, text);
        }
    }

    fn push_line<'a>(
        &self,
        parts: impl Iterator<Item = (&'a str, ColorTone)>,
        widths: &[usize],
        output: &OutputOptions,
        text: &mut String,
    ) {
        let last = widths.len().saturating_sub(1);
        for (i, ((part, tone), (column, width))) in
            parts.zip(self.columns.iter().zip(widths)).enumerate()
        {
            let pad = width.saturating_sub(length(part));
            let (before, after) = match (column.is_right_aligned, i == last) {
                (true, _) => (pad, 0),
                (false, true) => (0, 0),
                (false, false) => (0, pad),
            };
            text.extend(std::iter::repeat_n(' ', before));
            if !part.is_empty() {
                text.push_str(&paint(part, tone, output.is_colored));
            }
            if i != last {
                text.extend(std::iter::repeat_n(' ', after + 2));
            }
        }
        text.truncate(text.trim_end_matches(' ').len());
        text.push('\n');
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::output::CommandReport;

    #[test]
    fn numbers_stand_on_the_right_and_lines_end_without_blanks() {
        let mut table = TextTable::new(vec![TableColumn::number("N"), TableColumn::new("NAME")]);
        table.push("a", vec![TableCell::from("7"), TableCell::from("a")]);
        table.push("b", vec![TableCell::from("1234"), TableCell::from("")]);
        let output = OutputOptions {
            format: OutputFormat::Table,
            columns: None,
            has_header: true,
            is_colored: false,
            width: None,
        };
        let text = table.text(&output).expect("prints");
        assert_eq!(text, "   N  NAME\n   7  a\n1234\n");
    }

    #[test]
    fn a_narrow_terminal_gets_every_word() {
        let mut table = TextTable::new(vec![
            TableColumn::new("VERDICT"),
            TableColumn::new("FINDING"),
            TableColumn::new("REMEDY"),
        ]);
        let row = ["WARN", "cities has one replica", "kcli partition rebalance"];
        table.push("a", row.map(TableCell::from).to_vec());
        let output = OutputOptions {
            format: OutputFormat::Table,
            columns: None,
            has_header: true,
            is_colored: false,
            width: Some(34),
        };
        let text = table.text(&output).expect("prints");
        let expected = "\
VERDICT  FINDING       REMEDY
WARN     cities has    kcli
         one replica   partition
                       rebalance
";
        assert_eq!(text, expected);
    }

    #[test]
    fn terminals_show_sizes_and_scripts_get_numbers() {
        let mut table = TextTable::new(vec![TableColumn::number("BYTES")]);
        table.push("a", vec![TableCell::bytes(Some(80_472_195_072))]);
        let mut output = OutputOptions {
            format: OutputFormat::Table,
            columns: None,
            has_header: false,
            is_colored: false,
            width: Some(80),
        };
        assert_eq!(table.text(&output).expect("prints"), "74.9GiB\n");
        output.width = None;
        assert_eq!(table.text(&output).expect("prints"), "80472195072\n");
        output.format = OutputFormat::Csv;
        let report = CommandReport::new(&(), table);
        assert_eq!(output.text(&report).expect("prints"), "80472195072\n");
    }

    #[test]
    fn a_table_column_keeps_its_released_title_for_scripts() {
        let table = TextTable::new(vec![TableColumn::new("OLD").on_terminals("CLEAR")]);
        for (width, name, title) in [(None, "clear", "OLD\n"), (Some(80), "old", "CLEAR\n")] {
            let output = OutputOptions {
                format: OutputFormat::Table,
                columns: Some(vec![name.to_owned()]),
                has_header: true,
                is_colored: false,
                width,
            };
            assert_eq!(table.text(&output).expect("prints"), title);
        }
    }
}
