//! What the node is: a broker, a controller, or both.

use crate::problem::StartupProblem;
use crate::reader::BrokerConfigReader;

pub(super) const ROLES: &str = "process.roles";

/// The roles of the node: `process.roles`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ProcessRoles {
    /// Whether it stores partitions and serves clients.
    pub broker: bool,
    /// Whether it votes in the metadata quorum.
    pub controller: bool,
}

impl ProcessRoles {
    pub(super) fn read(reader: &BrokerConfigReader<'_>) -> Result<Self, StartupProblem> {
        let names: Vec<String> = reader.read(ROLES);
        let has = |role: &str| names.iter().any(|name| name == role);
        let roles = Self {
            broker: has("broker"),
            controller: has("controller"),
        };
        if roles.broker || roles.controller {
            return Ok(roles);
        }
        Err(StartupProblem::new(
            ROLES,
            reader.text(ROLES),
            "other keys configure a quorum, so this node needs a role",
            "set it to broker, controller or broker,controller",
        ))
    }
}
