//! What all gates of a proxy share.

use std::collections::HashMap;

use parking_lot::RwLock;

use super::rules::TrafficRules;

/// Stands for all clients.
pub const OUTSIDE: i32 = 0;

#[derive(Debug, Default)]
pub(super) struct ProxyState {
    pub(super) rules: TrafficRules,
    /// The node of each process id.
    pub(super) nodes: RwLock<HashMap<u32, i32>>,
}
