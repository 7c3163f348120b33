//! `kcli consume`: read events of topics, alone or as a member of a group.

mod args;
mod bounds;
mod deserializer;
mod ending;
mod export_summary;
mod grep;
mod group;
mod held_back;
pub(crate) mod json_record;
mod layout;
mod meaning;
mod printer;
mod run;
mod start;

pub(crate) use args::Consume;
pub(crate) use layout::KEYS as FORMATTER_KEYS;
pub(crate) use printer::CSV_HEADER;
pub(crate) use run::run;
