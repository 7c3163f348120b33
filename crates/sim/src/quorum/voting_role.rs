//! Decides whether a controller votes. A voter is a controller together with its disk: on another
//! disk it may have forgotten its votes and entries.
//!
//! One controller bootstrapped the cluster and the others joined later, so the first one's
//! configuration still names only itself. When its disk is lost, it is formatted to join the
//! others. It then replicates the log and serves brokers, but does not vote again in that run.

use config::Properties;
use config::server::{ServerConfig, StartupContext};
use types::{DirectoryId, NodeId};

use super::store::SimQuorumStore;

/// A controller's part in elections and commits.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum VotingRole {
    /// It has one vote.
    Voter,
    /// It replicates the log but does not vote.
    Learner,
    /// It has bootstrapped a quorum of its own, in which it is the only voter.
    Founder,
}

impl VotingRole {
    /// What a controller is that starts on that disk.
    #[must_use]
    pub fn on(store: &SimQuorumStore, id: NodeId) -> Self {
        if !store.is_to_join {
            return Self::Voter;
        }
        let founders =
            controller::find_initial_voters(&first_configuration(id), Some(&[]), DirectoryId::ZERO);
        let is_named_alone = matches!(&founders[..], [only] if only.node_id == id);
        if is_named_alone && store.end() == 0 {
            Self::Founder
        } else {
            Self::Learner
        }
    }
}

/// The configuration of the first controller, as it was written before there were others.
fn first_configuration(id: NodeId) -> ServerConfig {
    let mut properties = Properties::new();
    let host = format!("host{id}");
    properties.set("process.roles", "controller");
    properties.set("node.id", id.to_string());
    properties.set("controller.quorum.voters", format!("{id}@{host}:9093"));
    properties.set("controller.listener.names", "CONTROLLER");
    properties.set("listeners", format!("CONTROLLER://{host}:9093"));
    let context = StartupContext {
        host_name: host,
        has_file: true,
    };
    ServerConfig::new(properties, &context).expect("a configuration that the server takes")
}
