//! The human-readable output: labelled values and tables under titles.

use super::escape::{OutputDevice, printable};
use super::{OutputOptions, TableCell, TextTable, color};
use crate::failure::Result;

/// The sections of a report for people.
#[derive(Debug, Clone, Default)]
pub(crate) struct ReportPage {
    sections: Vec<ReportSection>,
}

/// A section of a page.
#[derive(Debug, Clone)]
pub(crate) enum ReportSection {
    /// Lines with a label and a value.
    Facts(Vec<(&'static str, TableCell)>),
    /// A table.
    Table(TextTable),
    /// A title above what follows.
    Title(String),
    /// Text that is printed unchanged, except for control characters on a terminal.
    Text(String),
}

impl ReportPage {
    /// The page for a table. Empty on a terminal if the table has no rows: a remark says so there.
    pub(crate) fn unless_empty(table: TextTable, output: &OutputOptions) -> Self {
        match table.rows.is_empty() && output.width.is_some() {
            true => Self::default(),
            false => table.into(),
        }
    }

    /// Adds a part.
    #[must_use]
    pub(crate) fn with(mut self, section: ReportSection) -> Self {
        self.sections.push(section);
        self
    }

    /// Adds a title.
    #[must_use]
    pub(crate) fn title(self, title: impl Into<String>) -> Self {
        self.with(ReportSection::Title(title.into()))
    }

    /// Adds labels and values.
    #[must_use]
    pub(crate) fn facts(self, facts: Vec<(&'static str, TableCell)>) -> Self {
        self.with(ReportSection::Facts(facts))
    }

    /// Adds a table.
    #[must_use]
    pub(crate) fn table(self, table: TextTable) -> Self {
        self.with(ReportSection::Table(table))
    }

    /// Appends the parts of another page.
    #[must_use]
    pub(crate) fn followed_by(mut self, other: Self) -> Self {
        self.sections.extend(other.sections);
        self
    }

    /// The tables that have the same columns as the first one, joined: what CSV and `-o name` print.
    pub(super) fn main_table(&self) -> Option<TextTable> {
        let mut tables = self.sections.iter().filter_map(|section| match section {
            ReportSection::Table(table) => Some(table),
            _ => None,
        });
        let mut main = tables.next()?.clone();
        for table in tables
            .filter(|table| table.columns == main.columns)
            .cloned()
            .collect::<Vec<_>>()
        {
            main.append(table);
        }
        Some(main)
    }

    /// All labels and values.
    pub(super) fn all_facts(&self) -> impl Iterator<Item = &(&'static str, TableCell)> {
        self.sections.iter().flat_map(|section| match section {
            ReportSection::Facts(facts) => facts.as_slice(),
            _ => &[],
        })
    }

    /// The page as text.
    pub(super) fn text(&self, output: &OutputOptions) -> Result<String> {
        let mut text = String::new();
        let mut is_after_title = true;
        for section in &self.sections {
            if !is_after_title {
                text.push('\n');
            }
            is_after_title = matches!(section, ReportSection::Title(_));
            match section {
                ReportSection::Facts(facts) => push_facts(facts, output, &mut text),
                ReportSection::Table(table) => text.push_str(&table.text(output)?),
                ReportSection::Title(title) => {
                    text.push_str(&color::bold(&printable(title, &[]), output.is_colored));
                    text.push('\n');
                }
                ReportSection::Text(plain) => {
                    let escaped = OutputDevice::of_stdout().text(plain.as_bytes());
                    text.push_str(&String::from_utf8_lossy(&escaped));
                }
            }
        }
        Ok(text)
    }
}

fn push_facts(facts: &[(&'static str, TableCell)], output: &OutputOptions, text: &mut String) {
    let width = facts
        .iter()
        .map(|(label, _)| label.len())
        .max()
        .unwrap_or(0);
    for (label, cell) in facts {
        let value = color::paint(&cell.shown(output), cell.tone, output.is_colored);
        text.push_str(format!("{label:width$}  {value}").trim_end());
        text.push('\n');
    }
}

impl From<TextTable> for ReportPage {
    fn from(table: TextTable) -> Self {
        Self::default().table(table)
    }
}

impl From<String> for ReportPage {
    fn from(text: String) -> Self {
        Self::default().with(ReportSection::Text(text))
    }
}
