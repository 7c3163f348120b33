//! Compares the crate `schemas` with other implementations on generated schemas and records, valid and invalid.
//!
//! Usage: `raudal-oracles FIRST_SEED COUNT`. Each seed is one case of each comparison, so a difference is repeated with
//! its seed and a count of 1.

mod avro;
mod json_schema;
mod protobuf;
mod xml;

use std::process::ExitCode;

use fastrand::Rng;
use schemas::{ParsedSchema, WorkBudget};

/// The differences that are printed for each comparison.
const SHOWN_MAX: usize = 5;

/// The verdicts on which both sides agree. They show that a generator produces both kinds of input.
#[derive(Default)]
struct Agreements {
    accepted: usize,
    refused: usize,
}

impl Agreements {
    fn compare(&mut self, ours: bool, theirs: bool, input: impl Fn() -> String) -> Outcome {
        match (ours, theirs) {
            (true, true) => self.accepted += 1,
            (false, false) => self.refused += 1,
            (true, false) => return Err(format!("only Raudal accepts {}", input())),
            (false, true) => return Err(format!("only the oracle accepts {}", input())),
        }
        Ok(())
    }
}

/// `Err` describes a difference.
type Outcome = Result<(), String>;
type Comparison = fn(&mut Rng, &mut Agreements) -> Outcome;

const COMPARISONS: [(&str, Comparison); 7] = [
    ("Avro schemas, apache-avro", avro::compare_schemas),
    ("Avro records, apache-avro", avro::compare_records),
    (
        "Avro compatibility, apache-avro",
        avro::compare_compatibility,
    ),
    (
        "JSON Schema records, jsonschema",
        json_schema::compare_records,
    ),
    ("Protobuf records, prost-reflect", protobuf::compare_records),
    ("XML syntax, roxmltree", xml::compare_syntax),
    ("XML content models, regex", xml::compare_content_models),
];

fn main() -> ExitCode {
    let arguments: Result<Vec<u64>, _> =
        std::env::args().skip(1).map(|text| text.parse()).collect();
    let Ok(&[first_seed, count]) = arguments.as_deref() else {
        eprintln!("usage: raudal-oracles FIRST_SEED COUNT");
        return ExitCode::from(2);
    };
    let mut exit_code = ExitCode::SUCCESS;
    for (name, compare) in COMPARISONS {
        let (mut agreements, mut differences) = (Agreements::default(), 0);
        for seed in first_seed..first_seed + count {
            if let Err(difference) = compare(&mut Rng::with_seed(seed), &mut agreements) {
                (differences, exit_code) = (differences + 1, ExitCode::FAILURE);
                if differences <= SHOWN_MAX {
                    println!("{name}: seed {seed}: {difference}");
                }
            }
        }
        let Agreements { accepted, refused } = agreements;
        println!(
            "{name}: both accept {accepted}, both refuse {refused}, {differences} seeds differ"
        );
    }
    exit_code
}

fn pick<T: Copy>(rng: &mut Rng, choices: &[T]) -> T {
    choices[rng.usize(..choices.len())]
}

/// Changes, inserts or removes one byte, or cuts off the end.
fn damaged(rng: &mut Rng, bytes: &[u8]) -> Vec<u8> {
    let (mut bytes, position) = (bytes.to_vec(), rng.usize(..=bytes.len()));
    let byte = if rng.bool() { rng.u8(..) } else { rng.u8(..5) };
    match rng.u8(..4) {
        0 if position < bytes.len() => bytes[position] = byte,
        1 if position < bytes.len() => drop(bytes.remove(position)),
        2 => bytes.truncate(position),
        _ => bytes.insert(position, byte),
    }
    bytes
}

fn random_text(rng: &mut Rng) -> String {
    let characters = ['a', 'b', '"', '\\', '\n', '\0', 'ñ', '€', '😀'];
    (0..rng.usize(..4))
        .map(|_| pick(rng, &characters))
        .collect()
}

fn random_long(rng: &mut Rng) -> i64 {
    let any = rng.i64(..) >> rng.u8(..64);
    pick(rng, &[0, i64::MIN, i64::MAX, any, any, any])
}

fn check(schema: &ParsedSchema, bytes: &[u8]) -> schemas::Result<()> {
    schema.check(bytes.into(), &mut WorkBudget::for_record(bytes.len()))
}

fn is_refused_for(checked: &schemas::Result<()>, reason: &str) -> bool {
    checked
        .as_ref()
        .is_err_and(|error| error.to_string().ends_with(reason))
}

fn decode(schema: &ParsedSchema, bytes: &[u8]) -> Result<String, String> {
    let json = schema.decode(bytes.into(), &mut WorkBudget::for_record(bytes.len()));
    json.map(|json| json.get().to_owned())
        .map_err(|error| format!("{bytes:?} is not decoded: {error}"))
}

fn encode(schema: &ParsedSchema, json: &str) -> Result<Vec<u8>, String> {
    let (value, mut bytes) = (serde_json::from_str(json).expect("JSON"), Vec::new());
    let encoded = schema.encode(value, &mut bytes, &mut WorkBudget::for_record(json.len()));
    encoded
        .map(|()| bytes)
        .map_err(|error| format!("{json} is not encoded: {error}"))
}
