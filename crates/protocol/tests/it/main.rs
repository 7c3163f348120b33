//! Tests of the codecs and of record batches through the public API.

mod data;
mod file_regions;
mod golden;
mod hostile;
mod hot_path;
mod old_formats;
mod records_from_kafka;
mod records_hostile;
mod round_trip;
mod support;
