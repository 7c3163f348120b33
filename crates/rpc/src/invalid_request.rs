//! What the server says of a request that it cannot convert.

/// A request with an invalid field.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("invalid {field}")]
pub struct InvalidRequest {
    field: &'static str,
}

pub(crate) const fn invalid(field: &'static str) -> InvalidRequest {
    InvalidRequest { field }
}
