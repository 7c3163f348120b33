//! `DescribeLogDirs` (35): what lies on this broker's disks.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use net::server::ServiceReply;
use protocol::Str;
use protocol::messages::describe_log_dirs::{
    DescribableLogDirTopic, DescribeLogDirsPartition, DescribeLogDirsRequest,
    DescribeLogDirsResponse, DescribeLogDirsResult, DescribeLogDirsTopic,
};
use security::acl::Operation;
use storage::{DirectorySize, PartitionSize};
use types::{DirectoryId, ErrorCode, Offset, TopicPartition};

use super::RequestContext;
use crate::directory_moves::cordon::{absolute, cordoned_ids};
use crate::state::BrokerState;

/// Sizes are asked of the file system, so a worker does it.
pub(crate) fn handle(ctx: &RequestContext<'_>, request: DescribeLogDirsRequest) -> ServiceReply {
    if !ctx.authorize_cluster(Operation::Describe) {
        return ctx.respond(&error(ErrorCode::ClusterAuthorizationFailed));
    }
    let state = Arc::clone(ctx.state);
    let described = ctx.state.core.client_workers.run_if_wanted(move |_| {
        let committed = |it: &TopicPartition| {
            let partition = state.core.partitions.get_by_name(&it.topic, it.partition)?;
            Some(partition.high_watermark())
        };
        // Listed first, so that a move that ends meanwhile is not taken for cancelled.
        let futures = future_logs(&state);
        response(
            state.core.log_dirs.sizes(),
            futures,
            &cordoned_ids(&state.core, &state.core.image()),
            &Wanted::of(request.topics),
            &committed,
        )
    });
    let Ok(described) = described else {
        return ctx.respond(&error(ErrorCode::RequestTimedOut));
    };
    ctx.respond_later(async move {
        described
            .await
            .unwrap_or_else(|_| error(ErrorCode::UnknownServerError))
    })
}

/// The future logs by directory and partition.
type FutureLogs = BTreeMap<DirectoryId, BTreeMap<TopicPartition, DescribeLogDirsPartition>>;

/// Moves copy bytes instead of records, so the lag is estimated from the share of the bytes that is left.
fn future_logs(state: &BrokerState) -> FutureLogs {
    let mut futures = FutureLogs::new();
    for queued in state.directory_moves.queue.all() {
        if state.core.is_on_failed_disk(&queued.partition) {
            continue;
        }
        let (name, log) = (
            queued.partition.topic_partition(),
            queued.partition.log().lock(),
        );
        let (size, copied) = (log.size_bytes(), queued.copied_bytes());
        let offsets = log.log_end_offset().abs_diff(log.log_start_offset());
        let lag = (u128::from(offsets) * u128::from(size.saturating_sub(copied)))
            .div_ceil(size.max(1).into());
        let future = DescribeLogDirsPartition {
            partition_index: name.partition,
            partition_size: i64::try_from(copied).unwrap_or(i64::MAX),
            offset_lag: i64::try_from(lag).unwrap_or(i64::MAX),
            is_future_key: true,
        };
        futures
            .entry(queued.target)
            .or_default()
            .insert(name.clone(), future);
    }
    futures
}

/// The code can be said from version 3 on only.
fn error(code: ErrorCode) -> DescribeLogDirsResponse {
    DescribeLogDirsResponse {
        error_code: code.to_wire(),
        ..DescribeLogDirsResponse::default()
    }
}

/// Which partitions were asked for.
enum Wanted {
    All,
    These(BTreeSet<(Str, i32)>),
}

impl Wanted {
    fn of(topics: Option<Vec<DescribableLogDirTopic>>) -> Self {
        let Some(topics) = topics else {
            return Self::All;
        };
        let pairs = topics.into_iter().flat_map(|topic| {
            let name = topic.topic;
            topic
                .partitions
                .into_iter()
                .map(move |index| (name.clone(), index))
        });
        Self::These(pairs.collect())
    }

    fn has(&self, partition: &TopicPartition) -> bool {
        match self {
            Self::All => true,
            Self::These(pairs) => {
                pairs.contains(&(Str::from(&*partition.topic), partition.partition))
            }
        }
    }
}

fn response(
    directories: Vec<DirectorySize>,
    mut futures: FutureLogs,
    cordoned: &[DirectoryId],
    wanted: &Wanted,
    high_watermark: &dyn Fn(&TopicPartition) -> Option<Offset>,
) -> DescribeLogDirsResponse {
    let result = |directory: DirectorySize| {
        let log_dir = Str::from(absolute(&directory.status.path).display().to_string());
        if directory.status.offline.is_some() {
            return DescribeLogDirsResult {
                error_code: ErrorCode::KafkaStorageError.to_wire(),
                log_dir,
                ..DescribeLogDirsResult::default()
            };
        }
        let mut topics: BTreeMap<Arc<str>, Vec<DescribeLogDirsPartition>> = BTreeMap::new();
        let mut logs = futures
            .remove(&directory.status.directory_id)
            .unwrap_or_default();
        logs.retain(|name, _| wanted.has(name));
        for size in directory.partitions {
            if wanted.has(&size.topic_partition) {
                let listed = listed(&size, high_watermark(&size.topic_partition));
                logs.insert(size.topic_partition, listed);
            }
        }
        for (name, listed) in logs {
            topics.entry(name.topic).or_default().push(listed);
        }
        DescribeLogDirsResult {
            error_code: ErrorCode::None.to_wire(),
            log_dir,
            topics: topics.into_iter().map(topic).collect(),
            total_bytes: directory.total_bytes,
            usable_bytes: directory.usable_bytes,
            is_cordoned: cordoned.contains(&directory.status.directory_id),
        }
    };
    DescribeLogDirsResponse {
        results: directories.into_iter().map(result).collect(),
        ..DescribeLogDirsResponse::default()
    }
}

/// The lag is how far the log's end is behind what the partition has committed.
fn listed(size: &PartitionSize, high_watermark: Option<Offset>) -> DescribeLogDirsPartition {
    let behind = |committed: Offset| committed.saturating_sub(size.log_end_offset).max(0);
    DescribeLogDirsPartition {
        partition_index: size.topic_partition.partition,
        partition_size: i64::try_from(size.size_bytes).unwrap_or(i64::MAX),
        offset_lag: high_watermark.map_or(0, behind),
        is_future_key: false,
    }
}

fn topic((name, partitions): (Arc<str>, Vec<DescribeLogDirsPartition>)) -> DescribeLogDirsTopic {
    DescribeLogDirsTopic {
        name: name.as_ref().into(),
        partitions,
    }
}

#[cfg(test)]
mod tests {
    use storage::DirStatus;

    use super::*;
    use crate::api::testing;

    fn directory(path: &str, offline: Option<&str>, partitions: &[(&str, i32)]) -> DirectorySize {
        let size = |(topic, index): &(&str, i32)| PartitionSize {
            topic_partition: TopicPartition::new(*topic, *index),
            size_bytes: 100,
            log_end_offset: 10,
        };
        DirectorySize {
            status: DirStatus {
                path: path.into(),
                directory_id: DirectoryId::ZERO,
                offline: offline.map(str::to_owned),
            },
            total_bytes: 1_000,
            usable_bytes: 900,
            partitions: partitions.iter().map(size).collect(),
        }
    }

    fn ask(wanted: &Wanted) -> DescribeLogDirsResponse {
        let directories = vec![
            directory("/a", None, &[("u", 1), ("t", 2), ("t", 0)]),
            directory("/b", Some("gone"), &[("u", 0)]),
            directory("c", None, &[]),
        ];
        let response = response(directories, FutureLogs::new(), &[], wanted, &|partition| {
            (&*partition.topic == "t").then_some(12)
        });
        for version in 1..=5 {
            testing::encode(&response, version);
        }
        response
    }

    #[test]
    fn every_directory_is_listed_and_a_lost_one_says_so() {
        let response = ask(&Wanted::All);
        let codes: Vec<i16> = response.results.iter().map(|it| it.error_code).collect();
        assert_eq!(codes, [0, 56, 0]);
        assert_eq!(&*response.results[0].log_dir, "/a");
        assert!(response.results[2].log_dir.starts_with('/'));
        assert_eq!(response.results[0].total_bytes, 1_000);
        assert!(response.results[1].topics.is_empty());
    }

    #[test]
    fn partitions_come_by_topic_and_index_with_size_and_lag() {
        let response = ask(&Wanted::All);
        let [t, u] = &response.results[0].topics[..] else {
            panic!("{response:?}");
        };
        let indexes: Vec<i32> = t.partitions.iter().map(|it| it.partition_index).collect();
        assert_eq!(indexes, [0, 2]);
        assert_eq!(
            (t.partitions[0].partition_size, t.partitions[0].offset_lag),
            (100, 2)
        );
        assert_eq!(u.partitions[0].offset_lag, 0);
    }

    #[test]
    fn a_list_limits_what_is_described_and_an_empty_one_leaves_nothing() {
        let topic = DescribableLogDirTopic {
            topic: Str::from_static("t"),
            partitions: vec![2, 5],
        };
        let response = ask(&Wanted::of(Some(vec![topic])));
        assert_eq!(response.results[0].topics.len(), 1);
        assert_eq!(response.results[0].topics[0].partitions.len(), 1);
        let nothing = ask(&Wanted::of(Some(vec![])));
        assert_eq!(nothing.results.len(), 3);
        assert!(nothing.results[0].topics.is_empty());
    }
}
