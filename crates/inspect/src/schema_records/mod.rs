//! Converts keys and values between the wire format of schema registries and JSON, and compares their fields.
//!
//! ```text
//! record ─► RecordDecoder ─► DecodedRecord ─► FieldCondition        JSON ─► SchemaEncoder ─► bytes
//!                 ▲ SchemaSource: a registry, read with the user's rights
//! ```

mod condition;
mod decoder;
mod encoder;
mod http_registry;
pub mod raw_json;
mod side;
mod worker;

pub use condition::FieldCondition;
pub use decoder::{
    DecodedField, DecodedRecord, RecordDecoder, SchemaLookupResult, SchemaSource,
    refuse_encoding_rules,
};
pub use encoder::SchemaEncoder;
pub use http_registry::HttpSchemaRegistry;
pub use side::RecordSide;
pub use worker::on_worker;

#[cfg(test)]
mod tests;
