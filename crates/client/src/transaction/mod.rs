//! Writes records and a group's offsets in transactions: consumers with `read_committed` see all of one, or nothing.
//!
//! ```text
//! init ─▶ begin ─▶ send …, send_offsets ─▶ commit ─▶ begin …
//!                         │                  ├ CommitUnknown ─▶ commit again
//!                         └──── MustAbort ───┴─▶ abort, and rewind the consumer ─▶ begin …
//! ```
//!
//! Records take the path of the idempotent [`Producer`]. `state` decides, `requests` talks to the coordinators.
//!
//! ```no_run
//! # use std::time::Duration;
//! # use client::transaction::{TransactionError, TransactionalProducer};
//! # use client::{GroupConsumer, producer::Record};
//! # async fn copy(
//! #     consumer: &mut GroupConsumer,
//! #     producer: &mut TransactionalProducer,
//! # ) -> Result<(), Box<dyn std::error::Error>> {
//! let read = consumer.poll(Duration::from_secs(1)).await?;
//! let copied = async {
//!     producer.begin()?;
//!     for record in read {
//!         let copy = Record { topic: "copies".into(), value: record.value, ..Record::default() };
//!         producer.send(&copy).await?;
//!     }
//!     producer.send_offsets(&consumer.offsets()).await?;
//!     producer.commit().await
//! };
//! let mut outcome = copied.await;
//! for _ in 0..3 {
//!     if let Err(TransactionError::CommitUnknown(_)) = outcome {
//!         outcome = producer.commit().await;
//!     }
//! }
//! if let Err(TransactionError::MustAbort(_)) = outcome {
//!     consumer.rewind();
//!     outcome = producer.abort().await;
//! }
//! # Ok(outcome?)
//! # }
//! ```

mod config;
mod error;
mod offsets;
pub(crate) mod requests;
pub(crate) mod state;

use protocol::records::Outcome;
use types::ProducerIdAndEpoch;

pub use config::{TransactionConfig, TransactionProtocol};
pub use error::TransactionError;
pub use offsets::GroupOffsets;
pub(crate) use offsets::TxnGroupMember;

use crate::producer::{Delivery, Record, Trouble};
use crate::{Acks, Client, Error, Producer, ProducerConfig, Result};
use requests::TxnCoordinatorClient;
use state::{EndTxnStep, TransactionManager};

/// A producer with a transactional id. It has one transaction at a time. Each call retries for
/// `default.api.timeout.ms`.
///
/// If it is dropped with an open transaction, the coordinator aborts that one at its timeout, or when the next producer
/// with the id starts. Until then `read_committed` consumers of its partitions wait.
///
/// A broker answers the requests of a connection in order. Give a consumer a [`Client`] of its own
/// ([`Client::connect_again`]), or records wait behind its fetches.
#[derive(Debug)]
pub struct TransactionalProducer {
    producer: Producer,
    coordinator: TxnCoordinatorClient,
    config: TransactionConfig,
}

impl TransactionalProducer {
    /// Takes over the transactional id: fences earlier producers with it, and aborts what they have left open.
    ///
    /// # Errors
    /// The settings contradict each other, the coordinator refuses the id or the timeout, or it does not answer.
    pub async fn init(
        client: Client,
        producer: ProducerConfig,
        config: TransactionConfig,
    ) -> Result<Self> {
        let invalid = |reason: &str| Error::InvalidConfig {
            reason: reason.to_owned(),
        };
        if config.transactional_id.is_empty() {
            return Err(invalid("transactional.id is empty"));
        }
        if producer.acks != Acks::All || !producer.is_idempotent {
            return Err(invalid(
                "transactions need acks=all and enable.idempotence=true",
            ));
        }
        let producer = Producer::new(client.clone(), producer)?;
        let coordinator = TxnCoordinatorClient::new(client, &config.transactional_id);
        let identity = coordinator.init(config.timeout, ProducerIdAndEpoch::NONE);
        let identity = identity.await?;
        let protocol = coordinator.protocol().min(config.protocol_max);
        producer.make_transactional(TransactionManager::new(
            coordinator.id(),
            identity,
            protocol,
        ));
        Ok(Self {
            producer,
            coordinator,
            config,
        })
    }

    /// The producer id and epoch of the open transaction, or of the next one.
    #[must_use]
    pub fn identity(&self) -> ProducerIdAndEpoch {
        self.decide(|it| it.identity())
    }

    /// The protocol of the open transaction, or of the next one.
    #[must_use]
    pub fn protocol(&self) -> TransactionProtocol {
        self.decide(|it| it.protocol())
    }

    /// Begins a transaction. Its timeout runs from the first record or offset that reaches a broker.
    ///
    /// # Errors
    /// The previous transaction has not ended, or the producer is finished.
    pub fn begin(&mut self) -> Result<(), TransactionError> {
        self.decide(TransactionManager::begin)
    }

    /// Queues a record of the open transaction, as [`Producer::send`] does. The [`Delivery`] need not be looked at:
    /// [`TransactionalProducer::commit`] fails if any record has failed.
    ///
    /// # Errors
    /// This record or an earlier one cannot be written, so the transaction cannot be committed.
    ///
    /// # Cancel safety
    /// If the future is dropped before it is ready, the record is not sent.
    pub async fn send(&self, record: &Record) -> Result<Delivery, TransactionError> {
        let sent = self.producer.send(record).await;
        sent.map_err(|error| self.decide(|it| it.on_unsent(error)))
    }

    /// Sends all waiting records, and waits until each has a result.
    ///
    /// # Errors
    /// As [`TransactionalProducer::send`].
    ///
    /// # Cancel safety
    /// Cancel-safe.
    pub async fn flush(&self) -> Result<(), TransactionError> {
        self.producer.flush().await;
        self.decide(|it| it.check_open("flush"))
    }

    /// Makes a group's offsets part of the open transaction. They count once it is committed.
    ///
    /// # Errors
    /// [`TransactionError::MustAbort`] also if the member has lost partitions: another one reads their records again.
    ///
    /// # Cancel safety
    /// If the future is dropped before it is ready, the transaction can only be aborted.
    pub async fn send_offsets(&mut self, offsets: &GroupOffsets) -> Result<(), TransactionError> {
        self.decide(|it| it.check_open("send offsets"))?;
        let member = offsets.member();
        let member = member.map_err(|error| self.decide(|it| it.on_unsent(error)))?;
        if offsets.is_empty() {
            return Ok(());
        }
        let (identity, protocol) = (self.identity(), self.protocol());
        let must_add = self.decide(|it| it.on_sending_offsets(offsets.group_id()));
        // The records are on their way while the offsets are.
        let _flushing = self.producer.hurry();
        let sent = async {
            if must_add {
                let group_id = offsets.group_id();
                let tries = self.coordinator.add_group(identity, group_id).await?;
                self.decide(|it| it.on_succeeded(tries));
            }
            let committed = self
                .coordinator
                .commit_offsets(identity, protocol, member, offsets);
            committed.await
        };
        let result = sent
            .await
            .map(|tries| self.decide(|it| it.on_succeeded(tries)));
        self.decide(|it| it.on_offsets_answered(result))
    }

    /// Sends all waiting records at once, and commits. On success the decision is durable; `read_committed` consumers
    /// see the records as soon as the coordinator has written its markers.
    ///
    /// # Errors
    /// Each [`TransactionError`] says whether the transaction may have been committed, and what to do next.
    ///
    /// # Cancel safety
    /// If the future is dropped before it is ready, call it again.
    pub async fn commit(&mut self) -> Result<(), TransactionError> {
        self.end(Outcome::Commit).await
    }

    /// Drops the records that have not been sent, and aborts. Those that were written stay in the log, hidden from
    /// `read_committed` consumers.
    ///
    /// # Errors
    /// [`TransactionError::MustAbort`]: the coordinator has not answered; call it again.
    /// [`TransactionError::CommitUnknown`]: a commit was requested, and cannot be taken back.
    ///
    /// # Cancel safety
    /// If the future is dropped before it is ready, call it again.
    pub async fn abort(&mut self) -> Result<(), TransactionError> {
        self.decide(TransactionManager::give_up);
        self.end(Outcome::Abort).await
    }

    async fn end(&self, outcome: Outcome) -> Result<(), TransactionError> {
        self.producer.flush().await;
        let mut step = self.decide(|it| it.end(outcome))?;
        loop {
            let (identity, protocol) = (self.identity(), self.protocol());
            step = match step {
                EndTxnStep::Done => return Ok(()),
                EndTxnStep::End => {
                    let on_try = |event| self.decide(|it| it.on_end_try(event));
                    let ended = self.coordinator.end(identity, protocol, outcome, on_try);
                    let ended = ended.await;
                    let offered = self.coordinator.protocol().min(self.config.protocol_max);
                    self.decide(|it| it.on_ended(ended, offered))?
                }
                EndTxnStep::BumpEpoch => {
                    let bumped = self.coordinator.init(self.config.timeout, identity).await;
                    self.decide(|it| it.on_bumped(bumped))?
                }
            };
        }
    }

    /// As [`Producer::learn`].
    ///
    /// # Errors
    /// The topic does not exist, or no broker answered in time.
    pub async fn learn(&self, topic: &str) -> Result<()> {
        self.producer.learn(topic).await
    }

    /// As [`Producer::take_troubles`].
    #[must_use]
    pub fn take_troubles(&self) -> Vec<Trouble> {
        self.producer.take_troubles()
    }

    fn decide<T>(&self, decide: impl FnOnce(&mut TransactionManager) -> T) -> T {
        let decided = self.producer.with_transaction(decide);
        decided.expect("init has made the producer transactional")
    }
}
