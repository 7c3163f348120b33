//! Clients that burden a broker, while another load measures what is left for a healthy one.

use std::time::Duration;

use anyhow::{Context as _, Result};
use protocol::records::Compression;
use serde_json::json;

use crate::args::Args;
use crate::batches::{self, Shape};
use crate::consume::{Reader, read_again_and_again};
use crate::leaders::TopicLeaders;
use crate::link::Link;
use crate::report;
use crate::window::{Crew, Window};

/// What librdkafka sends by default when it has much to send. It does not limit the requests in flight.
const FULL: Shape = Shape {
    record_bytes: 1024,
    batch_bytes: 1_000_000,
    compression: Compression::None,
};
/// More than a broker reads ahead on one connection.
const IN_FLIGHT: usize = 20;
/// `max.partition.fetch.bytes` of Java and librdkafka.
const PARTITION_BYTES: i32 = 1 << 20;

/// Bytes that one client has moved in the window.
enum Moved {
    Written(u64),
    Read(u64),
}

/// `--producers` write 1 MB to `--busy` with `acks=all` after each `--pause`. `--paused` consumers ask for all partitions of `--cold` and never
/// read the response. `--readers` read one of them each, again and again; it has `--records` in each partition.
pub(crate) fn run(args: &Args) -> Result<()> {
    let leader_of = |topic| -> Result<(String, Vec<i32>)> {
        let mut found = TopicLeaders::fetch(args.text("bootstrap")?, topic)?;
        found.leaders.pop().context("a topic without partitions")
    };
    let (window, mut crew) = (Window::new(), Crew::new());
    let busy = args.text("busy")?;
    let (address, partitions) = leader_of(busy)?;
    let (batch, pause) = (FULL.batch(1)?, args.seconds("pause", 0.2)?);
    for partition in partitions
        .iter()
        .cycle()
        .take(args.number("producers", 20)?)
    {
        let frame = batches::request(busy, -1, vec![(*partition, batch.bytes.clone())])?;
        let (link, window) = (Link::connect(&address)?, window.clone());
        crew.hire(move || write(link, frame, pause, &window).map(Moved::Written));
    }
    let cold = args.text("cold")?;
    let (address, partitions) = leader_of(cold)?;
    let mut paused = Vec::new();
    for _ in 0..args.number("paused", 100)? {
        let mut reader = Reader::new(&address, cold, &partitions, PARTITION_BYTES, 500)?;
        reader.fetch_and_pause()?;
        paused.push(reader);
    }
    for partition in partitions.iter().cycle().take(args.number("readers", 400)?) {
        let mut reader = Reader::new(&address, cold, &[*partition], PARTITION_BYTES, 500)?;
        reader.advance(
            *partition,
            rand::random_range(0..args.number("records", 1)?),
        );
        let window = window.clone();
        crew.hire(move || Ok(Moved::Read(read_again_and_again(reader, &window)?.1)));
    }
    // The paused ones have no thread, and the load lasts as long as one is left.
    let own = window.clone();
    crew.hire(move || {
        while !own.is_over() {
            std::thread::park_timeout(Duration::from_millis(100));
        }
        drop(paused);
        Ok(Moved::Read(0))
    });
    let (moved, took) = crew.run(&window, args)?;
    let (mut written_bytes, mut read_bytes) = (0, 0);
    for one in moved {
        match one {
            Moved::Written(bytes) => written_bytes += bytes,
            Moved::Read(bytes) => read_bytes += bytes,
        }
    }
    let rate = |bytes: u64| bytes as f64 / 1e6 / took.as_secs_f64();
    report::result(&json!({ "written_mb_s": rate(written_bytes), "read_mb_s": rate(read_bytes) }))
}

/// Returns the bytes that were answered in the window.
fn write(mut link: Link, mut frame: Vec<u8>, pause: Duration, window: &Window) -> Result<u64> {
    let (mut in_flight, mut answered_bytes) = (0, 0);
    while !window.is_over() {
        link.writer.resend(&mut frame, 1)?;
        std::thread::park_timeout(pause);
        in_flight += 1;
        if in_flight == IN_FLIGHT {
            link.reader.frame()?;
            in_flight -= 1;
            answered_bytes += frame.len() as u64 * u64::from(window.is_measuring());
        }
    }
    Ok(answered_bytes)
}
