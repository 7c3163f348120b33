//! Starts the real binary, sends it requests, and stops it in every way.

mod adopt;
mod backup;
mod delegation;
mod encrypted;
mod format;
mod forwarded;
mod groups;
mod http;
mod inter_node;
mod large_fetches;
mod locked;
mod log;
mod man;
mod otel;
mod permissions;
mod quorum;
mod quotas;
mod refuse;
mod released;
mod settings;
mod share_delivery;
mod start;
mod stop;
mod support;
mod tiered;
mod tokens;
