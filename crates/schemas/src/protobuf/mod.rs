//! Protocol Buffers. protox compiles the text into prost-reflect's descriptors.

mod compare;
mod compile;
mod editions;
mod field;
mod from_json;
mod imports;
mod limits;
mod options;
mod print;
mod schema;
mod source;
mod to_json;
mod walk;

pub(crate) use compare::compare;
pub use limits::protobuf_element_count;
pub(crate) use schema::ProtobufSchema;

#[cfg(test)]
mod tests;
