//! Schema validation: a key or value has to name a schema of the topic's subject, and to match it.
//!
//! ```text
//!  small batch, known schemas   checked in the connection's task
//!  large batch                  checked on a thread of the validator
//!  schema not known, or stale   asked of the registry first; the connection waits
//! ```
//!
//! That an id is unknown or belongs to another subject is never taken from memory: it may have been registered a moment ago.

mod batch;
mod steps;
mod validator;

pub(crate) use batch::{Sent, Unvalidated};
pub(crate) use steps::{INLINE_STEPS, at_once, in_full};
pub(crate) use validator::Validator;
