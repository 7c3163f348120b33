//! `--decode offsets` of `dump-log` and `consume`: the records of `__consumer_offsets` in words.

pub(crate) use inspect::group_records::{DecodedInternalRecord, decode, key_text, value_text};

/// The values of `consume --decode`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
pub(crate) enum DecodeFormat {
    /// Committed offsets and group metadata.
    #[value(alias = "groups")]
    Offsets,
}
