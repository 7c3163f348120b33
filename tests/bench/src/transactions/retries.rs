//! Pauses after retriable errors, and their count.

use std::collections::BTreeMap;
use std::thread;
use std::time::Duration;

use anyhow::{Result, bail, ensure};
use types::ErrorCode;

/// `retry.backoff.ms` of Java's producer.
pub(super) const BACKOFF: Duration = Duration::from_millis(100);
/// Java's pause when a transaction's first `AddPartitionsToTxn` meets the previous transaction.
pub(super) const SHORT_BACKOFF: Duration = Duration::from_millis(20);
/// A minute of pauses: the first request waits until `__transaction_state` is created and loaded.
const ATTEMPTS_MAX: u32 = 600;

/// How often each error was answered with another attempt.
#[derive(Debug, Default)]
pub(super) struct Retries(pub(super) BTreeMap<&'static str, u64>);

impl Retries {
    /// Waits before the next attempt.
    ///
    /// # Errors
    /// The error is not retriable, or this was the last attempt.
    pub(super) fn pause(&mut self, code: i16, attempt: u32, backoff: Duration) -> Result<()> {
        let Some(error) = ErrorCode::from_wire(code) else {
            bail!("error {code}");
        };
        ensure!(
            error.is_retriable() && attempt < ATTEMPTS_MAX,
            "{} at attempt {attempt}",
            error.name()
        );
        *self.0.entry(error.name()).or_default() += 1;
        thread::park_timeout(backoff);
        Ok(())
    }

    pub(super) fn add(&mut self, other: &Self) {
        for (name, count) in &other.0 {
            *self.0.entry(name).or_default() += count;
        }
    }
}
