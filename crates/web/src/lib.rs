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
//! no user sees or changes more here than with `kcli`. What only the node's own process knows comes in through [`NodeProcess`].
//!
//! Each of the three runs on one thread of its own, so that no page delays a record.

pub mod api;
mod app;
mod assets;
mod attempts;
mod authorization;
mod body_budget;
mod browser_security;
mod changes;
mod credentials;
mod error;
mod json_body;
mod login_route;
mod node;
mod peer;
mod probes;
mod records;
mod reference;
mod registry_site;
mod request_user;
mod rest;
mod scrape;
mod server;
mod service;
mod session_store;
mod site;
mod user_session;

pub use app::AppState;
pub use error::{ApiError, ErrorBody, ErrorDetail, Result};
pub use node::{BrokerListener, NodeProcess, NodeReadiness};
pub use request_user::RequestUser;
pub use server::{HttpListener, HttpServer, HttpSite};
