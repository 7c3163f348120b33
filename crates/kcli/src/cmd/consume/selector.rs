//! Decodes records with their schemas, and selects those that `--grep` and `--where` accept.

use client::consumer::{ConsumerRecord, RecordOutcome, RecordOutcomeLookup};
use client::{Client, IsolationLevel};
use inspect::schema_records::{DecodedRecord, FieldCondition, RecordDecoder, RecordSide};
use tokio_util::sync::CancellationToken;

use super::args::{ConsumeArgs, RecordPrintStyle};
use super::grep::GrepCondition;
use super::termination::unless_interrupted;
use crate::cmd::registry::SchemaReader;
use crate::context::CommandContext;
use crate::exit::ExitReason;
use crate::failure::{CommandFailure, Result};
use crate::output::note;

/// Further records that cannot be decoded are only counted.
const WARNING_COUNT_MAX: u64 = 10;

/// What is printed with a selected record.
#[derive(Debug, Default)]
pub(super) struct RecordAnnotations {
    pub(super) decoded: DecodedRecord,
    /// Looked up only for JSON.
    pub(super) outcome: RecordOutcome,
}

/// The decoder and the filters of one `kcli consume`.
#[derive(Debug, Default)]
pub(super) struct RecordSelector {
    decoder: Option<RecordDecoder<SchemaReader>>,
    outcomes: Option<RecordOutcomeLookup>,
    grep: Vec<GrepCondition>,
    conditions: Vec<FieldCondition>,
    undecoded_count: u64,
    /// The sides that are printed or compared without being decoded. Emptied after the hint at `--decode schemas`.
    raw_sides: Vec<RecordSide>,
    /// Ends the wait for the schema registry.
    interrupt: CancellationToken,
    /// Whether a group commits the offsets of the records that are not selected, too.
    pub(super) is_committing: bool,
}

impl RecordSelector {
    /// Connects to the schema registry if records are to be decoded.
    pub(super) async fn new(
        consume: &ConsumeArgs,
        style: &RecordPrintStyle,
        context: &CommandContext,
    ) -> Result<Self> {
        let mut decoder = None;
        if consume.decodes_schemas() {
            let reader = Box::pin(SchemaReader::connect(&consume.registry, context)).await?;
            decoder = Some(RecordDecoder::new(reader));
        }
        let wants_hint = decoder.is_none() && !consume.decodes_offsets() && !context.is_quiet;
        let is_raw = |side: &RecordSide| match style {
            _ if *side == RecordSide::Value && !consume.conditions.is_empty() => true,
            RecordPrintStyle::Layout(layout) => layout.prints_raw(*side),
            RecordPrintStyle::Template(template) => template.prints_raw(*side),
            RecordPrintStyle::JsonLines | RecordPrintStyle::Json | RecordPrintStyle::Csv => true,
        };
        let sides = [RecordSide::Value, RecordSide::Key].into_iter();
        Ok(Self {
            raw_sides: sides.filter(|side| wants_hint && is_raw(side)).collect(),
            interrupt: context.interrupt.clone(),
            decoder,
            outcomes: None,
            grep: consume.grep.clone(),
            conditions: consume.conditions.clone(),
            undecoded_count: 0,
            is_committing: false,
        })
    }

    /// Looks up the outcomes of transactions if the output can be imported and can contain aborted records.
    pub(super) fn look_up_outcomes(
        &mut self,
        client: &Client,
        style: &RecordPrintStyle,
        isolation_level: IsolationLevel,
    ) {
        let is_needed = matches!(style, RecordPrintStyle::JsonLines | RecordPrintStyle::Json)
            && isolation_level == IsolationLevel::ReadUncommitted;
        self.outcomes = is_needed.then(|| RecordOutcomeLookup::new(client.clone()));
    }

    #[cfg(test)]
    pub(super) fn with_condition(text: &str) -> Self {
        Self {
            conditions: vec![text.parse().expect("a condition")],
            ..Self::default()
        }
    }

    #[cfg(test)]
    pub(super) fn decoding(mut self, reader: SchemaReader) -> Self {
        self.decoder = Some(RecordDecoder::new(reader));
        self
    }

    /// `None` if the record is not to be printed.
    pub(super) async fn select(
        &mut self,
        record: &ConsumerRecord,
    ) -> Result<Option<RecordAnnotations>> {
        let decoded = match &mut self.decoder {
            Some(decoder) => unless_interrupted(decoder.decode(record), &self.interrupt).await?,
            None => DecodedRecord::default(),
        };
        if let Some((side, reason)) = decoded.failure() {
            self.undecoded_count += 1;
            if self.undecoded_count <= WARNING_COUNT_MAX {
                let place = format!("{}-{}", record.topic, record.partition);
                let offset = record.offset;
                note(&format!(
                    "warning: cannot decode the {side} at offset {offset} of {place}: {reason}"
                ));
            }
        }
        let mut raw_sides = self.raw_sides.iter().copied();
        if let Some(side) = raw_sides
            .find(|side| side.plausible_schema_id(record).is_some() && !side.may_be_long(record))
        {
            self.raw_sides.clear();
            note(&format!(
                "note: the {side}s have schema IDs; `kcli consume --decode schemas` decodes them"
            ));
        }
        let readable = decoded.apply(record);
        let mut conditions = self.conditions.iter();
        let is_selected = self.grep.iter().all(|grep| grep.matches(&readable))
            && conditions.all(|condition| condition.matches(&readable));
        if self.is_committing && !is_selected && decoded.failure().is_some() {
            let (topic, partition, offset) = (&record.topic, record.partition, record.offset);
            let message = format!(
                "stopped without committing offset {offset} of {topic}-{partition}: the record cannot be decoded, \
                 so the filter cannot be applied"
            );
            return Err(CommandFailure::failed(message).hint(
                "consume it without --grep and --where, or skip it with `kcli group reset`",
            ));
        }
        if !is_selected {
            return Ok(None);
        }
        let outcome = match &mut self.outcomes {
            Some(lookup) => {
                let outcome = async { Ok(lookup.outcome(record).await?) };
                unless_interrupted(outcome, &self.interrupt).await?
            }
            None => RecordOutcome::default(),
        };
        Ok(Some(RecordAnnotations { decoded, outcome }))
    }

    /// Fails if a record could not be decoded, so that a script does not take the output for complete.
    pub(super) fn conclude(&self) -> Result {
        match self.undecoded_count {
            0 => return Ok(()),
            1 => note("error: 1 record could not be decoded"),
            count => note(&format!("error: {count} records could not be decoded")),
        }
        // With `-o json`, standard output already is one JSON value.
        Err(CommandFailure::reported(ExitReason::Failed))
    }
}
