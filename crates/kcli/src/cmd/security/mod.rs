//! `kcli security`: files for a cluster that asks its clients and its nodes who they are.

mod authority;
mod certify;
mod files;
mod found;
mod init;
mod write;

use clap::Subcommand;

use crate::context::Context;
use crate::failure::Result;

pub(crate) use files::{BrokerPorts, Member};
pub(crate) use found::{Shared, is_reserved_key, write_all};

/// Verbs on the files of a locked cluster.
#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// Make certificates, the nodes' server.properties and an administrator for a new cluster
    #[command(after_help = init::EXAMPLES)]
    Init(init::Init),
    /// Make another certificate with the issuer that `init` made: a new node, or an old certificate
    #[command(after_help = certify::EXAMPLES)]
    Certify(certify::Certify),
}

/// Runs a verb.
pub(crate) fn run(command: &Command, context: &Context) -> Result {
    match command {
        Command::Init(init) => init::run(init, context),
        Command::Certify(certify) => certify::run(certify, context),
    }
}
