//! Protocol Buffers. protox compiles the text, and prost-reflect reads and writes messages.

mod compare;
mod imports;
mod limits;
mod print;
mod schema;
mod walk;

pub(crate) use compare::compare;
pub(crate) use schema::Schema;

#[cfg(test)]
mod tests;
