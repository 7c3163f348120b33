//! Apache Avro, by its specification 1.12. Logical types count as the types that carry them, except that a decimal is
//! displayed as a number.

mod compare;
mod decimal;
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
