//! Measures how long partitions take no records while brokers are killed: one writer per partition, one record at a
//! time.
//!
//! A writer whose leader is gone asks the other brokers for the new one, every 20 ms, and sends the record again. The
//! result is the longest time between two acknowledgements of one partition.

use std::thread;
use std::time::Duration;

use anyhow::{Context as _, Result};
use protocol::frame::decode_response;
use protocol::messages::produce::ProduceRequest;
use protocol::records::Compression;
use serde_json::json;

use crate::args::Args;
use crate::batches::{self, PRODUCE_VERSION, Shape};
use crate::leaders::{TopicLeaders, ask};
use crate::link::Link;
use crate::report;
use crate::window::{Crew, Window};

/// The pause between two attempts.
const PAUSE: Duration = Duration::from_millis(20);
/// How long a writer waits for a silent broker.
const TIMEOUT: Duration = Duration::from_secs(5);
/// The interval between the records of one writer.
const INTERVAL: Duration = Duration::from_millis(5);

/// `--topic`; prints `MARK start`, after which the calling program kills a broker.
pub(crate) fn run(args: &Args) -> Result<()> {
    let topic = args.text("topic")?;
    let bootstrap = args.text("bootstrap")?;
    let topic_leaders = TopicLeaders::fetch(bootstrap, topic)?;
    let window = Window::new();
    let mut crew = Crew::new();
    for partition in 0..i32::try_from(topic_leaders.partition_count)? {
        let writer = Writer::new(bootstrap, topic, partition, window.clone())?;
        crew.hire(move || Ok(writer.run()));
    }
    let (gaps, took) = crew.run(&window, args)?;
    let longest: Vec<_> = gaps
        .iter()
        .map(|gap| gap.longest.as_secs_f64() * 1e3)
        .collect();
    let acks: u64 = gaps.iter().map(|gap| gap.acks).sum();
    report::result(&json!({ "secs": took.as_secs_f64(), "gap_ms": longest, "records": acks }))
}

#[derive(Debug, Default)]
struct Gap {
    longest: Duration,
    acks: u64,
}

/// The writer of one partition.
struct Writer {
    bootstrap: Vec<String>,
    topic: String,
    partition: i32,
    request: Vec<u8>,
    window: Window,
}

impl Writer {
    fn new(bootstrap: &str, topic: &str, partition: i32, window: Window) -> Result<Self> {
        let shape = Shape {
            record_bytes: 1024,
            batch_bytes: 0,
            compression: Compression::None,
        };
        let batch = shape.batch(partition.unsigned_abs().into())?;
        Ok(Self {
            bootstrap: bootstrap.split(',').map(str::to_owned).collect(),
            topic: topic.to_owned(),
            partition,
            request: batches::request(topic, -1, vec![(partition, batch.bytes)])?,
            window,
        })
    }

    fn run(mut self) -> Gap {
        let mut gap = Gap::default();
        let mut last = None;
        let mut link = None;
        while !self.window.is_over() {
            let sent = self.send(&mut link);
            let now = self.window.now();
            if sent.is_err() {
                link = None;
            } else if self.window.is_measuring() {
                let since = now.saturating_sub(last.unwrap_or(now));
                gap.longest = gap.longest.max(since);
                gap.acks += 1;
            }
            if sent.is_ok() {
                last = Some(now);
            }
            thread::park_timeout(if sent.is_ok() { INTERVAL } else { PAUSE });
        }
        // If there was no acknowledgement before the end, that is a gap, too.
        let open = self.window.now().saturating_sub(last.unwrap_or_default());
        gap.longest = gap.longest.max(open);
        gap
    }

    fn send(&mut self, link: &mut Option<Link>) -> Result<()> {
        if link.is_none() {
            *link = Some(self.connect()?);
        }
        let link = link.as_mut().context("just connected")?;
        link.writer.resend(&mut self.request, 1)?;
        let frame = link.reader.frame()?;
        let (_, response) = decode_response::<ProduceRequest>(frame, PRODUCE_VERSION)?;
        batches::check(&response)
    }

    /// Connects to the leader, according to the first broker that answers.
    fn connect(&self) -> Result<Link> {
        let mut failure = None;
        for address in &self.bootstrap {
            let found = Link::connect_within(address, TIMEOUT)
                .and_then(|mut link| TopicLeaders::of(&ask(&mut link, &self.topic)?));
            match found {
                Ok(topic_leaders) => {
                    let mut leaders = topic_leaders.leaders.iter();
                    let leader = leaders.find(|(_, led)| led.contains(&self.partition));
                    let (address, _) = leader.context("no leader")?;
                    return Link::connect_within(address, TIMEOUT);
                }
                Err(error) => failure = Some(error),
            }
        }
        Err(failure.context("no bootstrap server is named")?)
    }
}
