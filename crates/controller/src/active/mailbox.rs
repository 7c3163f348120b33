//! The mailbox of the deciding task. Signs of life of brokers have a queue of their own, which is read first: when a
//! hundred brokers ask for 10,000 ISRs each, heartbeats must neither wait behind them nor find the mailbox full.

use metadata::v1;
use rpc::QuorumDescription;
use tokio::sync::mpsc;

use super::event::{Event, Refusal, Reply, answer, reply};

/// A message to the deciding task.
#[derive(Debug)]
pub(crate) enum Message {
    /// For the engine as it is.
    Event(Event),
    /// A request for a description of the quorum. The task adds the controllers when it reads the message.
    DescribeQuorum { reply: Reply<QuorumDescription> },
    /// The quorum has changed its members on a client's request, which brokers learn for their history.
    VotersChanged {
        changes: Vec<v1::VoterChange>,
        cause: v1::Cause,
        reply: Reply<()>,
    },
}

impl From<Event> for Message {
    fn from(event: Event) -> Self {
        Self::Event(event)
    }
}

impl Message {
    const fn is_about_session(&self) -> bool {
        matches!(
            self,
            Self::Event(
                Event::Heartbeat { .. } | Event::SessionBroken { .. } | Event::DialRefused { .. }
            )
        )
    }

    /// Whether it is a large request of a broker that has stopped waiting, and sends it again if it still needs it.
    fn is_given_up(&self) -> bool {
        match self {
            Self::Event(Event::AlterPartitions { reply, .. }) => reply.is_closed(),
            Self::Event(Event::AssignDirectories { reply, .. }) => reply.is_closed(),
            _ => false,
        }
    }

    /// Answers with a refusal, if the message expects a response.
    pub(super) fn refuse(self, refusal: Refusal) {
        match self {
            Self::Event(event) => event.refuse(refusal),
            Self::DescribeQuorum { reply } => answer(reply, Err(refusal)),
            Self::VotersChanged { reply, .. } => answer(reply, Err(refusal)),
        }
    }
}

/// Sends messages to the deciding task. Cheap to clone.
#[derive(Debug, Clone)]
pub(crate) struct Mailbox {
    sessions: mpsc::Sender<Message>,
    requests: mpsc::Sender<Message>,
}

impl Mailbox {
    /// Each queue holds `capacity` messages.
    pub(crate) fn new(capacity: usize) -> (Self, Inbox) {
        let (sessions, of_sessions) = mpsc::channel(capacity);
        let (requests, of_requests) = mpsc::channel(capacity);
        let inbox = Inbox {
            sessions: of_sessions,
            requests: of_requests,
        };
        (Self { sessions, requests }, inbox)
    }

    fn send(&self, message: Message) -> Result<(), Refusal> {
        let queue = match message.is_about_session() {
            true => &self.sessions,
            false => &self.requests,
        };
        queue.try_send(message).map_err(|e| match e {
            mpsc::error::TrySendError::Full(_) => Refusal::Busy,
            mpsc::error::TrySendError::Closed(_) => Refusal::NotActive,
        })
    }

    /// Sends a request and waits for the response.
    ///
    /// # Cancel safety
    /// The request may be carried out even if the future is dropped.
    pub(crate) async fn ask<T, M: Into<Message>>(
        &self,
        message: impl FnOnce(Reply<T>) -> M,
    ) -> Result<T, Refusal> {
        let (reply, response) = reply();
        self.send(message(reply).into())?;
        response.await.unwrap_or(Err(Refusal::NotActive))
    }

    /// Sends an event. Drops it if the mailbox is full, because the end of the broker's session will have the same
    /// effect a little later.
    pub(crate) fn tell(&self, event: Event) {
        if self.send(event.into()).is_err() {
            tracing::debug!("the controller's event queue is full; dropping an event");
        }
    }
}

/// The deciding task's end of the mailbox.
#[derive(Debug)]
pub(crate) struct Inbox {
    sessions: mpsc::Receiver<Message>,
    requests: mpsc::Receiver<Message>,
}

impl Inbox {
    /// Waits for the next message; `None` if none can come any more.
    ///
    /// # Cancel safety
    /// Cancel-safe.
    pub(crate) async fn recv(&mut self) -> Option<Message> {
        loop {
            let message = tokio::select! {
                biased;
                Some(message) = self.sessions.recv() => message,
                message = self.requests.recv() => message?,
            };
            if !message.is_given_up() {
                return Some(message);
            }
        }
    }

    /// The next message, if one waits.
    pub(super) fn try_recv(&mut self) -> Option<Message> {
        let mut requests = std::iter::from_fn(|| self.requests.try_recv().ok());
        let first = self.sessions.try_recv().ok();
        first.or_else(|| requests.find(|it| !it.is_given_up()))
    }

    /// How many messages about sessions wait. They are the next ones to be read.
    pub(super) fn session_count(&self) -> usize {
        self.sessions.len()
    }

    pub(super) fn is_empty(&self) -> bool {
        self.sessions.is_empty() && self.requests.is_empty()
    }

    /// Refuses what waits, and what is sent from now on.
    pub(super) fn close(&mut self) {
        self.sessions.close();
        self.requests.close();
        while let Some(message) = self.try_recv() {
            message.refuse(Refusal::NotActive);
        }
    }
}

#[cfg(test)]
mod tests {
    use rpc::alter_partitions::Proposals;
    use types::{BrokerEpoch, NodeId};

    use super::super::event::Response;
    use super::*;

    const GONE: Event = Event::DialRefused {
        broker: NodeId(1),
        epoch: BrokerEpoch(1),
    };

    fn propose(
        mailbox: &Mailbox,
        number: u64,
    ) -> Result<Response<Vec<rpc::PartitionAnswer>>, Refusal> {
        let (reply, response) = reply();
        let proposals = Proposals {
            broker: NodeId(2),
            broker_epoch: BrokerEpoch(1),
            number,
            updates: Vec::new(),
        };
        mailbox.send(Event::AlterPartitions { proposals, reply }.into())?;
        Ok(response)
    }

    #[tokio::test]
    async fn news_of_a_session_pass_a_queue_that_is_full_of_requests() {
        let (mailbox, mut inbox) = Mailbox::new(2);
        let _waiting = [1, 2].map(|number| propose(&mailbox, number).unwrap());
        assert_eq!(propose(&mailbox, 3).unwrap_err(), Refusal::Busy);
        mailbox.tell(GONE);
        mailbox.tell(GONE);
        assert!(inbox.recv().await.unwrap().is_about_session());
        assert!(inbox.try_recv().unwrap().is_about_session());
        assert_eq!((inbox.session_count(), inbox.is_empty()), (0, false));
    }

    #[tokio::test]
    async fn proposals_that_their_broker_has_given_up_are_not_read() {
        let (mailbox, mut inbox) = Mailbox::new(5);
        let [_, _second, _, _fourth, _] = [1, 2, 3, 4, 5].map(|number| {
            let response = propose(&mailbox, number).unwrap();
            (number % 2 == 0).then_some(response)
        });
        let number_of = |message| match message {
            Some(Message::Event(Event::AlterPartitions { proposals, .. })) => proposals.number,
            _ => 0,
        };
        let read = [inbox.recv().await, inbox.try_recv(), inbox.try_recv()];
        assert_eq!(read.map(number_of), [2, 4, 0]);
    }
}
