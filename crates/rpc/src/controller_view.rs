//! What a controller knows without asking the others.

use std::sync::Arc;

use metadata::MetadataImage;
use types::NodeId;

/// One controller's view of the cluster at one moment.
#[derive(Debug, Clone)]
pub struct ControllerView {
    /// The newest committed metadata that it has.
    pub image: Arc<MetadataImage>,
    /// The active controller; `None` during an election, and without a majority.
    pub active: Option<NodeId>,
    /// Voters and observers, each with the `host:port` of its first controller listener.
    pub controllers: Vec<(NodeId, String)>,
}
