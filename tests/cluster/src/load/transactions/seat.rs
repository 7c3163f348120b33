//! The place of one producer, on which one process follows another.

use std::fmt;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use anyhow::{Context as _, Result, ensure};
use client::Address;
use rustix::process::Signal;
use testlab::cluster::beside_us;
use testlab::history::{
    HistoryEvent, HistoryEventKind, HistoryRecorder, OperationPhase, TransactionEvent,
};
use tokio::process::Command;

use super::WRITER_COUNT;
use super::request::{Clock, WorkerSpec};
use crate::load::group::Protocol;
use crate::load::process::Process;

/// What may happen to a producer.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Blow {
    /// `kill -9`. A successor with the same transactional id aborts what is open.
    Kill,
    /// `kill -9`. The successor has a new id, so what is open waits for its timeout.
    Abandon,
    /// SIGSTOP.
    Pause,
    /// SIGSTOP, and a successor with the same id. The suspended producer does not know that it is fenced.
    Supplant,
}

impl Blow {
    /// All of them.
    pub const ALL: [Self; 4] = [Self::Kill, Self::Abandon, Self::Pause, Self::Supplant];

    /// The name in a history.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Kill => "kill-producer",
            Self::Abandon => "abandon-id",
            Self::Pause => "pause-producer",
            Self::Supplant => "supplant-producer",
        }
    }
}

/// What all producers of a run have in common.
#[derive(Debug)]
pub(super) struct Stage {
    pub(super) protocol: Protocol,
    pub(super) bootstrap: Vec<Address>,
    pub(super) recorder: HistoryRecorder,
    pub(super) clock: Clock,
    pub(super) dir: PathBuf,
}

#[derive(Debug)]
pub(super) struct Seat {
    number: usize,
    transactional_id: String,
    process: Process,
    /// When the process last committed a transaction. Relaxed: it stands for nothing else.
    committed_ns: Arc<AtomicU64>,
    is_paused: bool,
    /// The predecessor, if it was supplanted.
    zombie: Option<Process>,
}

impl Seat {
    pub(super) async fn take(number: usize, stage: &Stage) -> Result<Self> {
        Self::start(number, None, stage).await
    }

    /// Starts a process with this transactional id, or with a new one.
    async fn start(number: usize, transactional_id: Option<String>, stage: &Stage) -> Result<Self> {
        let client = stage.recorder.new_client();
        let is_writer = number < WRITER_COUNT;
        let role = if is_writer { "writer" } else { "chain" };
        let request = WorkerSpec {
            client,
            transactional_id: transactional_id.unwrap_or_else(|| format!("{role}-{client}")),
            is_first_protocol: number.is_multiple_of(2),
            group_protocol: (!is_writer).then(|| stage.protocol.name().to_owned()),
            slowdown: 1,
        };
        let committed_ns = Arc::new(AtomicU64::new(0));
        let (recorder, committed) = (stage.recorder.clone(), Arc::clone(&committed_ns));
        let on_line = move |line: &str| match serde_json::from_str::<HistoryEvent>(line) {
            Ok(event) => {
                let (phase, is_commit) = (OperationPhase::Ok, true);
                if event.what == HistoryEventKind::Txn(TransactionEvent::End { phase, is_commit }) {
                    committed.store(event.t_ns, Ordering::Relaxed);
                }
                recorder.record_at(event.t_ns, client, event.what);
            }
            Err(_no_event) => {
                recorder.record(client, HistoryEventKind::Error { text: line.into() });
            }
        };
        let mut command = Command::new(beside_us("member").context("needs the program `member`")?);
        command.arg("transact");
        let log = stage.dir.join(format!("{role}-{client}.log"));
        let line = serde_json::to_string(&(&request, stage.clock))?;
        Ok(Self {
            number,
            process: Process::start(command, &stage.bootstrap, &log, &line, on_line).await?,
            transactional_id: request.transactional_id,
            committed_ns,
            is_paused: false,
            zombie: None,
        })
    }

    pub(super) fn transactional_id(&self) -> &str {
        &self.transactional_id
    }

    pub(super) async fn strike(&mut self, blow: Blow, stage: &Stage) -> Result<()> {
        self.ensure_alive()?;
        self.kill_zombie().await?;
        match blow {
            Blow::Kill | Blow::Abandon => self.process.kill().await?,
            Blow::Pause | Blow::Supplant => self.process.signal(Signal::STOP),
        }
        if blow == Blow::Pause {
            self.is_paused = true;
            return Ok(());
        }
        let id = (blow != Blow::Abandon).then(|| self.transactional_id.clone());
        let former = std::mem::replace(self, Self::start(self.number, id, stage).await?);
        self.zombie = (blow == Blow::Supplant).then_some(former.process);
        Ok(())
    }

    pub(super) fn resume(&mut self) {
        self.is_paused = false;
        for process in self.zombie.iter_mut().chain([&mut self.process]) {
            process.signal(Signal::CONT);
        }
    }

    pub(super) fn has_zombie(&self) -> bool {
        self.zombie.is_some()
    }

    pub(super) async fn kill_zombie(&mut self) -> Result<()> {
        match self.zombie.take() {
            Some(mut zombie) => zombie.kill().await,
            None => Ok(()),
        }
    }

    /// Whether the producer runs and has committed nothing since this time.
    pub(super) fn owes_commit(&mut self, since_ns: u64) -> Result<bool> {
        self.ensure_alive()?;
        Ok(!self.is_paused && self.committed_ns.load(Ordering::Relaxed) <= since_ns)
    }

    pub(super) async fn leave(&mut self) -> Result<()> {
        let left = self.process.leave().await;
        left.with_context(|| self.to_string())
    }

    fn ensure_alive(&mut self) -> Result<()> {
        ensure!(!self.process.ended_by_itself(), "{self} ended by itself");
        Ok(())
    }
}

impl fmt::Display for Seat {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "producer {} {}",
            self.transactional_id,
            self.process.tail()
        )
    }
}
