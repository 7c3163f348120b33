//! Lists the producers of partitions and finds hanging transactions.
//!
//! A transaction hangs if it is open in a partition and no coordinator will end it, which blocks
//! `read_committed` consumers forever. The partitions are described before and after the
//! coordinators are queried, so that a transaction that has just ended is not reported.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::time::Duration;

use client::admin::{ActiveProducer, TransactionDescription, TransactionFilter};
use client::metadata::Cluster;
use client::{Admin, Error, Result};
use security::acl::ResourceKind;
use types::{ErrorCode, Offset, ProducerId, TRANSACTIONS_TOPIC, TimestampMs, TopicPartition};

use crate::access::name_patterns::{AclNamePattern, AclNamePatterns};

/// Kafka's default of `transaction.max.timeout.ms`. No coordinator keeps a transaction open for longer.
pub const TIMEOUT_MAX: Duration = Duration::from_secs(15 * 60);

/// The state of a transaction that its producer has not ended yet.
pub const ONGOING: &str = "Ongoing";

/// The most transactional IDs in one request.
const DESCRIBED_MAX: usize = 1000;

/// A producer in one partition.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PartitionProducer {
    /// The partition.
    pub partition: TopicPartition,
    /// What the partition knows of the producer.
    pub state: ActiveProducer,
    /// Its open transaction.
    pub open: Option<OpenTransaction>,
}

/// A transaction that is open in a partition.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct OpenTransaction {
    /// Its first offset.
    pub start_offset: Offset,
    /// The producer's transactional id, if a coordinator reports it.
    pub transactional_id: Option<String>,
    /// Whether it is going to end.
    pub fate: TransactionOutlook,
    /// Why the coordinators' view of an unclaimed transaction is unknown. `None` if it is known.
    pub unknown_reason: Option<String>,
}

/// Whether an open transaction is going to end.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum TransactionOutlook {
    /// Its coordinator ends it, at its timeout at the latest.
    Coordinated,
    /// It stays open until an operator aborts it.
    Hanging,
    /// No coordinator lists it, but it is recent or the lists may be incomplete: a coordinator is
    /// down, or the user may not describe all transactional ids.
    Unclaimed,
}

impl PartitionProducer {
    /// Whether it has a transaction that hangs.
    #[must_use]
    pub fn is_hanging(&self) -> bool {
        self.open.as_ref().map(|it| it.fate) == Some(TransactionOutlook::Hanging)
    }
}

/// The producers of some partitions.
#[derive(Debug, Default)]
pub struct PartitionProducers {
    /// The producers, ordered by partition and producer id.
    pub all: Vec<PartitionProducer>,
    /// The errors of partitions that could not be described.
    pub failed: Vec<Error>,
}

impl PartitionProducers {
    /// A sentence about the open transactions that may or may not hang, if there are any.
    #[must_use]
    pub fn unknown_summary(&self) -> Option<String> {
        let mut unknown = self.all.iter().filter_map(|producer| {
            let open = producer.open.as_ref()?;
            Some((producer, open.start_offset, open.unknown_reason.as_ref()?))
        });
        let (first, offset, reason) = unknown.next()?;
        let place = format!("the transaction at offset {offset} of {}", first.partition);
        Some(match unknown.count() {
            0 => format!("it is unknown whether {place} hangs: {reason}"),
            more => format!("it is unknown whether {place} and {more} more hang: {reason}"),
        })
    }
}

/// The parameters of a search for open and hanging transactions.
#[derive(Debug, Clone, Copy)]
pub struct OpenTransactionSearch<'a> {
    /// The partitions.
    pub partitions: &'a [TopicPartition],
    /// The broker whose replicas are asked; `None` for the leaders.
    pub node_id: Option<i32>,
    /// A transaction that no coordinator names hangs if its last record is older than this.
    pub timeout_max: Duration,
    /// The time of the search.
    pub now_ms: TimestampMs,
}

impl OpenTransactionSearch<'_> {
    /// The producers, with the fate of each open transaction.
    ///
    /// # Errors
    /// No leader or no coordinator answers.
    pub async fn run(&self, admin: &Admin) -> Result<PartitionProducers> {
        let mut found = PartitionProducers::default();
        for (partition, states) in self.snapshot(admin, self.partitions).await? {
            match states {
                Ok(states) => found.all.extend(states.into_iter().map(|state| {
                    let partition = partition.clone();
                    let open = state
                        .transaction_start_offset
                        .map(|start_offset| OpenTransaction {
                            start_offset,
                            transactional_id: None,
                            fate: TransactionOutlook::Unclaimed,
                            unknown_reason: None,
                        });
                    PartitionProducer {
                        partition,
                        state,
                        open,
                    }
                })),
                Err(error) => found.failed.push(error),
            }
        }
        self.judge(admin, &mut found.all).await?;
        self.confirm(admin, &mut found.all).await?;
        Ok(found)
    }

    async fn snapshot(
        &self,
        admin: &Admin,
        partitions: &[TopicPartition],
    ) -> Result<BTreeMap<TopicPartition, Result<Vec<ActiveProducer>>>> {
        match self.node_id {
            Some(node_id) => admin.describe_producers_of(node_id, partitions).await,
            None => admin.describe_producers(partitions).await,
        }
    }

    /// Asks the coordinators about the open transactions.
    async fn judge(&self, admin: &Admin, all: &mut [PartitionProducer]) -> Result<()> {
        let open = all.iter().filter(|it| it.open.is_some());
        let producer_ids: BTreeSet<_> = open.map(|it| it.state.producer.id).collect();
        if producer_ids.is_empty() {
            return Ok(());
        }
        let mut filter = TransactionFilter::default();
        filter.producer_ids = producer_ids.into_iter().collect();
        let coordinators_before = coordinators(admin).await;
        let listing = admin.list_transactions(&filter).await?;
        let listed = listing.transactions.iter();
        let ids: HashMap<ProducerId, &str> = listed
            .map(|it| (it.producer_id, &*it.transactional_id))
            .collect();
        let described = match ids.is_empty() {
            true => BTreeMap::new(),
            false => {
                admin
                    .describe_transactions(&Vec::from_iter(ids.values().copied()))
                    .await?
            }
        };
        let has_unlisted = filter.producer_ids.iter().any(|id| !ids.contains_key(id));
        let omission = match listing.failed.first() {
            _ if !has_unlisted => None,
            Some((broker, error)) if coordinators_before.is_some() => Some(format!(
                "broker {broker} did not list its transactions: {error}"
            )),
            _ => Box::pin(check_listing(admin, coordinators_before))
                .await
                .err(),
        };
        for producer in all {
            let Some(open) = &mut producer.open else {
                continue;
            };
            let id = ids.get(&producer.state.producer.id).copied();
            let age_ms = self.now_ms.saturating_sub(producer.state.last_timestamp_ms);
            let is_old = u128::try_from(age_ms).is_ok_and(|ms| ms > self.timeout_max.as_millis());
            open.transactional_id = id.map(str::to_owned);
            open.fate = match id.and_then(|id| described.get(id)) {
                Some(described) => fate(described, &producer.partition),
                None if is_old && id.is_none() && omission.is_none() => TransactionOutlook::Hanging,
                None => TransactionOutlook::Unclaimed,
            };
            if open.fate == TransactionOutlook::Unclaimed {
                let error = id.and_then(|id| described.get(id)?.as_ref().err());
                open.unknown_reason = error.map(ToString::to_string).or_else(|| omission.clone());
            }
        }
        Ok(())
    }

    /// Looks again at the transactions that no coordinator has. They may have ended since the first look.
    async fn confirm(&self, admin: &Admin, all: &mut [PartitionProducer]) -> Result<()> {
        let is_suspect = |it: &&mut PartitionProducer| {
            it.open
                .as_ref()
                .is_some_and(|open| open.fate != TransactionOutlook::Coordinated)
        };
        let suspects: Vec<_> = all.iter_mut().filter(is_suspect).collect();
        let mut partitions: Vec<_> = suspects.iter().map(|it| it.partition.clone()).collect();
        partitions.dedup();
        if partitions.is_empty() {
            return Ok(());
        }
        let again = self.snapshot(admin, &partitions).await?;
        for suspect in suspects {
            let now = again.get(&suspect.partition).cloned().transpose()?;
            let is_same = |it: &ActiveProducer| {
                it.producer.id == suspect.state.producer.id
                    && it.transaction_start_offset == suspect.state.transaction_start_offset
            };
            if !now.iter().flatten().any(is_same) {
                suspect.open = None;
                suspect.state.transaction_start_offset = None;
            }
        }
        Ok(())
    }
}

/// Whether partitions may still lack the marker of a transaction in this state.
#[must_use]
pub fn is_open(state: &str) -> bool {
    state == ONGOING || state.starts_with("Prepare")
}

/// The producers of these partitions, as their leaders know them. A partition without a leader is reported, not waited for.
///
/// # Errors
/// As [`OpenTransactionSearch::run`].
pub async fn search_leaders(
    admin: &Admin,
    cluster: &Cluster,
    partitions: Vec<TopicPartition>,
    now_ms: TimestampMs,
) -> Result<PartitionProducers> {
    let (partitions, leaderless): (Vec<_>, Vec<_>) = partitions.into_iter().partition(|key| {
        let topic = cluster.topics.get(&key.topic);
        topic
            .and_then(|topic| topic.partition(key.partition))
            .is_some_and(|partition| partition.has_leader())
    });
    let search = OpenTransactionSearch {
        partitions: &partitions,
        node_id: None,
        timeout_max: TIMEOUT_MAX,
        now_ms,
    };
    let mut found = search.run(admin).await?;
    found.failed.extend(leaderless.iter().map(|key| {
        let code = ErrorCode::LeaderNotAvailable.to_wire();
        Error::refused(code, None, format!("describe the producers of {key}"))
    }));
    Ok(found)
}

/// Leader and leader epoch of each partition of `__transaction_state`; empty if that topic does not exist. `None` if a
/// partition has no leader, or the brokers do not tell.
async fn coordinators(admin: &Admin) -> Option<Vec<(i32, i32)>> {
    let described = admin
        .describe_topics(&[TRANSACTIONS_TOPIC.to_owned()])
        .await;
    match described.ok()?.pop()?.1 {
        Ok(topic) => {
            let leaders = topic.partitions.iter();
            let leaders =
                leaders.map(|it| (it.leader >= 0).then_some((it.leader, it.leader_epoch)));
            leaders.collect()
        }
        Err(error) => (error.code() == Some(ErrorCode::UnknownTopicOrPartition)).then(Vec::new),
    }
}

/// Fails with the reason if the listing that has just ended may be incomplete. Brokers silently omit the transactional IDs
/// whose coordinator is down, and those that the user may not describe.
async fn check_listing(
    admin: &Admin,
    coordinators_before: Option<Vec<(i32, i32)>>,
) -> Result<(), String> {
    let now = coordinators(admin).await;
    let Some(now) = now.filter(|now| Some(now) == coordinators_before.as_ref()) else {
        return Err(format!(
            "a coordinator is down or has moved, or the principal may not describe {TRANSACTIONS_TOPIC}"
        ));
    };
    if now.is_empty() {
        return Ok(());
    }
    let patterns = AclNamePatterns::describe(admin, ResourceKind::TransactionalId).await;
    let samples = match patterns.map_err(|error| error.to_string())? {
        AclNamePatterns::Unrestricted => return Ok(()),
        AclNamePatterns::Unknown => {
            let reason = "an ACL could hide its transactional ID, and listing the ACLs needs Describe on the cluster";
            return Err(reason.to_owned());
        }
        AclNamePatterns::Listed(all) => Vec::from_iter(all.iter().map(AclNamePattern::sample)),
    };
    let samples = Vec::from_iter(samples.iter().map(String::as_str));
    for ids in samples.chunks(DESCRIBED_MAX) {
        let described = admin.describe_transactions(ids).await;
        let described = described.map_err(|error| error.to_string())?;
        for error in described.into_values().filter_map(Result::err) {
            match error.code() {
                Some(ErrorCode::TransactionalIdNotFound) => {}
                Some(ErrorCode::TransactionalIdAuthorizationFailed) => {
                    return Err("the principal may not describe all transactional IDs".to_owned());
                }
                _ => return Err(error.to_string()),
            }
        }
    }
    Ok(())
}

fn fate(
    described: &Result<TransactionDescription>,
    partition: &TopicPartition,
) -> TransactionOutlook {
    match described {
        Ok(it) if it.partitions.contains(partition) => TransactionOutlook::Coordinated,
        Ok(_) => TransactionOutlook::Hanging,
        Err(error) if error.code() == Some(ErrorCode::TransactionalIdNotFound) => {
            TransactionOutlook::Hanging
        }
        Err(_) => TransactionOutlook::Unclaimed,
    }
}

/// Aborts a producer's transaction in one partition, without its coordinator.
///
/// # Errors
/// As [`Admin::abort_transaction`].
pub async fn abort_in(
    admin: &Admin,
    partition: &TopicPartition,
    state: &ActiveProducer,
) -> Result<()> {
    // A partition that has no marker of the producer yet tells -1, and takes any epoch from 0 on.
    let coordinator_epoch = state.coordinator_epoch.max(0);
    admin
        .abort_transaction(partition, state.producer, coordinator_epoch)
        .await
}
