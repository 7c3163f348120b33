//! Clusters of server processes on the loopback interface.
//!
//! ```text
//! settings (roles, server.properties) ─▶ Node: configure, format, start, signal ◀─ Process: pid and start time
//!                                          ▲                    ▲
//!        Cluster: ends with its owner ─────┘                    └───── SavedCluster: outlives the program that
//!        (tests; proxy, small disks)                                   started it (`kcli dev`; a state file)
//! ```

mod disk;
mod error;
mod folder;
mod layout;
mod node;
mod owned;
mod process;
mod ready;
mod role;
mod saved;
mod settings;
mod tail;
mod target;

pub use disk::{SmallDisk, may_mount};
pub use error::{Error, Result};
pub use layout::{Layout, rack};
pub use node::{HOST, Node};
pub use owned::Cluster;
pub use process::{Life, Process};
pub use ready::missing;
pub use role::Role;
pub use saved::SavedCluster;
pub use tail::tail;
pub use target::{Kind, REQUEST_THREADS, Target, beside_us, java_libs};
