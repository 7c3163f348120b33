//! Counts the bytes that a broker copies after its disk was replaced.

use anyhow::{Context as _, Result, ensure};
use lab::cluster::ServerInstallation;
use testlab::cluster::ClusterLayout;
use testlab::load::scan::end_offset;
use testlab::load::{LoadSpec, RunningLoad};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;

use super::storage::{SEGMENT_BYTES, ScenarioBucket};
use super::topics::{configure, tiered_end};
use crate::admin::{create_topic, elect_preferred, leader, reassign};
use crate::run::{RESUMES_WITHIN, Run};
use crate::scenario::wait::until;

const VALUE_BYTES: usize = 8192;
/// Half a segment stays unuploaded, which is about 5 %.
const LOG_BYTES: u64 = SEGMENT_BYTES * 21 / 2;
const COPIED_METRIC: &str = "kafka_server_brokertopicmetrics_replicationbytesin_total ";

/// The topic has no local retention, so the leader could send the whole log.
pub(in crate::scenario) async fn a_replaced_broker_copies_at_most_a_tenth_of_a_tiered_topic(
    run: &mut Option<Run>,
    target: &ServerInstallation,
) -> Result<()> {
    let bucket = ScenarioBucket::in_s3()?;
    let layout = ClusterLayout {
        controller_count: 1,
        ..ClusterLayout::default().with_http()
    };
    let run = run.insert(Run::start(target, bucket.configure(layout)).await?);
    let spec = LoadSpec {
        producer_count: 1,
        rate: 100,
        value_bytes: VALUE_BYTES,
        ..LoadSpec::new("t", 1)
    };
    let (admin, key) = (run.admin().await?, spec.partition(0));
    create_topic(&admin, "t", 1).await?;
    configure(&admin, "t", &[("remote.storage.enable", "true")]).await?;
    let load = RunningLoad::start(spec.clone(), &run.cluster.bootstrap(), &run.recorder);
    let follower = leader(&admin, "t", 0).await? % 3 + 1;
    let is_full = async || {
        Ok(
            u64::try_from(end_offset(&admin, &key).await?)? * (VALUE_BYTES as u64 + 100)
                >= LOG_BYTES,
        )
    };
    until("the log is written", is_full).await?;
    load.finish().await?;
    let end = end_offset(&admin, &key).await?;
    let is_tiered = async || Ok(tiered_end(&admin, &key).await? * 11 >= end * 10);
    until("the closed segments are uploaded", is_tiered).await?;
    let tiered = tiered_end(&admin, &key).await?;
    let total = u64::try_from(end)? * VALUE_BYTES as u64;

    run.breaks("wipe");
    run.cluster.stop(follower).await?;
    run.cluster.wipe(follower).await?;
    run.cluster.start_node(follower)?;
    run.cluster.wait_for(&["t"], RESUMES_WITHIN).await?;
    run.heals("wipe");
    let copied = copied_bytes(run, follower).await?;
    let result = format!(
        "with {tiered} of {end} records tiered, the broker copied {copied} of {total} bytes"
    );
    ensure!(copied > 0 && copied * 10 <= total, "{result}");
    println!("    {result}");

    let replicas = [0, 1, 2].map(|step| (follower - 1 + step) % 3 + 1);
    reassign(&admin, "t", 0, &replicas).await?;
    let is_elected = async || {
        elect_preferred(&admin, "t", 0).await?;
        Ok(leader(&admin, "t", 0).await? == follower)
    };
    until("the new replica leads", is_elected).await?;
    run.load_on(spec).await?;
    // The replicas are read while the bucket exists. The caller checks the history once more.
    let verdict = run.finish().await?;
    ensure!(verdict.findings.is_empty(), "{verdict}");
    Ok(())
}

async fn copied_bytes(run: &Run, broker: i32) -> Result<u64> {
    let mut socket = TcpStream::connect(run.cluster.http_address(broker)).await?;
    socket
        .write_all(b"GET /metrics HTTP/1.0\r\nHost: 127.0.0.1\r\n\r\n")
        .await?;
    let mut response = String::new();
    socket.read_to_string(&mut response).await?;
    let value = response
        .lines()
        .find_map(|line| line.strip_prefix(COPIED_METRIC));
    Ok(value.context("the metric is missing")?.parse()?)
}
