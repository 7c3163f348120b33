//! Log directories that Apache Kafka has written: reads them whole without changing them, and makes them ready for a first
//! start.
//!
//! ```text
//! KafkaDir::read ─▶ survey_log, for each folder ─▶ KafkaDir::prepare
//!   checkpoints       every checksum, the end       old formats become v2, a torn tail is cut, how Kafka ended is noted
//! ```
//!
//! Kafka can use the directory after every step of [`KafkaDir::prepare`], and a second survey finds what is left to do.

mod batches;
mod directory;
mod folder;
mod rewrite;
mod survey;

pub use batches::{BatchFile, FoundBatch};
pub use directory::{KafkaDir, KafkaShutdown, identity_of_version_0, mark_unclean};
pub use folder::UnopenedLog;
pub use survey::{LogSurvey, survey_log};

#[cfg(test)]
mod tests;
