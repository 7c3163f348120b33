//! Shared by `add-voter` and `remove-voter`.

use std::time::Duration;

use client::admin::QuorumDescription;
use client::{Admin, Error};
use tokio::time::{Instant, timeout};

use crate::exit::ExitReason;
use crate::failure::{CommandFailure, Result};

/// How long a broker may take to show the new voters.
const SHOWN_WITHIN: Duration = Duration::from_secs(10);
const LOOK_EVERY: Duration = Duration::from_millis(100);
/// How long describing the quorum may take after a request without an answer.
const ANSWER_WITHIN: Duration = Duration::from_secs(3);

/// Refuses a change if the voters have no directory ids: then they are configured statically and cannot change.
pub(super) fn refuse_fixed(quorum: &QuorumDescription) -> Result {
    match quorum
        .voters
        .iter()
        .all(|voter| voter.directory_id.is_zero())
    {
        false => Ok(()),
        true => Err(CommandFailure::failed(
            "the voters cannot be changed: this quorum is static (controller.quorum.voters)",
        )
        .hint(
            "Apache Kafka requires kraft.version 1 for a dynamic quorum, and \
             controller.quorum.bootstrap.servers instead of controller.quorum.voters",
        )),
    }
}

/// The result of a change. After a timeout the change may have been made, and the client's retry is then refused. So
/// the current voters decide.
///
/// # Errors
/// The change was refused, or its result is unknown.
pub(super) async fn outcome(
    ordered: Result<(), Error>,
    admin: &Admin,
    is_so: impl Fn(&QuorumDescription) -> bool,
) -> Result {
    let Err(error) = ordered else {
        wait_until(admin, is_so).await;
        return Ok(());
    };
    if let Ok(Ok(quorum)) = timeout(ANSWER_WITHIN, admin.describe_quorum()).await
        && is_so(&quorum)
    {
        return Ok(());
    }
    Err(unsure(error.into()))
}

fn unsure(mut failure: CommandFailure) -> CommandFailure {
    if failure.exit == ExitReason::Unreachable {
        failure.message += "; the change may have been applied anyway";
        failure
            .hints
            .insert(0, "check `kcli quorum voters` before you retry".to_owned());
    }
    failure
}

/// Waits until a broker shows the change, so that the next command sees it. A timeout is no failure: the change has
/// been made.
async fn wait_until(admin: &Admin, is_so: impl Fn(&QuorumDescription) -> bool) {
    let until = Instant::now() + SHOWN_WITHIN;
    while Instant::now() < until {
        if admin
            .describe_quorum()
            .await
            .is_ok_and(|quorum| is_so(&quorum))
        {
            return;
        }
        tokio::time::sleep(LOOK_EVERY).await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_order_without_an_answer_is_not_told_as_refused() {
        let silent = CommandFailure::new(
            ExitReason::Unreachable,
            "RemoveRaftVoter: timed out after 6000 ms",
        );
        assert!(unsure(silent).message.contains("may have been applied"));
        let refused = unsure(CommandFailure::failed("no"));
        assert_eq!(refused.message, "no");
    }
}
