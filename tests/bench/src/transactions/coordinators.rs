//! A producer's requests to the coordinator of its transactional id.

use std::collections::HashMap;
use std::collections::hash_map::Entry;
use std::time::Duration;

use anyhow::{Context as _, Result};
use protocol::messages::add_partitions_to_txn::{
    AddPartitionsToTxnRequest, AddPartitionsToTxnResponse, AddPartitionsToTxnTopic,
};
use protocol::messages::end_txn::EndTxnRequest;
use protocol::messages::find_coordinator::FindCoordinatorRequest;
use protocol::messages::init_producer_id::InitProducerIdRequest;
use protocol::{Request, Str};
use types::{ErrorCode, ProducerIdAndEpoch};

use super::Protocol;
use super::retries::{BACKOFF, Retries, SHORT_BACKOFF};
use crate::link::Link;
use crate::topics::connect_any;

const FIND_VERSION: i16 = 3;
const INIT_VERSION: i16 = 4;
/// Later versions are for brokers.
const ADD_VERSION: i16 = 3;
const TRANSACTION_KEY: i8 = 1;
/// The default of `transaction.max.timeout.ms`.
const TIMEOUT_MS: i32 = 900_000;

/// Connections to coordinators, which are kept from one transactional id to the next.
#[derive(Debug)]
pub(super) struct Coordinators {
    any: Link,
    links: HashMap<String, Link>,
    transactional_id: Option<Str>,
    /// The address of the id's coordinator, once it is known.
    address: Option<String>,
    pub(super) retries: Retries,
}

impl Coordinators {
    pub(super) fn connect(bootstrap: &str) -> Result<Self> {
        Ok(Self {
            any: connect_any(bootstrap)?,
            links: HashMap::new(),
            transactional_id: None,
            address: None,
            retries: Retries::default(),
        })
    }

    /// Goes on under this id, or as an idempotent producer.
    pub(super) fn init(&mut self, transactional_id: Option<Str>) -> Result<ProducerIdAndEpoch> {
        self.transactional_id.clone_from(&transactional_id);
        self.address = None;
        let request = InitProducerIdRequest {
            transactional_id,
            transaction_timeout_ms: TIMEOUT_MS,
            producer_id: -1,
            producer_epoch: -1,
        };
        let answer = self.call(&request, INIT_VERSION, BACKOFF, |answer| answer.error_code);
        let answer = answer.context("InitProducerId")?;
        let (id, epoch) = (answer.producer_id, answer.producer_epoch);
        Ok(ProducerIdAndEpoch::new(id, epoch))
    }

    pub(super) fn add(
        &mut self,
        producer: ProducerIdAndEpoch,
        topic: &str,
        partitions: Vec<i32>,
    ) -> Result<()> {
        let name = topic.into();
        let request = AddPartitionsToTxnRequest {
            v3_and_below_transactional_id: self.transactional_id.clone().unwrap_or_default(),
            v3_and_below_producer_id: producer.id.0,
            v3_and_below_producer_epoch: producer.epoch.0,
            v3_and_below_topics: vec![AddPartitionsToTxnTopic { name, partitions }],
            ..AddPartitionsToTxnRequest::default()
        };
        let answer = self.call(&request, ADD_VERSION, SHORT_BACKOFF, first_error);
        answer.map(drop).context("AddPartitionsToTxn")
    }

    /// Commits, and returns the id and epoch of the next transaction.
    pub(super) fn commit(
        &mut self,
        producer: ProducerIdAndEpoch,
        protocol: Protocol,
    ) -> Result<ProducerIdAndEpoch> {
        let request = EndTxnRequest {
            transactional_id: self.transactional_id.clone().unwrap_or_default(),
            producer_id: producer.id.0,
            producer_epoch: producer.epoch.0,
            committed: true,
        };
        let version = protocol.end_version();
        let answer = self.call(&request, version, BACKOFF, |answer| answer.error_code);
        let answer = answer.context("EndTxn")?;
        Ok(match protocol {
            Protocol::First => producer,
            Protocol::Second => ProducerIdAndEpoch::new(answer.producer_id, answer.producer_epoch),
        })
    }

    /// Repeats the request until it succeeds. `if_concurrent` is the pause after `CONCURRENT_TRANSACTIONS`.
    fn call<R: Request>(
        &mut self,
        request: &R,
        version: i16,
        if_concurrent: Duration,
        error_of: fn(&R::Response) -> i16,
    ) -> Result<R::Response> {
        let mut attempt = 0;
        loop {
            attempt += 1;
            let answer = self.link()?.call(request, version)?;
            let (code, mut backoff) = (error_of(&answer), BACKOFF);
            match ErrorCode::from_wire(code) {
                Some(ErrorCode::None) => return Ok(answer),
                Some(ErrorCode::ConcurrentTransactions) => backoff = if_concurrent,
                Some(ErrorCode::NotCoordinator | ErrorCode::CoordinatorNotAvailable) => {
                    self.address = None;
                }
                _ => {}
            }
            self.retries.pause(code, attempt, backoff)?;
        }
    }

    fn link(&mut self) -> Result<&mut Link> {
        let Some(key) = self.transactional_id.clone() else {
            return Ok(&mut self.any);
        };
        let address = match self.address.clone() {
            Some(address) => address,
            None => self.find(key)?,
        };
        Ok(match self.links.entry(address) {
            Entry::Occupied(entry) => entry.into_mut(),
            Entry::Vacant(entry) => {
                let link = Link::connect(entry.key())?;
                entry.insert(link)
            }
        })
    }

    fn find(&mut self, key: Str) -> Result<String> {
        let request = FindCoordinatorRequest {
            key,
            key_type: TRANSACTION_KEY,
            ..FindCoordinatorRequest::default()
        };
        let mut attempt = 0;
        loop {
            attempt += 1;
            let found = self.any.call(&request, FIND_VERSION)?;
            if found.error_code == 0 {
                let address = format!("{}:{}", found.host, found.port);
                return Ok(self.address.insert(address).clone());
            }
            let paused = self.retries.pause(found.error_code, attempt, BACKOFF);
            paused.context("FindCoordinator")?;
        }
    }
}

fn first_error(answer: &AddPartitionsToTxnResponse) -> i16 {
    let topics = answer.results_by_topic_v3_and_below.iter();
    let partitions = topics.flat_map(|topic| &topic.results_by_partition);
    let mut codes = partitions.map(|partition| partition.partition_error_code);
    codes.find(|code| *code != 0).unwrap_or(0)
}
