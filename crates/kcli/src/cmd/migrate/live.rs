//! `kcli migrate run --from` and `reopen`.

use client::{Client, Security, Settings};
use mirror::migrate::{
    ClusterMigration, CutOver, MigrationProgress, MigrationSummary, reopen_alone,
};
use mirror::settings::{NameFilter, NamePatterns};

use super::{LiveSourceArgs, MigrateRunArgs};
use crate::cmd::mirror::{print_warnings, to_terminal};
use crate::context::CommandContext;
use crate::exit::ExitReason;
use crate::failure::{CommandFailure, Result};
use crate::output::{CommandReport, ObjectFields, ReportPage, fact, note};
use crate::progress::ProgressLine;
use crate::sources::SettingSources;

/// Connects to both clusters.
pub(super) async fn connect(
    live: &LiveSourceArgs,
    context: &CommandContext,
) -> Result<ClusterMigration> {
    let choices = choices(live)?;
    let source = kafka(live, context).await?;
    let target = context.client().await?;
    Ok(ClusterMigration::open(source, target, choices, !live.without_acls).await?)
}

/// The topics and the groups that move.
fn choices(live: &LiveSourceArgs) -> Result<(NameFilter, NameFilter)> {
    let patterns = |option: &str, given: &Option<String>, default: &str| {
        let parsed = NamePatterns::parse(given.as_deref().unwrap_or(default));
        parsed.map_err(|why| CommandFailure::usage(format!("{option}: {why}")))
    };
    let topics = NameFilter {
        included: patterns("--topics", &live.topics, ".*")?,
        excluded: patterns("--exclude-topics", &live.exclude_topics, "")?,
    };
    let groups = NameFilter {
        included: patterns("--groups", &live.groups, ".*")?,
        excluded: NamePatterns::default(),
    };
    Ok((topics, groups))
}

/// The login for Raudal is never sent to Kafka.
async fn kafka(live: &LiveSourceArgs, context: &CommandContext) -> Result<Client> {
    let (mut settings, mut security) = (Settings::new(Vec::new()), Security::default());
    settings.client = context.settings.client.clone();
    settings.client.bootstrap.clear();
    if let Some(path) = &live.from_config {
        let sources = SettingSources::of_file(path)?;
        sources.apply(&mut settings, &mut security)?;
        sources.warn_of_java_settings(&security);
    }
    if let Some(servers) = &live.from {
        let set = settings.set("bootstrap.servers", servers);
        set.map_err(|error| CommandFailure::from(error).at(&"--from"))?;
    }
    if settings.client.bootstrap.is_empty() {
        let failure = CommandFailure::usage("the Kafka cluster to migrate from is required")
            .hint("for a running cluster, use --from HOST:PORT");
        return Err(failure.hint("for a stopped node, use --data server.properties"));
    }
    let connected = Client::connect_with(settings.client, &security).await;
    connected.map_err(|error| CommandFailure {
        hints: vec!["give Kafka's TLS and SASL settings in a file with --from-config".to_owned()],
        ..CommandFailure::from(error).at(&"--from")
    })
}

/// Copies, and ends the move if it is to.
pub(super) async fn run(run: &MigrateRunArgs, context: &CommandContext) -> Result {
    let closes_source = run.cut_over && !run.leave_open;
    let prepared = async {
        let migration = connect(&run.origin.live, context).await?;
        let plan = migration.plan(closes_source).await?;
        Ok::<_, CommandFailure>((migration, plan))
    };
    let prepared = context
        .interrupt
        .run_until_cancelled(Box::pin(prepared))
        .await;
    let (migration, plan) =
        prepared.ok_or_else(|| CommandFailure::reported(ExitReason::Interrupted))??;
    let obstacles = if run.cut_over {
        plan.all_obstacles()
    } else {
        plan.obstacles.clone()
    };
    if !obstacles.is_empty() {
        return Err(CommandFailure {
            hints: obstacles,
            ..CommandFailure::failed("the migration is blocked, and nothing was changed")
        });
    }
    for remark in &plan.remarks {
        context.remark(&format!("note: {remark}"));
    }
    print_warnings(&plan.warnings);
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
    let line = ProgressLine::new(context);
    let progress = |progress| line.show(&words(&progress));
    let told = (
        to_terminal(String::new(), context),
        &progress as &dyn Fn(MigrationProgress),
    );
    let outcome = Box::pin(migration.run(cut_over, told, &context.interrupt)).await;
    drop(line);
    let reopen = closes_source.then(|| {
        "if Kafka's topics are closed to writes, `kcli migrate reopen` reopens them".to_owned()
    });
    match outcome {
        Ok(Some(summary)) => {
            context.output.print(&report(&summary))?;
            print_warnings(&summary.warnings);
            Ok(())
        }
        Ok(None) if run.cut_over => {
            let failure = CommandFailure::new(
                ExitReason::Interrupted,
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
        Err(error) => Err(CommandFailure::from(error).hint_if(reopen)),
    }
}

fn words(progress: &MigrationProgress) -> String {
    match progress {
        MigrationProgress::Copying { left_count: 0 } => "caught up".to_owned(),
        MigrationProgress::Copying { left_count } => format!("copying; offsets left: {left_count}"),
        MigrationProgress::Waiting(what) => format!("waiting for {what}"),
        MigrationProgress::Comparing { done_count, count } => {
            format!("{done_count} of {count} partitions compared")
        }
    }
}

fn report(summary: &MigrationSummary) -> CommandReport {
    let (json, shown) = ObjectFields::default()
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
        .json_only("warnings", fact(&summary.warnings))
        .shown_only(
            "next",
            if summary.preserves_offsets {
                "start the clients with Raudal's address"
            } else {
                "start the clients with Raudal's address; start Kafka Streams applications with an \
                 empty state.dir"
            },
        )
        .into_parts();
    CommandReport::new(&json, ReportPage::default().facts(shown))
}

/// Opens Kafka's topics again, also while Raudal is down.
pub(super) async fn reopen(live: &LiveSourceArgs, context: &CommandContext) -> Result {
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
            let migration = ClusterMigration::open(source, target, choices, false).await?;
            migration.reopen().await?
        }
        Err(failure) if failure.exit == ExitReason::Unreachable => {
            note(&format!("warning: {failure}"));
            reopen_alone(source, &choices.0).await?
        }
        Err(failure) => return Err(failure),
    };
    let (json, shown) = ObjectFields::default()
        .with("topics opened", "opened", fact(reopened.count))
        .with(
            "former max.message.bytes unknown",
            "withoutLimit",
            fact(&reopened.without_limit),
        )
        .into_parts();
    context.output.print(&CommandReport::new(
        &json,
        ReportPage::default().facts(shown),
    ))
}
