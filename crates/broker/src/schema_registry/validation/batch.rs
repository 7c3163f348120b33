//! Checks the records of one batch against the schemas that it is given.

use std::collections::HashSet;
use std::sync::Arc;

use bytes::Bytes;
use config::topic::SubjectStrategy;
use protocol::records::{Batch, BatchError, Record, RecordIter};
use schemas::wire::{self, KEY_HEADER, SchemaId, SchemaPayload, VALUE_HEADER};
use schemas::{Error, ParsedSchema, WorkBudget};

use super::validator::CachedValidationSchema;
use crate::partition::TopicSettings;

const SCHEMA_HEADERS: &[&[u8]] = &[KEY_HEADER.as_bytes(), VALUE_HEADER.as_bytes()];

/// A producer's batch for a topic with validation.
#[derive(Clone, Debug)]
pub(crate) struct BatchToValidate {
    pub(crate) topic: Arc<str>,
    pub(crate) settings: Arc<TopicSettings>,
    pub(crate) records: Bytes,
}

/// Why a batch is not appended.
#[derive(Debug)]
pub(crate) enum SchemaValidationError {
    /// The index of the first invalid record, and the reason. Later records were not checked.
    Record(i32, String),
    /// The batch is corrupt.
    Corrupt,
    /// The schema registry does not respond.
    Unanswered,
    /// The time for the request was up before all records were checked.
    TimedOut,
    /// The batch was not validated, because the leadership or the settings changed meanwhile.
    NotLeader,
}

/// Why a record has not passed.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum RecordRejectionCause {
    /// It does not match, or exceeds a limit for one record. Neither depends on the rest of the batch.
    Invalid,
    /// As far as this broker knows, the record's schema is not registered under the subject.
    Unregistered,
    /// The batch is malformed, or the room for decompression was not enough.
    Unreadable,
    /// The budget of the batch ran out, or the check was cancelled. That says nothing about the record.
    Unfinished,
}

/// The first record that has not passed.
#[derive(Debug)]
pub(super) struct FirstRejectedRecord {
    pub(super) cause: RecordRejectionCause,
    index: i32,
    reason: String,
}

/// The keys or the values of a batch.
struct Side {
    name: &'static str,
    strategy: SubjectStrategy,
    /// The schema of the previous record, which is usually that of the next one too.
    last: Option<(SchemaId, Arc<CachedValidationSchema>)>,
}

impl BatchToValidate {
    pub(super) fn context(&self) -> &str {
        self.settings
            .config
            .validation_context
            .as_deref()
            .unwrap_or_default()
    }

    /// The ids that its records name, in their order and `count_max` at most.
    pub(super) fn ids(&self, bytes_max: usize, count_max: usize) -> Vec<SchemaId> {
        let (mut seen, sides) = (HashSet::new(), self.sides());
        let records = self.read(bytes_max).into_iter().flatten().flatten();
        let ids = records.flat_map(|record| {
            let of = |side: &Option<Side>| Some(side.as_ref()?.of(&record)??.0);
            sides.each_ref().map(of)
        });
        ids.flatten()
            .filter(|id| seen.insert(*id))
            .take(count_max)
            .collect()
    }

    /// Checks all records, decompressed into `bytes_max` at most. `is_cancelled` is called before each record.
    pub(super) fn check(
        &self,
        known: &dyn Fn(SchemaId) -> Option<Arc<CachedValidationSchema>>,
        bytes_max: usize,
        budget: &mut WorkBudget,
        is_cancelled: &dyn Fn() -> bool,
    ) -> Result<(), FirstRejectedRecord> {
        let unread = |error: BatchError| FirstRejectedRecord {
            cause: RecordRejectionCause::Unreadable,
            index: 0,
            reason: format!("The records cannot be read: {error}."),
        };
        let unfinished = |index| FirstRejectedRecord {
            cause: RecordRejectionCause::Unfinished,
            index,
            reason: String::new(),
        };
        let (mut sides, records) = (self.sides(), self.read(bytes_max).map_err(unread)?);
        let spent = budget.spend_bytes(records.remaining_bytes());
        spent.map_err(|_spent| unfinished(0))?;
        for (index, record) in (0..).zip(records) {
            if is_cancelled() || budget.spend(2).is_err() {
                return Err(unfinished(index));
            }
            let record = record.map_err(unread)?;
            for side in sides.iter_mut().flatten() {
                side.check(&self.topic, &record, known, budget)
                    .map_err(|(cause, reason)| FirstRejectedRecord {
                        cause,
                        index,
                        reason: format!("Its {} {reason}.", side.name),
                    })?;
            }
        }
        Ok(())
    }

    /// The error for a batch whose check has stopped at a record.
    pub(super) fn refuse(&self, stop: FirstRejectedRecord) -> SchemaValidationError {
        match Batch::parse(&self.records).and_then(|batch| batch.check_crc()) {
            Ok(()) => SchemaValidationError::Record(stop.index, stop.reason),
            Err(_) => SchemaValidationError::Corrupt,
        }
    }

    fn read(&self, bytes_max: usize) -> Result<RecordIter, BatchError> {
        let records = Batch::parse(&self.records)?.records(bytes_max)?;
        Ok(records.keeping_headers(SCHEMA_HEADERS))
    }

    fn sides(&self) -> [Option<Side>; 2] {
        let config = &self.settings.config;
        let side = |name, strategy: Option<_>| {
            Some(Side {
                name,
                strategy: strategy?,
                last: None,
            })
        };
        [
            side("key", config.key_validation),
            side("value", config.value_validation),
        ]
    }
}

impl Side {
    /// `None` for null, `Some(None)` for bytes that name no schema.
    fn of<'r>(&self, record: &'r Record) -> Option<Option<(SchemaId, SchemaPayload<'r>)>> {
        let (bytes, header) = match self.name {
            "key" => (&record.key, KEY_HEADER),
            _ => (&record.value, VALUE_HEADER),
        };
        let header = record.headers.iter().rfind(|it| &*it.key == header);
        Some(wire::split(
            bytes.as_deref()?,
            header.and_then(|it| it.value.as_deref()),
        ))
    }

    fn check(
        &mut self,
        topic: &str,
        record: &Record,
        known: &dyn Fn(SchemaId) -> Option<Arc<CachedValidationSchema>>,
        budget: &mut WorkBudget,
    ) -> Result<(), (RecordRejectionCause, String)> {
        let Some(named) = self.of(record) else {
            return Ok(());
        };
        let no_id = "names no schema: the topic accepts only records written by a schema registry \
             serializer";
        let (id, payload) =
            named.ok_or_else(|| (RecordRejectionCause::Invalid, no_id.to_owned()))?;
        // With the other strategies the subject depends on the message that the record names.
        let last = self
            .last
            .take()
            .filter(|(last, _)| *last == id && self.strategy == SubjectStrategy::Topic);
        let known = match last {
            Some((_, known)) => known,
            None => self
                .registered(topic, id, payload, known)
                .map_err(|reason| (RecordRejectionCause::Unregistered, reason))?,
        };
        let schema = known.schema.as_ref().filter(|_| !known.bundle.is_encoded);
        let checked = schema.map_or(Ok(()), |schema| check_payload(schema, payload, budget));
        self.last = Some((id, known));
        checked.map_err(|(cause, error)| (cause, format!("does not match schema {id}: {error}")))
    }

    fn registered(
        &self,
        topic: &str,
        id: SchemaId,
        payload: SchemaPayload<'_>,
        known: &dyn Fn(SchemaId) -> Option<Arc<CachedValidationSchema>>,
    ) -> Result<Arc<CachedValidationSchema>, String> {
        let schema = known(id)
            .ok_or_else(|| format!("names schema {id}, which the registry does not have"))?;
        let record_name = || {
            schema
                .schema
                .as_ref()
                .and_then(|it| it.record_name(payload))
                .unwrap_or_default()
        };
        // A schema that cannot be parsed has no record's name, so any name has to do.
        let has_any_name = |prefix: &str| {
            let mut subjects = schema.bundle.subjects.iter();
            schema.schema.is_none() && subjects.any(|it| it.starts_with(prefix))
        };
        let subject = match self.strategy {
            SubjectStrategy::Topic => format!("{topic}-{}", self.name),
            SubjectStrategy::Record if has_any_name("") => return Ok(schema),
            SubjectStrategy::TopicRecord if has_any_name(&format!("{topic}-")) => {
                return Ok(schema);
            }
            SubjectStrategy::Record => record_name(),
            SubjectStrategy::TopicRecord => format!("{topic}-{}", record_name()),
        };
        match schema.bundle.subjects.contains(&subject) {
            true => Ok(schema),
            false => Err(format!(
                "names schema {id}, which is not a version of the subject {subject:.300}"
            )),
        }
    }
}

/// Checks one key or value within its own limit on work, and charges the work to the budget of its batch.
fn check_payload(
    schema: &ParsedSchema,
    payload: SchemaPayload<'_>,
    batch_budget: &mut WorkBudget,
) -> Result<(), (RecordRejectionCause, Error)> {
    let own_steps = WorkBudget::for_record(payload.size_bytes()).left();
    let granted_steps = own_steps.min(batch_budget.left());
    let mut budget = WorkBudget::new(granted_steps);
    let checked = schema.check(payload, &mut budget);
    let charged = batch_budget.spend(granted_steps - budget.left());
    match checked {
        Err(Error::TooCostly) if granted_steps < own_steps => {
            Err((RecordRejectionCause::Unfinished, Error::TooCostly))
        }
        Err(error) => Err((RecordRejectionCause::Invalid, error)),
        Ok(()) => charged.map_err(|error| (RecordRejectionCause::Unfinished, error)),
    }
}
