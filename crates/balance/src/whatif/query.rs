//! What-if queries, and the reasons for which they are rejected.

use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Serialize};

/// A change to forecast. Requires Describe on the cluster.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(
    tag = "kind",
    deny_unknown_fields,
    rename_all = "camelCase",
    rename_all_fields = "camelCase"
)]
pub enum WhatIfQuery {
    /// Brokers, racks and disks fail at the same time.
    Lose {
        /// What fails.
        targets: Vec<FailureTarget>,
        /// Whether the data of the brokers is gone. That of a failed disk always is.
        #[serde(default)]
        is_permanent: bool,
    },
    /// Brokers stop with a controlled shutdown.
    Stop {
        /// The brokers and racks.
        targets: Vec<FailureTarget>,
    },
    /// Empty brokers join, and the cluster is balanced.
    Add {
        /// The number of new brokers.
        count: usize,
        /// Their rack. By default, each joins the rack with the fewest brokers.
        rack: Option<String>,
    },
    /// Brokers are decommissioned.
    Remove {
        /// Their IDs.
        brokers: Vec<i32>,
    },
    /// The size and traffic of all partitions change by the same factor.
    Grow {
        /// The new load as a percentage of the current one, so 200 doubles it.
        percent: u32,
    },
    /// Each broker, disk and rack fails in turn.
    Any,
}

impl WhatIfQuery {
    /// The subject of the request.
    pub const SUBJECT: &str = "what if";
}

/// Formats the query as the arguments of `kcli whatif`.
impl fmt::Display for WhatIfQuery {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Lose {
                targets,
                is_permanent,
            } => {
                let duration = if *is_permanent { " --for good" } else { "" };
                write!(f, "lose {}{duration}", joined(targets, " "))
            }
            Self::Stop { targets } => write!(f, "stop {}", joined(targets, " ")),
            Self::Add { count, rack: None } => write!(f, "add {count}"),
            Self::Add {
                count,
                rack: Some(rack),
            } => write!(f, "add {count} --rack {rack}"),
            Self::Remove { brokers } => write!(f, "remove {}", joined(brokers, " ")),
            Self::Grow { percent } => write!(f, "grow {}x", f64::from(*percent) / 100.0),
            Self::Any => f.write_str("any"),
        }
    }
}

/// Something that can fail. Its text, also in JSON, is `broker:2`, `rack:b` or `disk:3/0`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub enum FailureTarget {
    /// A node, which may also be a controller without a broker.
    Broker(i32),
    /// All brokers with this `broker.rack`.
    Rack(String),
    /// A log directory, with the broker's other directories on the same file system.
    Disk {
        /// The broker.
        broker: i32,
        /// The directory's position among the broker's online directories, its path or its ID.
        directory: String,
    },
}

impl fmt::Display for FailureTarget {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Broker(id) => write!(f, "broker:{id}"),
            Self::Rack(rack) => write!(f, "rack:{rack}"),
            Self::Disk { broker, directory } => write!(f, "disk:{broker}/{directory}"),
        }
    }
}

impl FromStr for FailureTarget {
    type Err = WhatIfError;

    fn from_str(text: &str) -> Result<Self, WhatIfError> {
        let target = match text.split_once(':').unwrap_or(("broker", text)) {
            ("broker" | "node", id) => id.parse().ok().map(Self::Broker),
            ("rack", rack) => Some(Self::Rack(rack.to_owned())),
            ("disk", disk) => disk.split_once('/').and_then(|(broker, directory)| {
                Some(Self::Disk {
                    broker: broker.parse().ok()?,
                    directory: directory.to_owned(),
                })
            }),
            _ => None,
        };
        target.ok_or_else(|| WhatIfError::InvalidTarget(text.to_owned()))
    }
}

impl TryFrom<String> for FailureTarget {
    type Error = WhatIfError;

    fn try_from(text: String) -> Result<Self, WhatIfError> {
        text.parse()
    }
}

impl From<FailureTarget> for String {
    fn from(target: FailureTarget) -> Self {
        target.to_string()
    }
}

/// Why a query has no forecast.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum WhatIfError {
    /// The text is not a [`FailureTarget`].
    #[error("`{0}` is not a target; expected broker:ID, rack:NAME or disk:BROKER/DIRECTORY")]
    InvalidTarget(String),
    /// The cluster has no such broker, rack or disk.
    #[error("{target} does not exist; {}", alternatives(.known))]
    UnknownTarget {
        /// The target in the query.
        target: FailureTarget,
        /// The names that are valid in its place.
        known: Vec<String>,
    },
    /// A disk was named in [`WhatIfQuery::Stop`].
    #[error("{0} cannot be stopped; a disk can only be lost")]
    DiskStopped(FailureTarget),
    /// A number in the query is zero or too large.
    #[error("{name} must be between 1 and {max}")]
    OutOfRange {
        /// What the number counts.
        name: &'static str,
        /// The limit.
        max: usize,
    },
    /// Growth cannot be forecast without the sizes of this broker's disks.
    #[error("the disk usage of broker {0} is unknown; retry after its next load report")]
    UnknownDiskUsage(i32),
    /// The failure's records do not fit the image, which is a bug.
    #[error("cannot replay the failure: {0}")]
    Replay(String),
}

impl WhatIfError {
    pub(super) fn unknown(target: FailureTarget, known: impl IntoIterator<Item: ToString>) -> Self {
        let known = known.into_iter().map(|name| name.to_string()).collect();
        Self::UnknownTarget { target, known }
    }
}

fn alternatives(known: &[String]) -> String {
    if known.is_empty() {
        return "the cluster has none".to_owned();
    }
    format!("choose from {}", known.join(", "))
}

pub(super) fn check_range(name: &'static str, value: usize, max: usize) -> Result<(), WhatIfError> {
    if value == 0 || value > max {
        return Err(WhatIfError::OutOfRange { name, max });
    }
    Ok(())
}

pub(super) fn joined(items: impl IntoIterator<Item: ToString>, separator: &str) -> String {
    let items: Vec<_> = items.into_iter().map(|item| item.to_string()).collect();
    items.join(separator)
}
