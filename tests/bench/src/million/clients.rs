//! What clients ask of the real broker.

use std::thread;
use std::time::Duration;

use anyhow::{Result, bail, ensure};
use protocol::messages::api_versions::ApiVersionsRequest;
use protocol::messages::consumer_group_heartbeat::ConsumerGroupHeartbeatRequest;
use protocol::messages::create_topics::{CreatableTopic, CreateTopicsRequest};
use protocol::messages::metadata::{MetadataRequest, MetadataRequestTopic};
use serde_json::json;
use types::ErrorCode;

use crate::args::Args;
use crate::link::{self, Link};
use crate::report::{self, Latencies};
use crate::topics::{CREATE_VERSION, connect_any, refused};
use crate::window::{Crew, Window};

/// A controller takes this many partitions in one request.
const PARTITIONS_PER_REQUEST: usize = 10_000;
const PAUSE: Duration = Duration::from_millis(10);

fn topic_name(number: usize) -> protocol::Str {
    format!("topic-{number}").into()
}

/// Does the work between the marks, so that the calling program sees what it has cost the nodes.
fn measured(work: impl FnOnce() -> Result<usize>) -> Result<()> {
    let window = Window::new();
    window.begin()?;
    let count = work()?;
    window.end()?;
    report::result(&json!({ "count": count }))
}

/// `--count --partitions`: creates so many topics with three replicas.
pub(crate) fn topics(args: &Args) -> Result<()> {
    let (count, partitions): (usize, u16) = (
        args.number("count", 1000)?,
        args.number("partitions", 1000)?,
    );
    let mut link = connect_any(args.text("bootstrap")?)?;
    let topic = |number| CreatableTopic {
        name: topic_name(number),
        num_partitions: partitions.into(),
        replication_factor: 3,
        ..CreatableTopic::default()
    };
    let all: Vec<_> = (0..count).map(topic).collect();
    measured(|| {
        for topics in all.chunks(PARTITIONS_PER_REQUEST / usize::from(partitions)) {
            let request = CreateTopicsRequest {
                topics: topics.to_vec(),
                timeout_ms: 30_000,
                ..CreateTopicsRequest::default()
            };
            if let Some(refusal) = refused(&link.call(&request, CREATE_VERSION)?) {
                bail!("{refusal:?}");
            }
        }
        Ok(count)
    })
}

/// `--count --topics`: one member joins each of so many groups, and subscribes one topic. Every twentieth group has a
/// pattern instead.
pub(crate) fn groups(args: &Args) -> Result<()> {
    let (count, topic_count) = (args.number("count", 20_000)?, args.number("topics", 1000)?);
    let mut link = connect_any(args.text("bootstrap")?)?;
    measured(|| {
        for number in 0..count {
            let (topic, has_pattern) = (topic_name(number % topic_count), number % 20 == 0);
            let request = ConsumerGroupHeartbeatRequest {
                group_id: format!("group-{number}").into(),
                member_id: "member".into(),
                rebalance_timeout_ms: 300_000,
                subscribed_topic_regex: has_pattern.then(|| format!("{topic}(-.*)?").into()),
                subscribed_topic_names: (!has_pattern).then(|| vec![topic]),
                topic_partitions: Some(Vec::new()),
                ..ConsumerGroupHeartbeatRequest::default()
            };
            let response = link.call(&request, 1)?;
            let code = ErrorCode::from_wire(response.error_code);
            ensure!(response.error_code == 0, "group {number}: {code:?}");
        }
        Ok(count)
    })
}

/// `--count --topics`: so many `Metadata` requests, each for one of the topics; with `--topics 0` for all.
pub(crate) fn listings(args: &Args) -> Result<()> {
    let (count, topic_count): (usize, usize) =
        (args.number("count", 50_000)?, args.number("topics", 1000)?);
    let mut link = connect_any(args.text("bootstrap")?)?;
    measured(|| {
        // Many in flight, like many clients: an answer about other brokers may wait for news of them.
        for numbers in Vec::from_iter(0..count).chunks(50) {
            for number in numbers {
                let topic = number
                    .checked_rem(topic_count)
                    .map(|number| MetadataRequestTopic {
                        name: Some(topic_name(number)),
                        ..MetadataRequestTopic::default()
                    });
                let request = MetadataRequest {
                    topics: topic.map(|topic| vec![topic]),
                    ..MetadataRequest::default()
                };
                link.writer.resend(&mut link::frame(&request, 12)?, 1)?;
            }
            for _ in numbers {
                link.reader.frame()?;
            }
        }
        Ok(count)
    })
}

/// How long the broker lets a request wait that takes no work.
pub(crate) fn pings(args: &Args) -> Result<()> {
    let (window, mut crew) = (Window::new(), Crew::new());
    let (mut link, own) = (Link::connect(args.text("bootstrap")?)?, window.clone());
    crew.hire(move || {
        let mut latencies = Latencies::new()?;
        while !own.is_over() {
            let sent = own.now();
            link.call(&ApiVersionsRequest::default(), 0)?;
            latencies.record(own.now().saturating_sub(sent));
            thread::park_timeout(PAUSE);
        }
        Ok(latencies)
    });
    let (latencies, _) = crew.run(&window, args)?;
    report::result(&json!({ "ack_us": latencies.first().map(Latencies::to_json) }))
}
