//! What a node shows over HTTP: the console and its API, health and metrics; and on ports of their own the schema registry
//! and the REST proxy.
//!
//! ```text
//! browser ─► server ─► guard ─► api ─► Viewer ─► client::Admin, as the user who asks ─► brokers
//!                           ├─► probes, scrape ─► Node
//!                           └─► assets
//! ```
//!
//! It acts through the ordinary Kafka protocol as the user who has logged in, so that there is one set of rules:
//! no user sees or changes more here than with `kcli`. What only the node's own process knows comes in through [`Node`].
//!
//! Each of the three runs on one thread of its own, so that no page delays a record.

pub mod api;
mod app;
mod assets;
mod attempts;
mod body_budget;
mod changes;
mod credentials;
mod door;
mod error;
mod guard;
mod json_body;
mod node;
mod peer;
mod probes;
mod records;
mod reference;
mod registry_site;
mod rest;
mod rights;
mod scrape;
mod server;
mod service;
mod site;
mod viewer;
mod visit;
mod way;

pub use app::App;
pub use error::{ApiError, ErrorBody, ErrorDetail, Result};
pub use node::{Entrance, Node, Readiness};
pub use server::{Listener, Server, Site};
pub use viewer::Viewer;
