//! What transactional producers did, according to themselves.

use std::collections::HashMap;
use std::fmt;

use crate::history::{
    HistoryEvent, HistoryEventKind, HistoryPartition, HistoryValue, OperationPhase,
    TransactionEvent,
};

/// The transactions of a history.
#[derive(Debug, Default)]
pub(super) struct TransactionHistory<'a> {
    pub(super) transactions: Vec<RecordedTransaction<'a>>,
    pub(super) sessions: Vec<TransactionalIdSession<'a>>,
    /// For each value, the index of its transaction and its index there.
    places: HashMap<HistoryValue, (usize, usize)>,
    clients: HashMap<u32, Client>,
}

/// The time in which a client had a transactional id, which begins with a successful init.
#[derive(Debug)]
pub(super) struct TransactionalIdSession<'a> {
    pub(super) id: &'a HistoryPartition,
    pub(super) invoked_ns: u64,
    pub(super) granted_ns: u64,
}

#[derive(Debug)]
pub(super) struct RecordedTransaction<'a> {
    client: u32,
    began_ns: u64,
    /// The index of its producer's session.
    pub(super) session: Option<usize>,
    pub(super) records: Vec<TransactionalWrite<'a>>,
    /// When its commit was first invoked.
    pub(super) commit_ns: Option<u64>,
    pub(super) outcome: RecordedTxnOutcome,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum RecordedTxnOutcome {
    Committed,
    Aborted,
    Unknown,
}

/// A record of a transaction.
#[derive(Debug)]
pub(super) struct TransactionalWrite<'a> {
    pub(super) tp: &'a HistoryPartition,
    pub(super) value: HistoryValue,
    pub(super) invoked_ns: u64,
    pub(super) is_acked: bool,
    pub(super) offset: Option<i64>,
}

/// Where a client is, while a history is read.
#[derive(Debug, Default)]
struct Client {
    init_invoked_ns: u64,
    session: Option<usize>,
    transaction: Option<usize>,
}

/// How many transactions there were.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct TransactionStatistics {
    /// Those whose commit was acknowledged.
    pub committed: usize,
    /// Those that were aborted, refused, or left open by their producers.
    pub aborted: usize,
    /// Those whose commit got no response.
    pub unknown: usize,
    /// How often a producer took a transactional id.
    pub inits: usize,
}

impl std::ops::AddAssign for TransactionStatistics {
    fn add_assign(&mut self, other: Self) {
        self.committed += other.committed;
        self.aborted += other.aborted;
        self.unknown += other.unknown;
        self.inits += other.inits;
    }
}

impl fmt::Display for TransactionStatistics {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "{} committed, {} aborted, {} unknown, {} inits",
            self.committed, self.aborted, self.unknown, self.inits
        )
    }
}

impl<'a> TransactionHistory<'a> {
    pub(super) fn new(history: &'a [HistoryEvent]) -> Self {
        let mut writes = Self::default();
        for event in history {
            match &event.what {
                HistoryEventKind::Txn(txn) => writes.on_txn(event, txn),
                HistoryEventKind::Send {
                    phase: OperationPhase::Invoke,
                    tp,
                    value,
                    ..
                } => writes.on_send(event, tp, *value),
                HistoryEventKind::Send {
                    phase: OperationPhase::Ok,
                    value,
                    offset,
                    ..
                } => writes.on_ack(*value, *offset),
                _ => {}
            }
        }
        writes
    }

    /// The transaction that a value was sent in.
    pub(super) fn of(&self, value: HistoryValue) -> Option<&RecordedTransaction<'a>> {
        let (transaction, _) = self.places.get(&value)?;
        self.transactions.get(*transaction)
    }

    pub(super) fn figures(&self) -> TransactionStatistics {
        let all = || self.transactions.iter();
        let count = |outcome| all().filter(|one| one.outcome == outcome).count();
        TransactionStatistics {
            committed: count(RecordedTxnOutcome::Committed),
            aborted: count(RecordedTxnOutcome::Aborted),
            unknown: count(RecordedTxnOutcome::Unknown),
            inits: self.sessions.len(),
        }
    }

    fn on_txn(&mut self, event: &HistoryEvent, txn: &'a TransactionEvent) {
        let client = self.clients.entry(event.client).or_default();
        match txn {
            TransactionEvent::Init {
                phase: OperationPhase::Invoke,
                ..
            } => client.init_invoked_ns = event.t_ns,
            TransactionEvent::Init {
                phase: OperationPhase::Ok,
                id,
            } => {
                client.session = Some(self.sessions.len());
                self.sessions.push(TransactionalIdSession {
                    id,
                    invoked_ns: client.init_invoked_ns,
                    granted_ns: event.t_ns,
                });
            }
            TransactionEvent::Begin => {
                client.transaction = Some(self.transactions.len());
                self.transactions.push(RecordedTransaction {
                    client: event.client,
                    began_ns: event.t_ns,
                    session: client.session,
                    records: Vec::new(),
                    commit_ns: None,
                    outcome: RecordedTxnOutcome::Aborted,
                });
            }
            TransactionEvent::End {
                phase,
                is_commit: true,
            } => {
                let Some(at) = client.transaction else { return };
                let transaction = &mut self.transactions[at];
                transaction.commit_ns.get_or_insert(event.t_ns);
                transaction.outcome = match phase {
                    OperationPhase::Invoke | OperationPhase::Info => RecordedTxnOutcome::Unknown,
                    OperationPhase::Ok => RecordedTxnOutcome::Committed,
                    OperationPhase::Fail => RecordedTxnOutcome::Aborted,
                };
            }
            _ => {}
        }
    }

    fn on_send(&mut self, event: &HistoryEvent, tp: &'a HistoryPartition, value: HistoryValue) {
        let client = self.clients.get(&event.client);
        let Some(at) = client.and_then(|client| client.transaction) else {
            return;
        };
        let records = &mut self.transactions[at].records;
        self.places.insert(value, (at, records.len()));
        records.push(TransactionalWrite {
            tp,
            value,
            invoked_ns: event.t_ns,
            is_acked: false,
            offset: None,
        });
    }

    fn on_ack(&mut self, value: HistoryValue, offset: Option<i64>) {
        if let Some((transaction, record)) = self.places.get(&value) {
            let written = &mut self.transactions[*transaction].records[*record];
            written.is_acked = true;
            written.offset = offset;
        }
    }
}

impl fmt::Display for RecordedTransaction<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (client, began_ns) = (self.client, self.began_ns);
        write!(f, "the transaction of client {client} at {began_ns} ns")
    }
}
