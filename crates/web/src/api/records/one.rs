//! One record, whole.

use axum::Extension;
use axum::extract::{Path, Query};
use axum::http::StatusCode;
use axum::http::header::{CONTENT_DISPOSITION, CONTENT_TYPE};
use axum::response::{IntoResponse as _, Response};
use client::consumer::ConsumerRecord;
use inspect::survey::Survey;
use serde::Deserialize;
use utoipa::{IntoParams, ToSchema};

use super::seats::{Seats, seated};
use crate::records::{Length, ShownRecord, read_one};
use crate::{ApiError, Result, Viewer};

/// Where a record is.
#[derive(Debug, Deserialize, IntoParams)]
#[into_params(parameter_in = Path)]
pub(super) struct Place {
    topic: String,
    partition: i32,
    offset: i64,
}

/// What to download.
#[derive(Debug, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(super) struct Download {
    /// The part of the record to download. The default is the value.
    #[param(inline)]
    part: Option<Part>,
}

#[derive(Clone, Copy, Debug, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
enum Part {
    Key,
    Value,
}

/// Returns one complete record. Text is truncated only above 16 MB, and binary data above 1 MB.
#[utoipa::path(
    get, path = "/topics/{topic}/records/{partition}/{offset}", params(Place),
    responses((status = OK, body = ShownRecord))
)]
pub(super) async fn record(
    viewer: Viewer,
    Extension(seats): Extension<Seats>,
    Path(place): Path<Place>,
) -> Result<Response> {
    let seat = seats.brief().await?;
    let shown = ShownRecord::new(&read(&viewer, &place).await?, Length::WHOLE);
    tokio::task::yield_now().await;
    let json = serde_json::to_vec(&shown)
        .map_err(|error| ApiError::new(StatusCode::INTERNAL_SERVER_ERROR, error.to_string()))?;
    Ok((
        [(CONTENT_TYPE, "application/json")],
        seated(json.into(), seat),
    )
        .into_response())
}

/// Downloads the bytes of a record's value or key.
#[utoipa::path(
    get, path = "/topics/{topic}/records/{partition}/{offset}/raw", params(Place, Download),
    responses((status = OK, content_type = "application/octet-stream", description = "The raw bytes."))
)]
pub(super) async fn download_record(
    viewer: Viewer,
    Extension(seats): Extension<Seats>,
    Path(place): Path<Place>,
    Query(download): Query<Download>,
) -> Result<Response> {
    let seat = seats.brief().await?;
    let record = read(&viewer, &place).await?;
    let (part, bytes) = match download.part {
        Some(Part::Key) => ("key", record.key),
        Some(Part::Value) | None => ("value", record.value),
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
    Ok((headers, seated(bytes, seat)).into_response())
}

async fn read(viewer: &Viewer, place: &Place) -> Result<ConsumerRecord> {
    let (survey, topic) = Survey::of_topic(viewer.admin(), &place.topic).await?;
    read_one(&survey, &topic, place.partition, place.offset).await
}
