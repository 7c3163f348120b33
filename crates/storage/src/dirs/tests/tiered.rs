//! Housekeeping of tiered logs.

use super::*;

#[test]
fn a_tiered_log_ignores_retention_and_frees_the_records_below_its_start_at_once() {
    let dirs = Bench::new().open_and_load();
    let log = create(&dirs, 0);
    log.lock().set_config(LogConfig {
        is_tiered: true,
        retention_ms: Some(1),
        ..config()
    });
    append(&log, 18);
    // Only the first round is a retention check.
    let bases_after = |start| {
        log.lock().increment_log_start(start).unwrap();
        dirs.housekeep(NOW_MS + 600_000, &|_| Some(18));
        let segments = log.lock().segment_summaries().unwrap();
        Vec::from_iter(segments.iter().map(|segment| segment.base_offset))
    };
    assert_eq!(bases_after(0), [0, 5, 10, 15]);
    assert_eq!(bases_after(7), [5, 10, 15]);
    assert_eq!(bases_after(16), [15, 18]);
    assert_eq!(bases_after(18), [18]);
}
