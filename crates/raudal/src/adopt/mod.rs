//! `raudal adopt`: takes over the data directories of a stopped Apache Kafka, in place.
//!
//! ```text
//! check   identity ─▶ kraft ─▶ translate ─▶ logs, coordinators ─▶ report       changes no byte
//! adopt   prepare the logs ─▶ keep Kafka out ─▶ make the quorum's store ─▶ rename Kafka's metadata log
//! ```
//!
//! The rename decides. Before it no server starts on the directories, Kafka's metadata are untouched, and the command
//! begins again from the check. After it there is nothing left to do.

mod coordinators;
mod dynamic;
mod findings;
mod identity;
mod kafka_guard;
mod kraft;
mod logs;
mod progress;
mod report;
mod set_aside_logs;
mod state;
mod translate;
mod voters;

use std::path::Path;
use std::sync::Arc;

use config::server::ServerConfig;
use controller::{AdoptedMetadata, Controller};
use rustix::fs::Mode;
use rustix::process::umask;
use storage::{LogDeps, MetaProperties};
use tracing::warn;
use types::{DirectoryId, SystemClock};

use crate::args::AdoptArgs;
use crate::data::{
    KAFKA_METADATA, KEPT_ASIDE, LAST_START, QUORUM_DIR, deps, has, mark_joining, random_uuid,
    unmark,
};
use crate::failure::FatalError;
use crate::output::say;
use crate::settings;
use findings::AdoptionFindings;
use identity::{KafkaDirectories, ZOOKEEPER};
use logs::KafkaNodeLogs;
use progress::AdoptionProgress;

/// What the check has found out that the adoption needs.
struct Plan {
    logs: KafkaNodeLogs,
    /// `None` unless the node is a voter.
    store: Option<AdoptedMetadata>,
    /// Of the node's registration in Kafka.
    broker_epoch: i64,
}

/// Checks the node's directories, and adopts them unless only the check is asked for.
pub(crate) fn run(args: &AdoptArgs) -> Result<(), FatalError> {
    let config = settings::load(Some(&args.config), &args.overrides.overrides);
    let config = config.map_err(|failure| match failure {
        FatalError::Config(text) if text.contains("zookeeper.connect") => {
            FatalError::Config(format!("zookeeper.connect: {ZOOKEEPER}"))
        }
        other => other,
    })?;
    settings::check_certificates(&config)?;
    let deps = deps(Arc::new(SystemClock::new()));
    let place = config.metadata_log_dir.display();
    if identity::is_adopted(&config, &deps)? {
        // The run that has renamed it may have been killed before this.
        sync(&config.metadata_log_dir, &deps)?;
        if !args.check {
            kafka_guard::install(&config, &*deps.disk)?;
        }
        say(&format!("{place} is adopted already"));
        return Ok(());
    }
    let identities = KafkaDirectories::read(&config, &deps)?;
    let locks = match args.check {
        true => Vec::new(),
        false => identities.lock(&deps)?,
    };
    let plan = check(&config, &identities, args.killed, &deps)?;
    if args.check {
        say("Nothing was changed. Run the command without --check to adopt this node.");
        return Ok(());
    }
    let adopted = adopt(&config, &identities, plan, &deps);
    drop(locks);
    adopted.map_err(|failure| {
        FatalError::Data(format!(
            "{failure}\nthe node is not adopted yet, and no record is lost: fix the problem and \
             run the command again"
        ))
    })?;
    say(&format!(
        "Node {} is adopted. Kafka's metadata log is kept in {place}/{KEPT_ASIDE}, and Kafka no longer starts \
         here.\nWhen all nodes are adopted, start each one with: raudal {}",
        config.node_id,
        args.config.display()
    ));
    Ok(())
}

/// Prepares an adopted node for a start of the server, and does nothing on other nodes. A node that Raudal 0.2.0 has
/// adopted was not protected from Kafka. Blocks.
pub(crate) fn before_start(config: &ServerConfig) -> Result<(), FatalError> {
    let deps = deps(Arc::new(SystemClock::new()));
    // The start itself reports a directory that cannot be read.
    if !identity::is_adopted(config, &deps).unwrap_or(false) {
        return Ok(());
    }
    if config.roles.broker && !has(&config.metadata_log_dir, LAST_START, &deps)? {
        set_aside_logs::recover(config, &deps)?;
    }
    // A node starts without a disk that has failed.
    if let Err(failure) = kafka_guard::install(config, &*deps.disk) {
        warn!("{failure}");
    }
    Ok(())
}

/// Reads everything, and prints what it has found.
fn check(
    config: &ServerConfig,
    identities: &KafkaDirectories,
    is_killed: bool,
    deps: &LogDeps,
) -> Result<Plan, FatalError> {
    let mut findings = AdoptionFindings::default();
    let kafka = kraft::read(
        &config.metadata_log_dir.join(KAFKA_METADATA),
        is_killed,
        deps,
    )?;
    dynamic::judge_logins(config, &kafka.state, &mut findings);
    let cluster_id = &identities.of_metadata.cluster_id;
    let image = translate::image(&kafka.state, cluster_id, &config.properties, &mut findings)?;
    let voters = voters::of(config, &kafka, identities, &mut findings);
    let store = voters.map(|voters| AdoptedMetadata::new(config, &image, &voters, kafka.end));
    let store = store.transpose().map_err(data)?;
    let logs = KafkaNodeLogs::survey(config, identities, &kafka, &image, deps, &mut findings)?;
    identities.judge(config, &image, &mut findings);
    say(&report::text(config, &kafka, &image, &logs, &findings));
    if !findings.obstacles.is_empty() {
        return Err(FatalError::Data(
            "this node cannot be adopted as it is; nothing was changed".to_owned(),
        ));
    }
    let registration = image.broker(config.node_id);
    Ok(Plan {
        logs,
        store,
        broker_epoch: registration.map_or(-1, |broker| broker.epoch.0),
    })
}

fn adopt(
    config: &ServerConfig,
    identities: &KafkaDirectories,
    plan: Plan,
    deps: &LogDeps,
) -> Result<(), FatalError> {
    let old_bytes = plan.logs.all().flat_map(|(_, log)| log.old_segments());
    let old_bytes = old_bytes.map(|(bytes, _)| bytes).sum();
    let progress = AdoptionProgress::begin("converted", old_bytes, Arc::clone(&deps.clock));
    for dir in &plan.logs.dirs {
        let add = |bytes| progress.add(bytes);
        let prepared = dir.kafka.prepare(&dir.logs, plan.broker_epoch, &add);
        prepared.map_err(data)?;
    }
    identities.renew(deps).map_err(data)?;
    kafka_guard::install(config, &*deps.disk)?;
    let path = &config.metadata_log_dir;
    if config.roles.controller {
        // What passwords are checked with is for the server alone, which runs as the same user.
        umask(Mode::RWXG | Mode::RWXO);
        make_store(config, &identities.of_metadata, plan.store, deps)?;
    }
    let renamed = (deps.disk).rename(&path.join(KAFKA_METADATA), &path.join(KEPT_ASIDE));
    renamed.map_err(|error| data(format!("{}: {error}", path.display())))?;
    sync(path, deps)
}

fn make_store(
    config: &ServerConfig,
    identity: &MetaProperties,
    adopted: Option<AdoptedMetadata>,
    deps: &LogDeps,
) -> Result<(), FatalError> {
    let path = &config.metadata_log_dir;
    // Of a try that was interrupted: the check has seen that no server has run here.
    let removed = deps.disk.remove_dir(&path.join(QUORUM_DIR));
    removed.map_err(|error| data(format!("{}: {error}", path.display())))?;
    unmark(path, deps)?;
    let mut identity = identity.clone();
    // Kafka before 3.7 has no ids for directories.
    if identity.directory_id == DirectoryId::ZERO {
        identity.directory_id = DirectoryId(random_uuid());
        storage::dirs::write_identity(path, &identity, deps).map_err(data)?;
    }
    let Some(adopted) = adopted else {
        return mark_joining(path, deps);
    };
    let now_ms = deps.clock.wall_ms();
    Controller::adopt(config, identity.directory_id, adopted, now_ms).map_err(data)
}

fn sync(path: &Path, deps: &LogDeps) -> Result<(), FatalError> {
    let synced = deps.disk.sync_dir(path);
    synced.map_err(|error| data(format!("{}: {error}", path.display())))
}

fn data(error: impl ToString) -> FatalError {
    FatalError::Data(error.to_string())
}
