//! Tests the HTML page of a small drill.

use std::collections::BTreeMap;
use std::time::Duration;

use lab::check::claims::ClaimsVerdict;
use lab::drill::{DrillEvent, DrillGap, DrillRecording, InjectedFault};
use lab::ledger::{PartitionSendLedger, SendLedger, SendLedgerEntry, SendOutcome};
use lab::load::numbered::LiveReads;

use super::*;
use crate::cmd::drill::outcome::ReportedClaims;
use crate::cmd::drill::preflight::PreflightReport;
use crate::cmd::drill::report::selected_table;
use crate::output::{OutputFormat, OutputOptions};

fn outcome() -> DrillOutcome {
    let ms = Duration::from_millis;
    let entries = (0..300u64).map(|i| SendLedgerEntry {
        sent: ms(i * 10),
        send_outcome: SendOutcome::Acked {
            offset: i64::try_from(i).expect("small"),
            at: ms(if (100..150).contains(&i) {
                1500
            } else {
                i * 10 + 1
            }),
        },
    });
    let ledger = PartitionSendLedger {
        start_offset: 0,
        entries: entries.collect(),
    };
    let ledger = SendLedger::from([(0, ledger)]);
    let injected_faults = vec![InjectedFault {
        node: 2,
        how: "killed (SIGKILL)",
        at: ms(1000),
        restored_at: None,
    }];
    let struck = DrillEventKind::Struck {
        node: 2,
        how: "killed (SIGKILL)",
    };
    let recorded = DrillRecording {
        ledger: &ledger,
        live: &LiveReads::default(),
        events: vec![DrillEvent {
            at: ms(1000),
            what: struck,
        }],
        troubles: &[(ms(1002), "<refused> & \"gone\"".to_owned())],
        injected_faults: &injected_faults,
        leaders: &BTreeMap::from([(0, 2)]),
        ended: ms(3000),
    };
    let analysis = recorded.analyse();
    DrillOutcome {
        drill: "kill",
        cluster_id: "id".to_owned(),
        topic: "cities".to_owned(),
        run: 0xab,
        began: "today".to_owned(),
        plan: vec![("strike", "node 2".to_owned())],
        preflight: PreflightReport {
            weight: PreflightSeverity::Good,
            findings: vec![],
        },
        injected_faults,
        ledger,
        analysis,
        ended: ms(3000),
        not_healed: None,
        not_struck: vec![],
        forecasts: vec![],
        is_topic_deleted: false,
        share_verdict: None,
        verdict: Ok(ClaimsVerdict {
            acknowledged: 300,
            found: 300,
            ..ClaimsVerdict::default()
        }),
    }
}

#[test]
fn the_page_needs_nothing_from_elsewhere() {
    let page = page(&outcome());
    for word in [
        "http://", "https://", "src=", "@import", "url(", "<script", "<link",
    ] {
        assert!(!page.contains(word), "{word}");
    }
    assert!(page.contains("The outage in detail"), "{page}");
    assert!(
        page.contains("All 300 acknowledged records are there"),
        "{page}"
    );
}

#[test]
fn what_brokers_say_cannot_become_markup() {
    let page = page(&outcome());
    assert!(
        page.contains("&lt;refused&gt; &amp; &quot;gone&quot;"),
        "{page}"
    );
    assert!(!page.contains("<refused>"));
}

#[test]
fn every_element_that_is_opened_is_closed() {
    let page = page(&outcome());
    for name in [
        "svg", "table", "div", "figure", "tr", "main", "body", "html", "text", "ul",
    ] {
        let opened =
            page.matches(&format!("<{name} ")).count() + page.matches(&format!("<{name}>")).count();
        assert_eq!(
            opened,
            page.matches(&format!("</{name}>")).count(),
            "{name}"
        );
    }
}

#[test]
fn a_report_is_read_again_for_verifying() {
    let json = outcome().to_json().to_string();
    let (claimed, run) = ReportedClaims::parse(json.as_bytes()).expect("a report");
    assert_eq!(run, 0xab);
    assert_eq!(claimed.topic, "cities");
    assert_eq!(claimed.partitions[0].acknowledged, [(0, 299)]);
    assert!(ReportedClaims::parse(b"{}").is_err());
}

#[test]
fn columns_select_their_table_by_released_and_by_readable_names() {
    for name in ["then", "final leader"] {
        let output = OutputOptions {
            format: OutputFormat::Table,
            columns: Some(vec!["partition".to_owned(), name.to_owned()]),
            has_header: true,
            is_colored: false,
            width: None,
        };
        let table = selected_table(&outcome(), &output).expect("a table");
        let text = table.text(&output).expect("it has the columns");
        assert_eq!(text, "PARTITION  THEN\n        0     2\n");
    }
}

#[test]
fn the_exit_code_tells_the_verdict() {
    let mut outcome = outcome();
    assert_eq!(outcome.exit(), ExitReason::Ok);
    outcome.verdict = Ok(ClaimsVerdict {
        lost: 1,
        ..ClaimsVerdict::default()
    });
    assert_eq!(outcome.exit(), ExitReason::Broken);
    outcome.verdict = Err("no leader".to_owned());
    assert_eq!(outcome.exit(), ExitReason::Unreachable);
}

#[test]
fn a_drill_that_struck_no_node_does_not_pass() {
    let mut outcome = outcome();
    outcome.not_struck = vec![2];
    assert_eq!(outcome.exit(), ExitReason::NothingStruck);
    let sentence = outcome.sentence();
    assert!(
        sentence.starts_with("NO FAULT: there is no sign that node 2 went down"),
        "{sentence}"
    );
    // A lost record is worse than a node that was not struck.
    outcome.verdict = Ok(ClaimsVerdict {
        lost: 1,
        ..ClaimsVerdict::default()
    });
    assert_eq!(outcome.exit(), ExitReason::Broken);
}

#[test]
fn the_pause_at_the_fault_comes_first_and_a_longer_one_says_where_it_was() {
    let mut outcome = outcome();
    let said = outcome.sentence();
    assert!(
        said.ends_with("Writing paused for 509 ms at the fault"),
        "{said}"
    );
    outcome.analysis.partitions[0].longest_gap = Some(DrillGap {
        start: Duration::from_millis(2000),
        end: Duration::from_millis(2900),
        is_open: false,
    });
    let said = outcome.sentence();
    assert!(
        said.ends_with("509 ms at the fault, and for 900 ms at 2.0 s (partition 0)"),
        "{said}"
    );
    let page = page(&outcome);
    let (first, later) = (page.find("509 ms</b>"), page.find("900 ms</b>"));
    assert!(first.is_some() && first < later, "{page}");
}

#[test]
fn the_lines_over_the_whole_drill_have_words() {
    let whole = svg::overview(&outcome());
    assert!(whole.contains(">fault on node 2</text>"), "{whole}");
    let lines = whole.matches("class=\"mark").count();
    assert_eq!(lines, whole.matches("class=\"label").count(), "{whole}");
}

#[test]
fn nothing_acknowledged_is_nothing_proved() {
    let mut outcome = outcome();
    outcome.verdict = Ok(ClaimsVerdict::default());
    outcome.analysis.partitions[0].acked = 0;
    outcome.analysis.partitions[0].longest_gap = None;
    assert_eq!(outcome.exit(), ExitReason::Unhealthy);
    assert!(outcome.sentence().starts_with("Nothing was proved"));
    // One partition without acknowledgements is enough.
    let mut other = outcome.analysis.partitions[0].clone();
    (other.partition, other.acked) = (1, 300);
    outcome.analysis.partitions.push(other);
    outcome.verdict = Ok(ClaimsVerdict {
        acknowledged: 300,
        ..ClaimsVerdict::default()
    });
    assert_eq!(outcome.exit(), ExitReason::Unhealthy);
    let sentence = outcome.sentence();
    assert!(
        sentence.contains("partition 0 acknowledged nothing"),
        "{sentence}"
    );
}

#[test]
fn a_node_that_has_not_come_back_is_in_verdict_and_exit_code() {
    let mut outcome = outcome();
    outcome.not_healed = Some("node 2 has not come back in sync".to_owned());
    assert_eq!(outcome.exit(), ExitReason::Unhealthy);
    let sentence = outcome.sentence();
    assert!(sentence.starts_with("NOT RECOVERED: node 2"), "{sentence}");
    assert_eq!(
        outcome.to_json()["notHealed"],
        "node 2 has not come back in sync"
    );
}
