//! Draining: a broker hands its leaderships to others and gets no new ones.

use client::Admin;
use client::admin::{AlterOp, Resource};
use inspect::balancer;
use inspect::brokers::DRAIN_KEY;

use crate::failure::{CommandFailure, Result};

/// Switches draining on or off. In a cluster with a balancer, this needs only the other brokers.
pub(crate) async fn set(admin: &Admin, id: i32, drains: bool) -> Result {
    let change = match drains {
        true => AlterOp::Set("true".to_owned()),
        false => AlterOp::Delete,
    };
    let changes = [(DRAIN_KEY.to_owned(), change)];
    if balancer::is_supported(admin).await? {
        admin
            .alter_configs_through_any_broker(&Resource::broker(id), &changes)
            .await?;
    } else {
        admin
            .alter_configs(&Resource::broker(id), &changes, false)
            .await?;
    }
    Ok(())
}

/// Fails unless the cluster supports draining. Only a cluster without a balancer needs a response from the broker.
pub(super) async fn require_support(admin: &Admin, id: i32) -> Result {
    if balancer::is_supported(admin).await? {
        return Ok(());
    }
    let configs = admin.describe_configs(&Resource::broker(id), false).await?;
    if configs.iter().any(|config| config.name == DRAIN_KEY) {
        return Ok(());
    }
    Err(unsupported(id))
}

fn unsupported(id: i32) -> CommandFailure {
    CommandFailure::failed(format!(
        "cannot drain broker {id}: this cluster does not support draining"
    ))
    .hint(
        "Apache Kafka transfers leadership automatically when a broker is stopped with SIGTERM \
         (controlled shutdown)",
    )
    .hint("to transfer a single partition: kcli partition transfer TOPIC/N --to ID")
}
