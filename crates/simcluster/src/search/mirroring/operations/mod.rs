//! A run in which an operator and applications take random steps, one after the other, beside a mirror in either mode.
//!
//! The run remembers what they have written, set, granted and committed, and compares that with what clients find.

mod acls;
mod checks;
mod configs;
mod failover;
mod groups;
mod hand_over;
mod incidents;
mod plan;
mod records;
mod topics;

use std::time::Duration;

use anyhow::Result;
use rand::{random, random_range};

use super::testbed::MirrorTestbed;
use crate::search::choose;
use crate::search::schedule::FaultSchedule;
use crate::workloads::client_process::sleep_ms;
use acls::GrantedAcl;
use groups::GroupHistory;
use plan::OperationsPlan;
use records::ProducedRecord;
use topics::{ExpectedTopic, TopicPhase};

pub(super) async fn run(schedule: &FaultSchedule) -> Result<()> {
    let plan = OperationsPlan::draw();
    println!("{plan:?}");
    let settings = plan.mirror_settings();
    MirrorTestbed::run(&plan.clusters, &settings, schedule, async |testbed| {
        let mut run = OperationsRun {
            plan: &plan,
            testbed,
            topics: ExpectedTopic::draw_all(),
            records: Vec::new(),
            groups: GroupHistory::default(),
            grants: Vec::new(),
        };
        Box::pin(run.run()).await
    })
    .await
}

struct OperationsRun<'a> {
    plan: &'a OperationsPlan,
    testbed: &'a MirrorTestbed<'a>,
    /// Steps name a topic by its index.
    topics: Vec<ExpectedTopic>,
    /// The index is the record's serial number.
    records: Vec<ProducedRecord>,
    groups: GroupHistory,
    grants: Vec<GrantedAcl>,
}

impl OperationsRun<'_> {
    async fn run(&mut self) -> Result<()> {
        for topic in 0..self.topics.len() {
            self.create_topic(topic).await?;
            self.produce(topic).await?;
            if random() && !self.topics[topic].is_compacted {
                // The offsets of a translated copy then differ.
                self.delete_records(topic).await?;
                self.produce(topic).await?;
            }
            Box::pin(self.change(topic, 0..4)).await?;
        }
        self.testbed.mirrors.start();
        self.catch_up().await;
        for _ in 0..random_range(3..8) {
            Box::pin(self.step()).await?;
        }
        for _ in 0..self.grants.len() {
            self.revoke().await?;
        }
        self.catch_up().await;
        self.check_producer_ids().await;
        Ok(())
    }

    async fn step(&mut self) -> Result<()> {
        let topic = self.choose_topic(|topic| topic.phase != TopicPhase::Deleted);
        let topic = topic.expect("the last topics are never deleted");
        Box::pin(self.change(topic, 0..4)).await?;
        let is_mirrored = self.topics[topic].phase == TopicPhase::Mirrored;
        match random_range(0..16) {
            0 => self.delete_topic(topic).await?,
            _ if !is_mirrored && self.plan.has_back_flow => self.reverse(&[topic]).await,
            _ if !is_mirrored => {}
            1 => Box::pin(self.produce_under_faults(topic)).await,
            2..=4 => Box::pin(self.cause_incident(topic)).await?,
            5..=7 => Box::pin(self.use_group_in_copy(topic)).await?,
            8 => self.catch_up().await,
            _ if self.plan.preserves_offsets => Box::pin(self.promote(topic)).await?,
            _ => Box::pin(self.fail_over(topic)).await?,
        }
        // Often the next step comes before the mirror has noticed this one.
        sleep_ms(0..choose(&[1, 2500])).await;
        Ok(())
    }

    /// Makes some ordinary changes to a topic in its home cluster.
    async fn change(&mut self, topic: usize, count: std::ops::Range<u8>) -> Result<()> {
        for _ in 0..random_range(count) {
            match random_range(0..16) {
                0..=3 if self.topics[topic].may_be_closed => {}
                0..=2 => self.produce(topic).await?,
                3 => self.abort_transaction(topic).await?,
                4..=5 => self.change_config(topic).await?,
                6 => self.add_partition(topic).await?,
                7..=8 => self.grant(topic).await?,
                9..=10 => self.revoke().await?,
                11 if self.plan.preserves_offsets => self.delete_offsets(topic).await?,
                _ => Box::pin(self.use_group(topic)).await?,
            }
        }
        Ok(())
    }

    async fn produce_under_faults(&mut self, topic: usize) {
        let testbed = self.testbed;
        let producing = async {
            for _ in 0..4 {
                sleep_ms(0..1500).await;
                if let Err(error) = self.produce(topic).await {
                    tracing::info!("a producer has failed: {error:#}");
                }
            }
        };
        tokio::join!(producing, testbed.inject_faults(Duration::from_secs(3)));
        testbed.wait_for_recovery().await;
    }
}
