//! Runs a flow, whatever becomes of its clusters.

mod seat;
mod work;

use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use tokio::time::sleep;
use tokio_util::sync::CancellationToken;
use types::{Clock as _, SystemClock};

use crate::board::Board;
use crate::journal::{self, Past, Pen};
use crate::settings::Flow;
use crate::settings::names::HEARTBEATS;
use crate::{Listener, Pair, Result, Side, acls, formats, groups, topics};
pub(crate) use seat::Seat;
pub(crate) use work::Work;

/// The pause before a flow begins again.
const PAUSE: Duration = Duration::from_secs(1);

/// Runs the flow until `stop`. Failures are told to the listener, and tried again. Any number of processes may run the
/// same flow: one of them works, and the others stand by.
pub async fn run(flow: Flow, listener: Listener, stop: CancellationToken) {
    if !flow.is_enabled && flow.rules.emit_heartbeats.is_none() {
        return;
    }
    let log = Board::new(Arc::clone(&listener));
    while !stop.is_cancelled() {
        let mut turn = Turn::default();
        let served = Box::pin(turn.serve(&flow, &log, &listener));
        if let Some(Err(error)) = stop.run_until_cancelled(served).await {
            log.on_outcome::<()>(SUBJECT, Err(error));
        }
        turn.end().await;
        stop.run_until_cancelled(sleep(PAUSE)).await;
    }
}

const SUBJECT: &str = "flow";

/// What has to be ended in order when a process no longer runs a flow.
#[derive(Debug, Default)]
struct Turn {
    seat: Option<Seat>,
    work: Option<Work>,
}

impl Turn {
    /// Waits for this process's turn, and works until it is over.
    async fn serve(&mut self, flow: &Flow, log: &Board, listener: &Listener) -> Result<()> {
        let (rules, own) = (&flow.rules, &flow.rules.own_topics);
        let target = Side::connect(&flow.target).await?;
        // A process that cannot reach the source leaves the flow to one that can.
        let pair = match flow.is_enabled {
            true => Some(Pair::of(
                flow,
                Side::connect(&flow.source).await?,
                target.clone(),
            )),
            false => None,
        };
        if rules.emit_heartbeats.is_some() {
            journal::ensure(&target, HEARTBEATS, own.heartbeats_factor, Past::Short).await?;
        }
        if flow.is_enabled {
            journal::ensure(&target, &own.positions, own.positions_factor, Past::Short).await?;
        }
        let topic = if flow.is_enabled {
            &own.positions
        } else {
            HEARTBEATS
        };
        let seat = self
            .seat
            .insert(Seat::new(&target, &own.group, topic).await?);
        seat.take(log).await?;
        let working = async {
            let Some(pair) = pair else {
                log.on_outcome(SUBJECT, Ok(()));
                return std::future::pending().await;
            };
            let board = Arc::new(Board::new(Arc::clone(listener)));
            let work = self.work.insert(Work::start(&pair, &board).await?);
            log.on_outcome(SUBJECT, Ok(()));
            log.tell("this process runs the flow".to_owned());
            Err(work.failed().await)
        };
        tokio::select! {
            failed = working => return failed,
            Err(error) = beat(flow, &target, log) => return Err(error),
            lost = seat.lost() => lost?,
        }
        if flow.is_enabled {
            log.tell("this process no longer runs the flow".to_owned());
        }
        Ok(())
    }

    async fn end(self) {
        if let Some(work) = self.work {
            work.stop().await;
        }
        if let Some(mut seat) = self.seat {
            seat.leave().await;
        }
    }
}

/// Writes heartbeats to the target, for as long as it is polled.
async fn beat(flow: &Flow, target: &Side, log: &Board) -> Result<Infallible> {
    let Some(every) = flow.rules.emit_heartbeats else {
        return std::future::pending().await;
    };
    let (pen, clock) = (Pen::new(target, HEARTBEATS)?, SystemClock::new());
    loop {
        let entry = formats::heartbeat(&flow.source.alias, &target.alias, clock.wall_ms());
        log.on_outcome("writing heartbeats", pen.write(vec![entry]).await);
        sleep(every).await;
    }
}

/// What a flow would copy.
#[derive(Clone, Debug)]
pub struct Plan {
    /// The topics, by name.
    pub topics: Vec<topics::PlannedTopic>,
    /// The groups that would get checkpoints.
    pub groups: Vec<String>,
    /// The rules of access that the copies would get.
    pub acl_count: usize,
}

/// Looks at both clusters, and changes nothing.
///
/// # Errors
/// A cluster cannot be reached, or does not tell.
pub async fn plan(pair: &Pair) -> Result<Plan> {
    let topics = topics::plan(pair).await?;
    let mut groups = match pair.rules.emit_checkpoints {
        Some(_every) => groups::read(&pair.source, &pair.rules.groups).await?,
        None => Vec::new(),
    };
    groups.retain(|it| {
        it.offsets
            .keys()
            .any(|it| topics::is_chosen(pair, &it.topic))
    });
    let acl_count = match pair.rules.sync_acls {
        Some(_every) => acls::of_copies(pair).await?.len(),
        None => 0,
    };
    Ok(Plan {
        topics,
        groups: groups.into_iter().map(|group| group.name).collect(),
        acl_count,
    })
}
