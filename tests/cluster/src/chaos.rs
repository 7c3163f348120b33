//! Runs with random faults, and the sum of their results.

use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;

use anyhow::Result;
use lab::cluster::ServerInstallation;
use testlab::check::{AnomalyKind, TransactionStatistics};
use testlab::history::HistoryPartition;
use testlab::load::LoadSpec;
use tokio::time::{Instant, sleep, timeout};

use crate::admin::{active_controller, leader};
use crate::fault::{Dice, Marks, Plan};
use crate::load::group::{GroupSpec, Program, Protocol};
use crate::load::transactions::with_short_timeouts;
use crate::run::{LOST, RESUMES_WITHIN, Run, Verdict, keeps_all};

/// The time limit for finding the leaders: in a broken cluster no broker answers.
const MARKS_WITHIN: Duration = Duration::from_millis(700);
/// The number of members in each of the two groups that read the records.
const MEMBERS: usize = 2;
/// The time limit of one run, including its recovery.
const RUN_AT_MOST: Duration = Duration::from_secs(400);

/// What the clients of a run do.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Work {
    /// Idempotent producers, readers and two groups.
    Records,
    /// Transactions, whose producers have faults, too, beside a trickle of records.
    Transactions,
}

/// The result of one run.
#[derive(Debug)]
pub struct Outcome {
    /// The seed of the run.
    pub seed: u64,
    /// What the clients did.
    pub work: Work,
    /// The cluster and the kinds of faults.
    pub plan: Plan,
    /// The verdict, or an error if the cluster did not recover.
    pub verdict: Result<Verdict, String>,
}

/// Plays one run: faults for `length`, then recovery and the checks. Without `work`, odd seeds have transactions.
///
/// The folders of runs with findings or errors are kept. The error or the printed outcome names them.
pub async fn play(
    target: &ServerInstallation,
    seed: u64,
    work: Option<Work>,
    length: Duration,
) -> Outcome {
    let work = work.unwrap_or(match seed % 2 {
        0 => Work::Records,
        _ => Work::Transactions,
    });
    let mut dice = Dice::new(seed);
    let plan = dice.plan();
    let mut run = None;
    let played = timeout(
        RUN_AT_MOST,
        inject_faults(&mut run, target, &mut dice, &plan, work, length),
    )
    .await;
    let verdict = match played {
        Ok(Ok(verdict)) => Ok(verdict),
        Ok(Err(error)) => Err(format!("{error:#}")),
        Err(_elapsed) => Err(format!("not over after {RUN_AT_MOST:?}")),
    };
    let is_clean = verdict
        .as_ref()
        .is_ok_and(|verdict| verdict.findings.is_empty());
    let kept = match (&mut run, is_clean && !keeps_all()) {
        (Some(run), false) => format!("\n  kept in {}", run.keep().display()),
        _ => String::new(),
    };
    let verdict = match verdict {
        Err(error) => Err(format!("{error}{kept}")),
        ok => ok,
    };
    Outcome {
        seed,
        work,
        plan,
        verdict,
    }
}

async fn inject_faults(
    run: &mut Option<Run>,
    target: &ServerInstallation,
    dice: &mut Dice,
    plan: &Plan,
    work: Work,
    length: Duration,
) -> Result<Verdict> {
    let run = match work {
        Work::Records => start_records(run, target, plan).await?,
        Work::Transactions => start_transactions(run, target, plan, dice).await?,
    };
    let until = Instant::now() + length;
    while Instant::now() < until {
        let marks = timeout(MARKS_WITHIN, marks(run)).await.unwrap_or_default();
        let (kind, fault) = dice.fault(plan, marks);
        let blows = match work {
            Work::Records => Vec::new(),
            Work::Transactions => dice.blows(),
        };
        for (seat, blow) in &blows {
            run.breaks(blow.name());
            run.transactions()?.strike(*seat, *blow).await?;
        }
        run.breaks(kind.name());
        fault.apply(run).await?;
        run.heals(kind.name());
        sleep(dice.pause()).await;
        if !blows.is_empty() {
            run.transactions()?.release().await?;
            blows.iter().for_each(|(_, blow)| run.heals(blow.name()));
        }
        if dice.chance(0.5) {
            run.until_acked(RESUMES_WITHIN).await?;
            if work == Work::Transactions {
                run.transactions()?.until_committed(RESUMES_WITHIN).await?;
            }
        }
    }
    run.cluster.proxy().rules().clear_all();
    run.finish().await
}

async fn start_records<'a>(
    run: &'a mut Option<Run>,
    target: &ServerInstallation,
    plan: &Plan,
) -> Result<&'a mut Run> {
    let run = run.insert(Run::start(target, plan.layout.clone()).await?);
    run.add_load(LoadSpec {
        value_bytes: plan.value_bytes,
        reader_count: 3,
        has_racks: plan.layout.has_racks,
        ..LoadSpec::new("t", plan.partition_count)
    })
    .await?;
    for protocol in [Protocol::Cooperative, Protocol::Consumer] {
        let name = format!("{protocol:?}").to_lowercase();
        run.add_group(GroupSpec { name, protocol })?;
    }
    for group in run.groups() {
        for _ in 0..MEMBERS {
            group.join(Program::Own).await?;
        }
    }
    Ok(run)
}

async fn start_transactions<'a>(
    run: &'a mut Option<Run>,
    target: &ServerInstallation,
    plan: &Plan,
    dice: &mut Dice,
) -> Result<&'a mut Run> {
    let layout = with_short_timeouts(plan.layout.clone(), target.kind);
    let run = run.insert(Run::start(target, layout).await?);
    run.add_load(LoadSpec {
        producer_count: 1,
        rate: 50,
        reader_count: 0,
        ..LoadSpec::new("t", plan.partition_count)
    })
    .await?;
    let protocol = match dice.chance(0.5) {
        true => Protocol::Classic,
        false => Protocol::Consumer,
    };
    run.add_transactions(protocol).await?;
    Ok(run)
}

async fn marks(run: &Run) -> Marks {
    let Ok(admin) = run.admin().await else {
        return Marks::default();
    };
    Marks {
        leader: leader(&admin, "t", 0).await.ok(),
        controller: active_controller(&admin).await.ok(),
    }
}

/// The sum of all runs.
#[derive(Debug, Default)]
pub struct Sum {
    runs: usize,
    stuck: usize,
    faults: BTreeMap<HistoryPartition, usize>,
    acked: usize,
    unknown: usize,
    transactions: TransactionStatistics,
    lost: usize,
    duplicates: usize,
    out_of_order: usize,
    other: usize,
    gap_ns: u64,
}

impl Sum {
    /// Adds a run.
    pub fn add(&mut self, outcome: &Outcome) {
        self.runs += 1;
        let Ok(verdict) = &outcome.verdict else {
            self.stuck += 1;
            return;
        };
        for (name, count) in &verdict.figures.faults {
            *self
                .faults
                .entry(HistoryPartition::clone(name))
                .or_default() += count;
        }
        self.acked += verdict.figures.acked;
        self.unknown += verdict.figures.unknown;
        self.transactions += verdict.figures.transactions;
        self.gap_ns = self.gap_ns.max(verdict.figures.gap_ns);
        let (lost, duplicates) = (lost(verdict), verdict.count(&[AnomalyKind::Duplicated]));
        let out_of_order = verdict.count(&OUT_OF_ORDER);
        self.lost += lost;
        self.duplicates += duplicates;
        self.out_of_order += out_of_order;
        self.other += verdict.findings.len() - lost - duplicates - out_of_order;
    }

    /// Whether an acknowledged record is lost.
    #[must_use]
    pub fn is_lossy(&self) -> bool {
        self.lost > 0
    }

    /// Whether there is no finding and no error.
    #[must_use]
    pub fn is_clean(&self) -> bool {
        self.lost + self.duplicates + self.out_of_order + self.other + self.stuck == 0
    }
}

const OUT_OF_ORDER: [AnomalyKind; 3] = [
    AnomalyKind::Skipped,
    AnomalyKind::OutOfOrder,
    AnomalyKind::Overtaken,
];

fn lost(verdict: &Verdict) -> usize {
    verdict.count(&LOST)
}

impl fmt::Display for Outcome {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let kinds: Vec<&str> = self.plan.kinds.iter().map(|kind| kind.name()).collect();
        let controllers = match self.plan.layout.controller_count {
            0 => "combined".to_owned(),
            count => format!("{count} controllers"),
        };
        write!(
            f,
            "SEED={} {} [{controllers}, {} partitions{}{}]: ",
            self.seed,
            kinds.join("+"),
            self.plan.partition_count,
            if self.plan.layout.has_racks {
                ", racks"
            } else {
                ""
            },
            match self.work {
                Work::Records => "",
                Work::Transactions => ", transactions",
            }
        )?;
        match &self.verdict {
            Ok(verdict) => {
                let faults: usize = verdict.figures.faults.values().sum();
                write!(f, "{faults} faults, {verdict}")
            }
            Err(error) => write!(f, "STUCK: {error}"),
        }
    }
}

impl fmt::Display for Sum {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let faults: usize = self.faults.values().sum();
        let kinds: Vec<String> = self
            .faults
            .iter()
            .map(|(kind, n)| format!("{kind} {n}"))
            .collect();
        writeln!(
            f,
            "runs          {} ({} did not come back)",
            self.runs, self.stuck
        )?;
        writeln!(f, "faults        {faults}: {}", kinds.join(", "))?;
        writeln!(
            f,
            "acknowledged  {} ({} sends without an answer)",
            self.acked, self.unknown
        )?;
        writeln!(f, "transactions  {}", self.transactions)?;
        writeln!(f, "lost          {}", self.lost)?;
        writeln!(f, "duplicates    {}", self.duplicates)?;
        writeln!(f, "out of order  {}", self.out_of_order)?;
        writeln!(f, "other         {}", self.other)?;
        writeln!(f, "longest gap   {} ms", self.gap_ns / 1_000_000)?;
        if self.is_clean() && self.runs > 0 {
            let hundredths = 30_000 / self.runs;
            let (whole, rest) = (hundredths / 100, hundredths % 100);
            write!(
                f,
                "0 of {} runs: at most {whole}.{rest:02} % of such runs fail (3/N, 95 %)",
                self.runs
            )?;
        }
        Ok(())
    }
}
