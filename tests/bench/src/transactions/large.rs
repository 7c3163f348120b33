//! What transactions add to the cost of a byte: an idempotent and a transactional producer write the same batches in
//! turns, and the brokers' CPU time is read between the turns.

use std::thread;
use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use serde_json::{Value, json};

use super::producer::Producer;
use crate::args::Args;
use crate::batches::Shape;
use crate::leaders::TopicLeaders;
use crate::report;
use crate::window::Window;

/// The last commit's markers are written after its answer, and belong to its turn.
const AFTER_TURN: Duration = Duration::from_millis(10);
/// The unit of the times in `/proc/PID/stat`, `USER_HZ`.
const TICK: Duration = Duration::from_millis(10);
/// The number of fields between a process's name and its user time, which the system time follows.
const FIELDS_BEFORE_TIMES: usize = 11;

/// `--topic --bootstrap --pids (of the brokers) --protocol --size --batch --hold (seconds of a transaction) --turn
/// (seconds; a broker syncs once a second, so other lengths are noisier)`. Prints CPU seconds per GB for each pair of turns.
pub(crate) fn run(args: &Args) -> Result<()> {
    let topic = args.text("topic")?;
    let topic_leaders = TopicLeaders::fetch(args.text("bootstrap")?, topic)?;
    let shape = Shape::from_args(args)?;
    let producer = |transactional_id| {
        let batch_for = |partition: i32| shape.batch(partition.unsigned_abs().into());
        let mut producer = Producer::connect(args, &topic_leaders, batch_for)?;
        producer.init(transactional_id).map(|()| producer)
    };
    let mut turns = Turns {
        idempotent: producer(None)?,
        transactional: producer(Some(topic))?,
        pids: args.text("pids")?.split(',').map(str::to_owned).collect(),
        hold: args.seconds("hold", 0.1)?,
        turn: args.seconds("turn", 1.0)?,
        window: Window::new(),
        commit_count: 0,
    };
    turns.pairs(args.seconds("warmup", 2.0)?)?;
    turns.commit_count = 0;
    turns.window.begin()?;
    let pairs = turns.pairs(args.seconds("secs", 16.0)?)?;
    turns.window.end()?;
    report::result(&json!({
        "pairs": pairs, "commits": turns.commit_count, "retries": turns.transactional.retries().0,
    }))
}

struct Turns {
    idempotent: Producer,
    transactional: Producer,
    pids: Vec<String>,
    hold: Duration,
    turn: Duration,
    window: Window,
    commit_count: u64,
}

impl Turns {
    /// Every other pair begins with the other producer, so that a drift costs both the same.
    fn pairs(&mut self, time: Duration) -> Result<Vec<Value>> {
        let until = self.window.now() + time;
        let mut pairs = Vec::new();
        while self.window.now() < until {
            let (idempotent, transactional);
            if pairs.len().is_multiple_of(2) {
                idempotent = self.cost(Self::write_idempotently)?;
                transactional = self.cost(Self::write_in_transactions)?;
            } else {
                transactional = self.cost(Self::write_in_transactions)?;
                idempotent = self.cost(Self::write_idempotently)?;
            }
            pairs.push(json!({ "idempotent": idempotent, "transactional": transactional }));
        }
        Ok(pairs)
    }

    /// The brokers' CPU seconds for each GB of one turn.
    fn cost(&mut self, write: fn(&mut Self, Duration) -> Result<()>) -> Result<f64> {
        let (cpu, bytes) = (self.brokers_cpu()?, self.value_bytes());
        write(self, self.window.now() + self.turn)?;
        thread::park_timeout(AFTER_TURN);
        let (cpu, bytes) = (self.brokers_cpu()? - cpu, self.value_bytes() - bytes);
        ensure!(bytes > 0, "a turn without a record");
        Ok(cpu.as_secs_f64() * 1e9 / bytes as f64)
    }

    fn write_idempotently(&mut self, until: Duration) -> Result<()> {
        while self.window.now() < until {
            self.idempotent.send_to_all()?;
        }
        self.idempotent.flush()
    }

    fn write_in_transactions(&mut self, until: Duration) -> Result<()> {
        while self.window.now() < until {
            self.transactional.begin()?;
            let commit_at = self.window.now() + self.hold;
            while self.window.now() < commit_at {
                self.transactional.send_to_all()?;
            }
            self.transactional.commit()?;
            self.commit_count += 1;
        }
        Ok(())
    }

    fn value_bytes(&self) -> u64 {
        self.idempotent.value_bytes() + self.transactional.value_bytes()
    }

    fn brokers_cpu(&self) -> Result<Duration> {
        let mut sum = Duration::ZERO;
        for pid in &self.pids {
            let stat = std::fs::read_to_string(format!("/proc/{pid}/stat"));
            let stat = stat.with_context(|| format!("--pids: process {pid}"))?;
            let (_, fields) = stat.rsplit_once(')').context("a process without a name")?;
            for ticks in fields.split_whitespace().skip(FIELDS_BEFORE_TIMES).take(2) {
                sum += TICK * ticks.parse::<u32>()?;
            }
        }
        Ok(sum)
    }
}
