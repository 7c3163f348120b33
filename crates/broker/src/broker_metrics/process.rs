//! Process metrics from `/proc`.

use std::fs;

use metrics::names::{disks, process as names};
use metrics::{MetricsPage, MetricsSource, real};
use rustix::param::{clock_ticks_per_second, page_size};
use rustix::process::{Resource, getrlimit};
use storage::disk::SYNCS;
use types::{Clock, SystemClock};

/// The metrics of this process. Controller-only nodes export them too.
#[derive(Debug)]
pub struct ProcessMetrics {
    version: &'static str,
    started_s: f64,
}

impl ProcessMetrics {
    /// Call it when the process starts.
    #[must_use]
    pub fn new(version: &'static str, clock: &SystemClock) -> Self {
        let started_s = seconds_since_1970(clock);
        Self { version, started_s }
    }
}

fn seconds_since_1970(clock: &SystemClock) -> f64 {
    real(clock.wall_ms().unsigned_abs()) / 1000.0
}

impl MetricsSource for ProcessMetrics {
    fn write(&self, page: &mut MetricsPage<'_>) {
        page.family(&names::BUILD).add(&[self.version.into()], true);
        page.one(&names::STARTED, self.started_s);
        page.one(&names::TIME, seconds_since_1970(&SystemClock::new()));
        page.family(&disks::FSYNC).add_durations(&[], &SYNCS.get());
        // Kernels without accounting of tasks have no such file.
        let io = fs::read_to_string("/proc/self/io").unwrap_or_default();
        for (family, key) in [
            (&names::DISK_READ, "read_bytes: "),
            (&names::DISK_WRITTEN, "write_bytes: "),
        ] {
            let text = io.lines().find_map(|line| line.strip_prefix(key));
            if let Some(bytes) = text.and_then(|text| text.parse::<u64>().ok()) {
                page.one(family, bytes);
            }
        }
        if let Some(max) = getrlimit(Resource::Nofile).current {
            page.one(&names::FILES_MAX, max);
        }
        if let Ok(files) = fs::read_dir("/proc/self/fd") {
            // One descriptor is that of the directory being listed.
            page.one(&names::OPEN_FILES, files.count().saturating_sub(1));
        }
        if let Some(usage) = ProcessUsage::read() {
            page.one(&names::CPU, usage.cpu_s);
            page.one(&names::THREADS, usage.threads);
            page.one(&names::VIRTUAL_MEMORY, usage.virtual_bytes);
            page.one(&names::MEMORY, usage.resident_bytes);
        }
    }
}

/// The CPU time, threads and memory of this process.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct ProcessUsage {
    pub(crate) cpu_s: f64,
    threads: u64,
    virtual_bytes: u64,
    pub(crate) resident_bytes: u64,
}

impl ProcessUsage {
    pub(crate) fn read() -> Option<Self> {
        let stat = fs::read_to_string("/proc/self/stat").ok()?;
        let page_bytes = u64::try_from(page_size()).ok()?;
        Self::parse(&stat, clock_ticks_per_second(), page_bytes)
    }

    /// Reads what proc(5) says of `/proc/PID/stat`.
    fn parse(stat: &str, ticks_per_s: u64, page_bytes: u64) -> Option<Self> {
        // The process's name comes second, in brackets, and may have spaces and brackets.
        let (_, rest) = stat.rsplit_once(") ")?;
        let field = |number: usize| rest.split(' ').nth(number - 3)?.trim().parse::<u64>().ok();
        #[expect(clippy::cast_precision_loss, reason = "centuries of processor time")]
        let cpu_s = (field(14)? + field(15)?) as f64 / ticks_per_s as f64;
        Some(Self {
            cpu_s,
            threads: field(20)?,
            virtual_bytes: field(23)?,
            resident_bytes: field(24)? * page_bytes,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_process_may_have_any_name() {
        let stat = "7 (a) b (c) S 1 2 3 4 5 6 7 8 9 10 150 50 13 14 15 16 4 18 19 8192 3 22\n";
        let usage = ProcessUsage::parse(stat, 100, 4096).expect("well formed");
        let expected = ProcessUsage {
            cpu_s: 2.0,
            threads: 4,
            virtual_bytes: 8192,
            resident_bytes: 12_288,
        };
        assert_eq!(usage, expected);
    }

    #[test]
    fn this_process_uses_memory() {
        assert!(ProcessUsage::read().expect("Linux").resident_bytes > 100_000);
    }
}
