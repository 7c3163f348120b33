//! All names that Raudal exports. A name is an API: dashboards and alerts of users ask for it.
//!
//! Two families: what Kafka's users have today, spelt as the JMX exporter with Strimzi's rules and `kafka_exporter` spell
//! it, and what Kafka has no word for, which begins with `raudal_`.

use crate::family::{MetricFamily, MetricType};

/// Defines families, and a list of them.
macro_rules! families {
    ($($id:ident $kind:ident $name:literal [$($label:literal),*] $help:literal;)*) => {
        $(
            #[doc = $help]
            pub const $id: MetricFamily = MetricFamily {
                name: $name,
                kind: MetricType::$kind,
                labels: &[$($label),*],
                help: $help,
            };
        )*
        /// All of them, in the order of the manual.
        pub const ALL: &[&MetricFamily] = &[$(&$id),*];
    };
}

pub mod balancer;
pub mod clients;
pub mod cluster;
pub mod controller;
pub mod disks;
pub mod groups;
pub mod limits;
pub mod mirror;
pub mod partitions;
pub mod process;
pub mod quorum;
pub mod remote;
pub mod replicas;
pub mod requests;
pub mod share_groups;
#[cfg(test)]
mod tests;
pub mod traffic;
pub mod transactions;

/// The tables, each under its heading in the manual.
pub const TABLES: &[(&str, &[&MetricFamily])] = &[
    ("Process", process::ALL),
    ("Traffic", traffic::ALL),
    ("Requests and connections", requests::ALL),
    ("Replicas of a broker", replicas::ALL),
    ("Partitions", partitions::ALL),
    ("Cluster", cluster::ALL),
    ("Consumer groups", groups::ALL),
    ("Share groups", share_groups::ALL),
    ("Transactions", transactions::ALL),
    ("Disks", disks::ALL),
    ("Tiered storage", remote::ALL),
    ("Controller", controller::ALL),
    ("Balancer", balancer::ALL),
    ("Quorum", quorum::ALL),
    ("Mirror", mirror::ALL),
    ("Metrics of clients", clients::ALL),
    ("Left out", limits::ALL),
];

/// All families, in the order of the manual.
pub fn all() -> impl Iterator<Item = &'static MetricFamily> {
    TABLES.iter().flat_map(|(_, table)| table.iter().copied())
}
