//! One record, whole.

use axum::Extension;
use axum::extract::{Path, Query};
use axum::http::StatusCode;
use axum::http::header::{CONTENT_DISPOSITION, CONTENT_TYPE};
use axum::response::{IntoResponse as _, Response};
use client::consumer::ConsumerRecord;
use inspect::schema_records::RecordDecoder;
use inspect::survey::ClusterSurvey;
use serde::Deserialize;
use utoipa::{IntoParams, ToSchema};

use super::permits::{RecordReadPermits, with_permit};
use crate::records::{DisplayLimits, ParsedSchemaCache, RecordView, UserSchemaSource, read_one};
use crate::{ApiError, RequestUser, Result};

/// Where a record is.
#[derive(Debug, Deserialize, IntoParams)]
#[into_params(parameter_in = Path)]
pub(super) struct RecordPathParams {
    topic: String,
    partition: i32,
    offset: i64,
}

/// What to download.
#[derive(Debug, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(super) struct DownloadParams {
    /// The part of the record to download. The default is the value.
    #[param(inline)]
    part: Option<RecordPartParam>,
}

#[derive(Clone, Copy, Debug, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
#[schema(as = Part)]
enum RecordPartParam {
    Key,
    Value,
}

/// Returns one complete record. Text is truncated only above 16 MB, and binary data above 1 MB.
#[utoipa::path(
    get, path = "/topics/{topic}/records/{partition}/{offset}", params(RecordPathParams),
    responses((status = OK, body = RecordView))
)]
pub(super) async fn record(
    user: RequestUser,
    Extension(permits): Extension<RecordReadPermits>,
    Extension(cache): Extension<ParsedSchemaCache>,
    Path(params): Path<RecordPathParams>,
) -> Result<Response> {
    let permit = permits.brief().await?;
    let record = read(&user, &params).await?;
    let mut decoder = RecordDecoder::new(UserSchemaSource::new(&user, cache));
    let Ok(decoded) = decoder.decode(&record).await;
    let shown = RecordView::new(&record, &decoded, DisplayLimits::WHOLE);
    tokio::task::yield_now().await;
    let json = serde_json::to_vec(&shown)
        .map_err(|error| ApiError::new(StatusCode::INTERNAL_SERVER_ERROR, error.to_string()))?;
    Ok((
        [(CONTENT_TYPE, "application/json")],
        with_permit(json.into(), permit),
    )
        .into_response())
}

/// Downloads the bytes of a record's value or key.
#[utoipa::path(
    get, path = "/topics/{topic}/records/{partition}/{offset}/raw", params(RecordPathParams, DownloadParams),
    responses((status = OK, content_type = "application/octet-stream", description = "The raw bytes."))
)]
pub(super) async fn download_record(
    user: RequestUser,
    Extension(permits): Extension<RecordReadPermits>,
    Path(params): Path<RecordPathParams>,
    Query(download): Query<DownloadParams>,
) -> Result<Response> {
    let permit = permits.brief().await?;
    let record = read(&user, &params).await?;
    let (part, bytes) = match download.part {
        Some(RecordPartParam::Key) => ("key", record.key),
        Some(RecordPartParam::Value) | None => ("value", record.value),
    };
    let bytes = bytes.ok_or_else(|| ApiError::not_found(format!("the record's {part} is null")))?;
    // The name of a topic that exists has only letters, digits, dots, dashes and underscores.
    let name = format!(
        "{}-{}-{}.{part}",
        record.topic, record.partition, record.offset
    );
    let headers = [
        (CONTENT_TYPE, "application/octet-stream".to_owned()),
        (
            CONTENT_DISPOSITION,
            format!("attachment; filename=\"{name}\""),
        ),
    ];
    Ok((headers, with_permit(bytes, permit)).into_response())
}

async fn read(user: &RequestUser, params: &RecordPathParams) -> Result<ConsumerRecord> {
    let (survey, topic) = ClusterSurvey::of_topic(user.admin(), &params.topic).await?;
    read_one(&survey, &topic, params.partition, params.offset).await
}
