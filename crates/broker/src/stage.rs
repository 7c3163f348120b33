//! The stages of a broker's startup and shutdown. Kafka: `BrokerState`.

use std::fmt;

/// The stage of a broker. `Display` gives a status line for operators, such as "recovering logs: 3 of 10".
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum BrokerStage {
    /// The controller has not accepted the broker's registration yet.
    #[default]
    Registering,
    /// The broker is catching up with the metadata log.
    ReadingMetadata,
    /// The broker is opening its logs. After a crash this includes log recovery, which may take long.
    OpeningLogs {
        /// Logs that are open, or that cannot be opened.
        done: usize,
        /// Logs that were found.
        found: usize,
    },
    /// The controller has not unfenced the broker yet.
    Fenced,
    /// The broker's disks are full. Other replicas lead, where there are any.
    DiskFull,
    /// The broker serves clients.
    Serving,
    /// Controlled shutdown: leaderships are moving to other brokers.
    HandingOver,
    /// The broker finishes its requests, then flushes and closes its logs.
    ClosingLogs,
}

impl fmt::Display for BrokerStage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let text = match self {
            Self::Registering => "waiting to register with the controllers",
            Self::ReadingMetadata => "reading the cluster's metadata",
            Self::OpeningLogs { done, found } => {
                return write!(f, "recovering logs: {done} of {found}");
            }
            Self::Fenced => "waiting for the controllers to unfence this broker",
            Self::DiskFull => {
                "not accepting records: no room left on the disk; delete topics, lower their \
                 retention, or enlarge the disk"
            }
            Self::Serving => "serving clients",
            Self::HandingOver => "controlled shutdown: moving leadership to other brokers",
            Self::ClosingLogs => "closing its logs",
        };
        f.write_str(text)
    }
}
