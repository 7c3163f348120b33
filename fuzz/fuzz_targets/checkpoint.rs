#![no_main]
//! See `raudal_fuzz::checkpoint`.

use std::time::Duration;

libfuzzer_sys::fuzz_target!(|data: &[u8]| {
    let before = thread_count();
    raudal_fuzz::checkpoint::run(data);
    // `thread::scope` returns before its threads have exited, and LeakSanitizer can report the handle of an exiting
    // thread as a leak. A thread that never exits ends the run with libFuzzer's timeout.
    while thread_count() > before {
        std::thread::sleep(Duration::from_micros(100));
    }
});

/// From the kernel's counter, because a listing of `/proc/self/task` can skip threads while others exit.
fn thread_count() -> usize {
    let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
    let count = status
        .lines()
        .find_map(|line| line.strip_prefix("Threads:"));
    count.map_or(0, |count| count.trim().parse().expect("a number"))
}
