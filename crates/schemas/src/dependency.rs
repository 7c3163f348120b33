//! References between schemas, which the parsers of all formats receive.

use std::sync::Arc;

/// A schema that another one refers to.
#[derive(Clone, Debug)]
pub struct SchemaDependency {
    /// The name under which it is referenced: a type's full name, a `$ref`, an imported file or a
    /// `schemaLocation`.
    pub name: String,
    /// The schema's text, in the format of the referring schema.
    pub text: Arc<str>,
}
