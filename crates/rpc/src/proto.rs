//! Code generated from `proto/`. Do not edit it; the `.proto` files have the documentation.

macro_rules! generated {
    ($($(#[$doc:meta])* $name:ident = $package:literal,)*) => {$(
        $(#[$doc])*
        pub mod $name {
            /// Version 1.
            #[allow(
                missing_docs,
                missing_debug_implementations,
                unused_qualifications,
                unreachable_pub,
                clippy::all,
                clippy::allow_attributes_without_reason,
                clippy::doc_markdown,
                clippy::use_self,
                clippy::wildcard_imports,
                reason = "generated; documented in the .proto file"
            )]
            pub mod v1 {
                include!(concat!("generated/", $package, ".rs"));
            }
        }
    )*};
}

generated! {
    /// Compares replicas.
    audit = "raudal.audit.v1",
    /// Calls from brokers to controllers.
    control = "raudal.control.v1",
    /// Moves groups to another partition of `__consumer_offsets`.
    groups = "raudal.groups.v1",
    /// Tells coordinators where partitions end.
    lag = "raudal.lag.v1",
    /// Calls between the voters of the quorum, and the format of their log.
    quorum = "raudal.quorum.v1",
    /// Copies records from a leader to its followers.
    replication = "raudal.replication.v1",
    /// Carries Kafka's requests from one broker to another.
    requests = "raudal.requests.v1",
}
