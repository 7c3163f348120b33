//! Since when a group has had no members, as far as its offsets depend on it.

use types::TimestampMs;

/// What decides whether a group's offsets grow old.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum GroupEmptiness {
    /// It has members: offsets of topics that they do not subscribe grow old from their commit.
    Occupied,
    /// Its members have only just joined, and what they subscribe is not known before their generation
    /// begins: nothing grows old until then.
    Joining,
    /// Without members since then (wall clock, milliseconds).
    Since(TimestampMs),
    /// There is no group, or one whose members assign themselves: each offset from its own commit.
    NoGroup,
}
