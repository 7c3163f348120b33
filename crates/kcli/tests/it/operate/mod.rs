//! `kcli cluster health`, `roll`, `grow` and `replace` on clusters of processes, which the tests start and wipe.

mod health;
mod host_maintenance;
mod kubernetes;
mod load;
mod pages;
mod person;
mod recovery;
mod repair;
mod roll;
mod running;
mod secured;

use crate::Scenario;
use crate::scenario_table::scenarios;

pub(crate) const ALL: &[(&str, Scenario)] = scenarios! {
    roll::{
        a_cluster_is_rolled_under_load_and_nothing_is_lost_or_doubled,
        a_roll_whose_kcli_is_killed_goes_on_and_restarts_no_node_twice,
        a_new_version_that_does_not_start_stops_the_roll_at_the_first_node,
        a_replica_that_does_not_get_in_sync_stops_the_roll,
        a_roll_ends_after_the_node_that_it_is_at_if_asked_and_if_another_one_dies,
        a_broker_that_cannot_be_stopped_leads_again,
        a_roll_reboots_each_machine_once_and_starts_a_node_whose_machine_refuses,
    }
    repair::{
        a_node_that_is_gone_with_its_disk_is_replaced_by_one_command,
    }
    secured::{
        each_printed_procedure_works_on_a_secured_cluster,
    }
    recovery::{
        elect_unclean_ends_the_report_of_discarded_records,
        elect_unclean_gives_up_the_offsets_that_an_only_replica_has_lost,
        durable_topics_return_from_a_power_cut_and_health_says_why_others_do_not,
    }
    health::{
        a_node_that_ran_alone_is_unhealthy_with_a_file_of_three_voters,
        a_removed_voter_is_a_warning_and_a_stopped_broker_shows_the_users_topics_first,
        health_needs_only_describe_and_names_the_reports_that_it_lacks,
        cluster_snapshot_has_the_condition_of_a_real_broker,
    }
    host_maintenance::{
        a_broker_is_in_maintenance_while_google_announces_an_event_on_its_host,
    }
    kubernetes::{
        kubectl_drill_and_roll_act_only_on_verified_pods,
        kubectl_replace_deletes_only_a_verified_claim_whose_records_have_another_replica,
    }
    pages::{
        what_the_manual_says_about_operating_a_cluster_works_command_by_command,
    }
};
