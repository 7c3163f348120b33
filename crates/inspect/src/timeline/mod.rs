//! Events and history of a cluster, from all brokers that answer.
//!
//! Each broker has the metadata events, with the same ids, and its own local events. One broker is
//! therefore enough for a result, and the others add to it.

mod follow;

use std::collections::HashSet;
use std::time::Duration;

use client::admin::AskError;
use client::metadata::Broker;
use client::{Admin, Error};
pub use events::{
    Author, Event, EventCode, EventQuery, EventSubject, LIMIT_MAX, PastTopic, Severity,
    TopicHistoryResult,
};
use events::{EVENTS, EventPage, HISTORY, TopicHistoryQuery};
use futures_util::future::join_all;
use serde::Serialize;
use serde::de::DeserializeOwned;
use tokio::time::timeout;
use types::{ErrorCode, TimestampMs};

pub use follow::{EventFollower, EventUpdate};

/// A broker that hangs does not hold up the answer of the others for longer.
const ANSWER_MAX: Duration = Duration::from_secs(5);

/// A broker whose local events or connections could not be fetched.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct UnheardBroker {
    /// The broker's id.
    pub node: i32,
    /// The reason for the failure.
    pub why: String,
}

/// The events of all brokers that have answered.
#[derive(Clone, Debug, Default)]
pub struct EventTimeline {
    /// The events, oldest first and without duplicates.
    pub events: Vec<Event>,
    /// Whether older events were omitted.
    pub more: bool,
    /// The brokers whose events could not be fetched.
    pub unheard: Vec<UnheardBroker>,
}

/// The newest events that the question wants.
///
/// # Errors
/// No broker has answered.
///
/// # Cancel safety
/// Cancel-safe.
pub async fn find(admin: &Admin, query: &EventQuery) -> Result<EventTimeline, AskError> {
    let (answers, unheard) = ask_all::<EventPage>(admin, EVENTS, query).await?;
    Ok(EventTimeline {
        unheard,
        ..merge(answers, query.limit)
    })
}

/// What a topic looked like, from the broker that knows best.
///
/// # Errors
/// No broker has answered, or the user may not describe the topic.
///
/// # Cancel safety
/// Cancel-safe.
pub async fn topic_at(
    admin: &Admin,
    topic: &str,
    at: TimestampMs,
) -> Result<TopicHistoryResult, AskError> {
    let topic = topic.to_owned();
    let (answers, _) = ask_all(admin, HISTORY, &TopicHistoryQuery { topic, at }).await?;
    let best = answers.into_iter().max_by_key(|known| match known {
        TopicHistoryResult::Exactly { .. } => (2, None),
        TopicHistoryResult::Earlier { as_of, .. } => (1, Some(*as_of)),
        TopicHistoryResult::Nothing { since } => (0, since.map(TimestampMs::saturating_neg)),
    });
    Ok(best.unwrap_or(TopicHistoryResult::Nothing { since: None }))
}

fn merge(answers: Vec<EventPage>, limit: usize) -> EventTimeline {
    let more = answers.iter().any(|found| found.more);
    let mut events: Vec<_> = answers.into_iter().flat_map(|found| found.events).collect();
    events.sort_by(|a, b| a.order().cmp(&b.order()));
    // Below level 6 of `raudal.version` each broker has its own time for an event, and the earliest stays.
    let mut ids = HashSet::new();
    events.retain(|event| ids.insert(event.id.clone()));
    let left_out = events.len().saturating_sub(limit);
    events.drain(..left_out);
    EventTimeline {
        events,
        more: more || left_out > 0,
        unheard: Vec::new(),
    }
}

/// Sends a query to every live broker. Returns the responses and the brokers without one, or fails if none responded.
pub(crate) async fn ask_all<A: DeserializeOwned>(
    admin: &Admin,
    subject: &str,
    question: &(impl Serialize + Sync),
) -> Result<(Vec<A>, Vec<UnheardBroker>), AskError> {
    let (live, mut unheard) = brokers(admin).await?;
    let ask = |broker: &Broker| {
        within(
            ANSWER_MAX,
            broker.id,
            admin.ask(broker.id, subject, question),
        )
    };
    let (mut answers, mut first_error) = (Vec::new(), None);
    for (broker, answer) in live.iter().zip(join_all(live.iter().map(ask)).await) {
        match answer {
            Ok(answer) => answers.push(answer),
            Err(mut error) => {
                // A broker returns this code for a subject that was added after its version.
                if matches!(&error, AskError::Failed(cause) if cause.code() == Some(ErrorCode::UnsupportedVersion))
                {
                    let (node_id, subject) = (broker.id, subject.to_owned());
                    error = AskError::TooOld { node_id, subject };
                }
                let (node, why) = (broker.id, error.to_string());
                unheard.push(UnheardBroker { node, why });
                // A refusal says more than a broken connection.
                let is_refusal = matches!(&error, AskError::Failed(it) if it.refusal().is_some());
                if is_refusal || first_error.is_none() {
                    first_error = Some(error);
                }
            }
        }
    }
    unheard.sort_by_key(|it| it.node);
    match first_error {
        Some(error) if answers.is_empty() => Err(error),
        _ => Ok((answers, unheard)),
    }
}

/// The brokers that can be asked, and the fenced ones.
async fn brokers(admin: &Admin) -> Result<(Vec<Broker>, Vec<UnheardBroker>), Error> {
    let all = admin.describe_cluster().await?.brokers.into_iter();
    let (fenced, live): (Vec<_>, Vec<_>) = all.partition(|it| it.is_fenced == Some(true));
    let fenced = fenced.iter().map(|it| UnheardBroker {
        node: it.broker.id,
        why: "it is fenced".to_owned(),
    });
    Ok((
        live.into_iter().map(|it| it.broker).collect(),
        fenced.collect(),
    ))
}

pub(crate) async fn within<A>(
    after: Duration,
    node: i32,
    asking: impl Future<Output = Result<A, AskError>>,
) -> Result<A, AskError> {
    timeout(after, asking).await.unwrap_or_else(|_elapsed| {
        let what = format!("a request to broker {node}");
        Err(Error::TimedOut {
            what,
            after,
            last: None,
        }
        .into())
    })
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn found(events: &[(&str, TimestampMs)]) -> EventPage {
        let event = |(id, at): &(&str, TimestampMs)| Event {
            id: (*id).to_owned(),
            at: *at,
            ..Event::new(
                EventCode::TopicCreated,
                EventSubject::Topic("t"),
                String::new(),
                json!({}),
            )
        };
        EventPage {
            events: events.iter().map(event).collect(),
            ..EventPage::default()
        }
    }

    #[test]
    fn what_several_brokers_tell_is_there_once_in_the_order_of_the_log() {
        let answers = || {
            let first = found(&[("9-00000", 5), ("10-00000", 5), ("11-00000", 8)]);
            vec![
                first,
                found(&[("10-00000", 5), ("b2-1", 6), ("11-00000", 7)]),
            ]
        };
        let all = merge(answers(), 10);
        let told: Vec<_> = all.events.iter().map(|it| (&*it.id, it.at)).collect();
        assert_eq!(
            told,
            [
                ("9-00000", 5),
                ("10-00000", 5),
                ("b2-1", 6),
                ("11-00000", 7)
            ]
        );
        assert!(!all.more);
        let newest = merge(answers(), 2);
        assert_eq!((&*newest.events[0].id, newest.more), ("b2-1", true));
    }
}
