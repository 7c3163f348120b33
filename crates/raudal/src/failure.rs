//! Errors that end the program, and their exit codes.

use std::io::{self, ErrorKind};
use std::ops::RangeInclusive;
use std::process::ExitCode;

use crate::supervisor::Supervisor;

/// An error that ends the program. The texts are for the operator: they name what is at fault and what to do.
#[derive(Debug, thiserror::Error)]
pub(crate) enum Failure {
    /// The configuration does not make sense.
    #[error("{0}")]
    Config(String),
    /// An address cannot be listened on.
    #[error("{0}")]
    Address(String),
    /// A data directory cannot be used.
    #[error("{0}")]
    Data(String),
    /// The node found no quorum, or the quorum refused it.
    #[error("{0}")]
    Cluster(String),
    /// The quorum knows this controller with another directory id.
    #[error("{0}")]
    ReplacedDisk(String),
    /// Anything else.
    #[error("{0}")]
    Other(String),
}

/// The part of `--help` about exit codes. Must agree with [`Failure::code`].
pub(crate) const EXIT_CODES: &str = "\
Exit codes:
  0  stopped as asked
  1  a failure while running
  2  a wrong command line
  3  a wrong configuration
  4  an address that cannot be listened on
  5  a data directory that cannot be used: in use, of another node or cluster, damaged, or Kafka's and not adopted
  6  no quorum found, or not let into the cluster
  7  a controller whose metadata directory is not the one that votes under its node.id";

/// A service that ends with one of these codes is not started again: see `RestartPreventExitStatus` in its unit. Any other
/// failure may pass by itself.
const NEEDS_OPERATOR: RangeInclusive<u8> = 2..=7;

impl Failure {
    /// All that the operator should read.
    pub(crate) fn for_operator(&self) -> String {
        let stays_stopped =
            Supervisor::of_environment().is_there() && NEEDS_OPERATOR.contains(&self.code());
        match stays_stopped {
            true => format!(
                "{self}\nthe service stays stopped until this is put right: then run `sudo systemctl restart raudal`"
            ),
            false => self.to_string(),
        }
    }

    /// The failure of a service that has run, or that nothing but time stands in the way of: systemd starts it again.
    pub(crate) fn may_pass(self) -> Self {
        match self {
            Self::Address(text) | Self::Data(text) | Self::Cluster(text) => Self::Other(text),
            other => other,
        }
    }

    fn code(&self) -> u8 {
        match self {
            Self::Other(_) => 1,
            Self::Config(_) => 3,
            Self::Address(_) => 4,
            Self::Data(_) => 5,
            Self::Cluster(_) => 6,
            Self::ReplacedDisk(_) => 7,
        }
    }
}

/// What to do about an address that cannot be listened on.
pub(crate) fn listen_remedy(error: &io::Error) -> &'static str {
    match error.kind() {
        ErrorKind::AddrInUse => "stop whoever has the port, or change the port in listeners",
        ErrorKind::PermissionDenied => {
            "use a port from 1024 on, or allow this process to use lower ones"
        }
        _ => "name an address of this machine in listeners, or none for all of them",
    }
}

impl From<&Failure> for ExitCode {
    fn from(failure: &Failure) -> Self {
        Self::from(failure.code())
    }
}
