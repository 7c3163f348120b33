//! The roles of nodes.

use serde::{Deserialize, Serialize};

/// The roles of a node.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum LabNodeRole {
    /// A broker only.
    Broker,
    /// A controller only.
    Controller,
    /// A broker and controller in one process.
    Combined,
}

impl LabNodeRole {
    /// `process.roles`.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Broker => "broker",
            Self::Controller => "controller",
            Self::Combined => "broker,controller",
        }
    }

    /// Whether clients connect to it.
    #[must_use]
    pub fn is_broker(self) -> bool {
        self != Self::Controller
    }

    /// Whether it is a voter of the metadata quorum.
    #[must_use]
    pub fn is_voter(self) -> bool {
        self != Self::Broker
    }
}
