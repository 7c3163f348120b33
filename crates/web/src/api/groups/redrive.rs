//! Produces the dead letters of a share group to their source partitions again.

use std::time::Duration;

use axum::Json;
use axum::extract::Request;
use axum::http::StatusCode;
use client::admin::GroupType;
use client::{ConsumerConfig, ProducerConfig};
use inspect::groups::redrive::{
    DEAD_LETTER_TOPIC, Redrive, RedriveCaller, RedriveError, RedriveLimits, RedriveOptions,
    RedriveReport, dead_letter_topic,
};
use inspect::survey::ClusterSurvey;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use tokio::sync::Semaphore;
use tokio::time::timeout;
use utoipa::ToSchema;

use super::find;
use crate::api::group_name::{GroupName, GroupNameParams};
use crate::changes::{CHANGE_WITHIN, connect};
use crate::json_body::{BODY_BYTES_MAX, read_json};
use crate::{ApiError, ErrorDetail, RequestUser, Result};

const RECORDS_MAX: usize = 10_000;
/// A request reads dead letters for so long, and then completes its last batch.
const READ_WITHIN: Duration = Duration::from_secs(10);
/// Also covers the wait for a transaction coordinator and for the last batch.
const REDRIVE_WITHIN: Duration = Duration::from_secs(45);
const NOTES_MAX: usize = 100;

/// One at a time, because a user who may not use the transactional ID cannot fence the run of a closed tab.
static REDRIVE_PERMITS: Semaphore = Semaphore::const_new(1);
static PREVIEW_PERMITS: Semaphore = Semaphore::const_new(2);

/// A request to redrive dead letters.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub(super) struct RedriveRequest {
    /// The most records to produce, from 1 to 10,000. The default is 10,000.
    limit: Option<usize>,
    /// Counts the dead letters without producing them.
    #[serde(default)]
    dry_run: bool,
}

/// What became of the dead letters or, in a dry run, would become of them.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub(super) struct RedriveResponse {
    dead_letter_topic: String,
    is_applied: bool,
    /// False if the request has stopped before the end of the dead-letter topic. Repeat it to continue.
    is_complete: bool,
    /// The group's dead letters, by source partition.
    partitions: Vec<RedrivenPartition>,
    /// The number of dead letters that were skipped because they belong to other groups.
    of_other_groups: usize,
    /// Up to 20 of those groups.
    other_groups: Vec<String>,
    /// The number of records that were skipped because they lack the headers of a share group's dead letter.
    without_headers: usize,
    /// Up to 100 warnings and reasons, as `kcli group redrive` prints them.
    notes: Vec<String>,
    /// The error that has stopped the request after it had handled some dead letters.
    #[schema(required)]
    error: Option<ErrorDetail>,
}

/// The numbers of dead letters of one source partition.
#[derive(Debug, Serialize, ToSchema)]
struct RedrivenPartition {
    topic: String,
    partition: i32,
    /// Produced to the partition.
    records: usize,
    /// Not produced, because their record was redriven before.
    duplicates: usize,
    /// Not produced, because their transaction was aborted.
    aborted: usize,
    /// Not produced, because the record or its partition no longer exists.
    missing: usize,
    /// Not produced, and left for the next redrive.
    kept: usize,
}

/// The warnings of one request.
#[derive(Debug, Default)]
struct RedriveWarnings(Mutex<Vec<String>>);

impl RedriveCaller for RedriveWarnings {
    fn warn(&self, warning: String) {
        self.0.lock().push(format!("warning: {warning}"));
    }
}

/// Produces the dead letters of a share group to their source partitions, as `kcli group redrive` does.
///
/// One request reads for at most 10 seconds. The progress is stored in the group `GROUP.redrive`, so a request that is
/// repeated or abandoned neither loses nor repeats a record.
#[utoipa::path(
    post, path = "/groups/{group}/redrive", params(("group" = String, Path), GroupNameParams), request_body = RedriveRequest,
    responses((status = OK, body = RedriveResponse))
)]
pub(super) async fn redrive_dead_letters(
    user: RequestUser,
    GroupName(name): GroupName,
    request: Request,
) -> Result<Json<RedriveResponse>> {
    // Finding the group first rejects a user who may not describe it before the body is parsed.
    let group = find::listed(
        &user,
        &ClusterSurvey::of_cluster(user.admin()).await?,
        &name,
    )
    .await?;
    let (RedriveRequest { limit, dry_run }, _) = read_json(&user, request, BODY_BYTES_MAX).await?;
    if group.group_type != GroupType::Share {
        return Err(ApiError::conflict(format!(
            "group {name} is not a share group"
        )));
    }
    let records_max = limit.unwrap_or(RECORDS_MAX);
    if !(1..=RECORDS_MAX).contains(&records_max) {
        return Err(ApiError::bad_input(format!(
            "limit must be from 1 to {RECORDS_MAX}"
        )));
    }
    let permits = if dry_run {
        &PREVIEW_PERMITS
    } else {
        &REDRIVE_PERMITS
    };
    let Ok(permit) = timeout(CHANGE_WITHIN, permits.acquire()).await else {
        let error = ApiError::new(
            StatusCode::SERVICE_UNAVAILABLE,
            "this node is busy with other redrives",
        );
        return Err(error.hint("try again, or use `kcli group redrive`"));
    };
    let work = Box::pin(async move {
        let _permit = permit;
        let result = timeout(
            REDRIVE_WITHIN,
            Box::pin(redrive(&user, &name, records_max, dry_run)),
        )
        .await;
        result.unwrap_or_else(|_elapsed| {
            let error = ApiError::new(StatusCode::GATEWAY_TIMEOUT, "the redrive has timed out");
            Err(error.hint("the next redrive continues where this one has stopped"))
        })
    });
    // In a task of its own, a redrive completes its transaction and its last batch even if the client disconnects.
    let response = if dry_run {
        work.await
    } else {
        tokio::spawn(work).await?
    };
    response.map(Json)
}

async fn redrive(
    user: &RequestUser,
    group: &str,
    records_max: usize,
    is_dry_run: bool,
) -> Result<RedriveResponse> {
    let admin = connect(user).await?;
    let topic = dead_letter_topic(&admin, group).await?.ok_or_else(|| {
        ApiError::conflict(format!("group {group} has no dead-letter topic"))
            .hint(format!("its config {DEAD_LETTER_TOPIC} is not set"))
    })?;
    let warnings = RedriveWarnings::default();
    let redrive = Redrive::open(&admin, &warnings, group, &topic, options(records_max));
    let redrive = Box::pin(redrive).await?;
    let report = if is_dry_run {
        redrive.preview().await
    } else {
        Box::pin(redrive.run()).await?
    };
    let notes = std::mem::take(&mut *warnings.0.lock());
    response(topic.clone(), report, notes, is_dry_run)
}

fn options(records_max: usize) -> RedriveOptions {
    RedriveOptions {
        consumer: ConsumerConfig {
            decompressed_bytes_max: 32 << 20,
            ..ConsumerConfig::default()
        },
        producer: ProducerConfig {
            delivery_timeout: CHANGE_WITHIN,
            ..ProducerConfig::default()
        },
        limits: RedriveLimits {
            records_max,
            duration_max: READ_WITHIN,
            sources_max: 1000,
            cached_sources_max: 4,
            entries_max: 200_000,
        },
        ..RedriveOptions::default()
    }
}

fn response(
    dead_letter_topic: String,
    report: RedriveReport,
    mut notes: Vec<String>,
    is_dry_run: bool,
) -> Result<RedriveResponse> {
    let is_complete = report.error.is_none();
    let error = match report.error {
        None | Some(RedriveError::LimitReached) => None,
        Some(error) if report.sources.is_empty() => return Err(error.into()),
        Some(error) => Some(ApiError::from(error).detail),
    };
    let sources = report.sources.iter();
    notes.extend(
        sources
            .flat_map(|(source, counts)| counts.explanations(source))
            .take(NOTES_MAX),
    );
    notes.truncate(NOTES_MAX);
    let partitions = report
        .sources
        .iter()
        .map(|(source, counts)| RedrivenPartition {
            topic: source.topic.to_string(),
            partition: source.partition,
            records: counts.redriven,
            duplicates: counts.duplicates,
            aborted: counts.aborted.len(),
            missing: counts.missing.len(),
            kept: counts.kept.len(),
        });
    Ok(RedriveResponse {
        dead_letter_topic,
        is_applied: !is_dry_run,
        is_complete,
        partitions: partitions.collect(),
        of_other_groups: report.foreign.of_other_groups,
        other_groups: report.foreign.groups.into_iter().collect(),
        without_headers: report.foreign.without_headers,
        notes,
        error,
    })
}

impl From<RedriveError> for ApiError {
    fn from(error: RedriveError) -> Self {
        let hint = error.hint();
        let mut converted: Self = match error {
            RedriveError::Request(error) => error.into(),
            RedriveError::PendingBatch(cause) => (*cause).into(),
            other => Self::conflict(other.to_string()),
        };
        converted.detail.hints.extend(hint.map(str::to_owned));
        converted
    }
}
