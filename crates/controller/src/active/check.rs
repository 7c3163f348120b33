//! What the engine wants to find out in the background.

use config::Properties;
use metadata::{BrokerRegistration, RegisteredListener};
use types::{BrokerEpoch, NodeId};

use super::image_check::ImageComparison;

/// A check that takes longer than a decision may.
#[derive(Debug)]
pub enum BackgroundCheck {
    /// Whether the process of a broker without a connection still exists. If all of its addresses refuse connections
    /// within a session timeout, the engine must be told with [`Event::DialRefused`](super::Event::DialRefused).
    Process {
        /// The broker.
        broker: NodeId,
        /// The epoch of its registration.
        epoch: BrokerEpoch,
        /// Its `host:port`s.
        addresses: Vec<String>,
    },
    /// Whether a broker holds the controller's metadata. The log says what came out.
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
