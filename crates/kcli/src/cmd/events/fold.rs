//! Folds the events about partitions of internal topics, so that a failover in 50 partitions of `__consumer_offsets`
//! takes one row of the table.

use inspect::timeline::{Event, EventSubject};
use inspect::topics::is_internal;

/// Events that are this much later than the first one of a row begin a new row.
const ROW_SPAN_MS: i64 = 5_000;

/// Whether `--about` names an internal topic or one of its partitions. Such events are then listed one by one.
pub(super) fn is_about_internal_topic(about: &str) -> bool {
    match EventSubject::parse(about) {
        EventSubject::Topic(topic) | EventSubject::Partition(topic, _) => is_internal(topic),
        EventSubject::Broker(_) | EventSubject::Other(..) => false,
    }
}

/// Replaces similar events about the partitions of an internal topic by one event about the topic, in the place of the
/// first. `events` are in order of time.
pub(super) fn internal_topics(events: Vec<Event>) -> Vec<Event> {
    let mut rows: Vec<Vec<Event>> = Vec::new();
    // The positions of the rows that later events may still join.
    let mut open: Vec<usize> = Vec::new();
    for event in events {
        if matches!(event.subject(), EventSubject::Broker(_)) {
            // The events after a broker's failure or return have another cause than those before it.
            open.clear();
        }
        if internal_topic(&event).is_some() {
            open.retain(|&row| event.at - rows[row][0].at <= ROW_SPAN_MS);
            if let Some(&row) = open.iter().find(|&&row| is_similar(&rows[row][0], &event)) {
                rows[row].push(event);
                continue;
            }
            open.push(rows.len());
        }
        rows.push(vec![event]);
    }
    rows.into_iter().filter_map(summarize).collect()
}

/// The topic, if the event is about a partition of an internal topic.
fn internal_topic(event: &Event) -> Option<&str> {
    match event.subject() {
        EventSubject::Partition(topic, _) if is_internal(topic) => Some(topic),
        _ => None,
    }
}

/// The severity counts so that an unclean election is not hidden among clean ones.
fn is_similar(a: &Event, b: &Event) -> bool {
    (&a.code, a.severity, &a.by) == (&b.code, b.severity, &b.by)
        && internal_topic(a) == internal_topic(b)
}

fn summarize(row: Vec<Event>) -> Option<Event> {
    let count = row.len();
    let mut first = row.into_iter().next()?;
    if let (2.., EventSubject::Partition(topic, index)) = (count, first.subject()) {
        let about = EventSubject::Topic(topic).to_string();
        first.message = format!(
            "{count} events, first in partition {index}: {}",
            first.message
        );
        first.about = about;
    }
    Some(first)
}

#[cfg(test)]
mod tests {
    use inspect::timeline::{EventCode, Severity};

    use super::*;

    const OFFSETS: &str = "__consumer_offsets";

    fn event(at: i64, code: EventCode, about: EventSubject<'_>) -> Event {
        let details = serde_json::Value::Null;
        Event {
            at,
            ..Event::new(code, about, "text".to_owned(), details)
        }
    }

    fn failover(at: i64, topic: &str, partitions: i32) -> Vec<Event> {
        let of_partition = |index| {
            let about = EventSubject::Partition(topic, index);
            [EventCode::LeaderElected, EventCode::IsrShrunk].map(|code| event(at, code, about))
        };
        (0..partitions).flat_map(of_partition).collect()
    }

    fn rows(events: &[Vec<Event>]) -> Vec<String> {
        let folded = internal_topics(events.concat()).into_iter();
        folded
            .map(|row| format!("{} {}: {}", row.code, row.about, row.message))
            .collect()
    }

    #[test]
    fn an_internal_topic_takes_one_row_for_each_code() {
        let events = [
            failover(0, OFFSETS, 50),
            failover(0, "cities", 2),
            failover(1, "_schemas", 1),
        ];
        assert_eq!(
            rows(&events),
            [
                "leaderElected topic/__consumer_offsets: 50 events, first in partition 0: text",
                "isrShrunk topic/__consumer_offsets: 50 events, first in partition 0: text",
                "leaderElected partition/cities-0: text",
                "isrShrunk partition/cities-0: text",
                "leaderElected partition/cities-1: text",
                "isrShrunk partition/cities-1: text",
                "leaderElected partition/_schemas-0: text",
                "isrShrunk partition/_schemas-0: text",
            ]
        );
    }

    #[test]
    fn separate_failovers_and_unclean_elections_keep_their_own_rows() {
        let first = failover(0, OFFSETS, 9);
        let later = failover(ROW_SPAN_MS + 1, OFFSETS, 9);
        assert_eq!(rows(&[first.clone(), later]).len(), 4);
        let fenced = vec![event(1, EventCode::BrokerFenced, EventSubject::Broker(2))];
        let second = failover(1, OFFSETS, 9);
        assert_eq!(rows(&[first.clone(), fenced, second]).len(), 5);
        let unclean = event(
            1,
            EventCode::LeaderElected,
            EventSubject::Partition(OFFSETS, 9),
        );
        let unclean = vec![unclean.with_severity(Severity::Error)];
        assert_eq!(
            rows(&[first, unclean])[2],
            "leaderElected partition/__consumer_offsets-9: text"
        );
    }
}
