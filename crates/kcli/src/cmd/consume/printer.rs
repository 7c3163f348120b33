//! Writes records to standard output, in chunks.

use std::borrow::Cow;

use client::consumer::ConsumerRecord;

use super::args::RecordPrintStyle;
use super::decode::DecodedKeyValue;
use super::json_record;
use super::selector::RecordAnnotations;
use crate::bytes_text;
use crate::failure::Result;
use crate::output::{OutputDevice, write_stdout_unescaped};
use crate::template::TemplateFields;

/// The first line of `-o csv`.
pub(crate) const CSV_HEADER: &str = "topic,partition,offset,timestamp,key,value\n";
/// Bytes that are collected before they are written.
const CHUNK_BYTES: usize = 64 * 1024;

/// Formats records and buffers them.
#[derive(Debug)]
pub(super) struct RecordPrinter {
    style: RecordPrintStyle,
    has_header: bool,
    is_decoding: bool,
    printed_count: u64,
    device: OutputDevice,
    /// What is to be written, already escaped for the device.
    buffer: Vec<u8>,
    write: fn(&[u8]) -> Result,
}

impl RecordPrinter {
    pub(super) fn new(style: RecordPrintStyle, has_header: bool) -> Self {
        Self {
            style,
            has_header,
            is_decoding: false,
            printed_count: 0,
            buffer: Vec::with_capacity(CHUNK_BYTES),
            device: OutputDevice::of_stdout(),
            write: write_stdout_unescaped,
        }
    }

    /// A printer that writes to the given output instead of standard output.
    #[cfg(test)]
    pub(super) fn writing(mut self, write: fn(&[u8]) -> Result) -> Self {
        self.write = write;
        self
    }

    /// Decodes the records of `__consumer_offsets`.
    #[must_use]
    pub(super) fn decoding(mut self, is_decoding: bool) -> Self {
        self.is_decoding = is_decoding;
        self
    }

    /// The number of events printed.
    pub(super) fn printed_count(&self) -> u64 {
        self.printed_count
    }

    /// Prints an event; it is written at the latest by `flush`.
    pub(super) fn print(
        &mut self,
        record: &ConsumerRecord,
        annotations: &RecordAnnotations,
    ) -> Result {
        self.print_delivery(record, annotations, None)
    }

    /// As `print`, with the delivery count that a record has in a share group.
    pub(super) fn print_delivery(
        &mut self,
        record: &ConsumerRecord,
        annotations: &RecordAnnotations,
        delivery_count: Option<i16>,
    ) -> Result {
        let RecordAnnotations { decoded, outcome } = annotations;
        let is_first = self.printed_count == 0;
        self.printed_count += 1;
        let meaning = self
            .is_decoding
            .then(|| DecodedKeyValue::of(record))
            .flatten();
        let in_words = meaning.as_ref().map(|meaning| meaning.in_words(record));
        let record = decoded.apply(in_words.as_ref().unwrap_or(record));
        let record = &*record;
        let json = || {
            let mut json = json_record::json(record);
            json_record::insert_outcome(&mut json, *outcome);
            if let Some(count) = delivery_count {
                json["deliveryCount"] = count.into();
            }
            if let Some(meaning) = &meaning {
                meaning.put_into(&mut json);
            }
            if decoded.key.is_none() && decoded.value.is_none() {
                return json.to_string().into_bytes();
            }
            json_record::with_decoded(&json, decoded).into_bytes()
        };
        let (device, out) = (self.device, &mut self.buffer);
        match &self.style {
            RecordPrintStyle::Layout(layout) => layout.render(record, delivery_count, device, out),
            RecordPrintStyle::Template(template) => {
                template.render(&fields(record, self.printed_count), device, out);
            }
            RecordPrintStyle::JsonLines => {
                out.extend_from_slice(&device.text(&json()));
                out.push(b'\n');
            }
            RecordPrintStyle::Json => {
                out.extend_from_slice(if is_first { b"[\n" } else { b",\n" });
                out.extend_from_slice(&device.text(&json()));
            }
            RecordPrintStyle::Csv => {
                if is_first && self.has_header {
                    out.extend_from_slice(CSV_HEADER.as_bytes());
                }
                out.extend_from_slice(&device.text(csv(record).as_bytes()));
            }
        }
        match self.buffer.len() >= CHUNK_BYTES {
            true => self.flush(),
            false => Ok(()),
        }
    }

    /// Writes the buffered events.
    pub(super) fn flush(&mut self) -> Result {
        if !self.buffer.is_empty() {
            (self.write)(&self.buffer)?;
            self.buffer.clear();
        }
        Ok(())
    }

    /// Writes the end of the output, such as the closing bracket of a JSON array.
    pub(super) fn finish(&mut self) -> Result {
        if matches!(self.style, RecordPrintStyle::Json) {
            let end: &[u8] = if self.printed_count == 0 {
                b"[]\n"
            } else {
                b"\n]\n"
            };
            self.buffer.extend_from_slice(end);
        }
        self.flush()
    }
}

fn fields(record: &ConsumerRecord, iteration: u64) -> TemplateFields<'_> {
    let headers = record.headers.iter();
    TemplateFields {
        topic: &record.topic,
        partition: record.partition,
        offset: record.offset,
        leader_epoch: record.leader_epoch,
        timestamp_ms: record.timestamp_ms,
        key: record.key.as_deref(),
        value: record.value.as_deref(),
        headers: headers
            .map(|h| (Cow::from(&*h.key), h.value.as_deref()))
            .collect(),
        producer_id: record.producer_id,
        producer_epoch: record.producer_epoch,
        iteration,
    }
}

fn csv(record: &ConsumerRecord) -> String {
    let text = |bytes: Option<&bytes::Bytes>| bytes.map_or(String::new(), |b| bytes_text::shown(b));
    let quoted = |text: String| match text.contains(['"', ',', '\n', '\r']) {
        true => format!("\"{}\"", text.replace('"', "\"\"")),
        false => text,
    };
    format!(
        "{},{},{},{},{},{}\n",
        record.topic,
        record.partition,
        record.offset,
        record.timestamp_ms,
        quoted(text(record.key.as_ref())),
        quoted(text(record.value.as_ref())),
    )
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use serde_json::Value;

    use super::*;
    use crate::cmd::produce::parse_json_line;
    use crate::template::RecordTemplate;

    /// Compact JSON documents with numbers in every notation, and with any strings.
    fn document() -> impl Strategy<Value = String> {
        let known = vec![
            "25000000000000000001",
            "19.90",
            "449.49106478873813",
            "-0",
            "1E2",
        ];
        let number = prop_oneof![
            proptest::sample::select(known).prop_map(str::to_owned),
            r"-?(0|[1-9][0-9]{0,24})(\.[0-9]{1,20})?([eE][+-]?[0-9]{1,3})?".prop_map(String::from),
        ];
        (number, "(?s).{0,12}", any::<bool>()).prop_map(|(number, text, is_nested)| {
            let text = Value::from(text);
            if is_nested {
                format!(r#"{{{text}:[{number},{text}]}}"#)
            } else {
                number
            }
        })
    }

    fn printed(style: RecordPrintStyle, record: &ConsumerRecord) -> String {
        let mut printer = RecordPrinter::new(style, false);
        printer.device = OutputDevice::Pipe;
        printer
            .print(record, &RecordAnnotations::default())
            .expect("buffered");
        String::from_utf8(printer.buffer).expect("UTF-8")
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(128))]

        #[test]
        fn numbers_and_strings_are_consumed_as_they_were_produced(json in document()) {
            let line = format!(r#"{{"key": {json}, "value": {json}, "headers": {{"h": {json}}}}}"#);
            let produced = parse_json_line(line.as_bytes()).expect("a valid line");
            let record = ConsumerRecord {
                topic: "t".into(),
                partition: 0,
                offset: 0,
                leader_epoch: 0,
                timestamp_ms: 0,
                is_log_append_time: false,
                is_transactional: false,
                key: produced.key,
                value: produced.value,
                headers: produced.headers,
                producer_id: -1,
                producer_epoch: -1,
            };
            let template = |text| {
                printed(RecordPrintStyle::Template(RecordTemplate::parse(text).expect("a template")), &record)
            };
            prop_assert_eq!(template("%k %v %h{%v}"), format!("{json} {json} {json}"));
            prop_assert_eq!(template("%v{json}"), Value::from(json.as_str()).to_string());

            for style in [RecordPrintStyle::JsonLines, RecordPrintStyle::Json] {
                let export = printed(style, &record);
                let imported = parse_json_line(export.trim_start_matches('[').as_bytes());
                let imported = imported.expect("an export");
                prop_assert_eq!(&imported.key, &record.key);
                prop_assert_eq!(&imported.value, &record.value);
                prop_assert_eq!(&imported.headers, &record.headers);
            }

            let field = if json.contains('"') {
                format!("\"{}\"", json.replace('"', "\"\""))
            } else {
                json
            };
            prop_assert_eq!(printed(RecordPrintStyle::Csv, &record), format!("t,0,0,0,{field},{field}\n"));
        }
    }
}
