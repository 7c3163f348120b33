//! Liveness probes of a running controller, for the watchdog.

use std::sync::Arc;
use std::time::Duration;

use tokio::time::sleep;

use crate::active::{ControllerMailbox, ControllerRequestError, MailboxMessage};
use crate::quorum::QuorumNode;

/// A disk that has done nothing for so long holds up everything that waits for it.
const DISK_SILENCE_MAX: Duration = Duration::from_secs(10);

/// Before a full mailbox is tried again.
const BUSY_PAUSE: Duration = Duration::from_millis(200);

/// Reports whether the controller's tasks make progress. Cheap to clone.
#[derive(Clone)]
pub struct ControllerLiveness {
    quorum: Arc<QuorumNode>,
    mailbox: ControllerMailbox,
}

impl std::fmt::Debug for ControllerLiveness {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("ControllerLiveness").finish_non_exhaustive()
    }
}

impl ControllerLiveness {
    pub(crate) const fn new(quorum: Arc<QuorumNode>, mailbox: ControllerMailbox) -> Self {
        Self { quorum, mailbox }
    }

    /// Waits until the task has turned that keeps the metadata log, or until only its disk is to blame: one that is full
    /// or does not answer, where a new process would wait as well.
    ///
    /// # Cancel safety
    /// Cancel-safe.
    pub async fn quorum(&self) {
        tokio::select! {
            () = self.quorum.core_turns() => {}
            () = self.disk_is_to_blame() => {}
        }
    }

    /// The same for the task that decides.
    ///
    /// # Cancel safety
    /// Cancel-safe.
    pub async fn decider(&self) {
        tokio::select! {
            () = reads(&self.mailbox) => {}
            () = self.disk_is_to_blame() => {}
        }
    }

    async fn disk_is_to_blame(&self) {
        loop {
            let (_, done_before) = self.quorum.stored_counts();
            sleep(DISK_SILENCE_MAX).await;
            let (submitted, done) = self.quorum.stored_counts();
            if submitted > done && done == done_before {
                return;
            }
        }
    }
}

/// Waits until the mailbox is read. A task that is stuck leaves it full; any other refusal is a sign of life, too.
async fn reads(mailbox: &ControllerMailbox) {
    let ask = || mailbox.ask(|reply| MailboxMessage::DescribeQuorum { reply });
    while let Err(ControllerRequestError::Busy) = ask().await {
        sleep(BUSY_PAUSE).await;
    }
}

#[cfg(test)]
mod tests {
    use tokio::time::timeout;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_task_that_reads_nothing_gives_no_sign_though_its_full_mailbox_refuses_at_once() {
        let (mailbox, mut messages) = ControllerMailbox::new(1);
        for _ in 0..2 {
            let sign = timeout(DISK_SILENCE_MAX, reads(&mailbox)).await;
            assert!(sign.is_err());
        }
        tokio::spawn(async move { while messages.recv().await.is_some() {} });
        let sign = timeout(DISK_SILENCE_MAX, reads(&mailbox)).await;
        assert!(sign.is_ok());
    }
}
