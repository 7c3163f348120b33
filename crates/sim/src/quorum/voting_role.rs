//! Who votes. A voter is a controller and its disk: on another disk it may have forgotten what it promised.
//!
//! The cluster was begun by one controller, and others came later: the configuration of the first still
//! names it alone. When its disk is lost, it is formatted to join the others. It learns what is committed
//! and feeds brokers; it gets no vote again within a run.

use config::Properties;
use config::server::{ServerConfig, StartupContext};
use types::{DirectoryId, NodeId};

use super::store::SimQuorumStore;

/// What a controller's word counts for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum VotingRole {
    /// One of the votes.
    Voter,
    /// Nothing.
    Learner,
    /// Everything: it has begun a quorum of its own.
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
    let surroundings = StartupContext {
        host_name: host,
        has_file: true,
    };
    ServerConfig::new(properties, &surroundings).expect("a configuration that the server takes")
}
