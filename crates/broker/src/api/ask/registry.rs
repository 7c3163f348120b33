//! The subject `registry`: a call of the schema registry, for kcli. The registry checks what the client may do.

use registry::{BODY_BYTES_MAX, RegistryRequest};
use types::ErrorCode;

use super::{Answering, Asking, Refused};
use crate::schema_registry;

/// In the question the body is a string, so its quotes are escaped once more.
const QUESTION_BYTES_MAX: usize = 2 * BODY_BYTES_MAX;

pub(super) fn answer(asking: Asking, question: &[u8]) -> Result<Answering, Refused> {
    if asking.state.core.config.http.registry.is_empty() {
        let message = "this broker has no schema.registry.listeners";
        return Err(Refused::new(ErrorCode::UnsupportedVersion, message));
    }
    if question.len() > QUESTION_BYTES_MAX {
        return Err(Refused::new(
            ErrorCode::MessageTooLarge,
            "a schema must be smaller than 1,000,000 bytes",
        ));
    }
    let call: RegistryRequest = serde_json::from_slice(question)
        .map_err(|error| Refused::new(ErrorCode::InvalidRequest, error.to_string()))?;
    let Asking { state, identity } = asking;
    Ok(Box::pin(async move {
        Ok(schema_registry::for_user(&state, identity, call).await)
    }))
}
