//! The command line for any Kafka cluster.
//!
//! ```text
//! cli (clap tree) ─▶ context (settings of all sources, output, client) ─▶ cmd/<noun>/<verb>
//!                                                                           │
//!              output (tables, JSON, CSV…) ◀── Report ──────────────────────┤
//!              failure (message, hints, exit code) ◀── Failure ─────────────┘
//! ```
//!
//! Standard output carries data only. What went wrong, hints and progress go to standard error.

mod app;
mod cli;
mod cmd;
mod compat;
mod complete;
mod confirmation;
mod context;
mod controllers;
mod declarations;
mod dev_cluster;
mod enum_names;
mod exit;
mod failure;
mod flags;
mod items;
mod local_system;
mod machines;
#[cfg(test)]
mod manual;
mod nearest;
mod notation;
mod numbers;
mod offset_spec;
mod output;
mod partial;
mod password;
mod profiles;
mod progress;
#[cfg(test)]
#[path = "../tests/promises/mod.rs"]
mod promises;
mod removed_options;
mod replicas;
mod server_binary;
mod session;
mod sources;
mod suggestions;
mod template;
mod text_file;
mod topics;

use inspect::{bytes_text, quantity, time_spec};

/// Fetches come in buffers of megabytes. The system's allocator maps each anew, which cost a mirror 250 page faults a
/// megabyte.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

fn main() -> std::process::ExitCode {
    app::main()
}
