//! The small files beside the segments, in Kafka's formats. These functions only parse and format: they touch no disk,
//! and never panic on bad input.

pub(crate) mod boot_id;
pub(crate) mod checkpoint;
pub(crate) mod clean_shutdown;
pub(crate) mod folder_names;
pub(crate) mod meta_properties;
pub(crate) mod names;
pub(crate) mod partition_metadata;

use std::fmt;

/// The contents of a file are invalid.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct ParseFileError {
    /// Line number, beginning with 1; 0 if the error is not about a line.
    pub(crate) line: usize,
    /// What is wrong with it.
    pub(crate) reason: String,
}

impl fmt::Display for ParseFileError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { line, reason } = self;
        match line {
            0 => f.write_str(reason),
            line => write!(f, "line {line}: {reason}"),
        }
    }
}

impl ParseFileError {
    pub(crate) fn new(line: usize, reason: impl Into<String>) -> Self {
        Self {
            line,
            reason: reason.into(),
        }
    }
}

/// Larger files are refused as foreign: a million partitions fit into this size.
pub(crate) const SMALL_FILE_BYTES_MAX: u64 = 512 << 20;
