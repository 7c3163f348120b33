//! `--method kubectl`: finds the pods of nodes, signals their processes, and deletes pods and volume claims.
//!
//! ```text
//! discovery (meta.properties names this cluster and node) ─▶ NodePod ─▶ signal, delete
//! ```
//!
//! Only discovery creates a [`NodePod`], so nothing is done to a pod that was not verified.

mod claims;
mod discovery;
mod kubectl;
mod node_pod;
mod objects;

pub(crate) use discovery::ClusterPods;
pub(crate) use kubectl::KubectlArgs;
pub(crate) use node_pod::NodePod;
pub(crate) use objects::PodDescription;
