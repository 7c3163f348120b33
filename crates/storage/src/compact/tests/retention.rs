//! Tombstones, compaction lags, transactions, and retention together with compaction.

use super::*;

#[test]
fn a_tombstone_is_removed_delete_retention_ms_after_its_first_compaction() {
    let bench = Bench::new();
    bench.produce("a1 b1");
    bench.produce("a-");
    bench.clean();
    assert_eq!(short(&bench.rows()), "b1@1 a-@2");
    let horizons = bench
        .headers()
        .iter()
        .map(|h| h.delete_horizon_ms())
        .collect::<Vec<_>>();
    assert_eq!(horizons, [None, Some(NOW_MS + 1000)]);
    bench.advance_ms(999);
    bench.produce("c1");
    bench.clean();
    assert_eq!(short(&bench.rows()), "b1@1 a-@2 c1@3");
    bench.advance_ms(1);
    bench.produce("d1");
    bench.clean();
    assert_eq!(short(&bench.rows()), "b1@1 c1@3 d1@4");
}

#[test]
fn a_tombstone_beyond_the_compacted_range_gets_no_delete_horizon() {
    let bench = Bench::new();
    bench.produce("a1 b1 c- a2");
    bench.seal();
    let options = CleanOptions {
        dedupe_buffer_bytes: 3 * 24,
        load_factor: 0.9,
        ..CleanOptions::default()
    };
    let report = bench.clean_up_to(4, &options).unwrap().unwrap();
    assert_eq!(report.clean_offset, 2);
    assert_eq!(bench.headers()[0].delete_horizon_ms(), None);
    bench.clean_up_to(4, &options).unwrap().unwrap();
    assert_eq!(bench.headers()[0].delete_horizon_ms(), Some(NOW_MS + 1000));
}

#[test]
fn compaction_waits_for_the_minimum_lag_and_is_overdue_after_the_maximum() {
    let bench = Bench::new();
    let config = LogConfig {
        min_compaction_lag_ms: 10_000,
        max_compaction_lag_ms: 60_000,
        min_cleanable_dirty_ratio: 1.0,
        ..bench.config.clone()
    };
    bench.log.lock().set_config(config);
    bench.produce("a1 a2");
    bench.seal();
    let dirtiness = || {
        let end = bench.log.lock().log_end_offset();
        let view = bench.log.lock().cleaning_view(end).unwrap();
        view.dirtiness(types::Clock::wall_ms(&*bench.clock))
            .unwrap()
    };
    assert_eq!(dirtiness(), None);
    assert!(bench.try_clean().unwrap().is_none());
    bench.advance_ms(10_001);
    let dirty = dirtiness().unwrap();
    assert!(!dirty.is_overdue && dirty.cleanable_bytes == dirty.total_bytes);
    bench.advance_ms(50_001);
    assert!(dirtiness().unwrap().is_overdue);
    // The last segment of an idle log is rolled for compaction.
    bench.produce("a3");
    bench.advance_ms(100_000);
    let now_ms = types::Clock::wall_ms(&*bench.clock);
    bench.log.lock().roll_for_cleaning(now_ms).unwrap();
    bench.log.lock().flush().unwrap();
    bench.try_clean().unwrap().unwrap();
    assert_eq!(short(&bench.rows()), "a3@2");
}

#[test]
fn retention_applies_to_compacted_logs_only_if_configured() {
    let bench = Bench::new();
    bench.produce("a1 b1");
    bench.seal();
    bench.produce("a2");
    bench.clean();
    let later = NOW_MS + 30 * 24 * 3_600_000;
    let mut log = bench.log.lock();
    let retired = log.delete_old_segments(3, later).unwrap();
    assert!(retired.is_empty());
    let config = LogConfig {
        delete: true,
        ..bench.config.clone()
    };
    log.set_config(config);
    let retired = log.delete_old_segments(3, later).unwrap();
    assert!(!retired.is_empty());
    log.remove_retired(retired, later).unwrap();
    assert_eq!(log.log_start_offset(), 3);
}
