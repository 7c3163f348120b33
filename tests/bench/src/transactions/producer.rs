//! A producer with connections to all leaders of a topic: transactional, or only idempotent.

use anyhow::{Context as _, Result};
use protocol::Str;
use types::ProducerIdAndEpoch;

use super::Protocol;
use super::coordinators::Coordinators;
use super::pipeline::Pipeline;
use super::retries::{BACKOFF, Retries};
use crate::args::Args;
use crate::batches::Prepared;
use crate::leaders::TopicLeaders;

/// `max.in.flight.requests.per.connection` of an idempotent producer.
const IN_FLIGHT_MAX: usize = 5;

#[derive(Debug)]
pub(super) struct Producer {
    topic: String,
    protocol: Protocol,
    identity: ProducerIdAndEpoch,
    coordinators: Coordinators,
    pipelines: Vec<Pipeline>,
}

impl Producer {
    /// `--bootstrap --topic --protocol`. Each partition always gets the batch that `batch_for` makes for it.
    pub(super) fn connect(
        args: &Args,
        topic_leaders: &TopicLeaders,
        batch_for: impl Fn(i32) -> Result<Prepared>,
    ) -> Result<Self> {
        let protocol = Protocol::from_args(args)?;
        let mut pipelines = Vec::new();
        for (address, partitions) in &topic_leaders.leaders {
            let batches = partitions.iter().map(|at| Ok((*at, batch_for(*at)?)));
            let (version, batches) = (protocol.produce_version(), batches.collect::<Result<_>>()?);
            pipelines.push(Pipeline::connect(address, version, batches)?);
        }
        Ok(Self {
            topic: args.text("topic")?.to_owned(),
            protocol,
            identity: ProducerIdAndEpoch::NONE,
            coordinators: Coordinators::connect(args.text("bootstrap")?)?,
            pipelines,
        })
    }

    /// Goes on under this transactional id, or without one. A transaction of the former id stays open.
    pub(super) fn init(&mut self, transactional_id: Option<&str>) -> Result<()> {
        let transactional_id = transactional_id.map(Str::from);
        for pipeline in &mut self.pipelines {
            pipeline.encode(&self.topic, transactional_id.as_ref())?;
        }
        let identity = self.coordinators.init(transactional_id)?;
        self.set_identity(identity);
        Ok(())
    }

    /// Begins a transaction on all partitions.
    pub(super) fn begin(&mut self) -> Result<()> {
        if self.protocol == Protocol::Second {
            return Ok(());
        }
        let partitions = self.pipelines.iter().flat_map(Pipeline::partitions);
        self.coordinators
            .add(self.identity, &self.topic, partitions.collect())
    }

    /// Sends a batch to each partition, to the leaders in turns. Does not wait for the last answers.
    pub(super) fn send_to_all(&mut self) -> Result<()> {
        let counts = self.pipelines.iter().map(|one| one.partitions().len());
        for turn in 0..counts.max().unwrap_or(0) {
            for leader in 0..self.pipelines.len() {
                if turn < self.pipelines[leader].partitions().len() {
                    self.send_to_one(leader)?;
                }
            }
        }
        Ok(())
    }

    /// Sends a batch to one leader, which is chosen by this number.
    pub(super) fn send_to_one(&mut self, number: usize) -> Result<()> {
        let leader = number % self.pipelines.len();
        if self.pipelines[leader].settle(IN_FLIGHT_MAX - 1)?.is_some() {
            self.flush()?;
        }
        self.pipelines[leader].send()
    }

    /// Waits until all batches are acknowledged. Those that several leaders refuse share one pause, as in Java.
    pub(super) fn flush(&mut self) -> Result<()> {
        let mut attempt = 0;
        loop {
            attempt += 1;
            let mut refusal = None;
            for pipeline in &mut self.pipelines {
                refusal = refusal.or(pipeline.settle(0)?);
            }
            let Some(code) = refusal else {
                return Ok(());
            };
            let paused = self.coordinators.retries.pause(code, attempt, BACKOFF);
            paused.context("Produce")?;
            self.pipelines.iter_mut().try_for_each(Pipeline::repeat)?;
        }
    }

    pub(super) fn commit(&mut self) -> Result<()> {
        self.flush()?;
        let next = self.coordinators.commit(self.identity, self.protocol)?;
        self.set_identity(next);
        Ok(())
    }

    /// The size of all values that were acknowledged.
    pub(super) fn value_bytes(&self) -> u64 {
        self.pipelines.iter().map(|one| one.value_bytes).sum()
    }

    pub(super) fn retries(&self) -> &Retries {
        &self.coordinators.retries
    }

    fn set_identity(&mut self, identity: ProducerIdAndEpoch) {
        self.identity = identity;
        for pipeline in &mut self.pipelines {
            pipeline.set_producer(identity);
        }
    }
}
