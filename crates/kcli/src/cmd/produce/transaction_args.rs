//! The flags of `kcli produce` for transactions.

use std::time::Duration;

use clap::Args;
use client::TransactionConfig;

use crate::failure::CommandFailure;
use crate::{quantity, time_spec};

/// Long enough for a large file or for typing. If kcli is killed, `read_committed` consumers wait this long.
const TIMEOUT_DEFAULT: Duration = Duration::from_secs(5 * 60);

/// Each of these flags turns transactions on.
#[derive(Debug, Default, Args)]
pub(super) struct TransactionArgs {
    /// Produce all records in one transaction: `read_committed` consumers see them only after the input has ended
    #[arg(long)]
    transaction: bool,
    /// The transactional ID. An earlier producer with the same ID is fenced [default: a new ID]
    #[arg(long, value_name = "ID")]
    transactional_id: Option<String>,
    /// Abort a transaction that stays open for longer than this [default: 5m]
    #[arg(long, value_name = "DURATION", value_parser = time_spec::duration)]
    transaction_timeout: Option<Duration>,
    /// Split a long input into several transactions: commit after this many records, or after a duration such as 5s
    #[arg(long, value_name = "N|DURATION", value_parser = every)]
    pub(super) commit_every: Option<CommitInterval>,
    /// Produce the records and then abort the transaction, to test how consumers handle that
    #[arg(long, conflicts_with = "commit_every")]
    pub(super) abort: bool,
}

/// When a transaction is committed before the input ends.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum CommitInterval {
    Events(u64),
    /// This long after the transaction's first record.
    Time(Duration),
}

impl TransactionArgs {
    /// Refuses an interval at which each transaction would time out first.
    pub(super) fn check(&self) -> Result<(), CommandFailure> {
        let timeout = self.transaction_timeout.unwrap_or(TIMEOUT_DEFAULT);
        match self.commit_every {
            Some(CommitInterval::Time(time)) if time >= timeout => {
                let timeout = quantity::duration(timeout);
                let message = format!(
                    "--commit-every must be shorter than the transaction timeout of {timeout}"
                );
                Err(CommandFailure::usage(message).hint("raise --transaction-timeout"))
            }
            _ => Ok(()),
        }
    }

    /// `None` without any of the flags.
    pub(super) fn config(&self) -> Option<TransactionConfig> {
        let has_value = self.transactional_id.is_some()
            || self.transaction_timeout.is_some()
            || self.commit_every.is_some();
        (self.transaction || self.abort || has_value).then(|| {
            let new_id = || format!("kcli-{:016x}", rand::random::<u64>());
            let id = self.transactional_id.clone().unwrap_or_else(new_id);
            let mut config = TransactionConfig::new(id);
            config.timeout = self.transaction_timeout.unwrap_or(TIMEOUT_DEFAULT);
            config
        })
    }
}

fn every(text: &str) -> Result<CommitInterval, String> {
    match (text.parse(), time_spec::duration(text)) {
        (Ok(count @ 1..), _) => Ok(CommitInterval::Events(count)),
        (Err(_), Ok(time)) if !time.is_zero() => Ok(CommitInterval::Time(time)),
        _ => Err("expected a number of records or a duration, for example 1000 or 5s".to_owned()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_bare_number_counts_events() {
        assert_eq!(every("5"), Ok(CommitInterval::Events(5)));
        assert_eq!(
            every("5s"),
            Ok(CommitInterval::Time(Duration::from_secs(5)))
        );
        assert!(
            ["0", "0s", "-1", "often"]
                .iter()
                .all(|it| every(it).is_err())
        );
    }

    #[test]
    fn an_interval_must_be_shorter_than_the_timeout() {
        let args = |transaction_timeout| TransactionArgs {
            transaction: false,
            transactional_id: None,
            transaction_timeout,
            commit_every: Some(CommitInterval::Time(TIMEOUT_DEFAULT)),
            abort: false,
        };
        assert!(args(None).check().is_err());
        assert!(args(Some(2 * TIMEOUT_DEFAULT)).check().is_ok());
    }
}
