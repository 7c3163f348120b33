//! The names and IDs that `kcli` and the mirror both use for dead letters and redrives.

pub use inspect::groups::redrive::{DEAD_LETTER_TOPIC, REDRIVE_GROUP_SUFFIX, REDRIVE_PRODUCER_IDS};

/// The topic config that admits dead letters.
pub const DEAD_LETTERS_ENABLED: &str = "errors.deadletterqueue.group.enable";
