//! The subject `connection statistics`: the open client connections of this broker.

use net::server::ConnectionListing;
use security::acl::{CLUSTER, Operation, ResourceKind};
use types::ErrorCode;

use super::{Asking, Refused};
use crate::executor::workers::run_blocking;

/// Requires Describe on the cluster, like `DescribeAcls`, which also reveals principals and hosts.
pub(super) async fn answer(asking: Asking) -> Result<ConnectionListing, Refused> {
    asking.require(Operation::Describe, ResourceKind::Cluster, CLUSTER)?;
    let node_id = asking.state.core.node_id().0;
    let tables = asking.state.metrics.listeners.connection_tables();
    run_blocking(move || ConnectionListing::of(node_id, &tables))
        .await
        .map_err(|_panic| {
            Refused::new(ErrorCode::UnknownServerError, "cannot list the connections")
        })
}
