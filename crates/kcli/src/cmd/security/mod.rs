//! `kcli security`: generates TLS certificates and a secured configuration.

mod authority;
mod certify;
mod cluster_setup;
mod files;
mod init;
mod write;

use clap::Subcommand;

use crate::context::CommandContext;
use crate::failure::Result;

pub(crate) use authority::CERTIFICATE as CA_FILE;
pub(crate) use cluster_setup::{SharedSecurityFiles, is_reserved_key, write_all};
pub(crate) use files::{BrokerPorts, NODE_FILE, SecuredNode, node_name};

/// The subcommands of `kcli security`.
#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// Generate TLS certificates, each node's server.properties and admin credentials for a new cluster
    #[command(after_help = init::EXAMPLES)]
    Init(init::SecurityInitArgs),
    /// Issue a TLS certificate from the CA that `init` created, for a new node or as a renewal
    #[command(after_help = certify::EXAMPLES)]
    Certify(certify::SecurityCertifyArgs),
    /// Create, list, delete and explain ACLs (alias of `kcli acl`)
    #[command(subcommand)]
    Acl(super::acl::Command),
}

/// Runs a verb.
pub(crate) async fn run(command: Command, context: &CommandContext) -> Result {
    match command {
        Command::Init(init) => init::run(&init, context),
        Command::Certify(certify) => certify::run(&certify, context),
        Command::Acl(acl) => super::acl::run(acl, context).await,
    }
}
