//! JSON Schema, drafts 4 to 2020-12. Without `$schema` it is draft 7, as in other registries.
//!
//! `format` is a remark and no rule, and `$dynamicRef` and `$recursiveRef` count as `$ref`.

mod check;
mod compare;
mod documents;
mod identity;
mod meta_schema;
mod model;
mod parse;

pub(crate) use check::check;
pub(crate) use compare::compare;
pub(crate) use model::JsonSchema;
pub(crate) use parse::parse;

#[cfg(test)]
mod tests;
