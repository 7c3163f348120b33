//! Lists open transactions as their coordinators know them, and as the leaders of partitions know them.

use axum::Json;
use axum::extract::State;
use client::admin::TransactionFilter;
use inspect::controllers::SilentBrokers;
use inspect::transactions::{PartitionProducer, TransactionOutlook, is_open, search_leaders};
use security::acl::{Operation, ResourceKind};
use serde::Serialize;
use types::{ErrorCode, TRANSACTIONS_TOPIC, TopicPartition};
use utoipa::ToSchema;

use crate::api::UnreachedBroker;
use crate::user_session::SnapshotFreshness;
use crate::{AppState, RequestUser, Result};

/// The most transactions in one response.
const LISTED_MAX: usize = 1000;
/// The most partitions that are named for one transaction, and the most errors in one response.
const NAMED_MAX: usize = 20;

/// The open transactions of the transactional IDs that the user may describe.
#[derive(Debug, Serialize, ToSchema)]
pub(super) struct TransactionListView {
    /// At most 1,000, the oldest first.
    transactions: Vec<TransactionView>,
    /// The number of open transactions, including those that are not listed; `null` if no coordinator has responded.
    #[schema(required)]
    total: Option<usize>,
    /// Why some transactional IDs could not be listed or described; at most 20.
    errors: Vec<String>,
    unreachable: Vec<UnreachedBroker>,
}

/// An open transaction, as its coordinator knows it.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
struct TransactionView {
    transactional_id: String,
    /// Kafka's name of the state, such as `Ongoing` or `PrepareCommit`.
    state: String,
    producer_id: i64,
    coordinator: i32,
    #[schema(required)]
    start_time_ms: Option<i64>,
    timeout_ms: u64,
    /// The first 20 partitions that have no marker yet, as `TOPIC/N`.
    partitions: Vec<String>,
    partition_count: usize,
    /// Whether the user is authorized to abort the transaction.
    may_abort: bool,
}

/// The open transactions in the partitions that the user may read.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub(super) struct PartitionTransactionListView {
    /// At most 1,000, hanging transactions first.
    transactions: Vec<PartitionTransactionView>,
    /// The number of open transactions, including those that are not listed.
    total: usize,
    /// The number of partitions that were not checked, because of an error or because the user may not read them.
    unchecked_partitions: usize,
    /// Why some partitions could not be checked; at most 20.
    errors: Vec<String>,
    /// The brokers that are down, if a partition could not be checked.
    unreachable: Vec<UnreachedBroker>,
}

/// A transaction that is open in one partition.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
struct PartitionTransactionView {
    topic: String,
    partition: i32,
    status: PartitionTransactionStatus,
    /// The offset of its first record. `read_committed` consumers cannot read past it.
    start_offset: i64,
    producer_id: i64,
    /// Null if no coordinator reports the producer.
    #[schema(required)]
    transactional_id: Option<String>,
    /// The timestamp of the producer's last record, or -1.
    last_timestamp_ms: i64,
}

/// Whether a transaction will end, in the words of `kcli txn producers`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
enum PartitionTransactionStatus {
    /// No coordinator will end it.
    Hanging,
    /// No coordinator reports it to this user, but it is not known to be hanging.
    Unclaimed,
    /// Its coordinator will end it.
    Open,
}

/// Lists the transactions that are open at their coordinators.
#[utoipa::path(get, path = "/transactions", responses((status = OK, body = TransactionListView)))]
pub(super) async fn open_transactions(user: RequestUser) -> Result<Json<TransactionListView>> {
    let (admin, filter) = (user.admin(), TransactionFilter::default());
    let listing = match Box::pin(admin.list_transactions(&filter)).await {
        // No coordinator is available, as without a quorum.
        Err(error @ client::Error::TimedOut { .. }) => {
            let snapshot = user.cluster_snapshot(SnapshotFreshness::Recent).await?;
            return Ok(Json(TransactionListView {
                transactions: Vec::new(),
                total: None,
                errors: vec![error.to_string()],
                unreachable: UnreachedBroker::of(&snapshot),
            }));
        }
        listing => listing?,
    };
    let listed = listing.transactions.iter();
    let ids: Vec<&str> = listed
        .filter(|listed| is_open(&listed.state))
        .map(|listed| &*listed.transactional_id)
        .collect();
    let described = Box::pin(admin.describe_transactions(&ids)).await?;
    // A broker without a quorum responds, but its coordinator rejects the request.
    let failed = listing.failed.iter();
    let (rejected, silent): (Vec<_>, Vec<_>) =
        failed.partition(|(_, error)| error.refusal().is_some());
    let mut errors: Vec<_> = rejected
        .iter()
        .map(|(_, error)| error.to_string())
        .collect();
    let mut open = Vec::new();
    for result in described.into_values() {
        match result {
            Ok(transaction) if is_open(&transaction.state) => open.push(transaction),
            Err(error) if error.code() != Some(ErrorCode::TransactionalIdNotFound) => {
                errors.push(error.to_string());
            }
            // The transaction has ended since it was listed.
            _ => {}
        }
    }
    errors.truncate(NAMED_MAX);
    open.sort_by_key(|transaction| transaction.start_time_ms);
    let total = Some(open.len());
    let lost = user.lost_coordinators(TRANSACTIONS_TOPIC);
    let rights = user.rights()?;
    let views = open.into_iter().take(LISTED_MAX).map(|transaction| {
        let named = transaction.partitions.iter().take(NAMED_MAX);
        let named = named.map(|key| format!("{}/{}", key.topic, key.partition));
        TransactionView {
            may_abort: rights.authorizer().authorize(
                Operation::Write,
                ResourceKind::TransactionalId,
                &transaction.transactional_id,
            ),
            partitions: named.collect(),
            partition_count: transaction.partitions.len(),
            producer_id: transaction.producer.id.0,
            coordinator: transaction.coordinator,
            start_time_ms: transaction.start_time_ms,
            timeout_ms: u64::try_from(transaction.timeout.as_millis()).unwrap_or(u64::MAX),
            transactional_id: transaction.transactional_id,
            state: transaction.state,
        }
    });
    let silent = silent
        .iter()
        .map(|(node, error)| (*node, error.to_string()));
    Ok(Json(TransactionListView {
        transactions: views.collect(),
        total,
        errors,
        unreachable: UnreachedBroker::all(silent.chain(lost).collect()),
    }))
}

/// Lists the transactions that are open in partitions, and finds the hanging ones among them.
#[utoipa::path(get, path = "/transactions/partitions", responses((status = OK, body = PartitionTransactionListView)))]
pub(super) async fn partition_transactions(
    State(app): State<AppState>,
    user: RequestUser,
) -> Result<Json<PartitionTransactionListView>> {
    let (admin, rights) = (user.admin(), user.rights()?);
    let snapshot = user.cluster_snapshot(SnapshotFreshness::Recent).await?;
    let mut unreachable = UnreachedBroker::of(&snapshot);
    // The partitions of a leader that hangs count as unchecked, and are not waited for.
    let brokers = unreachable.iter().map(|broker| broker.node).collect();
    let cluster = SilentBrokers { brokers }.corrected(&snapshot.topics);
    let (mut partitions, mut unreadable_count) = (Vec::new(), 0);
    for topic in cluster.topics.values() {
        let authorizer = rights.authorizer();
        if authorizer.authorize(Operation::Read, ResourceKind::Topic, &topic.name) {
            let indexes = topic.partitions.iter().map(|partition| partition.index);
            partitions.extend(indexes.map(|index| TopicPartition::new(topic.name.clone(), index)));
        } else {
            unreadable_count += topic.partitions.len();
        }
    }
    let search = search_leaders(admin, &cluster, partitions, app.clock().wall_ms());
    let found = Box::pin(search).await?;
    let mut transactions: Vec<_> = found.all.into_iter().filter_map(view).collect();
    transactions.sort_by_key(|transaction| transaction.status);
    let total = transactions.len();
    transactions.truncate(LISTED_MAX);
    if found.failed.is_empty() {
        unreachable.clear();
    }
    let errors = found.failed.iter().take(NAMED_MAX);
    Ok(Json(PartitionTransactionListView {
        transactions,
        total,
        unchecked_partitions: unreadable_count + found.failed.len(),
        errors: errors.map(ToString::to_string).collect(),
        unreachable,
    }))
}

fn view(producer: PartitionProducer) -> Option<PartitionTransactionView> {
    let open = producer.open?;
    Some(PartitionTransactionView {
        topic: producer.partition.topic.to_string(),
        partition: producer.partition.partition,
        status: match open.fate {
            TransactionOutlook::Hanging => PartitionTransactionStatus::Hanging,
            TransactionOutlook::Unclaimed => PartitionTransactionStatus::Unclaimed,
            TransactionOutlook::Coordinated => PartitionTransactionStatus::Open,
        },
        start_offset: open.start_offset,
        producer_id: producer.state.producer.id.0,
        transactional_id: open.transactional_id,
        last_timestamp_ms: producer.state.last_timestamp_ms,
    })
}
