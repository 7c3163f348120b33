//! XML Schema 1.0: elements, attributes, content models, derived types, facets, wildcards, substitution groups, and
//! schemas that include and import each other.
//!
//! `key`, `keyref`, `unique` and the assertions of version 1.1 are accepted and not checked; `redefine` and `override` are
//! refused. No document may have a DTD.

mod check;
mod compare;
mod content;
mod document;
mod group_index;
mod model;
mod parse;
mod parse_simple;
mod reader;
mod simple;

pub(crate) use check::check;
pub(crate) use compare::compare;
pub(crate) use model::XmlSchema;
pub(crate) use parse::parse;

#[cfg(test)]
mod tests;
