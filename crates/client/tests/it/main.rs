//! Tests of the client against scripted brokers.

mod deposed_leader;
mod fake;
mod fake_brokers;
mod hung_broker;
mod hung_share_leader;
mod logins;
mod lost_answers;
mod members;
mod mirror_append;
mod older_brokers;
mod reassignments;
mod silent_connection;
mod unresolvable_leader;
