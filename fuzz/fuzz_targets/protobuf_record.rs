#![no_main]
//! See `raudal_fuzz::schema_formats`.

use raudal_fuzz::schema_formats::run_record;
use schemas::SchemaFormat;

libfuzzer_sys::fuzz_target!(|data: &[u8]| run_record(SchemaFormat::Protobuf, data));
