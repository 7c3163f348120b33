//! `ListOffsets` (2): the offset at a time, or at one of the named places of a partition.
//!
//! Named places are answered at once. A search by time reads files, so it is done by a worker; all
//! partitions of the request then wait for it. For a tiered partition the search then continues in the bucket.

use std::sync::Arc;
use std::time::Duration;

use futures_util::{StreamExt as _, stream};
use metadata::TieringMode;
use net::server::ServiceReply;
use protocol::messages::list_offsets::{
    ListOffsetsPartition, ListOffsetsPartitionResponse, ListOffsetsRequest, ListOffsetsResponse,
    ListOffsetsTopic, ListOffsetsTopicResponse,
};
use security::acl::Operation;
use storage::{ReadError, TimestampOffset};
use tracing::warn;
use types::{ErrorCode, LeaderEpoch, Offset, TimestampMs};

use super::RequestContext;
use super::lookup::{self, TopicRef};
use crate::partition::{Partition, PartitionReadView};
use crate::remote::read::{self as remote_read, TimestampQuery};
use crate::state::BrokerState;

/// What the timestamp field asks for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Place {
    Latest,
    Earliest,
    /// The record with the largest timestamp.
    MaxTimestamp,
    /// The first record on this broker's disk.
    EarliestLocal,
    /// The last record in the bucket.
    LatestTiered,
    /// The first record that is not uploaded yet.
    EarliestPendingUpload,
    /// The first record at that time or later.
    At(TimestampMs),
}

impl Place {
    /// `None` for a place that this version does not know.
    fn read(timestamp: i64, version: i16) -> Option<Self> {
        let (place, since) = match timestamp {
            -1 => (Self::Latest, 1),
            -2 => (Self::Earliest, 1),
            -3 => (Self::MaxTimestamp, 7),
            -4 => (Self::EarliestLocal, 8),
            -5 => (Self::LatestTiered, 9),
            -6 => (Self::EarliestPendingUpload, 11),
            0.. => (Self::At(timestamp), 1),
            _ => return None,
        };
        (version >= since).then_some(place)
    }
}

/// Calls itself no consumer and no replica: Kafka's tools that compare replicas.
const DEBUGGER: i32 = -2;
/// Since which version an answer names the leader epoch.
const FIRST_VERSION_WITH_EPOCH: i16 = 4;
/// Since which version "not yet known" has a code of its own.
const FIRST_VERSION_WITH_NOT_AVAILABLE: i16 = 5;

/// A log that changes under a reader is looked at again, so many times in all.
const LOOKS_MAX: usize = 3;
/// How many partitions of a request are searched in the bucket at a time.
const REMOTE_SEARCHES_MAX: usize = 16;

pub(crate) fn handle(ctx: &RequestContext<'_>, request: ListOffsetsRequest) -> ServiceReply {
    let identity = ClientIdentity {
        ctx,
        is_committed_only: request.isolation_level == 1,
        may_follow: request.replica_id == DEBUGGER,
    };
    let mut searches = Vec::new();
    let topics = request.topics.into_iter().enumerate();
    let topics = topics
        .map(|(index, topic)| identity.topic(index, topic, &mut searches))
        .collect();
    let response = ListOffsetsResponse {
        topics,
        ..ListOffsetsResponse::default()
    };
    if searches.is_empty() {
        return ctx.respond(&response);
    }
    search(ctx, response, searches, request.timeout_ms)
}

/// A search that reads files.
struct Search {
    /// Its topic's place in the response, and its own within that.
    position: (usize, usize),
    view: PartitionReadView,
    query: TimestampQuery,
    /// End (exclusive) of what the client may see.
    up_to: Offset,
    /// End (exclusive) of what is searched.
    searched_end: Offset,
    /// The code while the end of what may be seen is not known.
    unless_known: Option<ErrorCode>,
    partition: Arc<Partition>,
}

type SearchResult = Result<Option<TimestampOffset>, ErrorCode>;

fn search(
    ctx: &RequestContext<'_>,
    mut response: ListOffsetsResponse,
    searches: Vec<Search>,
    timeout_ms: i32,
) -> ServiceReply {
    let found = ctx
        .state
        .core
        .client_workers
        .run_if_wanted(move |is_wanted| {
            let wanted = searches.into_iter().take_while(|_| is_wanted());
            let answers = wanted.map(|mut search| (search.run_local(), search));
            answers.collect::<Vec<_>>()
        });
    let Ok(found) = found else {
        return ServiceReply::Close("too many disk reads are queued");
    };
    let timeout = match u64::try_from(timeout_ms) {
        Ok(timeout_ms @ 1..) => Duration::from_millis(timeout_ms),
        _ => remote_read::search_timeout(&ctx.state.remote),
    };
    let deadlines = remote_read::SearchDeadlines::after(&ctx.state.remote, timeout);
    let (state, responder) = (Arc::clone(ctx.state), ctx.responder());
    ServiceReply::Later(Box::pin(async move {
        let state = &*state;
        let mut results = stream::iter(found.await.ok()?)
            .map(|(local, search)| async move {
                (
                    search.position,
                    search.complete(state, local, deadlines).await,
                )
            })
            .buffer_unordered(REMOTE_SEARCHES_MAX);
        while let Some(((topic, partition), result)) = results.next().await {
            let topic = response.topics.get_mut(topic)?;
            let answer = topic.partitions.get_mut(partition)?;
            *answer = of_result(answer.partition_index, responder.version, result);
        }
        responder.encode(&response)
    }))
}

impl Search {
    /// Searches the local log, and keeps the view that the result is from.
    fn run_local(&mut self) -> SearchResult {
        let mut found = self.look();
        for _ in 1..LOOKS_MAX {
            // Compacted under the reader, most often.
            if !matches!(found, Err(ReadError::Changed)) {
                break;
            }
            self.view = self
                .partition
                .inspect()
                .ok_or(ErrorCode::NotLeaderOrFollower)?;
            found = self.look();
        }
        found.map_err(|error| self.code_of(&error))
    }

    fn look(&self) -> Result<Option<TimestampOffset>, ReadError> {
        let reader = self.view.visible_reader();
        let (found, searched_end) = match self.query {
            TimestampQuery::Largest => (
                reader.max_timestamp_offset(self.searched_end)?,
                self.searched_end,
            ),
            TimestampQuery::AtOrAfter(timestamp) => {
                let found = reader.offset_for_timestamp(timestamp, self.searched_end)?;
                (
                    found,
                    found.map_or(self.searched_end, |record| record.offset),
                )
            }
        };
        self.view.gaps.check(0, searched_end)?;
        Ok(found)
    }

    async fn complete(
        &self,
        state: &BrokerState,
        local: SearchResult,
        deadlines: remote_read::SearchDeadlines,
    ) -> SearchResult {
        let log = (&*self.partition, &self.view);
        let found = remote_read::search(
            &state.remote,
            log,
            self.query,
            self.searched_end,
            local?,
            deadlines,
        )
        .await?;
        // As in Kafka, there is no largest timestamp for `read_committed` while its record is not stable.
        match (
            found.filter(|record| record.offset < self.up_to),
            self.unless_known,
        ) {
            (None, Some(code)) => Err(code),
            (found, _) => Ok(found),
        }
    }

    fn code_of(&self, error: &ReadError) -> ErrorCode {
        match error {
            // Retention or compaction has overtaken the search. The client retries.
            ReadError::OffsetOutOfRange { .. } | ReadError::Changed | ReadError::WouldBlock => {
                ErrorCode::NotLeaderOrFollower
            }
            ReadError::Storage(error) => {
                let partition = self.partition.topic_partition();
                warn!(%partition, %error, "the log cannot be searched");
                self.partition.on_failed_read();
                ErrorCode::KafkaStorageError
            }
        }
    }
}

/// What is the same for all partitions of a request.
struct ClientIdentity<'a> {
    ctx: &'a RequestContext<'a>,
    is_committed_only: bool,
    /// From any replica, not from the leader alone.
    may_follow: bool,
}

impl ClientIdentity<'_> {
    fn topic(
        &self,
        index: usize,
        topic: ListOffsetsTopic,
        searches: &mut Vec<Search>,
    ) -> ListOffsetsTopicResponse {
        let may_see = self.ctx.authorize_topic(Operation::Describe, &topic.name);
        let partitions = topic.partitions.iter().enumerate();
        let partitions = partitions
            .map(|(partition_place, wanted)| {
                let place = (index, partition_place);
                let result = match may_see {
                    true => self.partition(&topic.name, wanted, place, searches),
                    false => Err(ErrorCode::TopicAuthorizationFailed),
                };
                of_result(wanted.partition_index, self.ctx.version(), result)
            })
            .collect();
        ListOffsetsTopicResponse {
            name: topic.name,
            partitions,
        }
    }

    /// Answers a named place, or leaves a search behind and answers nothing yet.
    fn partition(
        &self,
        topic: &str,
        wanted: &ListOffsetsPartition,
        position: (usize, usize),
        searches: &mut Vec<Search>,
    ) -> Result<Option<TimestampOffset>, ErrorCode> {
        let asked = Place::read(wanted.timestamp, self.ctx.version())
            .ok_or(ErrorCode::UnsupportedVersion)?;
        let image = self.ctx.image();
        let topic = TopicRef::Name(topic);
        let partition = lookup::find(self.ctx.state, &image, topic, wanted.partition_index)?;
        let current = LeaderEpoch(wanted.current_leader_epoch);
        let readable = if self.may_follow {
            partition.readable_anywhere(current)
        } else {
            partition.readable(current)
        };
        let readable = readable.map_err(lookup::code_of)?;
        let unless_known = (!readable.is_latest_known).then(|| self.not_available());
        let (query, searched_end) = match asked {
            Place::Latest => {
                return match unless_known {
                    Some(code) => Err(code),
                    None => Ok(Some(at(self.end_of(&readable), readable.leader_epoch))),
                };
            }
            Place::Earliest => return Ok(Some(earliest(&partition, &readable))),
            Place::EarliestLocal => {
                let start = readable.local_start_offset().max(readable.log_start_offset);
                return Ok(Some(in_local_log(&partition, start)));
            }
            Place::LatestTiered => return Ok(latest_tiered(&partition)),
            Place::EarliestPendingUpload => {
                return Ok(earliest_pending_upload(&partition, &readable));
            }
            Place::MaxTimestamp => (TimestampQuery::Largest, readable.high_watermark),
            Place::At(timestamp) => (TimestampQuery::AtOrAfter(timestamp), self.end_of(&readable)),
        };
        searches.push(Search {
            position,
            up_to: self.end_of(&readable),
            searched_end,
            view: readable,
            query,
            unless_known,
            partition,
        });
        Ok(None)
    }

    /// End (exclusive) of what the client may see.
    fn end_of(&self, readable: &PartitionReadView) -> Offset {
        let end = if self.is_committed_only {
            readable.last_stable_offset
        } else {
            readable.high_watermark
        };
        end.max(readable.log_start_offset)
    }

    /// After an election, until the high watermark has caught up (KIP-207).
    fn not_available(&self) -> ErrorCode {
        if self.ctx.version() >= FIRST_VERSION_WITH_NOT_AVAILABLE {
            ErrorCode::OffsetNotAvailable
        } else {
            ErrorCode::LeaderNotAvailable
        }
    }
}

fn earliest(partition: &Partition, view: &PartitionReadView) -> TimestampOffset {
    match &view.tiered {
        Some(pointer) if view.has_remote() => at(pointer.start_offset, pointer.start_epoch),
        _ => in_local_log(partition, view.log_start_offset),
    }
}

fn latest_tiered(partition: &Partition) -> Option<TimestampOffset> {
    let pointer = partition
        .tiered_state()
        .filter(|pointer| !pointer.is_empty())?;
    Some(at(pointer.end_offset - 1, pointer.last_epoch))
}

fn earliest_pending_upload(
    partition: &Partition,
    view: &PartitionReadView,
) -> Option<TimestampOffset> {
    let is_enabled = |mode| mode != TieringMode::Disabled;
    let uploaded_end = match partition.tiered_state() {
        Some(pointer) if is_enabled(pointer.mode) => pointer.end_offset,
        _ if partition.settings().tiering_mode.is_some_and(is_enabled) => 0,
        _ => return None,
    };
    Some(in_local_log(
        partition,
        uploaded_end.max(view.log_start_offset),
    ))
}

fn in_local_log(partition: &Partition, offset: Offset) -> TimestampOffset {
    at(offset, partition.log().lock().epoch_at(offset))
}

/// A place that has no timestamp.
fn at(offset: Offset, leader_epoch: LeaderEpoch) -> TimestampOffset {
    TimestampOffset {
        timestamp: -1,
        offset,
        leader_epoch,
    }
}

fn of_result(
    partition_index: i32,
    version: i16,
    result: Result<Option<TimestampOffset>, ErrorCode>,
) -> ListOffsetsPartitionResponse {
    let nothing = at(-1, LeaderEpoch::NONE);
    let (code, found) = match result {
        Ok(found) => (ErrorCode::None, found.unwrap_or(nothing)),
        Err(code) => (code, nothing),
    };
    ListOffsetsPartitionResponse {
        partition_index,
        error_code: code.to_wire(),
        timestamp: found.timestamp,
        offset: found.offset,
        leader_epoch: if version >= FIRST_VERSION_WITH_EPOCH {
            found.leader_epoch.0
        } else {
            -1
        },
    }
}
