//! Micro-benchmarks of the hot paths, with allocations counted: `make bench`.
//!
//! Each benchmark runs alone on one thread for up to 0.8 seconds. The columns show the time of one call, below it the
//! throughput in bytes or items per second, and the number and size of allocations. Inputs are prepared before the
//! clock starts.

mod balancer;
mod batches;
mod groups;
mod hop;
mod image;
mod input;
mod log;
mod node;
mod replicas;
mod requests;
mod scrape;
mod validation;

use std::time::Duration;

use divan::{AllocProfiler, Divan};
use mimalloc::MiMalloc;

/// The program's allocator, with counters.
#[global_allocator]
static ALLOCATOR: AllocProfiler<MiMalloc> = AllocProfiler::new(MiMalloc);

/// The time for one benchmark. There are fewer than a hundred.
const TIME_MAX: Duration = Duration::from_millis(800);

fn main() {
    let divan = Divan::default().max_time(TIME_MAX).config_with_args();
    divan.main();
}
