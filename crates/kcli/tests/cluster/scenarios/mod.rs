//! What is tried. Every scenario has topics of its own, since all run at once.

mod access;
mod admin;
mod configs;
mod errors;
mod events;
mod exactly_once;
mod failover;
mod files;
mod groups;
mod input;
mod manifests;
mod members;
mod placement;
mod quotas;
mod reading;
mod reliability;
mod safety;
mod tokens;
mod transactions;

use crate::scenario_table::scenarios;
use crate::target::Cluster;

/// A test body.
pub(crate) type Scenario = fn(&Cluster);

/// A test body that may do to its cluster what it likes.
pub(crate) type OwnScenario = fn(Cluster);

/// Those that have a cluster of their own, because they ill-treat it.
pub(crate) const WITH_OWN_CLUSTER: &[(&str, OwnScenario)] = scenarios! {
    reliability::{
        written_events_survive_a_killed_broker_once_and_in_order,
    }
    tokens::{
        a_token_is_made_renewed_and_ended,
    }
    configs::{
        cleanup_resumes_only_after_a_preview_and_a_confirmation,
    }
    manifests::{
        a_manifest_is_applied_exported_checked_and_pruned,
        a_manifest_deletes_nothing_unannounced,
    }
};

/// A test body with three brokers, which may do to them what it likes: they are mended afterwards.
pub(crate) type ThreeScenario = fn(&mut Cluster);

/// Those that need three brokers.
pub(crate) const WITH_THREE_BROKERS: &[(&str, ThreeScenario)] = scenarios! {
    placement::{
        three_replicas_lie_on_three_brokers_and_four_do_not_fit,
        a_partition_moves_with_its_events,
        leadership_is_handed_over_and_given_back,
        a_lopsided_topic_is_spread,
        a_drained_broker_leads_nothing,
        any_broker_describes_the_quorum,
        a_voter_leaves_and_returns,
        the_doctor_finds_what_will_hurt,
    }
    failover::{
        a_killed_broker_shows_until_it_is_back,
        writing_and_reading_go_on_through_a_killed_leader,
        a_stopped_leader_is_left_for_the_next_one,
        an_offline_partition_is_named_and_read_when_it_returns,
    }
    safety::{
        a_broker_that_was_given_a_partition_meanwhile_is_not_forgotten,
        a_cancelled_move_has_not_arrived,
        a_vote_is_not_taken_if_the_majority_goes_with_it,
    }
};

/// Those that share one broker.
pub(crate) const ALL: &[(&str, Scenario)] = scenarios! {
    access::{
        a_user_is_made_changed_and_deleted,
        the_rule_that_decides_is_named,
    }
    admin::{
        a_topic_is_created_listed_described_and_deleted,
        a_topic_grows_to_a_total_or_by_a_number,
        a_dry_run_changes_nothing,
        the_cluster_and_its_brokers_describe_themselves,
        the_quorum_has_a_leader,
        advertised_addresses_are_reachable,
        trimming_moves_the_log_start,
        trimming_counts_what_is_there,
    }
    configs::{
        a_config_is_set_and_unset,
        an_unset_that_deletes_records_needs_confirmation,
        a_longer_retention_warns_only_if_it_deletes_imported_records,
        sizes_and_times_are_written_as_people_do,
        a_list_is_appended_to_and_removed_from,
        a_broker_config_is_set_for_all_brokers,
        a_broker_that_is_not_there_is_told_at_once,
    }
    errors::{
        an_unknown_topic_is_answered_with_the_nearest_name,
        a_refusal_names_kafkas_error_and_what_to_do,
        json_stays_valid_when_something_fails,
        some_of_several_items_may_fail,
        nothing_is_destroyed_without_a_yes,
        an_event_too_large_is_named_by_its_line,
    }
    events::{
        a_line_is_an_event,
        keys_headers_and_nulls_survive,
        every_codec_comes_back,
        every_kind_of_acks_writes,
        json_lines_are_the_inverse_of_jsonl,
        a_key_goes_where_every_kafka_client_sends_it,
        offsets_are_printed_in_order,
        a_summary_is_an_object,
    }
    input::{
        a_file_with_a_mistake_is_refused_before_anything_is_written,
        a_file_is_the_same_however_it_was_saved,
        a_pipe_that_breaks_off_says_where_to_go_on,
        an_event_that_a_broker_refuses_is_surely_not_written,
        a_dry_run_of_produce_writes_nothing,
        expired_records_are_rejected_before_they_are_written,
        offsets_are_as_long_as_kafkas,
    }
    quotas::{
        a_limit_is_set_changed_and_lifted,
        the_quota_that_holds_is_named,
        a_limit_that_would_have_no_effect_is_refused,
    }
    reading::{
        offset_words_choose_where_to_begin_and_end,
        a_time_finds_its_event,
        events_are_sifted_and_laid_out,
        reading_stops_by_count_and_by_silence,
        a_closed_pipe_ends_quietly,
        a_pipe_that_closes_while_nothing_comes_ends_it,
        ctrl_c_says_how_many_were_read,
        two_topics_are_read_together,
        half_a_topic_does_not_pass_for_a_whole_one,
        a_look_at_some_events_needs_no_group_of_a_file,
        a_terminal_gets_escapes_and_a_pipe_the_exact_bytes,
        records_with_a_schema_id_get_one_hint,
    }
    reliability::{
        many_small_batches_stay_in_order,
        a_batch_too_large_for_the_topic_is_divided,
        large_events_pass,
        perf_measures_both_ways,
    }
    transactions::{
        a_transaction_shows_all_its_events_or_none,
        an_export_says_what_it_does_with_aborted_and_open_transactions,
        an_import_commits_no_record_of_an_aborted_or_open_transaction,
        a_long_input_is_committed_in_parts,
        ctrl_c_and_the_timeout_abort,
        an_open_transaction_is_shown_and_aborted_by_its_id,
        a_hanging_transaction_is_found_and_aborted,
    }
    exactly_once::{
        each_record_is_copied_once_despite_aborts,
        a_refused_record_dooms_its_transaction_and_no_other,
        a_newer_producer_fences_the_older_one,
        offsets_are_refused_after_partitions_have_moved,
    }
    files::{
        dump_log_reads_the_brokers_segments,
        dump_log_shows_markers_and_aborted_transactions,
    }
    groups::{
        a_group_is_sent_where_a_word_says,
        offsets_are_kept_in_a_file_as_kafka_writes_it,
        groups_and_offsets_are_deleted,
        a_group_has_configs,
        a_group_with_members_is_left_alone,
        dump_log_reads_what_groups_have_written,
    }
    members::{
        a_group_goes_on_where_it_has_come_to,
        without_a_commit_a_group_begins_again,
        members_share_partitions_and_hand_them_over,
        a_killed_member_is_replaced_and_nothing_is_lost,
        a_static_member_finds_its_partitions_again,
        a_pattern_brings_topics_that_come_later,
        members_read_all_of_a_topic_that_was_made_anew,
        what_a_group_decides_is_not_asked_of_it,
    }
};
