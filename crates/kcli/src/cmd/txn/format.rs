//! Formats states and failures for `kcli txn`.

use client::admin::TransactionFilter;
use client::{Admin, Error};
pub(super) use inspect::transactions::{ONGOING, is_open};
use types::ErrorCode;

use crate::failure::CommandFailure;
use crate::output::{ColorTone, FieldValue, fact};

/// States as Kafka writes them. Those from `Ongoing` on hold `read_committed` consumers back.
pub(super) const STATES: &[&str] = &[
    "Empty",
    "CompleteCommit",
    "CompleteAbort",
    ONGOING,
    "PrepareCommit",
    "PrepareAbort",
    "PrepareEpochFence",
];

/// A state, in yellow while the transaction is open.
pub(super) fn state_fact(state: &str) -> FieldValue {
    match is_open(state) {
        true => fact(state).toned(ColorTone::Warn),
        false => fact(state),
    }
}

/// The failure for an id that cannot be described.
pub(super) fn explain(error: Error) -> CommandFailure {
    let is_unknown = error.code() == Some(ErrorCode::TransactionalIdNotFound);
    CommandFailure::from(error).hint_if(is_unknown.then(|| "see `kcli txn list`".to_owned()))
}

/// The transactional IDs that can be listed, for suggestions.
pub(super) async fn known_ids(admin: &Admin) -> Vec<String> {
    let filter = TransactionFilter::default();
    let listing = Box::pin(admin.list_transactions(&filter)).await;
    let listed = listing.unwrap_or_default().transactions.into_iter();
    listed.map(|listed| listed.transactional_id).collect()
}
