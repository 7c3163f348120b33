//! Schema validation: a key or value has to name a schema of the topic's subject, and to match it.
//!
//! ```text
//!  small batch, known schemas   checked in the connection's task
//!  large batch                  checked on a thread of the validator
//!  costly batch                 checked on another thread, where it delays only other costly batches
//!  schema not known, or stale   asked of the registry first; the connection waits
//! ```
//!
//! A budget only decides where a batch is checked. Whether a record is valid depends on that record alone: librdkafka
//! neither retries nor splits a batch that is rejected.
//!
//! That an id is unknown or belongs to another subject is never taken from memory: it may have been registered a moment ago.

mod batch;
mod steps;
mod validator;

pub(crate) use batch::{BatchToValidate, SchemaValidationError};
pub(crate) use steps::{CHECK_WITHIN, INLINE_STEPS, at_once, in_full};
pub(crate) use validator::RecordSchemaValidator;
