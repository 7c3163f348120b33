//! The state that all routes share.

use std::sync::Arc;

use config::server::ServerConfig;
use types::{Clock, NodeId};

use crate::credentials::LoginMethod;
use crate::door::Door;
use crate::peer::Peer;
use crate::way::Way;
use crate::{ApiError, Node, Readiness};

/// The state that all routes share: axum's `State<App>`. Cheap to clone.
#[derive(Clone, Debug)]
pub struct App {
    inner: Arc<Inner>,
}

#[derive(Debug)]
struct Inner {
    config: Arc<ServerConfig>,
    clock: Arc<dyn Clock>,
    node: Arc<dyn Node>,
    door: Door,
}

impl App {
    /// The state of a node with this configuration.
    #[must_use]
    pub fn new(config: Arc<ServerConfig>, clock: Arc<dyn Clock>, node: Arc<dyn Node>) -> Self {
        let door = Door::default();
        Self {
            inner: Arc::new(Inner {
                config,
                clock,
                node,
                door,
            }),
        }
    }

    /// `node.id`.
    #[must_use]
    pub fn node_id(&self) -> NodeId {
        self.inner.config.node_id
    }

    /// The version of the program.
    #[must_use]
    pub fn version(&self) -> &'static str {
        env!("CARGO_PKG_VERSION")
    }

    /// The node's configuration.
    #[must_use]
    pub fn config(&self) -> &ServerConfig {
        &self.inner.config
    }

    /// The time.
    #[must_use]
    pub fn clock(&self) -> &dyn Clock {
        &*self.inner.clock
    }

    /// What only the process knows.
    #[must_use]
    pub fn node(&self) -> &dyn Node {
        &*self.inner.node
    }

    /// How users come into the cluster from here, with such credentials or without any.
    pub(crate) fn way(&self, method: Option<LoginMethod>) -> Way {
        Way::of(self.config(), self.node().entrances(), method, || {
            self.node().properties()
        })
    }

    /// The same for a user at this address.
    pub(crate) fn way_from(&self, peer: &Peer, method: Option<LoginMethod>) -> Way {
        self.way(method).narrowed(peer, self.config())
    }

    /// Says why brokers could not be asked: most often because this one does not serve.
    pub(crate) fn explain(&self, error: client::Error) -> ApiError {
        match self.node().readiness() {
            not @ Readiness::Not { .. } if error.refusal().is_none() => ApiError::starting(not),
            _ => error.into(),
        }
    }

    pub(crate) fn door(&self) -> &Door {
        &self.inner.door
    }
}
