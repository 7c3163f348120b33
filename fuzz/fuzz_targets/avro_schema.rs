#![no_main]
//! See `raudal_fuzz::schema_formats`.

use raudal_fuzz::schema_formats::run_schema;
use schemas::SchemaFormat;

libfuzzer_sys::fuzz_target!(|data: &[u8]| run_schema(SchemaFormat::Avro, data));
