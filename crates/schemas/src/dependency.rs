//! References among schemas, as the parsers get them.

use std::sync::Arc;

/// A schema that another one refers to.
#[derive(Clone, Debug)]
pub struct SchemaDependency {
    /// What the other one calls it: a type's full name, a `$ref`, an import's file or a `schemaLocation`.
    pub name: String,
    /// In the same format.
    pub text: Arc<str>,
}
