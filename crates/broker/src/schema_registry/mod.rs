//! The schema registry in a cluster. The leader of `_schemas` serves it, and every other broker forwards its calls there.
//!
//! ```text
//!  HTTP, kcli, validation ─► route ── another broker leads ──► rpc::requests ─┐
//!                              └────────────► lead ◄──────────────────────────┘
//!                                              └─► thread: replay, registry::decide, append ─► high watermark ─► reply
//! ```
//!
//! So all brokers give the same answer, and a schema is known to all of them as soon as its id is.

mod lead;
mod request;
mod route;
mod state;
mod topic;
pub(crate) mod validation;

pub(crate) use route::{API_KEY, for_broker, for_user, for_validation};
pub(crate) use state::{SchemaRegistryLeader, unload_on_resignation};
