//! A transactional producer in a process of its own: a writer, or a member of the chain. It reports the events of the
//! history, each before the step that it begins, so that `kill -9` hides nothing that may have had an effect.

use std::time::Duration;

use anyhow::{Result, bail};
use client::group::Selection;
use client::producer::{Delivery, Record};
use client::transaction::{
    TransactionConfig, TransactionError, TransactionProtocol, TransactionalProducer,
};
use client::{
    Client, Config, ConsumerConfig, GroupConfig, GroupConsumer, GroupProtocol, IsolationLevel,
    ProducerConfig, Reset,
};
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};
use testlab::history::{
    HistoryEvent, HistoryEventKind, HistoryPartition, HistoryValue, OperationPhase,
    TransactionEvent,
};
use testlab::load::{LoadSpec, from_bytes, to_bytes};
use tokio::time::sleep;

use super::request::{Clock, WorkerSpec};
use super::{GROUP, INPUT, TIMEOUT, loads};

const POLL: Duration = Duration::from_millis(100);
/// The pause after an error that the client does not retry.
const PAUSE: Duration = Duration::from_millis(100);
const POLL_INTERVAL_MAX: Duration = Duration::from_secs(10);
const DELIVERY_TIMEOUT: Duration = Duration::from_secs(15);
const WRITTEN_MAX: usize = 6;
const POLLED_MAX: usize = 100;
/// A writer pauses after each record, and a member before its commit, so that most faults meet an open transaction.
const HOLD_MS: std::ops::Range<u64> = 0..25;
const ABORTED_SHARE: f64 = 0.2;

/// Like [`run`], but prints the events. `request` is the first line of the standard input.
///
/// # Errors
/// Those of [`run`], or the request cannot be read.
#[expect(clippy::print_stdout, reason = "the parent process reads the events")]
pub async fn run_process(config: Config, request: &str, is_over: impl Fn() -> bool) -> Result<()> {
    let (spec, clock): (WorkerSpec, Clock) = serde_json::from_str(request)?;
    let client = spec.client;
    let print = |what| {
        let t_ns = clock.now_ns();
        println!("{}", serde_json::json!(HistoryEvent { t_ns, client, what }));
    };
    run(config, spec, is_over, print).await
}

/// Runs transactions until `is_over`.
///
/// # Errors
/// The client reports what no fault may cause.
pub async fn run(
    config: Config,
    spec: WorkerSpec,
    is_over: impl Fn() -> bool,
    on_event: impl Fn(HistoryEventKind),
) -> Result<()> {
    let mut worker = Worker::new(config, spec, on_event).await?;
    while !is_over() {
        let Some(mut producer) = worker.init().await else {
            sleep(PAUSE).await;
            continue;
        };
        while !is_over() {
            let Err(error) = worker.turn(&mut producer).await else {
                continue;
            };
            if matches!(error, TransactionError::WrongState { .. }) {
                bail!(error);
            }
            worker.complain(&error);
            sleep(PAUSE).await;
            break;
        }
    }
    if let Some(consumer) = worker.consumer {
        consumer.close().await?;
    }
    Ok(())
}

struct Worker<E> {
    spec: WorkerSpec,
    on_event: E,
    client: Client,
    /// Of a member of the chain.
    consumer: Option<GroupConsumer>,
    /// The topic that is written.
    topic: LoadSpec,
    random: StdRng,
    count: u32,
    /// The records of the open transaction whose results are not in the history yet.
    sent: Vec<(HistoryPartition, HistoryValue, Delivery)>,
}

impl<E: Fn(HistoryEventKind)> Worker<E> {
    async fn new(config: Config, spec: WorkerSpec, on_event: E) -> Result<Self> {
        let [input, output] = loads(false);
        let (consumer, topic) = match &spec.group_protocol {
            Some(protocol) => (
                Some(join(
                    connect(&config).await,
                    protocol,
                    POLL * spec.slowdown,
                )?),
                output,
            ),
            None => (None, input),
        };
        Ok(Self {
            client: connect(&config).await,
            consumer,
            topic,
            random: StdRng::seed_from_u64(spec.client.into()),
            spec,
            on_event,
            count: 0,
            sent: Vec::new(),
        })
    }

    async fn init(&self) -> Option<TransactionalProducer> {
        let id = self.spec.transactional_id.as_str();
        let mut config = TransactionConfig::new(id);
        config.timeout = TIMEOUT;
        if self.spec.is_first_protocol {
            config.protocol_max = TransactionProtocol::V1;
        }
        let producer = ProducerConfig {
            linger: Duration::ZERO,
            delivery_timeout: DELIVERY_TIMEOUT,
            may_create_topics: false,
            ..ProducerConfig::default()
        };
        let init = |phase| {
            HistoryEventKind::Txn(TransactionEvent::Init {
                phase,
                id: id.into(),
            })
        };
        self.say(init(OperationPhase::Invoke));
        let producer = TransactionalProducer::init(self.client.clone(), producer, config).await;
        self.say(init(
            producer
                .as_ref()
                .map_or(OperationPhase::Info, |_| OperationPhase::Ok),
        ));
        producer.map_err(|error| self.complain(&error)).ok()
    }

    /// One transaction, if there is input for one. After an error the producer is finished.
    async fn turn(&mut self, producer: &mut TransactionalProducer) -> Result<(), TransactionError> {
        let inputs = self.inputs().await;
        if inputs.is_empty() {
            return Ok(());
        }
        let ended = self.transact(producer, inputs).await;
        self.settle().await;
        if let Some(consumer) = &mut self.consumer
            && !matches!(ended, Ok(true))
        {
            consumer.rewind();
        }
        ended.map(drop)
    }

    /// For each record that is to be sent, the value that it is derived from. A writer's are derived from none.
    async fn inputs(&mut self) -> Vec<Option<HistoryValue>> {
        let Some(consumer) = &mut self.consumer else {
            return vec![None; self.random.random_range(1..=WRITTEN_MAX)];
        };
        let polled = consumer.poll(POLL * self.spec.slowdown).await;
        consumer.take_changes().for_each(drop);
        match polled {
            Ok(records) => {
                let values = records.iter().map(|it| from_bytes(it.value.as_deref()));
                values.map(Some).collect()
            }
            Err(error) => {
                self.complain(&error);
                sleep(PAUSE).await;
                Vec::new()
            }
        }
    }

    /// Returns whether the transaction was committed.
    async fn transact(
        &mut self,
        producer: &mut TransactionalProducer,
        inputs: Vec<Option<HistoryValue>>,
    ) -> Result<bool, TransactionError> {
        self.say(HistoryEventKind::Txn(TransactionEvent::Begin));
        producer.begin()?;
        let committed = match self.fill(producer, inputs).await {
            Ok(()) if self.random.random_bool(ABORTED_SHARE) => Ok(false),
            Ok(()) => self.commit(producer).await.map(|()| true),
            Err(error) => Err(error),
        };
        match committed {
            Ok(true) => return Ok(true),
            Ok(false) => {}
            Err(error @ TransactionError::MustAbort(_)) => self.complain(&error),
            Err(error) => return Err(error),
        }
        self.say_end(OperationPhase::Invoke, false);
        let aborted = producer.abort().await;
        self.say_end(
            aborted
                .as_ref()
                .map_or(OperationPhase::Info, |()| OperationPhase::Ok),
            false,
        );
        aborted.map(|()| false)
    }

    async fn fill(
        &mut self,
        producer: &mut TransactionalProducer,
        inputs: Vec<Option<HistoryValue>>,
    ) -> Result<(), TransactionError> {
        for input in inputs {
            self.count += 1;
            let output = u64::from(self.spec.client) << 32 | u64::from(self.count);
            if let Some(input) = input {
                self.say(HistoryEventKind::Txn(TransactionEvent::Derived {
                    input,
                    output,
                }));
            }
            self.send(producer, output).await?;
            if input.is_none() {
                self.hold().await;
            }
        }
        if let Some(consumer) = &mut self.consumer {
            producer.send_offsets(&consumer.offsets()).await?;
            self.hold().await;
        }
        Ok(())
    }

    async fn send(
        &mut self,
        producer: &TransactionalProducer,
        value: HistoryValue,
    ) -> Result<(), TransactionError> {
        let partition = self.random.random_range(0..self.topic.partition_count);
        let record = Record {
            topic: self.topic.topic.as_str().into(),
            partition: Some(partition),
            value: Some(to_bytes(value, self.topic.value_bytes)),
            ..Record::default()
        };
        let tp = self.topic.tp(partition);
        self.say_send(OperationPhase::Invoke, &tp, value, None);
        let queued = producer.send(&record).await;
        let delivery =
            queued.inspect_err(|_| self.say_send(OperationPhase::Fail, &tp, value, None))?;
        self.sent.push((tp, value, delivery));
        Ok(())
    }

    /// Asks again while the outcome is unknown. The records are in the history before, with their offsets.
    async fn commit(
        &mut self,
        producer: &mut TransactionalProducer,
    ) -> Result<(), TransactionError> {
        producer.flush().await?;
        self.settle().await;
        loop {
            self.say_end(OperationPhase::Invoke, true);
            let committed = producer.commit().await;
            let phase = match committed {
                Ok(()) => OperationPhase::Ok,
                Err(TransactionError::CommitUnknown(_) | TransactionError::OutcomeLost(_)) => {
                    OperationPhase::Info
                }
                Err(_) => OperationPhase::Fail,
            };
            self.say_end(phase, true);
            if !matches!(committed, Err(TransactionError::CommitUnknown(_))) {
                return committed;
            }
            sleep(PAUSE).await;
        }
    }

    /// Waits for the results of all records. An error proves nothing: an earlier attempt may have been appended.
    async fn settle(&mut self) {
        for (tp, value, delivery) in std::mem::take(&mut self.sent) {
            match delivery.wait().await {
                Ok(receipt) => {
                    let offset = (receipt.offset >= 0).then_some(receipt.offset);
                    self.say_send(OperationPhase::Ok, &tp, value, offset);
                }
                Err(_unknown) => self.say_send(OperationPhase::Info, &tp, value, None),
            }
        }
    }

    async fn hold(&mut self) {
        sleep(Duration::from_millis(self.random.random_range(HOLD_MS)) * self.spec.slowdown).await;
    }

    fn say_send(
        &self,
        phase: OperationPhase,
        tp: &HistoryPartition,
        value: HistoryValue,
        offset: Option<i64>,
    ) {
        let tp = HistoryPartition::clone(tp);
        self.say(HistoryEventKind::Send {
            phase,
            tp,
            value,
            offset,
        });
    }

    fn say_end(&self, phase: OperationPhase, is_commit: bool) {
        self.say(HistoryEventKind::Txn(TransactionEvent::End {
            phase,
            is_commit,
        }));
    }

    fn complain(&self, error: &dyn std::error::Error) {
        let text = error.to_string().into();
        self.say(HistoryEventKind::Error { text });
    }

    fn say(&self, what: HistoryEventKind) {
        (self.on_event)(what);
    }
}

/// Retries until a broker responds, because a client may start while all brokers are down.
pub async fn connect(config: &Config) -> Client {
    loop {
        match Client::connect(config.clone()).await {
            Ok(client) => return client,
            Err(_no_broker) => sleep(PAUSE).await,
        }
    }
}

fn join(client: Client, protocol: &str, poll: Duration) -> Result<GroupConsumer> {
    let group = GroupConfig {
        group_id: GROUP.to_owned(),
        protocol: match protocol {
            "consumer" => GroupProtocol::Consumer,
            _ => GroupProtocol::Classic,
        },
        session_timeout: TIMEOUT,
        heartbeat_interval: TIMEOUT / 6,
        poll_interval_max: POLL_INTERVAL_MAX,
        is_auto_commit: false,
        ..GroupConfig::default()
    };
    let consumer = ConsumerConfig {
        isolation_level: IsolationLevel::ReadCommitted,
        reset: Some(Reset::Earliest),
        fetch_wait_max: poll,
        poll_records_max: POLLED_MAX,
        ..ConsumerConfig::default()
    };
    let selection = Selection::topics([INPUT]);
    Ok(GroupConsumer::new(client, consumer, group, selection)?)
}
