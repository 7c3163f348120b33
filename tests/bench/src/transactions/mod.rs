//! Loads of transactions, with the requests and the pauses of Java's producer.
//!
//! ```text
//! small, large, open ──▶ Producer ──▶ Coordinators   InitProducerId, AddPartitionsToTxn, EndTxn
//!                                 └─▶ Pipeline       Produce, one for each leader
//! ```

mod coordinators;
pub(crate) mod large;
pub(crate) mod open;
mod pipeline;
mod producer;
mod retries;
pub(crate) mod small;

use anyhow::{Result, bail};

use crate::args::Args;

/// How a producer tells the coordinator what belongs to a transaction.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Protocol {
    /// The producer adds partitions, and keeps its epoch.
    First,
    /// `transaction.version` 2: leaders add partitions, and each transaction has an epoch of its own.
    Second,
}

impl Protocol {
    fn from_args(args: &Args) -> Result<Self> {
        match args.number("protocol", 2)? {
            1 => Ok(Self::First),
            2 => Ok(Self::Second),
            other => bail!("--protocol {other}: 1 or 2"),
        }
    }

    /// A broker tells the protocols apart by the versions of Produce and `EndTxn`.
    fn produce_version(self) -> i16 {
        match self {
            Self::First => 11,
            Self::Second => 12,
        }
    }

    fn end_version(self) -> i16 {
        match self {
            Self::First => 4,
            Self::Second => 5,
        }
    }
}
