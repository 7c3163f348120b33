//! Avro, JSON Schema, Protobuf and XML Schema: whether a text is a schema, whether one schema reads what another
//! writes, and whether a record matches.
//!
//! ```text
//! text + dependencies ─► Schema ─┬─► canonical text     equal schemas get one id
//!                                ├─► cannot_read        compatibility
//!                                ├─► check              a record at the broker
//!                                └─► encode, decode     a record as JSON
//! ```
//!
//! Users write the schemas, and brokers run them. So no schema makes this crate open a file or a connection, recursion
//! has a limit, and all work is paid from a [`Budget`] (docs/adr/0020-schemas-live-in-the-broker.md).

mod avro;
mod budget;
mod dependency;
mod findings;
mod json;
mod pattern;
mod protobuf;
mod schema;
pub mod wire;
mod xml;

pub use budget::{Budget, Error, Result};
pub use dependency::Dependency;
pub use findings::Incompatibility;
pub use schema::{Format, Schema};

#[cfg(test)]
mod testing;
