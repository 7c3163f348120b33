//! A broker that a command names by its id.

use clap::Args;
use clap_complete::ArgValueCompleter;
use client::Admin;
use client::admin::DescribedBroker;

use crate::complete;
use crate::failure::{CommandFailure, Result};

/// A broker by id.
#[derive(Debug, Args)]
pub(crate) struct BrokerIdArgs {
    /// The broker ID
    #[arg(value_name = "ID", value_parser = crate::notation::node_id, add = ArgValueCompleter::new(complete::brokers))]
    pub(crate) id: i32,
}

/// The broker with this id. If there is none, the failure lists the ids there are.
pub(crate) async fn find(admin: &Admin, id: i32) -> Result<DescribedBroker> {
    let mut description = admin.describe_cluster().await?;
    let position = description.brokers.iter().position(|b| b.broker.id == id);
    position
        .map(|position| description.brokers.swap_remove(position))
        .ok_or_else(|| {
            let ids = description.brokers.iter().map(|b| b.broker.id.to_string());
            let ids: Vec<_> = ids.collect();
            CommandFailure::failed(format!("there is no broker {id}"))
                .hint(format!("available brokers: {}", ids.join(", ")))
        })
}
