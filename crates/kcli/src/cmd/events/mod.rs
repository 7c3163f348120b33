//! `kcli events` and `kcli history`: what happened in the cluster, and who changed what.

mod fold;
pub(crate) mod parse;
mod rows;

use clap::Args;
use clap_complete::ArgValueCompleter;
use client::Admin;
use inspect::timeline::{
    self, Event, EventCode, EventFollower, EventQuery, EventTimeline, LIMIT_MAX, UnheardBroker,
};
use types::TimestampMs;

use crate::complete;
use crate::context::CommandContext;
use crate::failure::{CommandFailure, Result};
use crate::nearest::no_match;
use crate::output::{OutputFormat, OutputOptions, check_reader};
use crate::partial;

const EXAMPLES: &str = "\
Examples:
  kcli events --since @-10m                      the last ten minutes
  kcli events --since @2026-01-31T03:00 --until @2026-01-31T03:30
  kcli events --follow                           print new events as they occur
  kcli events --about broker/2                   also topic/NAME, partition/NAME-0, user/NAME
  kcli events --kind leaderElected,isrShrunk

The table summarizes the events in partitions of internal topics. To list each one,
use -o wide, -o json or --about topic/__consumer_offsets.

These are cluster events. To read the records of a topic, use `kcli consume`.";

const HISTORY_EXAMPLES: &str = "\
Examples:
  kcli history topic/cities      creation, config changes, new partitions, reassignments, deletion
  kcli history broker/default    changes to the default configs of all brokers
  kcli history user/ana
  kcli history subject/t-value   registered and deleted schemas, and compatibility levels
  kcli history acl               all ACL changes; also quota, token, feature, controller, transactional-id

`kcli topic describe cities --at @TIME` shows the state of a topic at an earlier time.";

/// A table requests this many events beyond `--limit`, which counts its rows, because events of internal topics share
/// rows. One restart of a broker causes a few hundred of those.
const FOLDED_EVENTS_MAX: usize = 2_000;

/// List cluster events: elections, fencing, ISR changes and administrative changes.
#[derive(Debug, Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct EventsArgs {
    #[command(flatten)]
    span: Span,
    /// Keep running and print new events as they occur
    #[arg(short, long, conflicts_with = "until")]
    follow: bool,
    /// Show only events about this resource, such as topic/NAME or broker/ID, or about a resource type, such as broker
    #[arg(long, value_name = "TYPE/NAME", value_parser = parse::about, add = ArgValueCompleter::new(complete::resources))]
    about: Option<String>,
    /// Show only events with these comma-separated codes, such as leaderElected
    #[arg(long, value_name = "CODE", value_delimiter = ',', value_parser = parse::code)]
    kind: Vec<EventCode>,
}

/// Show the change history of a resource: who changed what, and when.
#[derive(Debug, Args)]
#[command(after_help = HISTORY_EXAMPLES)]
pub(crate) struct HistoryArgs {
    /// The resource (topic/NAME, broker/ID, broker/default, group/NAME, user/NAME), or a resource type such as acl
    #[arg(value_name = "TYPE/NAME", value_parser = parse::about, add = ArgValueCompleter::new(complete::resources))]
    resource: String,
    #[command(flatten)]
    span: Span,
}

#[derive(Debug, Args)]
struct Span {
    /// Show only entries after this time, such as @-10m or @2026-01-31T03:00
    #[arg(long, value_name = "@TIME", value_parser = parse::moment, allow_hyphen_values = true)]
    since: Option<TimestampMs>,
    /// Show only entries up to this time
    #[arg(long, value_name = "@TIME", value_parser = parse::moment, allow_hyphen_values = true)]
    until: Option<TimestampMs>,
    /// Show at most this many of the most recent entries
    #[arg(short = 'n', long, value_name = "COUNT", default_value_t = 1000, value_parser = parse::limit)]
    limit: usize,
}

impl Span {
    fn question(
        &self,
        about: Option<String>,
        codes: impl Iterator<Item = EventCode>,
    ) -> Result<EventQuery> {
        if self
            .since
            .zip(self.until)
            .is_some_and(|(since, until)| since >= until)
        {
            return Err(CommandFailure::usage("--since must be before --until"));
        }
        Ok(EventQuery {
            since: self.since,
            until: self.until,
            about,
            codes: codes.map(|code| code.name().to_owned()).collect(),
            limit: self.limit,
            ..EventQuery::default()
        })
    }
}

/// Lists events, or follows them.
pub(crate) async fn run(events: EventsArgs, context: &CommandContext) -> Result {
    let query = events
        .span
        .question(events.about, events.kind.into_iter())?;
    if events.follow {
        return follow(context.admin().await?, query, context).await;
    }
    let admin = partial::admin(context).await?;
    let found = find(&admin, &query, context).await?;
    let rows = newest_rows(found, &query, context);
    context.output.print(&rows::events().report(&rows))
}

/// Lists the changes of a resource.
pub(crate) async fn history(history: HistoryArgs, context: &CommandContext) -> Result {
    let changes = EventCode::ALL
        .iter()
        .copied()
        .filter(|code| code.is_change());
    let query = history
        .span
        .question(Some(history.resource.clone()), changes)?;
    let found = find(&partial::admin(context).await?, &query, context).await?;
    if found.events.is_empty() {
        context.remark(&format!("no changes found for {}", history.resource));
    }
    let rows = newest_rows(found, &query, context);
    context.output.print(&rows::events().report(&rows))
}

/// Whether the output folds the events of internal topics. Only the default table does.
fn is_folded(query: &EventQuery, context: &CommandContext) -> bool {
    let about = query.about.as_deref();
    context.output.format == OutputFormat::Table
        && !about.is_some_and(fold::is_about_internal_topic)
}

/// Requests enough events for `question.limit` rows.
async fn find(
    admin: &Admin,
    query: &EventQuery,
    context: &CommandContext,
) -> Result<EventTimeline> {
    let mut query = query.clone();
    if query.limit > 0 && is_folded(&query, context) {
        query.limit = LIMIT_MAX.min(query.limit + FOLDED_EVENTS_MAX);
    }
    let found = timeline::find(admin, &query).await?;
    tell_unheard(&found.unheard, &[], context);
    // A topic that does not exist may have been deleted, so its name is not an error.
    if let Some(name) = query
        .about
        .as_deref()
        .and_then(|about| about.strip_prefix("topic/"))
        && found.events.is_empty()
        && !name.is_empty()
        && let Ok(cluster) = admin.client().all_topics().await
        && !cluster.topics.contains_key(name)
    {
        let known = cluster.topics.keys().map(AsRef::as_ref);
        context.remark(&no_match("there is no topic", name, known));
    }
    Ok(found)
}

/// The rows that show these events.
fn to_rows(events: Vec<Event>, query: &EventQuery, context: &CommandContext) -> Vec<Event> {
    if is_folded(query, context) {
        fold::internal_topics(events)
    } else {
        events
    }
}

/// The newest `question.limit` rows. Prints a remark if there are older ones.
fn newest_rows(found: EventTimeline, query: &EventQuery, context: &CommandContext) -> Vec<Event> {
    let mut rows = to_rows(found.events, query, context);
    let left_out = rows.len().saturating_sub(query.limit);
    rows.drain(..left_out);
    if (found.more || left_out > 0) && query.limit > 0 {
        context.remark(&format!(
            "only the latest {} events are shown: narrow the time range, or raise --limit (at \
             most {LIMIT_MAX})",
            rows.len()
        ));
    }
    rows
}

/// Prints the events since `--since`, and then each new one.
async fn follow(admin: Admin, query: EventQuery, context: &CommandContext) -> Result {
    let now = context.now_ms();
    // Also without --since, to refuse at once where no broker keeps events.
    let limit = query.since.map_or(0, |_| query.limit);
    let initial = EventQuery {
        limit,
        ..query.clone()
    };
    let past = find(&admin, &initial, context).await?;
    let since = query
        .since
        .map_or(now, |since| since.max(now - EventFollower::OVERLAP_MS));
    let mut follower = EventFollower::new(
        admin,
        EventQuery {
            since: Some(since),
            ..query
        },
    );
    past.events.iter().for_each(|event| _ = follower.see(event));
    // One document would never end.
    let mut output = OutputOptions {
        width: None,
        ..context.output.clone()
    };
    if output.format == OutputFormat::Json {
        output.format = OutputFormat::Jsonl;
    }
    let mut told = past.unheard.clone();
    let mut events = newest_rows(past, &initial, context);
    loop {
        if !events.is_empty() {
            output.print(&rows::followed(output.format).report(&events))?;
            output.has_header = false;
        }
        check_reader()?;
        let news = follower.next().await;
        tell_unheard(&news.unheard, &told, context);
        told = news.unheard;
        if news.is_cut {
            context.remark("events arrived faster than they could be read; some were skipped");
        }
        events = to_rows(news.events, &initial, context);
    }
}

fn tell_unheard(unheard: &[UnheardBroker], told: &[UnheardBroker], context: &CommandContext) {
    for UnheardBroker { node, why } in unheard {
        if told.iter().all(|it| it.node != *node) {
            context.remark(&format!(
                "events that only broker {node} saw are missing: {why}"
            ));
        }
    }
}
