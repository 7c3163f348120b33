//! `kcli dev`, `drill`, `audit`, `mirror` and `migrate` on clusters of processes, which the tests start and wipe.

mod background;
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

use crate::Scenario;
use crate::scenario_table::scenarios;

pub(crate) const ALL: &[(&str, Scenario)] = scenarios! {
    balance::{
        balance_only_manual_assignments_stay_pinned,
        balance_decommissioning_outlives_the_command,
        balance_several_brokers_are_decommissioned_together_or_not_at_all,
        balance_a_dead_broker_is_healed_and_decommissioned,
        balance_a_reassignment_file_moves_a_replica_between_log_dirs,
    }
    drain::{
        broker_drain_needs_only_the_other_brokers,
    }
    dry_run::{
        dry_run_changes_nothing_in_any_command,
    }
    events::{
        the_history_tells_who_changed_a_topic_and_what_it_looked_like,
    }
    fields::{
        columns_and_json_fields_stay,
    }
    group_routes::{
        the_console_redrives_and_deletes_offsets,
    }
    group_types::{
        group_rewind_returns_to_earlier_commits_and_never_moves_forward,
        a_share_group_is_reset_inspected_and_deleted,
        dead_letters_are_redriven_once,
        a_streams_group_shows_its_tasks,
    }
    load::{
        topics_and_groups_are_sorted_by_load_and_log_levels_change,
    }
    migrate::{
        a_cut_over_leaves_no_group_behind_and_moves_none_back,
        a_cut_over_names_missing_permissions_before_it_closes_a_topic,
        a_cut_over_keeps_deleted_what_the_source_has_deleted,
        a_cut_over_keeps_settings_and_the_records_that_they_would_reject,
        a_translating_cut_over_keeps_deleted_what_the_source_has_deleted,
        a_cut_over_without_alter_translates_offsets,
    }
    mirror::{
        a_mirror_copies_each_record_once_under_kills_and_a_group_reads_each_once,
        a_broker_mirrors_topics_that_come_change_and_go,
        a_migration_moves_everything_once_and_can_be_taken_back,
    }
    mirror_failover::{
        a_standby_reports_skipped_records_and_ignores_a_source_that_returns,
    }
    mirror_fencing::{
        a_mirror_fences_late_batches_after_the_source_has_deleted_their_records,
    }
    mirror_promotion::{
        a_promotion_keeps_all_offsets_and_a_reversal_reports_what_was_left,
    }
    mirror_status::{
        status_and_metrics_report_what_is_not_copied_until_it_is,
        mirror_status_without_a_quorum_shows_what_the_live_broker_knows,
        schemas_keep_their_ids_and_never_replace_those_of_the_target,
    }
    options::{
        new_options_are_applied_to_a_running_cluster_and_bad_ones_leave_it_intact,
        options_that_cannot_change_are_named_with_commands_that_work,
        tiered_storage_is_added_and_wiped_with_the_cluster,
    }
    redrive::{
        a_redrive_keeps_only_the_records_that_fail,
        a_redrive_reports_a_record_that_was_lost_before_its_dead_letter,
        a_redrive_recognizes_dead_letters_of_another_cluster,
        a_redrive_explains_keys_that_it_cannot_check,
        a_redrive_settles_the_batch_of_a_killed_run,
        concurrent_redrives_produce_each_record_once,
        a_redrive_never_revives_an_aborted_record,
        a_redrive_counts_foreign_records_and_rejects_an_unknown_group,
    }
    remote::{
        remote_audit_finds_removed_and_changed_objects,
        remote_status_and_health_report_an_unwritable_bucket,
        remote_check_finds_brokers_that_do_not_share_the_bucket,
        remote_flush_brings_the_recovery_point_up_to_now,
        remote_commands_require_their_acls,
    }
    remote_download::{
        disabling_tiered_storage_can_download_the_history_first,
        a_downloaded_history_survives_a_killed_former_leader,
    }
    remote_replication::{
        bucket_replication_shows_in_the_bill_and_its_failure_in_health,
    }
    run::{
        run_passes_on_streams_and_exit_codes_and_keeps_logs,
        run_warns_about_a_misspelled_config,
        run_passes_on_signals,
        run_leaves_nothing_after_sigkill,
        run_ignores_the_settings_of_other_clusters,
        run_serves_a_failover_until_its_input_closes,
        start_base_port_0_selects_free_ports,
    }
    scenarios::{
        ports_that_are_taken_are_named_before_anything_starts,
        nodes_die_and_come_back_one_by_one,
        a_cluster_goes_on_with_the_server_that_is_named,
        a_killed_leader_loses_nothing_and_the_report_can_be_verified,
        a_secure_cluster_is_drilled_and_audited_by_its_administrator_alone,
        a_drill_asks_first_and_respects_protection,
        a_drill_that_met_another_process_does_not_pass_and_leaves_no_topic,
        an_audit_finds_the_batch_that_was_changed_on_one_replica,
        health_reports_the_only_replica_while_its_log_is_damaged,
        audit_makes_brokers_repair_the_corrupt_segments_that_it_finds,
        audit_compares_the_records_of_replicas_that_compact_independently,
        an_audit_tells_lost_records_from_those_that_retention_deletes,
        events_are_trimmed_once_a_follower_that_hangs_has_deleted_them_too,
    }
    share_consume::{
        a_share_consumer_acknowledges_what_it_prints,
        a_blocked_share_group_is_reported_without_members,
        a_share_group_survives_a_killed_leader,
    }
    sick_broker::{
        drill_isolate_fails_over_and_heals, drill_power_loses_records_only_in_a_topic_that_opts_out,
        drill_isolates_and_kills_a_rack,
        drill_corrupt_is_found_and_rebuilt,
        drill_corrupt_removes_a_replica_which_is_rebuilt,
        drill_corrupt_damages_indexes_without_harm,
    }
    topic_policy::{
        a_topic_policy_is_applied_with_its_topics_and_reported,
        a_topic_policy_on_retention_stops_a_migration_but_not_a_mirror,
    }
    topic_restore::{
        topic_restore_undoes_the_chosen_deletion,
    }
    transactions::{
        a_transaction_whose_coordinator_is_down_or_hidden_does_not_count_as_hanging,
    }
    whatif::{
        whatif_forecasts_a_real_failover,
    }
};
