//! `kcli consume`: read records of topics, alone or as a member of a consumer group or a share group.

mod args;
mod bounds;
mod decode;
mod deserializer;
mod export_summary;
mod formatter;
mod grep;
mod group;
pub(crate) mod json_record;
mod outages;
mod printer;
mod run;
mod selector;
mod share;
mod start;
mod termination;
mod unstable_partitions;

pub(crate) use args::{ConsumeArgs, acquire_mode, isolation_level};
pub(crate) use formatter::KEYS as FORMATTER_KEYS;
pub(crate) use printer::CSV_HEADER;
pub(crate) use run::run;
pub(crate) use share::require_share_groups;
