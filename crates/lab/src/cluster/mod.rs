//! Clusters of server processes on the loopback interface.
//!
//! ```text
//! settings (server.properties) ─▶ LabNode: configure, format, start, signal ◀─ ProcessIdentity
//!                                            ▲
//!              SavedCluster: outlives the program that started it (`kcli dev`; a state file)
//! ```

mod error;
mod installation;
mod node;
mod process;
mod readiness;
mod saved_cluster;
mod settings;
mod tail;

pub use error::{Error, Result};
pub use installation::{NODE_MARKER, REQUEST_THREADS, ServerInstallation, ServerSoftware};
pub use node::{HOST, LabNode, LabNodeRole};
pub use process::{ProcessIdentity, ProcessState};
pub use readiness::missing;
pub use saved_cluster::SavedCluster;
pub use settings::{properties, voters};
pub use tail::last_lines;
