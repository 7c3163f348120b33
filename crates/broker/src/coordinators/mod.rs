//! The group coordinator and the transaction coordinator, and the runtime that both run on.

pub(crate) mod group;
pub(crate) mod producer_ids;
pub(crate) mod runtime;
pub(crate) mod transaction;
