//! Small transactions: a batch to each partition, then the commit. One after the other, or at a fixed rate.

use std::thread;
use std::time::Duration;

use anyhow::{Result, ensure};
use serde_json::json;

use super::producer::Producer;
use super::retries::Retries;
use crate::args::Args;
use crate::batches::Shape;
use crate::leaders::TopicLeaders;
use crate::report::{self, Latencies};
use crate::window::{Crew, Window};

/// `--topic --bootstrap --protocol --producers --records (of a transaction) --size --rate (transactions a second of all
/// producers together; 0: as many as they can)`
pub(crate) fn run(args: &Args) -> Result<()> {
    let topic = args.text("topic")?;
    let topic_leaders = TopicLeaders::fetch(args.text("bootstrap")?, topic)?;
    let shape = Shape {
        record_bytes: args.number("size", 100)?,
        ..Shape::from_args(args)?
    };
    let record_count: i32 = args.number("records", 10)?;
    let partition_count = i32::try_from(topic_leaders.partition_count)?;
    ensure!(
        record_count >= partition_count,
        "--records: at least one for each of {partition_count} partitions"
    );
    let batch_for = |partition: i32| {
        let share = (record_count + partition) / partition_count;
        shape.batch_of(partition.unsigned_abs().into(), share)
    };
    let producer_count: u32 = args.number("producers", 4)?;
    let mut producers = Vec::new();
    for number in 0..producer_count {
        let mut producer = Producer::connect(args, &topic_leaders, batch_for)?;
        producer.init(Some(&format!("{topic}-{number}")))?;
        producers.push(producer);
    }
    let spacing = Duration::from_secs(1).checked_div(args.number("rate", 0)?);
    let (window, mut crew) = (Window::new(), Crew::new());
    for (number, producer) in (0..).zip(producers) {
        let pace = spacing.map(|spacing| Pace {
            due: spacing * number,
            interval: spacing * producer_count,
        });
        let window = window.clone();
        crew.hire(move || work(producer, pace, &window));
    }
    let (results, took) = crew.run(&window, args)?;
    let (mut latencies, mut retries) = (Latencies::new()?, Retries::default());
    for (producer, its_latencies) in &results {
        latencies.add(its_latencies)?;
        retries.add(producer.retries());
    }
    let latencies = latencies.to_json();
    report::result(&json!({
        "secs": took.as_secs_f64(), "transactions": latencies["n"], "txn_us": latencies,
        "leaders": topic_leaders.leaders.len(), "retries": retries.0,
    }))
}

fn work(
    mut producer: Producer,
    mut pace: Option<Pace>,
    window: &Window,
) -> Result<(Producer, Latencies)> {
    let mut latencies = Latencies::new()?;
    while !window.is_over() {
        let began = match &mut pace {
            Some(pace) => pace.wait(window),
            None => window.now(),
        };
        producer.begin()?;
        producer.send_to_all()?;
        producer.commit()?;
        if window.is_measuring() {
            latencies.record(window.now() - began);
        }
    }
    Ok((producer, latencies))
}

/// When a producer's transactions are due.
#[derive(Debug)]
struct Pace {
    due: Duration,
    interval: Duration,
}

impl Pace {
    /// Waits until the next transaction is due, and returns the time from which its latency counts. What the warm-up
    /// has left undone is not made up for in the window.
    fn wait(&mut self, window: &Window) -> Duration {
        while !window.is_measuring() && self.due < window.now() {
            self.due += self.interval;
        }
        let due = self.due;
        self.due += self.interval;
        let Some(early) = due.checked_sub(window.now()) else {
            return due;
        };
        thread::park_timeout(early);
        window.now()
    }
}
