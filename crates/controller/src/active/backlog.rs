//! Tracks up to which time the deciding task has read its mailbox. A broker must not be fenced for silence while its
//! heartbeat may still wait there.

use std::time::Duration;

/// Counts waiting messages. Pure; owned by the deciding task. Heartbeats are read in order, and before requests.
/// So if `n` wait at some time, all that were sent before that time have been read after `n` more reads.
#[derive(Debug, Default)]
pub(super) struct MailboxBacklog {
    /// Messages still to be read of those that waited at `since`.
    owed_count: usize,
    since: Duration,
    read_up_to: Duration,
}

impl MailboxBacklog {
    /// `waiting_count` messages wait at this monotonic time.
    pub(super) fn on_waiting(&mut self, waiting_count: usize, now: Duration) {
        // The mailbox may have refused some messages since, so no more are left than are waiting now.
        self.owed_count = self.owed_count.min(waiting_count);
        if self.owed_count == 0 {
            (self.owed_count, self.since) = (waiting_count, now);
        }
    }

    /// A message was read.
    pub(super) const fn on_read(&mut self) {
        self.owed_count = self.owed_count.saturating_sub(1);
        if self.owed_count == 0 {
            self.read_up_to = self.since;
        }
    }

    /// The monotonic time before which everything that was sent has been read.
    pub(super) const fn read_up_to(&self) -> Duration {
        self.read_up_to
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn secs(s: u64) -> Duration {
        Duration::from_secs(s)
    }

    #[test]
    fn earlier_messages_are_read_after_as_many_reads_as_were_waiting() {
        let mut backlog = MailboxBacklog::default();
        backlog.on_waiting(3, secs(10));
        backlog.on_read();
        backlog.on_read();
        assert_eq!(backlog.read_up_to(), Duration::ZERO);
        // Later messages change nothing for the first three.
        backlog.on_waiting(5, secs(11));
        backlog.on_read();
        assert_eq!(backlog.read_up_to(), secs(10));
    }

    #[test]
    fn a_mailbox_that_is_never_empty_is_read_all_the_same() {
        let mut backlog = MailboxBacklog::default();
        for now in 1..100 {
            backlog.on_waiting(4, secs(now));
            backlog.on_read();
            backlog.on_read();
        }
        assert!(backlog.read_up_to() >= secs(96));
    }

    #[test]
    fn messages_that_were_refused_are_not_waited_for() {
        let mut backlog = MailboxBacklog::default();
        backlog.on_waiting(100, secs(1));
        backlog.on_waiting(1, secs(2));
        backlog.on_read();
        assert_eq!(backlog.read_up_to(), secs(1));
        backlog.on_waiting(1, secs(3));
        backlog.on_read();
        assert_eq!(backlog.read_up_to(), secs(3));
    }
}
