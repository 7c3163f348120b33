//! `--reset-offsets`: `kcli group reset` plans it.

use std::ffi::OsString;

use clap::Args;
use client::Admin;
use inspect::groups::{GroupOffsetKind, describe_one};
use types::{Clock as _, ErrorCode, SystemClock};

use crate::cmd::group::{GroupResetArgs, PlannedOffset};
use crate::compat::client_settings;
use crate::compat::columns::{self, row};
use crate::compat::message::{self, refused_with_class as refused};
use crate::failure::{CommandFailure, Result};
use crate::output::{note, print_text};

/// The options of `--reset-offsets`.
#[derive(Debug, Args)]
pub(in crate::compat) struct CompatResetOffsetsArgs {
    /// Apply the reset
    #[arg(long, requires = "reset_offsets")]
    execute: bool,
    /// Show the new offsets without applying them (the default)
    #[arg(long, requires = "reset_offsets", conflicts_with = "execute")]
    dry_run: bool,
    /// Print the new offsets as CSV (topic,partition,offset) for --from-file
    #[arg(long, requires = "reset_offsets")]
    export: bool,
    /// All topics for which the group has offsets
    #[arg(long, conflicts_with = "topic", requires = "reset_offsets")]
    all_topics: bool,
    #[command(flatten)]
    place: CompatResetTargetArgs,
}

#[derive(Debug, Args)]
#[group(multiple = false, requires = "reset_offsets")]
struct CompatResetTargetArgs {
    /// Reset to the earliest offset
    #[arg(long)]
    to_earliest: bool,
    /// Reset to the latest offset
    #[arg(long)]
    to_latest: bool,
    /// Reset to the current offset
    #[arg(long)]
    to_current: bool,
    /// Reset to the offset at a time: 2026-01-31T12:00:00.000
    #[arg(long, value_name = "DATETIME")]
    to_datetime: Option<String>,
    /// Reset to the offset at this duration before now: PT1H30M
    #[arg(long, value_name = "DURATION")]
    by_duration: Option<String>,
    /// Shift the current offset by N, which may be negative
    #[arg(long, value_name = "N")]
    shift_by: Option<i64>,
    /// Reset to this offset
    #[arg(long, value_name = "OFFSET")]
    to_offset: Option<i64>,
    /// Reset to the offsets in a CSV file
    #[arg(long, value_name = "FILE")]
    from_file: Option<String>,
}

impl CompatResetOffsetsArgs {
    /// Plans it for each group, does it if asked to, and prints the plans.
    pub(in crate::compat) async fn run(
        &self,
        kind: GroupOffsetKind,
        groups: &[String],
        topics: &[String],
        is_for_one: bool,
        admin: &Admin,
    ) -> Result {
        let place = self.place.word()?;
        if topics.is_empty() && !self.all_topics && self.place.from_file.is_none() {
            return Err(CommandFailure::usage(
                "no topic specified: add --topic NAME or --all-topics",
            ));
        }
        let mut plans = Vec::new();
        for group in groups {
            if let Some(state) = busy_state(group, admin).await? {
                if kind == GroupOffsetKind::ShareStart {
                    let message = format!("Share group '{group}' is not empty.");
                    return Err(CommandFailure::failed(message));
                }
                let why = format!("inactive, but the current state is {state}.");
                let told = format!(
                    "\nError: Assignments can only be reset if the group '{group}' is {why}\n"
                );
                print_text(&told)?;
                continue;
            }
            let planned = self.plan(kind, group, topics, &place, admin).await?;
            if self.execute {
                let orders = planned.iter().map(|it| (it.partition.clone(), it.offset));
                let results = kind
                    .write(admin, group, &orders.collect::<Vec<_>>())
                    .await
                    .map_err(refused)?;
                results
                    .into_values()
                    .collect::<Result<Vec<_>, _>>()
                    .map_err(refused)?;
            }
            plans.extend(planned.into_iter().map(|planned| (group, planned)));
        }
        if !self.execute && !self.dry_run {
            note("note: nothing is changed without --execute");
        }
        self.print(&plans, is_for_one)
    }

    async fn plan(
        &self,
        kind: GroupOffsetKind,
        group: &str,
        topics: &[String],
        place: &str,
        admin: &Admin,
    ) -> Result<Vec<PlannedOffset>> {
        let mut words: Vec<OsString> = vec![place.into()];
        words.extend(topics.iter().map(|topic| format!("--topic={topic}").into()));
        words.extend(["--".into(), group.into()]);
        let reset = client_settings::own::<GroupResetArgs>(words)?.command;
        let planned = reset
            .planned(admin, kind, SystemClock::new().wall_ms())
            .await;
        let planned =
            planned.map_err(|failure| match failure.code().and_then(message::of_code) {
                Some(words) => CommandFailure {
                    message: words.to_owned(),
                    ..failure
                },
                None => failure,
            })?;
        for late in planned.iter().filter(|it| it.is_after_all_events) {
            let (topic, index) = (&late.partition.topic, late.partition.partition);
            let why = "is empty. Falling back to latest known offset.";
            print_text(&format!(
                "\nWarn: Partition {index} from topic {topic} {why}\n"
            ))?;
        }
        Ok(planned)
    }

    fn print(&self, plans: &[(&String, PlannedOffset)], is_for_one: bool) -> Result {
        let fields = |(group, planned): &(&String, PlannedOffset)| {
            let partition = &planned.partition;
            vec![
                (*group).clone(),
                partition.topic.to_string(),
                partition.partition.to_string(),
                planned.offset.to_string(),
            ]
        };
        if self.export {
            let lines = plans
                .iter()
                .map(|plan| fields(plan)[usize::from(is_for_one)..].join(",") + "\n");
            return print_text(&format!("{}\n", lines.collect::<String>()));
        }
        let mut rows = vec![row(["GROUP", "TOPIC", "PARTITION", "NEW-OFFSET"])];
        rows.extend(plans.iter().map(fields));
        print_text(&format!(
            "\n{}\n",
            columns::lines(&[15, 15, 10, 0], &rows).join("\n")
        ))
    }
}

/// The state of a group that has members, which is not reset.
async fn busy_state(group: &str, admin: &Admin) -> Result<Option<String>> {
    match describe_one(admin, group).await {
        Ok(group) if matches!(&*group.state, "Empty" | "Dead") => Ok(None),
        Ok(group) => Ok(Some(group.state)),
        Err(error) if error.code() == Some(ErrorCode::GroupIdNotFound) => Ok(None),
        Err(error) => Err(refused(error)),
    }
}

impl CompatResetTargetArgs {
    /// The option of `kcli group reset`, which has the same names.
    fn word(&self) -> Result<String> {
        let flags = [
            (self.to_earliest, "--to-earliest"),
            (self.to_latest, "--to-latest"),
            (self.to_current, "--to-current"),
        ];
        let flag = flags
            .into_iter()
            .find(|(is_set, _)| *is_set)
            .map(|(_, flag)| flag.to_owned());
        let with_value = [
            ("to-datetime", self.to_datetime.clone()),
            ("by-duration", self.by_duration.clone()),
            ("shift-by", self.shift_by.map(|it| it.to_string())),
            ("to-offset", self.to_offset.map(|it| it.to_string())),
            ("from-file", self.from_file.clone()),
        ];
        let option = with_value
            .into_iter()
            .find_map(|(name, value)| Some(format!("--{name}={}", value?)));
        flag.or(option).ok_or_else(|| {
            CommandFailure::usage("no target offset specified").hint(
                "add one of --to-earliest, --to-latest, --to-current, --to-offset, --to-datetime, \
                 --by-duration, --shift-by or --from-file",
            )
        })
    }
}
