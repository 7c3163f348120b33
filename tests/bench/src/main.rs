//! The load generator: one kind of load per subcommand, against any broker that speaks Kafka's protocol.
//!
//! It uses little CPU time, because it shares the machine with the brokers: batches are built before the clock
//! starts, requests are encoded in advance, and responses are parsed only as far as needed to count records and
//! notice errors. So it shares neither the client nor the load of `lab`, whose own cost would be measured, too.
//! Only the load of share groups uses the client.
//!
//! ```text
//!  load KIND --bootstrap HOST:PORT,… --topic T --secs S …
//!    --certificate FILE       connects with TLS, to servers that show this certificate
//!    stdout   MARK start      the measured window starts: the calling program reads the brokers' CPU time
//!             MARK end
//!             { … }           the results, one line of JSON
//! ```

mod args;
mod batches;
mod calibrate;
mod connections;
mod consume;
mod crowd;
mod gap;
mod latency;
mod leaders;
mod link;
mod million;
mod probes;
mod produce;
mod report;
mod share;
mod topics;
mod transactions;
mod tunnel;
mod window;

use std::process::ExitCode;

use anyhow::{Result, bail};

use args::Args;

/// The brokers' allocator: the stand-ins keep an image as they do, which costs half as much again with the system's.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

fn main() -> ExitCode {
    match run() {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            report::complain(&error);
            ExitCode::FAILURE
        }
    }
}

fn run() -> Result<()> {
    let mut words = std::env::args().skip(1);
    let kind = words.next().unwrap_or_default();
    let args = Args::parse(words)?;
    if let Ok(certificate) = args.text("certificate") {
        tunnel::encrypt(certificate)?;
    }
    match kind.as_str() {
        "create" => topics::create(&args),
        "delete" => topics::delete(&args),
        "ready" => topics::ready(&args),
        "each" => probes::each(&args),
        "first" => probes::first(&args),
        "who" => probes::who(&args),
        "produce" => produce::run(&args),
        "latency" => latency::run(&args),
        "consume" => consume::run(&args),
        "connections" => connections::run(&args),
        "transactions" => transactions::small::run(&args),
        "alternate" => transactions::large::run(&args),
        "open" => transactions::open::run(&args),
        "ongoing" => transactions::open::count(&args),
        "share" => share::run(&args),
        "gap" => gap::run(&args),
        "crowd" => crowd::run(&args),
        "stand-ins" => million::stand_ins::run(&args),
        "topics" => million::clients::topics(&args),
        "groups" => million::clients::groups(&args),
        "listings" => million::clients::listings(&args),
        "pings" => million::clients::pings(&args),
        "calibrate" => calibrate::run(&args),
        other => bail!("there is no load called {other:?}"),
    }
}
