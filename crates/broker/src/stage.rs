//! What a broker is busy with while it serves no clients yet, or not any more.

use std::fmt;

/// For people who wait for the broker. `Display` is the sentence for them, as in "recovering logs: 3 of 10".
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Stage {
    /// The controllers have not let it in yet.
    #[default]
    Registering,
    /// It reads the metadata log.
    ReadingMetadata,
    /// It opens its logs. After a crash it reads their ends, which may take long.
    OpeningLogs {
        /// Logs that are open, or that cannot be opened.
        done: usize,
        /// Logs that were found.
        found: usize,
    },
    /// The controllers do not let it lead or serve yet.
    Fenced,
    /// Its disks take no more records. Others lead, if there are any.
    NoRoom,
    /// It serves clients.
    Serving,
    /// Others take over what it leads.
    HandingOver,
    /// It finishes requests, then writes and closes its logs.
    ClosingLogs,
}

impl fmt::Display for Stage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let text = match self {
            Self::Registering => "waiting until the controllers let this broker in",
            Self::ReadingMetadata => "reading the cluster's metadata",
            Self::OpeningLogs { done, found } => {
                return write!(f, "recovering logs: {done} of {found}");
            }
            Self::Fenced => "waiting until the controllers let this broker serve",
            Self::NoRoom => {
                "taking no records: no room left on the disk; delete topics, lower their retention, or enlarge the disk"
            }
            Self::Serving => "serving clients",
            Self::HandingOver => "handing its partitions over to other brokers",
            Self::ClosingLogs => "closing its logs",
        };
        f.write_str(text)
    }
}
