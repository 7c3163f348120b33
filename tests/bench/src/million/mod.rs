//! A cluster of a hundred brokers and a million partitions on one machine. The controllers and one broker are real.
//!
//! ```text
//!  3 controllers ◀── register, heartbeats, metadata streams, ISR changes ── 99 stand-ins in this program
//!        └── metadata ──▶ 1 broker ◀── topics, groups, listings, pings ── clients in this program
//! ```

pub(crate) mod clients;
pub(crate) mod stand_ins;
