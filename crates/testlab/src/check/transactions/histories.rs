//! At least one history for each anomaly of transactions, and correct ones that look similar.

use super::super::AnomalyKind::{
    AbortedRead, Duplicated, Hanging, InputDoubled, InputLost, Invented, Lost, OpenRead, Skipped,
    Torn, TransactionLost, Unfenced,
};
use super::super::histories::finds;
use super::super::script::history;
use super::TransactionStatistics;

/// Producer 1 has an open transaction with `a` in partition `p` and `b` in `q`. Reader 9 reads what is committed.
const OPEN: &str = "init 1 x; inited 1 x; begin 1; send 1 p a; ok a 0; send 1 q b; ok b 0
    isolated 9; assign 9 p 0; assign 9 q 0";
/// The input `i` has the records `a` and `b`. Producer 2 is a member of the chain.
const INPUT: &str = "send 1 i a; ok a 0; send 1 i b; ok b 1; init 2 x; inited 2 x";

macro_rules! histories {
    ($start:ident: $($name:ident: $script:literal => [$($check:ident),*];)*) => {
        $(#[test] fn $name() { finds(&format!("{}; {}", $start, $script), &[$($check),*]); })*
    };
}

histories! { OPEN:
    a_committed_transaction_that_is_shown_is_clean:
        "finish 1 commit; finished 1 commit ok; poll 9 p 0:a; shown 1 p 0..2 0:a; shown 1 q 0..2 0:b; settled 1 p 2 2" => [];

    an_aborted_transaction_is_in_the_log_and_is_not_shown:
        "finish 1 abort; finished 1 abort ok; scan 1 p 0..2 0:a; shown 1 p 0..2; shown 1 q 0..2" => [];

    a_reader_without_isolation_may_get_anything:
        "assign 8 p 0; poll 8 p 0:a; finish 1 abort; finished 1 abort ok" => [];

    a_reader_gets_an_aborted_record:
        "finish 1 abort; finished 1 abort ok; poll 9 p 0:a" => [AbortedRead];

    one_replica_shows_an_aborted_record:
        "finish 1 abort; finished 1 abort ok; shown 1 p 0..2; shown 2 p 0..2 0:a" => [AbortedRead];

    a_transaction_that_its_producer_left_open_is_shown:
        "shown 1 p 0..2 0:a; shown 1 q 0..2 0:b" => [AbortedRead];

    an_abort_without_an_answer_commits_nothing:
        "finish 1 abort; finished 1 abort info; poll 9 p 0:a" => [AbortedRead];

    a_refused_commit_is_shown:
        "finish 1 commit; finished 1 commit fail; poll 9 p 0:a" => [AbortedRead];

    the_chain_gets_an_aborted_record:
        "finish 1 abort; derived 2 a c" => [AbortedRead];

    a_reader_gets_a_record_before_its_commit:
        "poll 9 p 0:a; finish 1 commit; finished 1 commit ok" => [OpenRead];

    a_reader_may_be_quicker_than_the_answer_to_the_commit:
        "finish 1 commit; poll 9 p 0:a; finished 1 commit ok" => [];

    the_first_attempt_to_commit_counts:
        "finish 1 commit; finished 1 commit info; poll 9 p 0:a; finish 1 commit; finished 1 commit ok" => [];

    a_commit_without_an_answer_may_show_all:
        "finish 1 commit; shown 1 p 0..2 0:a; shown 1 q 0..2 0:b" => [];

    a_commit_without_an_answer_may_show_nothing:
        "finish 1 commit; finished 1 commit info; shown 1 p 0..2; shown 1 q 0..2" => [];

    a_commit_without_an_answer_shows_a_part:
        "finish 1 commit; finished 1 commit info; shown 1 p 0..2 0:a; shown 1 q 0..2" => [Torn];

    a_commit_without_an_answer_is_read_and_then_gone:
        "finish 1 commit; poll 9 p 0:a; shown 1 p 0..2; shown 1 q 0..2" => [Torn];

    replicas_disagree_about_a_commit_without_an_answer:
        "finish 1 commit; shown 1 p 0..2 0:a; shown 2 p 0..2" => [Torn];

    a_committed_transaction_shows_a_part:
        "finish 1 commit; finished 1 commit ok; shown 1 p 0..2 0:a; shown 1 q 0..2" => [Torn, TransactionLost];

    a_committed_transaction_shows_nothing:
        "finish 1 commit; finished 1 commit ok; shown 1 p 0..2; shown 1 q 0..2" => [TransactionLost];

    a_committed_transaction_is_cut_off:
        "finish 1 commit; finished 1 commit ok; shown 1 p 0..0; settled 1 p 0 0" => [TransactionLost];

    a_committed_record_below_the_log_start_may_be_deleted:
        "finish 1 commit; finished 1 commit ok; shown 1 p 2..2; shown 1 q 0..2 0:b" => [];

    each_transaction_of_a_producer_has_its_own_outcome:
        "finish 1 abort; finished 1 abort ok; begin 1; send 1 p c; ok c 2; finish 1 commit; finished 1 commit ok
         poll 9 p 2:c; scan 1 p 0..4 0:a 2:c; shown 1 p 0..4 2:c" => [];

    a_committed_record_is_shown_twice:
        "finish 1 commit; finished 1 commit ok; shown 1 p 0..3 0:a 1:a" => [Duplicated];

    a_replica_shows_what_was_never_sent:
        "shown 1 p 0..3 1:z" => [Invented];

    a_reader_skips_a_committed_record:
        "send 1 p c; ok c 1; finish 1 commit; finished 1 commit ok; poll 9 p 1:c; shown 1 p 0..3 0:a 1:c" => [Skipped];

    a_reader_gets_a_committed_record_again:
        "finish 1 commit; finished 1 commit ok; poll 9 p 0:a; poll 9 p 0:a" => [Skipped];

    a_record_outside_transactions_is_hidden_with_an_aborted_one:
        "send 2 p c; ok c 1; finish 1 abort; shown 1 p 0..3" => [Lost];

    a_marker_is_missing_in_one_partition:
        "finish 1 commit; finished 1 commit ok; shown 1 p 0..2 0:a; shown 1 q 0..0; settled 1 q 0 1" => [Hanging];

    a_transaction_outlives_its_timeout_on_a_follower:
        "settled 1 p 2 2; settled 2 p 0 2" => [Hanging];

    a_fenced_producer_that_is_refused_is_clean:
        "init 2 x; inited 2 x; send 1 p c; info c; finish 1 commit; finished 1 commit fail; shown 1 p 0..2" => [];

    a_fenced_producer_writes:
        "init 2 x; inited 2 x; send 1 p c; ok c 2" => [Unfenced];

    a_fenced_producer_commits:
        "init 2 x; inited 2 x; finish 1 commit; finished 1 commit ok" => [Unfenced];

    a_fenced_producer_commits_without_an_answer:
        "init 2 x; inited 2 x; finish 1 commit; shown 1 p 0..2 0:a; shown 1 q 0..2 0:b" => [Unfenced];

    a_commit_may_overtake_a_successor:
        "init 2 x; finish 1 commit; inited 2 x; finished 1 commit ok" => [];

    a_successor_without_an_answer_may_not_have_fenced:
        "init 2 x; send 1 p c; ok c 1; finish 1 commit; finished 1 commit ok" => [];

    another_id_fences_nothing:
        "init 2 y; inited 2 y; send 1 p c; ok c 1; finish 1 commit; finished 1 commit ok" => [];

    either_of_two_inits_at_once_may_win:
        "init 2 y; init 3 y; inited 2 y; inited 3 y; begin 2; send 2 p c; ok c 1" => [];

    a_fenced_producer_may_take_its_id_back:
        "init 2 x; inited 2 x; init 1 x; inited 1 x; begin 1; send 1 p c; ok c 2; finish 1 commit; finished 1 commit ok" => [];
}

histories! { INPUT:
    a_chain_with_one_output_for_each_input_is_clean:
        "begin 2; derived 2 a c; send 2 o c; derived 2 b d; send 2 o d; finish 2 commit
         drained i; shown 1 i 0..2 0:a 1:b; shown 1 o 0..3 0:c 1:d" => [];

    a_chain_may_repeat_what_it_has_aborted:
        "begin 2; derived 2 a c; send 2 o c; finish 2 abort
         begin 2; derived 2 a d; send 2 o d; derived 2 b e; send 2 o e; finish 2 commit
         drained i; shown 1 i 0..2 0:a 1:b; shown 1 o 0..5 2:d 3:e; shown 2 o 0..5 2:d 3:e" => [];

    a_chain_goes_on_behind_the_offsets_of_an_aborted_transaction:
        "begin 2; derived 2 a c; send 2 o c; finish 2 abort; begin 2; derived 2 b d; send 2 o d; finish 2 commit
         drained i; shown 1 i 0..2 0:a 1:b; shown 1 o 0..4 2:d" => [InputLost];

    a_chain_repeats_what_it_has_committed:
        "begin 2; derived 2 a c; send 2 o c; finish 2 commit
         begin 2; derived 2 a d; send 2 o d; derived 2 b e; send 2 o e; finish 2 commit
         drained i; shown 1 i 0..2 0:a 1:b; shown 1 o 0..5 0:c 2:d 3:e" => [InputDoubled];

    a_topic_without_a_chain_needs_no_output:
        "shown 1 i 0..2 0:a 1:b" => [];

    an_output_behind_a_hanging_transaction_is_not_lost:
        "begin 2; derived 2 a c; send 2 o c; derived 2 b d; send 2 o d; finish 2 commit
         drained i; shown 1 i 0..2 0:a 1:b; shown 1 o 0..0; settled 1 o 0 2" => [Hanging];
}

#[test]
fn times_count_and_not_the_order_in_which_events_arrive() {
    let mut events = history(&format!("{OPEN}; finish 1 commit; poll 9 p 0:a"));
    let last = events.len() - 1;
    events.swap(last - 1, last);
    assert_eq!(super::super::check(&events), []);
}

#[test]
fn transactions_are_counted_by_their_outcome() {
    let script =
        "finish 1 commit; finished 1 commit ok; begin 1; finish 1 abort; begin 1; finish 1 commit";
    let expected = TransactionStatistics {
        committed: 1,
        aborted: 1,
        unknown: 1,
        inits: 1,
    };
    let events = history(&format!("{OPEN}; {script}"));
    assert_eq!(super::figures(&events), expected);
}

#[test]
fn events_of_transactions_are_read_back_as_they_were_written() {
    let script = "finish 1 commit; derived 2 a c; drained p; settled 1 p 2 2; shown 1 p 0..2 0:a";
    for event in history(&format!("{OPEN}; {script}")) {
        let line = serde_json::to_string(&event).unwrap();
        assert_eq!(event, serde_json::from_str(&line).unwrap(), "{line}");
    }
}
