//! `kcli security certify`.

use std::path::PathBuf;

use clap::Args;

use super::authority::{CERTIFICATE, CertificateAuthority};
use super::files::{NODE_FILE, node_name};
use super::write::write;
use crate::context::CommandContext;
use crate::failure::{CommandFailure, Result};
use crate::items::{self, ItemResult};

pub(super) const EXAMPLES: &str = "\
Examples:
  kcli security certify 2 kafka-2.example.com        renew the certificate of node 2
  kcli security certify 4 kafka-4.example.com        issue a certificate for a new node

Replace node.pem on the node; new connections use the new certificate within seconds. For a new node, \
`kcli cluster grow` prints all steps, including this one.";

/// Issue a TLS certificate from the CA that `init` created, for a new node or as a renewal.
#[derive(Debug, Args)]
pub(crate) struct SecurityCertifyArgs {
    /// The node ID
    #[arg(value_name = "ID")]
    id: usize,
    /// The host names or IP addresses at which clients and other nodes reach the node
    #[arg(value_name = "HOST", required = true)]
    hosts: Vec<String>,
    /// The directory that `kcli security init` created
    #[arg(long, value_name = "DIRECTORY", default_value = "cluster")]
    dir: PathBuf,
}

/// Writes the certificate into the node's folder.
pub(super) fn run(certify: &SecurityCertifyArgs, context: &CommandContext) -> Result {
    let authority = CertificateAuthority::read(&certify.dir)?;
    let name = node_name(certify.id);
    let dir = certify.dir.join(&name);
    let path = dir.join(NODE_FILE);
    if context.is_dry_run {
        let item = ItemResult::done(path.display().to_string(), "would be written");
        return items::finish(context, "FILE", &[item]);
    }
    let mut hosts = certify.hosts.clone();
    hosts.push("localhost".to_owned());
    let identity = authority.certify(&name, &hosts)?;
    std::fs::create_dir_all(&dir)
        .and_then(|()| std::fs::copy(certify.dir.join(CERTIFICATE), dir.join(CERTIFICATE)))
        .map_err(|error| CommandFailure::failed(format!("{}: {error}", dir.display())))?;
    items::finish(context, "FILE", &[write(&path, &identity)?])
}
