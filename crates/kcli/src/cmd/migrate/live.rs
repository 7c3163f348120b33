//! `kcli migrate run --from` and `reopen`.

use client::{Client, Security, Settings};
use mirror::migrate::{CutOver, Migration, Progress, Summary, reopen_alone};
use mirror::settings::{Choice, Patterns};

use super::{Live, Run};
use crate::cmd::mirror::to_terminal;
use crate::context::Context;
use crate::exit::Exit;
use crate::failure::{Failure, Result};
use crate::output::{Facts, Page, Report, fact, note};
use crate::progress::Line;
use crate::sources::Sources;

/// Connects to both clusters.
pub(super) async fn connect(live: &Live, context: &Context) -> Result<Migration> {
    let choices = choices(live)?;
    let source = kafka(live, context).await?;
    let target = context.client().await?;
    Ok(Migration::new(source, target, choices, !live.without_acls))
}

/// The topics and the groups that move.
fn choices(live: &Live) -> Result<(Choice, Choice)> {
    let patterns = |option: &str, given: &Option<String>, default: &str| {
        let parsed = Patterns::parse(given.as_deref().unwrap_or(default));
        parsed.map_err(|why| Failure::usage(format!("{option}: {why}")))
    };
    let topics = Choice {
        included: patterns("--topics", &live.topics, ".*")?,
        excluded: patterns("--exclude-topics", &live.exclude_topics, "")?,
    };
    let groups = Choice {
        included: patterns("--groups", &live.groups, ".*")?,
        excluded: Patterns::default(),
    };
    Ok((topics, groups))
}

/// The login for Raudal is never sent to Kafka.
async fn kafka(live: &Live, context: &Context) -> Result<Client> {
    let (mut settings, mut security) = (Settings::new(Vec::new()), Security::default());
    settings.client = context.settings.client.clone();
    settings.client.bootstrap.clear();
    if let Some(path) = &live.from_config {
        Sources::of_file(path)?.apply(&mut settings, &mut security)?;
    }
    if let Some(servers) = &live.from {
        let set = settings.set("bootstrap.servers", servers);
        set.map_err(|error| Failure::from(error).at(&"--from"))?;
    }
    if settings.client.bootstrap.is_empty() {
        let failure = Failure::usage("the Kafka cluster to migrate from is required")
            .hint("for a running cluster, use --from HOST:PORT");
        return Err(failure.hint("for a stopped node, use --data server.properties"));
    }
    let connected = Client::connect_with(settings.client, &security).await;
    connected.map_err(|error| Failure {
        hints: vec!["give Kafka's TLS and SASL settings in a file with --from-config".to_owned()],
        ..Failure::from(error).at(&"--from")
    })
}

/// Copies, and ends the move if it is to.
pub(super) async fn run(run: &Run, context: &Context) -> Result {
    let closes_source = run.cut_over && !run.leave_open;
    let prepared = async {
        let migration = connect(&run.origin.live, context).await?;
        let plan = migration.plan(closes_source).await?;
        Ok::<_, Failure>((migration, plan))
    };
    let prepared = context
        .interrupt
        .run_until_cancelled(Box::pin(prepared))
        .await;
    let (migration, plan) = prepared.ok_or_else(|| Failure::reported(Exit::Interrupted))??;
    let obstacles = if run.cut_over {
        plan.all_obstacles()
    } else {
        plan.obstacles.clone()
    };
    if !obstacles.is_empty() {
        return Err(Failure {
            hints: obstacles,
            ..Failure::failed("the migration is blocked, and nothing was changed")
        });
    }
    for remark in &plan.remarks {
        context.remark(&format!("note: {remark}"));
    }
    for obstacle in &plan.cut_over_obstacles {
        note(&format!(
            "warning: a cut-over is not possible yet: {obstacle}"
        ));
    }
    let cut_over = run.cut_over.then_some(CutOver {
        deleted_topics: plan.deleted_topics.clone(),
        quiet_for: run.quiet_for,
        closes_source: !run.leave_open,
        compares: !run.no_compare,
    });
    let mut changes = Vec::new();
    if closes_source {
        let count = plan.topics.len();
        changes.push(format!(
            "close {count} Kafka topics to writes, once their clients have stopped"
        ));
    }
    if run.cut_over && !plan.deleted_topics.is_empty() {
        changes.push(format!(
            "delete {} in Raudal",
            plan.deleted_topics.join(", ")
        ));
    }
    if !changes.is_empty() {
        context.confirm(&changes.join(", and ")).await?;
    }
    let line = Line::new(context);
    let progress = |progress| line.show(&words(&progress));
    let told = (
        to_terminal(String::new(), context),
        &progress as &dyn Fn(Progress),
    );
    let outcome = Box::pin(migration.run(cut_over, told, &context.interrupt)).await;
    drop(line);
    let reopen = closes_source.then(|| {
        "if Kafka's topics are closed to writes, `kcli migrate reopen` reopens them".to_owned()
    });
    match outcome {
        Ok(Some(summary)) => context.output.print(&report(&summary)),
        Ok(None) if run.cut_over => {
            let failure = Failure::new(
                Exit::Interrupted,
                "the cut-over is not complete; run it again",
            );
            Err(failure.hint_if(reopen))
        }
        Ok(None) => {
            context.remark(
                "stopped; run the same command to resume, and add --cut-over to finish the \
                 migration",
            );
            Ok(())
        }
        Err(error) => Err(Failure::from(error).hint_if(reopen)),
    }
}

fn words(progress: &Progress) -> String {
    match progress {
        Progress::Copying { left_count: 0 } => "caught up".to_owned(),
        Progress::Copying { left_count } => format!("copying; offsets left: {left_count}"),
        Progress::Waiting(what) => format!("waiting for {what}"),
        Progress::Comparing { done_count, count } => {
            format!("{done_count} of {count} partitions compared")
        }
    }
}

fn report(summary: &Summary) -> Report {
    let (json, shown) = Facts::default()
        .with("topics", "topics", fact(summary.topic_count))
        .with("partitions", "partitions", fact(summary.partition_count))
        .with(
            "records compared",
            "recordsCompared",
            fact(summary.compared_count),
        )
        .with("groups", "groups", fact(summary.group_count))
        .with("ACLs", "acls", fact(summary.acl_count))
        .with("quotas", "quotas", fact(summary.quota_count))
        .shown_only(
            "next",
            "start the clients with Raudal's address; start Kafka Streams applications with an \
             empty state.dir",
        )
        .into_parts();
    Report::new(&json, Page::default().facts(shown))
}

/// Opens Kafka's topics again, also while Raudal is down.
pub(super) async fn reopen(live: &Live, context: &Context) -> Result {
    let (choices, source) = (choices(live)?, kafka(live, context).await?);
    if context.is_dry_run {
        context.remark("nothing was reopened (--dry-run)");
        return Ok(());
    }
    context
        .confirm(
            "reopen Kafka's topics; records written to Raudal since the cut-over are not copied \
             back",
        )
        .await?;
    let reopened = match context.client().await {
        Ok(target) => {
            Migration::new(source, target, choices, false)
                .reopen()
                .await?
        }
        Err(failure) if failure.exit == Exit::Unreachable => {
            note(&format!("warning: {failure}"));
            reopen_alone(source, &choices.0).await?
        }
        Err(failure) => return Err(failure),
    };
    let (json, shown) = Facts::default()
        .with("topics opened", "opened", fact(reopened.count))
        .with(
            "former max.message.bytes unknown",
            "withoutLimit",
            fact(&reopened.without_limit),
        )
        .into_parts();
    context
        .output
        .print(&Report::new(&json, Page::default().facts(shown)))
}
