//! `kcli audit --remote`: a dry run of a restore. Each partition's leader verifies its objects in the bucket, step by step.

use std::time::Duration;

use client::Admin;
use client::admin::AskError;
use serde_json::json;
use tiering::queries::{RemoteAuditQuery, RemoteAuditStep};
use types::{ErrorCode, Offset, TopicPartition};

use super::metadata_backup::{self, BackupAuditResult};
use crate::cmd::remote::brokers;
use crate::context::CommandContext;
use crate::exit::ExitReason;
use crate::failure::{CommandFailure, Result};
use crate::output::{ColorTone, CommandReport, RowFields, fact, note};
use crate::progress::ProgressLine;
use crate::topics;

/// The audit of a partition ends after this many findings.
const FINDINGS_MAX: usize = 20;
/// How often a step is tried while it makes no progress, for example during an election.
const ATTEMPTS_MAX: u32 = 10;
const RETRY_BACKOFF: Duration = Duration::from_millis(300);

/// The sum of the steps for one partition.
#[derive(Debug)]
struct RemotePartitionAudit {
    name: TopicPartition,
    /// The offsets that the bucket had at the first step. Later uploads are not awaited.
    offsets: Option<(Offset, Offset)>,
    batch_count: u64,
    compared_count: u64,
    bytes: u64,
    findings: Vec<String>,
    /// Why the audit did not reach the end.
    error: Option<String>,
}

/// Audits one topic or all. Exits with 11 after a finding, and with 10 if a partition or everything is unverified.
pub(super) async fn run(topic: Option<&str>, wanted: &[i32], context: &CommandContext) -> Result {
    let admin = context.admin().await?;
    let (remote, _) = brokers::with_bucket(&admin).await?;
    let mut topics = match topic {
        Some(name) => vec![topics::find(admin.client(), name).await?],
        None => admin
            .client()
            .all_topics()
            .await?
            .topics
            .values()
            .cloned()
            .collect(),
    };
    topics.sort_by(|a, b| a.name.cmp(&b.name));
    let (progress, mut audits) = (ProgressLine::new(context), Vec::new());
    for topic in &topics {
        for index in topics::partitions(topic, (!wanted.is_empty()).then_some(wanted))? {
            let mut audit = RemotePartitionAudit::new(TopicPartition::new(&*topic.name, index));
            if let Err(failure) = audit.run(&admin, &progress, context).await {
                let is_fatal = failure.exit == ExitReason::Interrupted
                    || (failure.exit == ExitReason::Denied && topics.len() == 1);
                if is_fatal {
                    return Err(failure);
                }
                audit.error = Some(failure.message);
            }
            audits.push(audit);
        }
    }
    drop(progress);
    audits.retain(|audit| topic.is_some() || !audit.is_empty() || !audit.findings.is_empty());
    let backup = metadata_backup::run(&admin, &remote, context).await;
    report(&audits, &backup, context)
}

impl RemotePartitionAudit {
    const fn new(name: TopicPartition) -> Self {
        Self {
            name,
            offsets: None,
            batch_count: 0,
            compared_count: 0,
            bytes: 0,
            findings: Vec::new(),
            error: None,
        }
    }

    async fn run(
        &mut self,
        admin: &Admin,
        progress: &ProgressLine,
        context: &CommandContext,
    ) -> Result {
        let mut query = RemoteAuditQuery {
            topic: self.name.topic.to_string(),
            partition: self.name.partition,
            offset: 0,
        };
        while self.findings.len() < FINDINGS_MAX {
            if context.interrupt.is_cancelled() {
                return Err(CommandFailure::reported(ExitReason::Interrupted));
            }
            let step = next_step(admin, &query).await?;
            let (_, end) = *self
                .offsets
                .get_or_insert((step.start_offset, step.end_offset));
            self.batch_count += step.batch_count;
            self.compared_count += step.compared_count;
            self.bytes += step.bytes;
            self.findings.extend(step.finding);
            query.offset = step.next_offset;
            if !self.is_empty() {
                progress.show(&format!(
                    "{}: offset {} of {end}",
                    self.name,
                    query.offset.min(end)
                ));
            }
            if query.offset >= end.min(step.end_offset) {
                return Ok(());
            }
        }
        let message = format!(
            "stopped at offset {} after {FINDINGS_MAX} findings",
            query.offset
        );
        Err(CommandFailure::failed(message))
    }

    fn is_empty(&self) -> bool {
        self.offsets.is_some_and(|(start, end)| start >= end)
    }
}

/// Requests a step from the current leader, until one makes progress.
async fn next_step(admin: &Admin, query: &RemoteAuditQuery) -> Result<RemoteAuditStep> {
    let mut topic = admin.client().topic(&query.topic).await?;
    let mut failure = CommandFailure::failed("the partition kept changing");
    for _ in 0..ATTEMPTS_MAX {
        let partition = topic
            .partition(query.partition)
            .filter(|partition| partition.has_leader());
        let Some(partition) = partition else {
            return Err(CommandFailure::failed("the partition has no leader"));
        };
        match admin
            .ask::<RemoteAuditStep>(partition.leader, RemoteAuditQuery::SUBJECT, query)
            .await
        {
            Ok(step) if step.next_offset > query.offset || step.next_offset >= step.end_offset => {
                return Ok(step);
            }
            Ok(_) => {}
            // The broker has already retried its requests to the bucket.
            Err(AskError::Failed(error))
                if error.is_retriable() && error.code() != Some(ErrorCode::KafkaStorageError) =>
            {
                failure = error.into();
            }
            Err(error) => return Err(error.into()),
        }
        tokio::time::sleep(RETRY_BACKOFF).await;
        topic = admin.client().fresh_topic(&query.topic).await?;
    }
    Err(failure)
}

fn report(
    audits: &[RemotePartitionAudit],
    backup: &BackupAuditResult,
    context: &CommandContext,
) -> Result {
    let rows = rows();
    let json = json!({ "partitions": rows.objects(audits), "metadata": backup });
    context
        .output
        .print(&CommandReport::new(&json, rows.table(audits)))?;
    for audit in audits {
        for problem in audit.findings.iter().chain(&audit.error) {
            note(&format!("error: {}: {problem}", audit.name));
        }
    }
    for problem in backup.audit.findings.iter().chain(&backup.error) {
        note(&format!("error: metadata: {problem}"));
    }
    if !backup.audit.findings.is_empty() || audits.iter().any(|audit| !audit.findings.is_empty()) {
        return Err(CommandFailure::reported(ExitReason::Broken));
    }
    if audits.iter().all(RemotePartitionAudit::is_empty) {
        note("error: nothing was verified, because the bucket has no records of these partitions");
    } else if backup.error.is_none() && audits.iter().all(|audit| audit.error.is_none()) {
        return Ok(());
    }
    Err(CommandFailure::reported(ExitReason::Unhealthy))
}

fn rows<'a>() -> RowFields<'a, RemotePartitionAudit> {
    RowFields::new(|audit: &RemotePartitionAudit| audit.name.to_string())
        .text("TOPIC", "topic", |audit| fact(&*audit.name.topic))
        .number("PARTITION", "partition", |audit| fact(audit.name.partition))
        .number("FROM", "from", |audit| {
            fact(audit.offsets.map(|(start, _)| start))
        })
        .number("END", "end", |audit| {
            fact(audit.offsets.map(|(_, end)| end))
        })
        .number("BATCHES", "batches", |audit| fact(audit.batch_count))
        .number("COMPARED", "comparedBatches", |audit| {
            fact(audit.compared_count)
        })
        .number("BYTES", "bytes", |audit| fact(audit.bytes))
        .text("RESULT", "result", |audit| {
            if !audit.findings.is_empty() {
                fact("damaged").toned(ColorTone::Bad)
            } else if audit.error.is_some() {
                fact("incomplete").toned(ColorTone::Warn)
            } else if audit.is_empty() {
                fact("empty")
            } else {
                fact("intact").toned(ColorTone::Good)
            }
        })
        .json_only("findings", |audit| fact(&audit.findings))
        .json_only("error", |audit| fact(&audit.error))
}
