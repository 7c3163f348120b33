//! Settings that depend on the machine: open files and threads.

use std::num::NonZero;

use config::server::ServerConfig;
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use tokio::runtime::Builder;
use tracing::warn;

/// A broker with many partitions and clients has this many files and sockets open.
const FEW_FILES: u64 = 65_536;

/// Raises the limit of open files to the highest that this process may set.
pub(crate) fn raise_open_files() {
    let limit = getrlimit(Resource::Nofile);
    let raised = Rlimit {
        current: limit.maximum,
        maximum: limit.maximum,
    };
    if limit.current != limit.maximum && setrlimit(Resource::Nofile, raised).is_err() {
        warn!(
            current = limit.current,
            maximum = limit.maximum,
            "cannot raise the open file limit"
        );
    }
    if let Some(files) = getrlimit(Resource::Nofile)
        .current
        .filter(|files| *files < FEW_FILES)
    {
        warn!(
            files,
            "the open file limit is low; raise LimitNOFILE or ulimit -Hn for production"
        );
    }
}

/// With up to this many processors, one thread serves requests faster than one thread per processor.
const FEW_PROCESSORS: usize = 2;

/// The number of threads that serve connections and requests: `raudal.request.threads`, or one for each processor that
/// this process may use.
///
/// With two processors or fewer the default is a single thread. Clients, other processes and this node's threads for
/// its controller and disks need the processors, too, and a second thread would be woken for every other request only
/// to find it done.
pub(crate) fn request_threads(config: &ServerConfig) -> usize {
    if let Ok(configured @ 1..) = usize::try_from(config.sockets.request_threads) {
        return configured;
    }
    match std::thread::available_parallelism().map_or(1, NonZero::get) {
        ..=FEW_PROCESSORS => 1,
        processors => processors,
    }
}

/// The runtime that serves connections and requests. If it has a single thread, that is the main thread.
pub(crate) fn runtime(config: &ServerConfig) -> Builder {
    match request_threads(config) {
        1 => Builder::new_current_thread(),
        threads => {
            let mut builder = Builder::new_multi_thread();
            builder.worker_threads(threads);
            builder
        }
    }
}
