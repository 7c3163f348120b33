//! The parameters of a search.

use std::time::Duration;

use client::IsolationLevel;
use inspect::numbers::natural;
use inspect::offsets::LogPoint;
use utoipa::IntoParams;

use crate::records::{
    PageToken, RecordSearchFilter, SearchDirection, SearchStart, SearchTerms, UserSchemaSource,
};
use crate::{ApiError, Result};

const LIMIT_DEFAULT: usize = 50;
const LIMIT_MAX: usize = 1000;
const SCAN_DEFAULT: u64 = 1_000_000;
const SCAN_MAX: u64 = 100_000_000;
/// A search gives its permit back after this time, and tells where to go on.
const TIME_MAX: Duration = Duration::from_mins(1);

/// What is looked for.
#[derive(Debug, Default, IntoParams)]
#[into_params(parameter_in = Query)]
pub(super) struct SearchParams {
    /// `newest` (the default) searches backward. `earliest`, `offset:N` and `@MILLISECONDS` search forward. `live`
    /// follows new records. A page token from an `end` event keeps its direction, and must be sent with the same other
    /// parameters.
    from: Option<String>,
    /// Filters by a comma-separated list of partitions.
    partition: Option<String>,
    /// The maximum number of records: 50 by default, at most 1000.
    limit: Option<usize>,
    /// Text to find in the key, the value, or a header's name or value, ignoring case. Keys and values with a schema are
    /// searched as decoded JSON.
    text: Option<String>,
    /// Text to find in the key, ignoring case.
    key: Option<String>,
    /// A header name, or `name=text` to find text in that header's value. Can be repeated up to ten times.
    #[param(required = false)]
    header: Vec<String>,
    /// A comparison of a field of the key or value, such as `value.total > 100`. The operators are `=`, `!=`, `<`, `<=`,
    /// `>`, `>=` and `~` (contains). Can be repeated up to ten times.
    #[param(required = false)]
    condition: Vec<String>,
    /// The latest timestamp.
    until: Option<i64>,
    /// The isolation level: `committed` (the default) omits open and aborted transactions, and `uncommitted` includes
    /// them.
    isolation: Option<String>,
    /// The approximate maximum number of records to scan: 1,000,000 by default, at most 100,000,000. A search also
    /// stops after one minute.
    scan: Option<u64>,
}

impl SearchParams {
    /// Reads the pairs of a query, in which `header` and `condition` may repeat.
    pub(super) fn parse(pairs: Vec<(String, String)>) -> Result<Self> {
        let mut query = Self::default();
        for (name, value) in pairs {
            let wrong = || ApiError::bad_input(format!("{name} must be a non-negative integer"));
            match name.as_str() {
                "from" => query.from = Some(value),
                "partition" => query.partition = Some(value),
                "limit" => query.limit = Some(natural(&value).ok_or_else(wrong)?),
                "text" => query.text = Some(value),
                "key" => query.key = Some(value),
                "header" => query.header.push(value),
                "condition" => query.condition.push(value),
                "until" => query.until = Some(natural(&value).ok_or_else(wrong)?),
                "isolation" => query.isolation = Some(value),
                "scan" => query.scan = Some(natural(&value).ok_or_else(wrong)?),
                _ => return Err(ApiError::bad_input(format!("unknown parameter {name}"))),
            }
        }
        Ok(query)
    }

    /// `None` for a live view.
    pub(super) fn start(&self) -> Result<Option<SearchStart>> {
        let forward = |point| SearchStart::At(point, SearchDirection::Forward);
        let start = match self.from.as_deref().unwrap_or("newest") {
            "live" => return Ok(None),
            "newest" => Some(SearchStart::At(LogPoint::End, SearchDirection::Backward)),
            "earliest" => Some(forward(LogPoint::Start)),
            text => match (text.strip_prefix("offset:"), text.strip_prefix('@')) {
                (Some(offset), _) => natural(offset).map(LogPoint::At).map(forward),
                (_, Some(ms)) => natural(ms).map(LogPoint::Time).map(forward),
                _ => PageToken::parse(text).map(SearchStart::Token),
            },
        };
        let wrong = "from must be newest, earliest, live, offset:N, @MILLISECONDS or a page token";
        start.map(Some).ok_or_else(|| ApiError::bad_input(wrong))
    }

    /// `None` for all.
    pub(super) fn partitions(&self) -> Result<Option<Vec<i32>>> {
        let Some(text) = &self.partition else {
            return Ok(None);
        };
        let all: Option<_> = text.split(',').map(|it| natural(it.trim())).collect();
        let wrong = || ApiError::bad_input("partition must be a comma-separated list of numbers");
        all.map(Some).ok_or_else(wrong)
    }

    pub(super) fn terms(&self, schemas: UserSchemaSource) -> Result<SearchTerms> {
        let (limit, scan) = (
            self.limit.unwrap_or(LIMIT_DEFAULT),
            self.scan.unwrap_or(SCAN_DEFAULT),
        );
        if !(1..=LIMIT_MAX).contains(&limit) || !(1..=SCAN_MAX).contains(&scan) {
            let message = format!(
                "limit must be between 1 and {LIMIT_MAX}, and scan between 1 and {SCAN_MAX}"
            );
            return Err(ApiError::bad_input(message));
        }
        let isolation_level = match self.isolation.as_deref() {
            None | Some("committed") => IsolationLevel::ReadCommitted,
            Some("uncommitted") => IsolationLevel::ReadUncommitted,
            Some(_) => {
                return Err(ApiError::bad_input(
                    "isolation must be committed or uncommitted",
                ));
            }
        };
        let (text, key) = (self.text.as_deref(), self.key.as_deref());
        let (text, key) = (text.unwrap_or_default(), key.unwrap_or_default());
        let filter = RecordSearchFilter::new(text, key, &self.header, self.until)?;
        Ok(SearchTerms {
            filter: filter.with_conditions(&self.condition)?,
            schemas,
            isolation_level,
            limit,
            scanned_max: scan,
            time_max: TIME_MAX,
        })
    }
}
