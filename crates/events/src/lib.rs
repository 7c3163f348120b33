//! What happened in a cluster, and who changed what. Every broker keeps it, so that any one answers while others are dead.
//!
//! ```text
//! metadata entry ─┐                        ┌─► derive ─► events ─► log, recent ones in memory, store
//! local event ────┼─► Recorder ─► keeper ──┼─► topics as they are, and as they were ─► store
//! question ───────┘   (bounded queue)      └─► answer
//! ```
//!
//! Events of the metadata have ids made of their metadata offset: all brokers derive the same ones, and a replay after a
//! restart adds none. Events that one broker alone sees have its id in theirs; the asker merges those of all brokers.
//!
//! Nothing here is needed to serve. The broker never waits for the keeper's thread; what finds no room in the queue is
//! counted and told. A store that does not open is begun anew, and without room on the disk events stay in memory.
//! No event holds a secret.

mod access;
mod code;
mod collector;
mod derive;
mod event;
mod query;
mod recent_events;
mod recorder;
mod settings;
mod store;
#[cfg(test)]
mod testing;
#[cfg(test)]
mod tests;
mod topic;
mod work;
mod worker;

pub use access::as_seen_by;
pub use code::EventCode;
pub use event::{Author, Event, EventSubject, Severity};
pub use query::{
    EVENTS, EventPage, EventQuery, HISTORY, LIMIT_MAX, TopicHistoryQuery, TopicHistoryResult,
};
pub use recorder::{EventQueryError, EventRecorder};
pub use settings::EventStoreConfig;
pub use topic::{PastPartition, PastTopic};
