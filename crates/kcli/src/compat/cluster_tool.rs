//! `kafka-cluster`.

use std::ffi::OsString;

use clap::{Args, Parser};
use client::admin::DescribedBroker;
use client::{Admin, Error};
use protocol::messages::unregister_controller::UnregisterControllerRequest;

use super::cluster::CompatBootstrapArgs;
use super::{broker_api_versions, options};
use crate::failure::Result;
use crate::output::print_text;

/// Show the cluster ID and endpoints, and unregister nodes.
#[derive(Debug, Parser)]
#[command(name = "kafka-cluster")]
enum Command {
    /// Print the cluster ID
    ClusterId(ConnectionOptions),
    /// Unregister a broker
    Unregister(NodeOptions),
    /// Unregister a controller
    UnregisterController(NodeOptions),
    /// List the brokers or controllers with their addresses
    ListEndpoints {
        #[command(flatten)]
        connection: ConnectionOptions,
        /// Include fenced brokers
        #[arg(long, conflicts_with = "bootstrap_controller")]
        include_fenced_brokers: bool,
    },
    /// Show the API versions of each broker or controller
    ApiVersions(ConnectionOptions),
}

/// This tool alone has short names for these options.
#[derive(Debug, Args)]
#[command(mut_arg("bootstrap_server", |arg| arg.short('b')))]
#[command(mut_arg("bootstrap_controller", |arg| arg.short('C')))]
#[command(mut_arg("command_config", |arg| arg.short('c').visible_alias("config")))]
struct ConnectionOptions {
    #[command(flatten)]
    cluster: CompatBootstrapArgs,
}

#[derive(Debug, Args)]
struct NodeOptions {
    #[command(flatten)]
    connection: ConnectionOptions,
    /// The node ID
    #[arg(short, long)]
    id: i32,
}

/// Runs the tool.
pub(super) fn run(words: &[OsString]) -> Result {
    match options::parse_plain(words)? {
        Command::ClusterId(connection) => connection.cluster.work(async |admin| {
            print_text(&format!(
                "Cluster ID: {}\n",
                admin.describe_cluster().await?.cluster_id
            ))
        }),
        Command::Unregister(NodeOptions { connection, id }) => {
            connection.cluster.work(async |admin| {
                admin.unregister_broker(id).await?;
                print_text(&format!("Broker {id} is no longer registered.\n"))
            })
        }
        Command::UnregisterController(NodeOptions { connection, id }) => connection
            .cluster
            .work(async |admin| unregister_controller(admin, id).await),
        Command::ListEndpoints {
            connection,
            include_fenced_brokers,
        } => connection.cluster.work(async |admin| {
            let mut nodes = admin.describe_cluster().await?.brokers;
            nodes.retain(|described| include_fenced_brokers || described.is_fenced != Some(true));
            print_text(&endpoints(&nodes, connection.cluster.is_to_controllers()))
        }),
        Command::ApiVersions(connection) => connection.cluster.work(broker_api_versions::print),
    }
}

async fn unregister_controller(admin: &Admin, id: i32) -> Result {
    let request = UnregisterControllerRequest { controller_id: id };
    let response = admin.raw(None, &request).await?;
    let what = || format!("unregister controller {id}");
    Error::check(response.error_code, response.error_message.as_deref(), what)?;
    print_text(&format!("Controller {id} is no longer registered.\n"))
}

/// Kafka's table, whose column widths do not depend on the headings.
fn endpoints(brokers: &[DescribedBroker], are_controllers: bool) -> String {
    let hosts = brokers
        .iter()
        .map(|described| described.broker.address.host.len());
    let racks = brokers
        .iter()
        .filter_map(|described| Some(described.broker.rack.as_ref()?.len()));
    let (host_width, rack_width) = (hosts.max().unwrap_or(100), racks.max().unwrap_or(10));
    let line = |[id, host, port, rack, state, kind]: [&str; 6]| {
        let state = if are_controllers {
            String::new()
        } else {
            format!("{state:<10} ")
        };
        format!("{id:<10} {host:<host_width$} {port:<10} {rack:<rack_width$} {state}{kind:<15}\n")
    };
    let mut text = line(["ID", "HOST", "PORT", "RACK", "STATE", "ENDPOINT_TYPE"]);
    for DescribedBroker { broker, is_fenced } in brokers {
        text += &line([
            &broker.id.to_string(),
            &broker.address.host,
            &broker.address.port.to_string(),
            broker.rack.as_deref().unwrap_or("null"),
            if *is_fenced == Some(true) {
                "fenced"
            } else {
                "unfenced"
            },
            if are_controllers {
                "controller"
            } else {
                "broker"
            },
        ]);
    }
    text
}
