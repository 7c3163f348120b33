//! `kcli debug bundle`: one file to attach to a question.

mod cluster;
mod item;
mod machine;
mod secrets;

use std::fs::{File, OpenOptions};
use std::io::Write as _;
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::{Path, PathBuf};

use clap::Args;
use jiff::tz::TimeZone;
use types::TimestampMs;
use zip::result::ZipResult;
use zip::write::SimpleFileOptions;
use zip::{CompressionMethod, DateTime, ZipWriter};

use self::item::BundleItem;
use crate::context::CommandContext;
use crate::failure::{CommandFailure, Result};
use crate::output::{RowFields, fact};

pub(super) const EXAMPLES: &str = "\
Examples:
  kcli debug bundle                             write raudal-debug-….zip in the current directory
  sudo kcli debug bundle /tmp/bundle.zip        include the service's log, which needs privileges";

/// Collect a support bundle: cluster state, system information, configs and logs, without secrets.
#[derive(Debug, Args)]
pub(crate) struct DebugBundleArgs {
    /// The file to create [default: a name with a timestamp]
    #[arg(value_name = "FILE.zip")]
    file: Option<PathBuf>,
    /// The configuration file of a server on this machine, if it is not the installed one
    #[arg(long, value_name = "server.properties")]
    config: Vec<PathBuf>,
}

/// Collects, writes the file, and says what is in it.
pub(crate) async fn run(bundle: &DebugBundleArgs, context: &CommandContext) -> Result {
    let path = bundle.file.clone().unwrap_or_else(|| {
        let time = jiff::Timestamp::from_millisecond(context.now_ms()).unwrap_or_default();
        format!("raudal-debug-{}.zip", time.strftime("%Y%m%dT%H%M%SZ")).into()
    });
    let file = create(&path)?;
    let mut items = vec![BundleItem::text(
        "kcli/version.txt",
        format!("kcli {}\n", env!("CARGO_PKG_VERSION")),
    )];
    items.extend(machine::own_settings(context.command_config.as_deref()));
    context.remark("collecting cluster information …");
    items.extend(cluster::ask(context).await?);
    context.remark("collecting information about this machine …");
    items.extend(machine::facts().await);
    items.extend(machine::servers(&bundle.config).await);
    items.push(BundleItem::text("missing.txt", missing(&items)));
    let written = write(file, &items, context.now_ms());
    written.map_err(|error| {
        drop(std::fs::remove_file(&path));
        CommandFailure::failed(format!("{}: {error}", path.display()))
    })?;
    context.output.print(&report(&items))?;
    context.remark(&format!(
        "{}: review it before you share it; it contains the names of topics, groups and hosts, \
         but no records or passwords",
        path.display()
    ));
    Ok(())
}

/// Readable for its owner alone.
#[expect(
    clippy::disallowed_methods,
    reason = "it is a person's file, and must not replace another"
)]
fn create(path: &Path) -> Result<File> {
    let created = OpenOptions::new()
        .write(true)
        .create_new(true)
        .mode(0o600)
        .open(path);
    created.map_err(|error| CommandFailure::failed(format!("{}: {error}", path.display())))
}

fn missing(items: &[BundleItem]) -> String {
    let lines = items.iter().filter_map(|item| {
        let reason = item.contents.as_ref().err()?;
        Some(format!("{}: {}\n", item.name, secrets::hide(reason)))
    });
    lines.collect()
}

fn write(file: File, items: &[BundleItem], now_ms: TimestampMs) -> ZipResult<()> {
    let now = jiff::Timestamp::from_millisecond(now_ms).unwrap_or_default();
    let now =
        DateTime::try_from(now.to_zoned_datetime(TimeZone::UTC).datetime()).unwrap_or_default();
    let mut archive = ZipWriter::new(file);
    let options = SimpleFileOptions::default()
        .compression_method(CompressionMethod::Deflated)
        .unix_permissions(0o600)
        .last_modified_time(now);
    for item in items {
        if let Ok(contents) = &item.contents {
            archive.start_file(item.name.as_str(), options)?;
            archive.write_all(contents.as_bytes())?;
        }
    }
    archive.finish()?.sync_all()?;
    Ok(())
}

fn report(items: &[BundleItem]) -> crate::output::CommandReport {
    let items: Vec<&BundleItem> = items.iter().collect();
    RowFields::new(|item: &&BundleItem| item.name.clone())
        .text("FILE", "file", |item| fact(&item.name))
        .number("BYTES", "bytes", |item| {
            fact(item.contents.as_ref().ok().map(String::len))
        })
        .text("MISSING", "missing", |item| {
            fact(item.contents.as_ref().err())
        })
        .report(&items)
}
