//! Decodes the keys and values that have a schema ID.

use std::borrow::Cow;
use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use client::consumer::ConsumerRecord;
use schemas::wire::SchemaId;
use schemas::{ParsedSchema, SchemaFormat, WorkBudget};
use serde_json::value::RawValue;
use tokio::time::Instant;

use super::raw_json::write_compact;
use super::side::RecordSide;
use super::worker::on_worker;

/// A decoder forgets all its schemas when they take more memory than this.
const CACHE_BYTES_MAX: usize = 32 << 20;
/// What a cache entry counts besides its schema or reason.
const ENTRY_COST_BYTES: usize = 1024;
/// A key or value within both limits takes about a millisecond, and is decoded without a worker thread.
const INLINE_BYTES_MAX: usize = 16 << 10;
const INLINE_STEPS_MAX: usize = 50_000;
/// Other binary data can look like a new schema ID in every record, so the lookups for a topic's keys or values end after
/// this many have failed.
const FAILED_LOOKUP_COUNT_MAX: usize = 100;
/// The same limit for bytes that may be a number from `LongSerializer`.
const FAILED_LONG_LOOKUP_COUNT_MAX: usize = 5;

/// A schema, or the reason why the records with its ID cannot be decoded.
pub type SchemaLookupResult = Result<Arc<ParsedSchema>, String>;

/// A schema registry, as one user may read it.
pub trait SchemaSource {
    /// A failure that ends decoding, whereas a failed [`SchemaLookupResult`] concerns only the records of one schema.
    type Error;

    /// Looks up a schema with its references. `subject` only selects the context of the ID.
    fn schema(
        &self,
        id: SchemaId,
        subject: &str,
    ) -> impl Future<Output = Result<SchemaLookupResult, Self::Error>> + Send;
}

/// Refuses a schema that has enabled `encodingRules`. Rules are not executed, so its records can be neither read nor written.
///
/// # Errors
/// `has_encoding_rules` is true.
pub fn refuse_encoding_rules(id: SchemaId, has_encoding_rules: bool) -> Result<(), String> {
    if has_encoding_rules {
        return Err(format!(
            "schema {id} has rules that encrypt or compress the payload"
        ));
    }
    Ok(())
}

/// A key or value that has a schema ID.
#[derive(Clone, Debug)]
pub struct DecodedField {
    /// The ID in its first bytes or in a header.
    pub schema_id: SchemaId,
    /// The schema's format; `None` if the schema is not available.
    pub format: Option<SchemaFormat>,
    /// The content as JSON on one line, or the reason why it cannot be decoded.
    pub json: Result<String, String>,
}

/// The key and the value of a record. Each is `None` if it has no schema ID.
#[derive(Clone, Debug, Default)]
pub struct DecodedRecord {
    /// The key.
    pub key: Option<DecodedField>,
    /// The value.
    pub value: Option<DecodedField>,
}

impl DecodedRecord {
    /// The record with JSON in place of what was decoded.
    #[must_use]
    pub fn apply<'r>(&self, record: &'r ConsumerRecord) -> Cow<'r, ConsumerRecord> {
        let json = |field: Option<&DecodedField>| {
            let json = field?.json.as_ref().ok()?;
            Some(Bytes::from(json.clone()))
        };
        let mut record = Cow::Borrowed(record);
        if let Some(key) = json(self.key.as_ref()) {
            record.to_mut().key = Some(key);
        }
        if let Some(value) = json(self.value.as_ref()) {
            record.to_mut().value = Some(value);
        }
        record
    }

    /// The first side that could not be decoded, and the reason.
    #[must_use]
    pub fn failure(&self) -> Option<(RecordSide, &str)> {
        let sides = [
            (RecordSide::Key, &self.key),
            (RecordSide::Value, &self.value),
        ];
        sides.into_iter().find_map(|(side, field)| {
            let reason = field.as_ref()?.json.as_ref().err()?;
            Some((side, reason.as_str()))
        })
    }
}

/// Decodes records for one user. It remembers the outcome of each schema lookup, also of a failed one.
#[derive(Debug)]
pub struct RecordDecoder<S> {
    source: S,
    cache: HashMap<(SchemaId, Arc<str>, RecordSide), SchemaLookupResult>,
    cache_bytes: usize,
    failed_lookup_counts: HashMap<(Arc<str>, RecordSide), usize>,
    cleared_at: Instant,
}

impl<S: SchemaSource> RecordDecoder<S> {
    /// A decoder that has not looked up any schema.
    pub fn new(source: S) -> Self {
        Self {
            source,
            cache: HashMap::new(),
            cache_bytes: 0,
            failed_lookup_counts: HashMap::new(),
            cleared_at: Instant::now(),
        }
    }

    /// Forgets all lookups if the oldest may have reached this age, so that changed permissions take effect.
    pub fn expire(&mut self, age_max: Duration) {
        if self.cleared_at.elapsed() >= age_max {
            self.clear();
        }
    }

    fn clear(&mut self) {
        self.cache.clear();
        self.cache_bytes = 0;
        self.failed_lookup_counts.clear();
        self.cleared_at = Instant::now();
    }

    /// Decodes the key and the value. Costly work runs on a worker thread.
    ///
    /// # Errors
    /// Only those of the source. A malformed record is not an error: its [`DecodedField`] has the reason.
    pub async fn decode(&mut self, record: &ConsumerRecord) -> Result<DecodedRecord, S::Error> {
        Ok(DecodedRecord {
            key: self.field(record, RecordSide::Key).await?,
            value: self.field(record, RecordSide::Value).await?,
        })
    }

    async fn field(
        &mut self,
        record: &ConsumerRecord,
        side: RecordSide,
    ) -> Result<Option<DecodedField>, S::Error> {
        let Some(schema_id) = side.plausible_schema_id(record) else {
            return Ok(None);
        };
        let (format, json) = match self.schema(schema_id, record, side).await? {
            Ok(schema) => (Some(schema.format()), convert(schema, record, side).await),
            Err(reason) => (None, Err(reason)),
        };
        if json.is_err() && side.may_be_long(record) {
            return Ok(None);
        }
        Ok(Some(DecodedField {
            schema_id,
            format,
            json,
        }))
    }

    async fn schema(
        &mut self,
        id: SchemaId,
        record: &ConsumerRecord,
        side: RecordSide,
    ) -> Result<SchemaLookupResult, S::Error> {
        let topic = &record.topic;
        let key = (id, Arc::clone(topic), side);
        if let Some(known) = self.cache.get(&key) {
            return Ok(known.clone());
        }
        let place = (Arc::clone(topic), side);
        let failed_count = self.failed_lookup_counts.get(&place).copied().unwrap_or(0);
        let failed_count_max = if side.may_be_long(record) {
            FAILED_LONG_LOOKUP_COUNT_MAX
        } else {
            FAILED_LOOKUP_COUNT_MAX
        };
        if failed_count >= failed_count_max {
            return Ok(Err(format!(
                "schema {id} was not looked up, because {failed_count} other lookups have failed"
            )));
        }
        let subject = format!("{topic}-{side}");
        let lookup = Box::pin(self.source.schema(id, &subject)).await?;
        if self.cache_bytes > CACHE_BYTES_MAX {
            self.clear();
        }
        if lookup.is_err() {
            *self.failed_lookup_counts.entry(place).or_default() += 1;
        }
        let size_bytes = match &lookup {
            Ok(schema) => schema.size_bytes(),
            Err(reason) => reason.len(),
        };
        self.cache_bytes += size_bytes + ENTRY_COST_BYTES;
        self.cache.insert(key, lookup.clone());
        Ok(lookup)
    }
}

/// Tries a small budget in place first, because a change of threads costs more than most records do.
async fn convert(
    schema: Arc<ParsedSchema>,
    record: &ConsumerRecord,
    side: RecordSide,
) -> Result<String, String> {
    let size_bytes = side.bytes(record).map_or(0, <[u8]>::len);
    let mut json = Err(schemas::Error::TooCostly);
    if size_bytes <= INLINE_BYTES_MAX {
        tokio::task::coop::consume_budget().await;
        json = to_json(&schema, record, side, WorkBudget::new(INLINE_STEPS_MAX));
    }
    if matches!(json, Err(schemas::Error::TooCostly)) {
        let (record, budget) = (record.clone(), WorkBudget::for_record(size_bytes));
        let converted = on_worker(move || to_json(&schema, &record, side, budget)).await;
        json = converted.map_err(|error| error.to_string())?;
    }
    json.map_err(|error| error.to_string())
}

fn to_json(
    schema: &ParsedSchema,
    record: &ConsumerRecord,
    side: RecordSide,
    mut budget: WorkBudget,
) -> schemas::Result<String> {
    let no_id = || schemas::Error::Invalid("it has no schema ID".to_owned());
    let (_, payload) = side.payload(record).ok_or_else(no_id)?;
    let json: Box<RawValue> = schema.decode_for_display(payload, &mut budget)?;
    if schema.format() != SchemaFormat::Json {
        return Ok(Box::<str>::from(json).into());
    }
    let mut compact = Vec::new();
    write_compact(&json, &mut compact);
    Ok(String::from_utf8_lossy(&compact).into_owned())
}
