//! Avro, JSON Schema, Protobuf and XML Schema: whether a text is a schema, whether one schema reads what another
//! writes, and whether a record matches.
//!
//! ```text
//! text + dependencies ─► ParsedSchema ─┬─► canonical text     equal schemas get one id
//!                                      ├─► cannot_read        compatibility
//!                                      ├─► check              a record at the broker
//!                                      └─► encode, decode     a record as JSON
//! ```
//!
//! Users write the schemas, and brokers run them. So no schema makes this crate open a file or a connection, recursion
//! has a limit, and all work is paid from a [`WorkBudget`] (docs/adr/0020-schemas-live-in-the-broker.md). Checking or
//! converting a record takes at most 16 times its size plus 1 MiB of memory; decoding a small one may take 33 MiB.

mod avro;
mod budget;
mod dependency;
mod findings;
mod json;
mod json_document;
pub mod json_text;
mod lexer;
mod memory;
mod number;
mod pattern;
mod protobuf;
mod schema;
pub mod wire;
mod xml;

pub use budget::{Error, Result, WorkBudget};
pub use dependency::SchemaDependency;
pub use findings::Incompatibility;
pub use pattern::PatternReport;
pub use protobuf::protobuf_element_count;
pub use schema::{ParsedSchema, SchemaFormat};

#[cfg(test)]
mod parse_tests;
#[cfg(test)]
mod record_tests;
#[cfg(test)]
mod testing;

// The tests include the bodies of the fuzz targets, which name this crate.
#[cfg(test)]
extern crate self as schemas;
