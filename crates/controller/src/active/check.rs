//! Checks that the engine requests and that run in the background.

use config::Properties;
use metadata::{BrokerRegistration, RegisteredListener};
use types::{BrokerEpoch, NodeId};

use super::image_check::ImageComparison;

/// A check that takes longer than a decision may.
#[derive(Debug)]
pub enum BackgroundCheck {
    /// Checks whether the process of a disconnected broker still exists. If all of its addresses
    /// refuse connections within a session timeout, the engine must receive
    /// [`DialRefused`](super::ControllerEvent::DialRefused).
    Process {
        /// The broker.
        broker: NodeId,
        /// The epoch of its registration.
        epoch: BrokerEpoch,
        /// Its `host:port`s.
        addresses: Vec<String>,
    },
    /// Checks whether a broker has the controller's metadata, and logs the result.
    Image(ImageComparison),
}

impl BackgroundCheck {
    /// The check of a broker's process. It must be reachable at the address of the listener
    /// `inter.broker.listener.name` of the controller's file if that is known, else at those of all its listeners.
    pub(super) fn of_process(broker: &BrokerRegistration, file: &Properties) -> Self {
        let inter_broker = file.get("inter.broker.listener.name");
        let inter_broker = inter_broker.and_then(|name| broker.listener(name.trim()));
        let listeners = match inter_broker {
            Some(listener) => std::slice::from_ref(listener),
            None => &*broker.listeners,
        };
        let address =
            |listener: &RegisteredListener| format!("{}:{}", listener.host, listener.port);
        Self::Process {
            broker: broker.id,
            epoch: broker.epoch,
            addresses: listeners.iter().map(address).collect(),
        }
    }
}
