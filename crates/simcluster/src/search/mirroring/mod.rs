//! One run of the random search with a mirror. Most seeds take an operator's [steps](operations), in either mode.
//! The others keep applications busy during faults, and preserve offsets:
//!
//! ```text
//! faults ─▶ catch-up ─▶ incident, catch-up ─▶ faults ─▶ promotion ─▶ the source and paused mirrors return ─▶ checks
//!    ▲                     (in some runs)                                                                      │
//!    └───────────────────────── reversal, with the clusters' roles swapped (in some runs) ◀────────────────────┘
//! ```

mod applications;
mod checks;
mod history;
mod incidents;
mod operations;
mod plan;
mod processes;
mod promotion;
mod testbed;

use std::cell::{Cell, RefCell};
use std::time::Duration;

use anyhow::Result;
use client::admin::ResourceKind;
use tokio::time::sleep;

use super::schedule::FaultSchedule;
use crate::share_group::{EARLIEST, configure_group};
use crate::topic::{create_topic, set_configs};
use crate::violation::within;
use history::RecordHistory;
use plan::{MirrorSearchPlan, TIERED, TopicPlan};
use testbed::MirrorTestbed;

pub(super) async fn run(schedule: &FaultSchedule) -> Result<()> {
    if rand::random_bool(0.8) {
        return Box::pin(operations::run(schedule)).await;
    }
    let plan = MirrorSearchPlan::draw();
    println!("{plan:?}");
    let settings = plan.mirror_settings();
    MirrorTestbed::run(&plan.clusters, &settings, schedule, async |testbed| {
        let search = MirrorSearch {
            plan: &plan,
            testbed,
            active: Cell::new(0),
            history: RefCell::default(),
        };
        Box::pin(search.run()).await
    })
    .await
}

struct MirrorSearch<'a> {
    plan: &'a MirrorSearchPlan,
    testbed: &'a MirrorTestbed<'a>,
    /// The side that applications use. The other one is the standby.
    active: Cell<usize>,
    history: RefCell<RecordHistory>,
}

impl MirrorSearch<'_> {
    async fn run(&self) -> Result<()> {
        for side in self.testbed.clusters {
            configure_group(&side.admin, &[EARLIEST]).await?;
        }
        for topic in &self.plan.topics {
            self.create_topic(topic).await?;
        }
        if rand::random() {
            // The mirror then finds logs that are already trimmed or compacted.
            self.with_applications(sleep(Duration::from_secs(3))).await;
        }
        self.testbed.mirrors.start();
        for is_failback in [false, true] {
            Box::pin(self.mirror_under_faults(6)).await;
            Box::pin(self.catch_up()).await;
            for topic in &self.plan.topics {
                self.enable_tiering(self.standby(), topic).await;
            }
            self.check_fetches(self.standby()).await;
            Box::pin(self.cause_incident()).await?;
            Box::pin(self.mirror_under_faults(4)).await;
            let is_forced = Box::pin(self.promote()).await;
            self.check_fetches(self.active.get()).await;
            if is_failback || !self.plan.has_failback {
                break;
            }
            Box::pin(self.reverse(is_forced)).await;
        }
        Ok(())
    }

    fn standby(&self) -> usize {
        1 - self.active.get()
    }

    async fn create_topic(&self, topic: &TopicPlan) -> Result<()> {
        let admin = &self.testbed.clusters[self.active.get()].admin;
        create_topic(admin, topic.name, topic.partition_count, topic.configs()).await?;
        self.enable_tiering(self.active.get(), topic).await;
        Ok(())
    }

    async fn enable_tiering(&self, side: usize, topic: &TopicPlan) {
        if topic.is_tiered && self.plan.clusters[side].is_tiered {
            let admin = &self.testbed.clusters[side].admin;
            within("tiering", 60, async || {
                set_configs(admin, ResourceKind::Topic, topic.name, TIERED).await
            })
            .await;
        }
    }

    async fn mirror_under_faults(&self, seconds: u64) {
        let faults = self.testbed.inject_faults(Duration::from_secs(seconds));
        self.with_applications(self.with_checks(self.standby(), faults))
            .await;
    }
}
