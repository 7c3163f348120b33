//! `/events`: what has happened, and what happens now.

use std::time::Duration;

use axum::Json;
use axum::extract::{Query, State};
use axum::http::{HeaderMap, StatusCode};
use axum::response::sse::{self, KeepAlive, Sse};
use futures_util::{Stream, StreamExt as _, stream};
use inspect::timeline::{self, Event, EventFollower, EventQuery, LIMIT_MAX, UnheardBroker};
use serde::{Deserialize, Serialize};
use tokio::sync::Semaphore;
use utoipa::{IntoParams, ToSchema};

use super::UnreachedBroker;
use crate::{ApiError, AppState, RequestUser, Result};

const SPAN_DEFAULT_MS: i64 = 15 * 60_000;
const LIMIT_DEFAULT: usize = 500;
/// A stream ends after this time. The browser opens the next one, so that a user who has logged out gets no further one.
const STREAM_LIFE: Duration = Duration::from_mins(5);
/// The open streams of this process. Each has two connections to every broker.
static STREAMS: Semaphore = Semaphore::const_new(64);

/// Which events.
#[derive(Debug, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(super) struct EventFilterParams {
    /// Filters by subject, such as `topic/cities`, which includes its partitions, or by kind, such as `broker`.
    about: Option<String>,
    /// Filters by a comma-separated list of event codes.
    kind: Option<String>,
}

/// From which time.
#[derive(Debug, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(super) struct EventSpanParams {
    /// The start time, exclusive. The default is 15 minutes before `until`.
    since: Option<i64>,
    /// The end time, inclusive. By default there is no end.
    until: Option<i64>,
    /// The maximum number of events, of which the newest are returned: 500 by default, at most 10,000.
    limit: Option<usize>,
}

/// Events of the cluster.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = Events)]
pub(super) struct EventListView {
    /// Oldest first.
    events: Vec<Event>,
    /// Whether older events were omitted.
    more: bool,
    /// Brokers whose local events are missing.
    unreachable: Vec<UnreachedBroker>,
}

/// Lists the cluster events that the user is authorized to see, including who changed what.
#[utoipa::path(get, path = "/events", params(EventSpanParams, EventFilterParams), responses((status = OK, body = EventListView)))]
pub(super) async fn events(
    user: RequestUser,
    State(app): State<AppState>,
    Query(span): Query<EventSpanParams>,
    Query(selection): Query<EventFilterParams>,
) -> Result<Json<EventListView>> {
    let end = span.until.unwrap_or_else(|| app.clock().wall_ms());
    let query = EventQuery {
        since: span.since.or(Some(end.saturating_sub(SPAN_DEFAULT_MS))),
        until: span.until,
        limit: span.limit.unwrap_or(LIMIT_DEFAULT).min(LIMIT_MAX),
        ..selection.question()
    };
    let found = timeline::find(user.admin(), &query).await?;
    Ok(Json(EventListView {
        events: found.events,
        more: found.more,
        unreachable: unreached(found.unheard),
    }))
}

/// Streams cluster events as server-sent events named `event`, and `unreachable` whenever that list changes. With
/// `Last-Event-ID` the stream resumes five seconds before that event, so some events are repeated.
#[utoipa::path(
    get,
    path = "/events/live",
    params(EventFilterParams),
    responses((status = OK, content_type = "text/event-stream", body = Event))
)]
pub(super) async fn live_events(
    user: RequestUser,
    State(app): State<AppState>,
    Query(selection): Query<EventFilterParams>,
    headers: HeaderMap,
) -> Result<Sse<impl Stream<Item = Result<sse::Event, axum::Error>>>> {
    let permit = STREAMS.try_acquire().map_err(|_none_left| {
        ApiError::new(
            StatusCode::TOO_MANY_REQUESTS,
            "too many event streams are open on this node",
        )
    })?;
    let last = headers
        .get("last-event-id")
        .and_then(|id| id.to_str().ok()?.parse::<i64>().ok());
    let begun_at = last.unwrap_or_else(|| app.clock().wall_ms());
    let since = Some(begun_at.saturating_sub(last.map_or(0, |_| EventFollower::OVERLAP_MS)));
    let follower = EventFollower::new(
        user.admin().clone(),
        EventQuery {
            since,
            ..selection.question()
        },
    );
    // An id without data only tells the browser where to go on.
    let first = stream::iter([Ok(sse::Event::default().id(begun_at.to_string()))]);
    let state = (follower, Vec::new(), begun_at, permit);
    let later = stream::unfold(
        state,
        |(mut follower, told, mut newest, permit)| async move {
            let news = follower.next().await;
            let mut messages = Vec::new();
            for event in &news.events {
                newest = newest.max(event.at);
                messages.push(
                    sse::Event::default()
                        .event("event")
                        .id(newest.to_string())
                        .json_data(event),
                );
            }
            if news.unheard != told {
                let list = unreached(news.unheard.clone());
                messages.push(sse::Event::default().event("unreachable").json_data(list));
            }
            Some((
                stream::iter(messages),
                (follower, news.unheard, newest, permit),
            ))
        },
    );
    let messages = first
        .chain(later.flatten())
        .take_until(tokio::time::sleep(STREAM_LIFE));
    Ok(Sse::new(messages).keep_alive(KeepAlive::default()))
}

impl EventFilterParams {
    fn question(self) -> EventQuery {
        let codes = self.kind.iter().flat_map(|kinds| kinds.split(','));
        EventQuery {
            codes: codes
                .filter(|code| !code.is_empty())
                .map(str::to_owned)
                .collect(),
            about: self.about.filter(|about| !about.is_empty()),
            ..EventQuery::default()
        }
    }
}

fn unreached(unheard: Vec<UnheardBroker>) -> Vec<UnreachedBroker> {
    let all = unheard.into_iter();
    all.map(|UnheardBroker { node, why }| UnreachedBroker { node, why })
        .collect()
}
