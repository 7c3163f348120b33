//! `kcli dev`, `drill`, `audit`, `mirror` and `migrate` on clusters of processes, which the tests start and wipe.

mod balance;
mod drain;
mod dry_run;
mod events;
mod fields;
mod group_routes;
mod group_types;
mod load;
mod migrate;
mod mirror;
mod mirror_failover;
mod mirror_fencing;
mod mirror_promotion;
mod mirror_status;
mod options;
mod redrive;
mod remote;
mod remote_download;
mod remote_replication;
mod run;
mod scenarios;
mod share_consume;
mod sick_broker;
mod topic_policy;
mod topic_restore;
mod transactions;
mod whatif;

pub(crate) use scenarios::ALL;
