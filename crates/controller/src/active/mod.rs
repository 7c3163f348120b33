//! The active controller: one task decides all requests, one after the other.
//!
//! ```text
//!  services ─▶ mailbox ─▶ batch: request, request, … ─▶ one Raft entry ─▶ committed ─▶ responses
//!             (bounded)    each one is decided on                        (or lost: all clients
//!                          the result of those before it                  are told to retry)
//! ```
//!
//! No request is answered before its decision is committed, and no decision is made on an image that may be undone:
//! only one entry is in flight at a time, and an entry has no effect if it ends up at another offset than the one it
//! was decided for.
//!
//! The [`ControllerEngine`] decides; it knows neither tasks nor the quorum. The task ([`task`], [`term`]) reads the mailbox, has
//! entries committed and looks at processes and clocks.

mod backlog;
mod balancer;
mod batch;
pub(crate) mod cause;
mod check;
mod decisions;
mod demotion;
mod description;
mod engine;
mod event;
mod former_leaders;
mod image_check;
mod mailbox;
mod manifest_counts;
mod proposals;
mod recovery;
mod remote_storage;
mod resignation;
mod shutdown;
mod task;
mod term;
mod upkeep;

pub(crate) use balancer::BalancerRuntime;
pub use batch::{BatchRequirement, DecisionBatch};
pub use check::BackgroundCheck;
pub use decisions::DecisionTime;
pub use engine::{ControllerEngine, EngineConfig};
pub use event::{
    ControllerEvent, ControllerReplyFuture, ControllerReplySender, ControllerRequestError, reply,
};
pub use image_check::ImageComparison;
pub(crate) use mailbox::{ControllerMailbox, MailboxMessage};
pub(crate) use task::{ActiveConfig, ActiveTask};
