//! How a result is printed: `-o` and related flags.

/// `-o`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum OutputFormat {
    /// Columns for people.
    Table,
    /// More columns.
    Wide,
    /// One JSON value.
    Json,
    /// One JSON value per line.
    Jsonl,
    /// YAML.
    Yaml,
    /// Comma-separated values with a header line.
    Csv,
    /// Names only, one per line.
    Name,
}

impl OutputFormat {
    /// Whether programs read it.
    pub(crate) fn is_json(self) -> bool {
        matches!(self, Self::Json | Self::Jsonl)
    }
}

/// How results are printed, from the global flags.
#[derive(Debug, Clone)]
pub(crate) struct OutputOptions {
    /// `-o`.
    pub(crate) format: OutputFormat,
    /// `--columns`, lower case.
    pub(crate) columns: Option<Vec<String>>,
    /// `--no-header`.
    pub(crate) has_header: bool,
    /// Whether standard output supports colours.
    pub(crate) is_colored: bool,
    /// The width of the terminal, if standard output is one.
    pub(crate) width: Option<u16>,
}
