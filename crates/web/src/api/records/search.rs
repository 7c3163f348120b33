//! A search as a stream of server-sent events.
//!
//! The stream does the work when the connection takes more: no task runs beside it. So a slow page slows its search,
//! and a page that has gone has ended it.

use std::sync::Arc;
use std::time::Duration;

use axum::Extension;
use axum::extract::{Path, Query};
use axum::response::sse::{Event, KeepAlive, Sse};
use axum::response::{IntoResponse as _, Response};
use futures_util::{StreamExt as _, stream};
use inspect::survey::ClusterSurvey;
use inspect::topics::chosen;
use serde::Serialize;
use tokio::time::Instant;
use utoipa::ToSchema;

use super::permits::{RecordReadPermit, RecordReadPermits};
use super::query::SearchParams;
use crate::api::UnreachedBroker;
use crate::records::{ParsedSchemaCache, RecordScan, RecordView, TopicTail, UserSchemaSource};
use crate::{ErrorDetail, RequestUser, Result};

const PROGRESS_EVERY: Duration = Duration::from_millis(200);

/// The data of the events `record`, `progress`, `end` and `failure`. The last two end the stream.
#[derive(Debug, Serialize, ToSchema)]
#[serde(untagged)]
enum SearchEvent {
    Record(Box<RecordView>),
    Progress(SearchProgress),
    End(SearchEnd),
    Failure(ErrorDetail),
}

/// The progress of a search. It is sent first, when it changes (at most five times a second), and before `end`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
struct SearchProgress {
    /// The number of records that were scanned.
    scanned: u64,
    scanned_bytes: u64,
    /// The number of scanned records that have a schema ID, but were searched as bytes because they could not be decoded.
    undecoded: u64,
    /// The number of offsets that remain to be scanned; null in a live view.
    #[schema(required)]
    remaining: Option<u64>,
    /// The number of offsets that a live view skipped to keep up. It shows at most 200 records a second.
    skipped: u64,
    unreachable: Vec<UnreachedBroker>,
    /// Partitions that are not searched because they have no leader, or the leader does not respond or did not respond
    /// for the first page.
    missing_partitions: Vec<i32>,
}

/// The end of a page. A live view has none.
#[derive(Debug, Serialize, ToSchema)]
struct SearchEnd {
    reason: EndReason,
    /// The value of `from` for the next page; null if there is none.
    #[schema(required)]
    next: Option<String>,
    /// The value of `from` to search in the opposite direction from the start of this page; null if there are no
    /// records in that direction.
    #[schema(required)]
    previous: Option<String>,
}

/// Why a page ends: it is full (`limit`), all records were scanned (`end`), or the scan limit was reached
/// (`scanLimit`).
#[derive(Clone, Copy, Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
enum EndReason {
    Limit,
    End,
    ScanLimit,
}

/// Searches the records of a topic, or follows new records.
///
/// Records of one partition are ordered by offset, and records of different partitions by timestamp. Keys and values
/// are truncated at 4 KB.
#[utoipa::path(
    get, path = "/topics/{topic}/records", params(("topic" = String, Path), SearchParams),
    responses((status = OK, content_type = "text/event-stream", body = SearchEvent))
)]
pub(super) async fn search_records(
    user: RequestUser,
    Extension(permits): Extension<RecordReadPermits>,
    Extension(cache): Extension<ParsedSchemaCache>,
    Path(name): Path<String>,
    Query(pairs): Query<Vec<(String, String)>>,
) -> Result<Response> {
    let query = SearchParams::parse(pairs)?;
    let (start, wanted) = (query.start()?, query.partitions()?);
    let terms = query.terms(UserSchemaSource::new(&user, cache))?;
    let permit = match start {
        Some(_) => permits.brief().await?,
        None => permits.live().await?,
    };
    let (survey, topic) = ClusterSurvey::of_topic(user.admin(), &name).await?;
    let partitions = chosen(&topic, wanted.as_deref())?;
    let source = match start {
        Some(start) => {
            let scan = RecordScan::begin(survey, (Arc::clone(&topic), &partitions), &start, terms);
            Source::Page(Box::new(Box::pin(scan).await?))
        }
        None => Source::Live(Box::new(
            Box::pin(TopicTail::begin(survey, topic, wanted, terms)).await?,
        )),
    };
    let mut search = Search {
        told: source.progress(),
        told_at: Instant::now(),
        source,
        _permit: permit,
    };
    let mut first = vec![SearchEvent::Progress(search.told.clone())];
    // The first fetch tells whether the user may read: that is better said with a status.
    if matches!(search.source, Source::Page(_)) {
        first.extend(search.step().await?);
    }
    let batches = stream::unfold((Some(first), search), async |(first, mut search)| {
        let events = match first {
            Some(events) => events,
            None => search.next().await?,
        };
        Some((events, (None, search)))
    });
    let events = batches.flat_map(stream::iter).then(async |event| {
        tokio::task::coop::consume_budget().await;
        Event::default().event(event.name()).json_data(&event)
    });
    // nginx would hold events back until its buffer is full.
    let headers = [("x-accel-buffering", "no")];
    Ok((headers, Sse::new(events).keep_alive(KeepAlive::default())).into_response())
}

/// A search, and what its page was told of it.
struct Search {
    source: Source,
    told: SearchProgress,
    told_at: Instant,
    _permit: RecordReadPermit,
}

enum Source {
    Page(Box<RecordScan>),
    Live(Box<TopicTail>),
    Over,
}

impl Search {
    /// `None` after the last event.
    async fn next(&mut self) -> Option<Vec<SearchEvent>> {
        if matches!(self.source, Source::Over) {
            return None;
        }
        Some(self.step().await.unwrap_or_else(|error| {
            self.source = Source::Over;
            vec![SearchEvent::Failure(error.detail)]
        }))
    }

    async fn step(&mut self) -> Result<Vec<SearchEvent>> {
        let (records, end) = match &mut self.source {
            Source::Page(scan) => (Box::pin(scan.step()).await?, end(scan)),
            Source::Live(tail) => (Box::pin(tail.step()).await?, None),
            Source::Over => return Ok(Vec::new()),
        };
        let records = records.into_iter().map(Box::new);
        let mut events: Vec<_> = records.map(SearchEvent::Record).collect();
        let progress = self.source.progress();
        if end.is_some() || (progress != self.told && self.told_at.elapsed() >= PROGRESS_EVERY) {
            (self.told, self.told_at) = (progress.clone(), Instant::now());
            events.push(SearchEvent::Progress(progress));
        }
        if let Some(end) = end {
            self.source = Source::Over;
            events.push(SearchEvent::End(end));
        }
        Ok(events)
    }
}

impl Source {
    fn progress(&self) -> SearchProgress {
        let (scanned, remaining, skipped, unreached, missing) = match self {
            Self::Page(it) => (
                it.scanned,
                Some(it.remaining()),
                0,
                it.survey.unreached(),
                it.missing(),
            ),
            Self::Live(it) => (
                it.scanned,
                None,
                it.skipped,
                it.unreached.clone(),
                it.missing.clone(),
            ),
            Self::Over => Default::default(),
        };
        SearchProgress {
            scanned: scanned.count,
            scanned_bytes: scanned.bytes,
            undecoded: scanned.undecoded_count,
            remaining,
            skipped,
            unreachable: UnreachedBroker::all(unreached),
            missing_partitions: missing,
        }
    }
}

fn end(scan: &RecordScan) -> Option<SearchEnd> {
    if !scan.is_over() {
        return None;
    }
    let next = scan.next();
    Some(SearchEnd {
        reason: match next {
            None => EndReason::End,
            Some(_) if scan.is_full() => EndReason::Limit,
            Some(_) => EndReason::ScanLimit,
        },
        next: next.map(|token| token.to_string()),
        previous: scan.previous().map(|token| token.to_string()),
    })
}

impl SearchEvent {
    /// No event is called `error`: browsers use that name for a broken connection.
    fn name(&self) -> &'static str {
        match self {
            Self::Record(_) => "record",
            Self::Progress(_) => "progress",
            Self::End(_) => "end",
            Self::Failure(_) => "failure",
        }
    }
}
