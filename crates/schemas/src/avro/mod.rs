//! Apache Avro, by its specification 1.12. Logical types count as the types that carry them.

mod compare;
mod model;
mod parse;
mod read;
mod write;

pub(crate) use compare::compare;
pub(crate) use model::AvroSchema;
pub(crate) use parse::parse;
pub(crate) use read::{check, decode};
pub(crate) use write::encode;

#[cfg(test)]
mod tests;
