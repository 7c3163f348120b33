//! What `kcli config` describes and alters: the configs of a resource, or the log levels of a node.

use std::fmt;

use client::admin::{AlterOp, ConfigEntry, Resource};
use client::{Admin, Error};
use types::ErrorCode;

use super::resource;
use crate::context::CommandContext;
use crate::failure::{CommandFailure, Result};
use crate::notation::SEPARATORS;
use crate::numbers;

/// The `TYPE/NAME` argument of `kcli config`.
#[derive(Debug, Clone)]
pub(crate) enum ConfigTarget {
    /// A topic, a broker, all brokers or a group.
    Resource(Resource),
    /// The loggers of the broker or controller with this node ID.
    Loggers(i32),
}

impl ConfigTarget {
    /// Parses `broker-logger/ID`, or a resource.
    pub(super) fn parse(text: &str) -> Result<Self, String> {
        match text.split_once(SEPARATORS) {
            Some(("broker-logger" | "broker-loggers", id)) => numbers::natural(id)
                .map(Self::Loggers)
                .ok_or_else(|| format!("{id:?} is not a node ID: expected a number")),
            _ => resource::parse(text).map(Self::Resource),
        }
    }

    /// Connects to the brokers, or to the controllers for the loggers of a node that is only a controller.
    pub(super) async fn admin(&self, context: &CommandContext) -> Result<Admin> {
        let admin = context.admin().await?;
        match self {
            Self::Loggers(id) if !admin.client().cluster().brokers.contains_key(id) => {
                Ok(controller_admin(&admin, *id).await?.unwrap_or(admin))
            }
            _ => Ok(admin),
        }
    }

    /// All configs or loggers, sorted by name.
    pub(super) async fn describe(
        &self,
        admin: &Admin,
        with_documentation: bool,
    ) -> client::Result<Vec<ConfigEntry>> {
        match self {
            Self::Resource(resource) => admin.describe_configs(resource, with_documentation).await,
            Self::Loggers(id) => admin.describe_loggers(*id).await,
        }
    }

    /// Makes all changes or none.
    pub(super) async fn alter(
        &self,
        admin: &Admin,
        ops: &[(String, AlterOp)],
        validate_only: bool,
    ) -> client::Result<()> {
        match self {
            Self::Resource(resource) => admin.alter_configs(resource, ops, validate_only).await,
            Self::Loggers(id) => admin.alter_loggers(*id, ops, validate_only).await,
        }
    }

    /// The known config key that is most like an unknown one. Only a node knows its loggers.
    pub(super) fn nearest_key(&self, key: &str) -> Option<String> {
        match self {
            Self::Resource(resource) => resource::nearest_key(resource, key),
            Self::Loggers(_) => None,
        }
    }

    /// A node's error about these keys, with hints.
    pub(super) async fn explain<'k>(
        &self,
        admin: &Admin,
        keys: impl Iterator<Item = &'k str>,
        error: Error,
    ) -> CommandFailure {
        match self {
            Self::Resource(resource) => resource::explain(admin, resource, keys, error).await,
            Self::Loggers(_) => {
                let is_invalid = error.code() == Some(ErrorCode::InvalidConfig);
                let hint = || format!("kcli config describe {self} lists the loggers");
                CommandFailure::from(error).hint_if(is_invalid.then(hint))
            }
        }
    }
}

impl fmt::Display for ConfigTarget {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Resource(resource) => f.write_str(&resource::display(resource)),
            Self::Loggers(id) => write!(f, "broker-logger/{id}"),
        }
    }
}

/// A connection to the listener of the voter `node_id`, with the brokers' security settings. `None` if the node is not
/// a voter, or the quorum cannot be described: the node is then treated as a broker that is down.
async fn controller_admin(brokers: &Admin, node_id: i32) -> Result<Option<Admin>> {
    let Ok(quorum) = brokers.describe_quorum().await else {
        return Ok(None);
    };
    let mut listeners = quorum.listeners.into_iter();
    let Some(listener) = listeners.find(|listener| listener.node_id == node_id) else {
        return Ok(None);
    };
    let hint = format!(
        "node {node_id} is a controller; if its listener has other security settings than the brokers', use \
         kafka-configs --bootstrap-controller {} --command-config FILE --broker-logger {node_id}",
        listener.address
    );
    let connecting = brokers
        .client()
        .connect_again_to_controller(listener.address);
    match Box::pin(connecting).await {
        Ok(client) => Ok(Some(Admin::new(client))),
        Err(error) => Err(CommandFailure::from(error).hint(hint)),
    }
}
