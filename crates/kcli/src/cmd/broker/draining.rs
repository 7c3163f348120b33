//! Draining: a broker hands its leaderships to others and gets no new ones.

use client::Admin;
use client::admin::AlterOp;
use inspect::brokers::{DRAIN_KEY, resource};

use crate::failure::{CommandFailure, Result};

/// Switches draining on or off.
pub(crate) async fn set(admin: &Admin, id: i32, drains: bool) -> Result {
    let change = match drains {
        true => AlterOp::Set("true".to_owned()),
        false => AlterOp::Delete,
    };
    let changes = [(DRAIN_KEY.to_owned(), change)];
    Ok(admin.alter_configs(&resource(id), &changes, false).await?)
}

/// The failure for clusters that do not support draining.
pub(super) fn unknown(id: i32) -> CommandFailure {
    CommandFailure::failed(format!(
        "cannot drain broker {id}: this cluster does not support draining"
    ))
    .hint(
        "Apache Kafka transfers leadership automatically when a broker is stopped with SIGTERM \
         (controlled shutdown)",
    )
    .hint("to transfer a single partition: kcli partition transfer TOPIC/N --to ID")
}
