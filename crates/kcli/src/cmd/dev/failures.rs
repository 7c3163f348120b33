//! What to do when a node cannot be made, started or signalled.

use lab::cluster::Error;

use crate::exit::ExitReason;
use crate::failure::CommandFailure;

impl From<Error> for CommandFailure {
    fn from(error: Error) -> Self {
        let message = error.to_string();
        match error {
            Error::NoNode { .. } => Self::usage(message),
            Error::Ended { last, log, .. } => {
                let failure = last.into_iter().fold(Self::failed(message), Self::hint);
                failure.hint(format!("its log: {}", log.display()))
            }
            Error::Down { node } => {
                Self::failed(message).hint(format!("start it with `kcli dev restart {node}`"))
            }
            Error::StillUp { node, .. } => Self::new(ExitReason::Unreachable, message).hint(
                format!("wait longer with --timeout, or kill it: `kcli dev kill {node}`"),
            ),
            Error::PortsInUse { .. } => Self::failed(message).hint(
                "stop the program that uses the port, or choose other ports with --base-port, for \
                 example 19092",
            ),
            Error::Locked { .. } => {
                Self::failed(message).hint("wait for it, then see `kcli dev status`")
            }
            Error::File { .. }
            | Error::Run { .. }
            | Error::Format { .. }
            | Error::Signal { .. }
            | Error::Disobeyed { .. }
            | Error::PortTaken { .. } => Self::failed(message),
        }
    }
}
