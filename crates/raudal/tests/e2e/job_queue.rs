//! A work queue with finished, open and rejected jobs from several leader epochs. The tests of adoption and of both restores
//! use it, and so do kcli's tests of migration and failover.
//!
//! ```text
//! job       0 1       │ leader change │  2         3         4         5         6         7
//! workers   accepted  │               │  accepted  rejected  released  accepted  rejected  never delivered
//! reset     has been reset to job 7, and has never fetched
//! ```

use std::ops::Range;
use std::time::Duration;

use client::admin::{AlterOp, NewTopic, Resource, ResourceKind};
use client::producer::Record;
use client::share::AcknowledgeType::{self, Accept, Reject, Release};
use client::share::ShareRecord;
use client::{
    Address, Admin, Client, Config, ConsumerConfig, IsolationLevel, OffsetSpec, Producer,
    ProducerConfig, ShareConfig, ShareConsumer,
};
use testkit::{TIMEOUT, eventually, ok_if};
use tokio::runtime::Runtime;
use types::{Offset, TopicPartition};

pub(crate) const QUEUE: &str = "queue";
pub(crate) const DEAD_LETTERS: &str = "dlq.queue";
const LAST_JOB: u8 = 7;
const GROUP_CONFIGS: [(&str, &str); 3] = [
    ("errors.deadletterqueue.copy.record.enable", "true"),
    ("errors.deadletterqueue.topic.name", DEAD_LETTERS),
    ("share.isolation.level", "read_committed"),
];

/// A client of the cluster that has the queue now.
pub(crate) struct JobQueue {
    admin: Admin,
    runtime: Runtime,
}

impl JobQueue {
    pub(crate) fn at(port: u16) -> Self {
        let runtime = Runtime::new().expect("a runtime");
        let config = Config::new(vec![Address::new("127.0.0.1", port)]);
        let client = eventually(TIMEOUT, || {
            runtime.block_on(Client::connect(config.clone()))
        });
        let admin = Admin::new(client);
        Self { admin, runtime }
    }

    /// Creates the topics and the group configs, but no group.
    pub(crate) fn create(self) -> Self {
        let mut topics = [QUEUE, DEAD_LETTERS].map(|name| NewTopic {
            name: name.to_owned(),
            partition_count: Some(1),
            ..NewTopic::default()
        });
        topics[1].configs = [("errors.deadletterqueue.group.enable".into(), "true".into())].into();
        let created = self.run(self.admin.create_topics(&topics, false));
        assert!(created.iter().all(|(_, result)| result.is_ok()));
        let changes = GROUP_CONFIGS.map(|(key, value)| (key.into(), AlterOp::Set(value.into())));
        self.run(self.admin.alter_configs(&workers(), &changes, false));
        self
    }

    /// The work before the leader change.
    pub(crate) fn begin(self) {
        let first = self.produce(0..2) - 1;
        self.reset("workers", first);
        assert_eq!(self.work("workers", QUEUE, 1, |_| Accept), [0, 1]);
    }

    /// The work after the leader change.
    pub(crate) fn proceed(self) {
        self.produce(2..LAST_JOB);
        let decide = |job| match job {
            3 | 6 => Reject,
            4 => Release,
            _ => Accept,
        };
        assert_eq!(self.work("workers", QUEUE, 6, decide), [2, 3, 4, 5, 6]);
        let last = self.produce(LAST_JOB..LAST_JOB + 1);
        self.reset("reset", last);
        // The rejected jobs are finished only after their dead letters are written.
        eventually(TIMEOUT, || {
            let mut groups = self.run(self.admin.share_offsets(&["workers"]));
            let offsets = groups
                .remove("workers")
                .expect("a result")
                .expect("offsets");
            let lag = offsets
                .into_values()
                .flatten()
                .find_map(|offset| offset.lag);
            ok_if(lag == Some(2), lag)
        });
    }

    /// Checks the jobs that each group still gets from `topic`, the group configs, and that dead letters are written.
    pub(crate) fn assert_delivers(self, topic: &str, to_workers: &[u8], to_reset: &[u8]) {
        let configs = self.run(self.admin.describe_configs(&workers(), false));
        for (key, value) in GROUP_CONFIGS {
            let entry = configs.iter().find(|entry| entry.name == key);
            assert_eq!(entry.and_then(|entry| entry.value.as_deref()), Some(value));
        }
        let before = self.dead_letters_end();
        let decide = |job| if job == LAST_JOB { Reject } else { Accept };
        assert_eq!(self.work("workers", topic, LAST_JOB, decide), to_workers);
        assert_eq!(self.work("reset", topic, LAST_JOB, |_| Accept), to_reset);
        eventually(TIMEOUT, || {
            let added = self.dead_letters_end() - before;
            ok_if(added == 1, added)
        });
    }

    #[track_caller]
    fn run<T>(&self, request: impl Future<Output = client::Result<T>>) -> T {
        self.runtime.block_on(request).expect("a response")
    }

    /// Returns the offset of the last job.
    fn produce(&self, jobs: Range<u8>) -> Offset {
        self.run(async {
            let producer = Producer::new(self.admin.client().clone(), ProducerConfig::default())?;
            let mut last = 0;
            for job in jobs {
                let record = Record {
                    topic: QUEUE.into(),
                    value: Some(vec![b'0' + job].into()),
                    ..Record::default()
                };
                last = producer.send(&record).await?.wait().await?.offset;
            }
            Ok(last)
        })
    }

    fn reset(&self, group: &str, offset: Offset) {
        let offsets = [(TopicPartition::new(QUEUE, 0), offset)];
        let results = self.run(self.admin.alter_share_offsets(group, &offsets));
        assert!(results.values().all(Result::is_ok), "{results:?}");
    }

    /// Acquires jobs up to `last` as a new member, acknowledges them, and leaves. Returns them in the order of delivery.
    fn work(
        &self,
        group: &str,
        topic: &str,
        last: u8,
        decide: fn(u8) -> AcknowledgeType,
    ) -> Vec<u8> {
        let job = |acquired: &ShareRecord| acquired.record.value.as_ref().expect("a job")[0] - b'0';
        let (client, config) = (self.admin.client(), ShareConfig::new(group, [topic]));
        let mut member = self.run(ShareConsumer::connect(
            client,
            ConsumerConfig::default(),
            &config,
        ));
        let mut records = Vec::new();
        let jobs = eventually(TIMEOUT, || {
            records.extend(self.run(member.poll(Duration::from_secs(1))).records);
            let jobs = Vec::from_iter(records.iter().map(job));
            ok_if(jobs.contains(&last), jobs)
        });
        let results = self.runtime.block_on(async {
            for acquired in &records {
                member.acknowledge(acquired, decide(job(acquired)));
            }
            member.close().await
        });
        assert!(
            results.iter().all(|sent| sent.result.is_ok()),
            "{results:?}"
        );
        jobs
    }

    fn dead_letters_end(&self) -> Offset {
        let asked = [(TopicPartition::new(DEAD_LETTERS, 0), OffsetSpec::Latest)];
        eventually(TIMEOUT, || {
            let mut ends = self.run(
                self.admin
                    .list_offsets(&asked, IsolationLevel::ReadUncommitted),
            );
            ends.remove(&asked[0].0)
                .expect("a result")
                .map(|end| end.offset)
        })
    }
}

fn workers() -> Resource {
    Resource {
        kind: ResourceKind::Group,
        name: "workers".to_owned(),
    }
}
