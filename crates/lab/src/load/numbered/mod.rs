//! Numbered records: each partition's are numbered from 0 without gaps, so a [`SendLedger`](crate::ledger::SendLedger) of them is
//! small, and [`judge`](crate::check::claims::judge) finds what is lost, doubled or out of order.

mod payload;
mod reader;
mod share_members;
mod writer;

pub use payload::NumberedPayload;
pub use reader::{DeliveredRecord, LiveReads, NumberedReader, ReadBackError};
pub use share_members::ShareMembers;
pub use writer::{NumberedWriteResult, NumberedWriter};
