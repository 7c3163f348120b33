//! `kcli audit`: are the replicas of a topic the same, byte for byte, while they work?
//!
//! The comparison is [`lab::check::replicas`]; here are its options, and what is printed about it.

mod metadata_backup;
mod progress;
mod remote;
mod show;

use clap::Args;
use clap_complete::ArgValueCompleter;
use client::Admin;
use client::admin::{ConfigEntry, Resource};
use futures_util::future::join_all;
use lab::check::replicas::{
    self, AuditBroker, AuditMode, AuditRetention, PartitionAudit, ReplicaAuditState,
};

use crate::context::CommandContext;
use crate::exit::ExitReason;
use crate::failure::{CommandFailure, Result};
use crate::notation::PartitionSelector;
use crate::{complete, partial, topics};

/// Verify that all replicas of a topic are identical, byte for byte.
#[derive(Debug, Args)]
pub(crate) struct AuditArgs {
    /// The topic, or a partition as TOPIC/N. With --remote, the default is all topics
    #[arg(value_name = "TOPIC", value_parser = PartitionSelector::parse, required_unless_present = "remote", add = ArgValueCompleter::new(complete::topics))]
    topic: Option<PartitionSelector>,
    /// Audit only this partition; may be repeated
    #[arg(short = 'p', long = "partition", value_name = "N", requires = "topic")]
    partitions: Vec<i32>,
    /// Also recompute every checksum instead of comparing the stored ones
    #[arg(long)]
    deep: bool,
    /// Fetch the batches and compare them in kcli, even if the brokers can compute digests
    #[arg(long)]
    fetch: bool,
    /// Audit tiered storage instead, as a dry run of a restore: the brokers verify the metadata backup and every object, and compare the records with their logs
    #[arg(long, conflicts_with_all = ["deep", "fetch"])]
    remote: bool,
}

/// Compares the replicas of each partition. Exit code 11 if replicas differ, 10 if a replica could not be compared or
/// has lost the beginning of its log.
pub(crate) async fn run(mut audit: AuditArgs, context: &CommandContext) -> Result {
    let admin = partial::admin(context).await?;
    if let Some(selector) = &mut audit.topic {
        *selector = selector.resolved(admin.client()).await;
        let option = (!audit.partitions.is_empty()).then_some(audit.partitions.as_slice());
        audit.partitions = selector.or_option(option)?.unwrap_or_default().to_vec();
    }
    let name = match audit.topic.as_ref().map(|selector| selector.topic.as_str()) {
        Some(name) if !audit.remote => name,
        topic => return remote::run(topic, &audit.partitions, context).await,
    };
    let topic = topics::find(admin.client(), name).await?;
    let configs = configs(&admin, name).await;
    let mode = AuditMode {
        is_deep: audit.deep,
        is_compacted: is_compacted(&configs),
    };
    let retention = AuditRetention::new(&configs, &admin);
    for wanted in &audit.partitions {
        if topic.partition(*wanted).is_none() {
            let count = topic.partitions.len();
            let message = format!(
                "topic {} has no partition {wanted}: it has {count}",
                topic.name
            );
            return Err(CommandFailure::usage(message));
        }
    }
    let cluster = admin.client().cluster();
    let involved = cluster.brokers.values().filter(|broker| {
        let mut partitions = topic.partitions.iter();
        partitions.any(|partition| partition.replicas.contains(&broker.id))
    });
    let brokers = involved.map(|broker| async {
        // Each partition would otherwise wait for the audit service of a broker that hangs.
        let uses_service = !audit.fetch && admin.api_versions(Some(broker.id)).await.is_ok();
        AuditBroker::new(broker.id, uses_service.then_some(&broker.address), &admin)
    });
    let brokers: Vec<AuditBroker> = join_all(brokers).await;
    let bar = progress::AuditProgressBar::new(context);
    let mut all = Vec::new();
    for partition in &topic.partitions {
        if !audit.partitions.is_empty() && !audit.partitions.contains(&partition.index) {
            continue;
        }
        if context.interrupt.is_cancelled() {
            return Err(CommandFailure::reported(ExitReason::Interrupted));
        }
        let audited = replicas::audit(&topic, partition, &brokers, &retention, mode, &bar).await;
        all.push(audited);
    }
    bar.finish();
    show::print(&topic.name, &all, context)?;
    let has = |wanted: fn(&ReplicaAuditState) -> bool| {
        all.iter().any(|it: &PartitionAudit| wanted(&it.state))
    };
    if has(|state| {
        matches!(
            state,
            ReplicaAuditState::Differs(_) | ReplicaAuditState::Damaged
        )
    }) {
        return Err(CommandFailure::reported(ExitReason::Broken));
    }
    if has(|state| matches!(state, ReplicaAuditState::Incomplete)) {
        return Err(CommandFailure::reported(ExitReason::Unhealthy));
    }
    Ok(())
}

/// The topic's configs, empty if the user may not describe them: the audit works without.
async fn configs(admin: &Admin, topic: &str) -> Vec<ConfigEntry> {
    let resource = Resource::topic(topic);
    let configs = admin.describe_configs(&resource, false).await;
    configs.unwrap_or_default()
}

fn is_compacted(configs: &[ConfigEntry]) -> bool {
    let policy = configs
        .iter()
        .find(|config| config.name == "cleanup.policy");
    let policy = policy.and_then(|config| config.value.as_deref());
    policy.is_some_and(|policy| policy.contains("compact"))
}
