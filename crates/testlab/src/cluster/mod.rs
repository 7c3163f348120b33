//! Clusters of server processes that end with their owner, and the programs that they run.

mod disk;
mod folder;
mod freshness;
mod lab_cluster;
mod layout;
mod programs;
mod tail;

pub use disk::{SmallDisk, can_mount};
pub use lab_cluster::LabCluster;
pub use layout::{ClusterLayout, rack};
pub use programs::{beside_us, find_released_server, find_server, java_libs};
pub use tail::tail;
