//! Runs `kcli audit` and Apache Kafka's admin tools against the cluster.

use anyhow::{Context as _, Result, ensure};
use client::admin::Reassignment;
use serde_json::json;
use testlab::cluster::java_libs;
use tokio::process::Command;

use crate::run::Run;

const REASSIGN_TOOL: &str = "org.apache.kafka.tools.reassign.ReassignPartitionsCommand";
const CONFIGS_TOOL: &str = "org.apache.kafka.tools.ConfigCommand";

/// Uses the `kcli` beside the server's binary.
pub(super) async fn audit(run: &Run, topic: &str) -> Result<()> {
    let mut kcli = Command::new(run.cluster.target().program().with_file_name("kcli"));
    output(run, kcli.args(["audit", topic, "--deep"])).await?;
    Ok(())
}

/// `kafka-configs.sh` shows no replication throttle on any topic or broker.
pub(super) async fn check_no_throttle(run: &Run) -> Result<()> {
    for entity_type in ["topics", "brokers"] {
        let arguments = ["--describe", "--entity-type", entity_type];
        let shown = kafka_tool(run, CONFIGS_TOOL, &arguments).await?;
        ensure!(
            shown.contains("Dynamic configs") && !shown.contains("throttled"),
            "{shown}"
        );
    }
    Ok(())
}

/// `kafka-reassign-partitions.sh` lists the move until it has cancelled it.
pub(super) async fn list_and_cancel(run: &Run, ongoing: &Reassignment) -> Result<()> {
    let key = &ongoing.partition;
    let line = format!("{key}: replicas:");
    let listed = kafka_tool(run, REASSIGN_TOOL, &["--list"]).await?;
    ensure!(listed.contains(&line), "{key} is not listed: {listed}");

    let partition =
        json!({"topic": &*key.topic, "partition": key.partition, "replicas": ongoing.target()});
    let file = run.cluster.dir().join("cancel.json");
    std::fs::write(
        &file,
        json!({"version": 1, "partitions": [partition]}).to_string(),
    )?;
    let arguments = [
        "--cancel",
        "--reassignment-json-file",
        &file.to_string_lossy(),
    ];
    kafka_tool(run, REASSIGN_TOOL, &arguments).await?;
    let listed = kafka_tool(run, REASSIGN_TOOL, &["--list"]).await?;
    ensure!(!listed.contains(&line), "{key} is still listed: {listed}");
    Ok(())
}

async fn kafka_tool(run: &Run, class: &str, arguments: &[&str]) -> Result<String> {
    let jars = java_libs().context("needs KAFKA_LIBS")?.join("*");
    let mut java = Command::new("java");
    java.args(["-Xmx128M", "-XX:TieredStopAtLevel=1", "-cp"]);
    output(run, java.arg(jars).arg(class).args(arguments)).await
}

async fn output(run: &Run, command: &mut Command) -> Result<String> {
    command.args(["--bootstrap-server", &run.cluster.address(1).to_string()]);
    let output = command.kill_on_drop(true).output().await;
    let output = output.with_context(|| format!("cannot run {:?}", command.as_std()))?;
    ensure!(
        output.status.success(),
        "{:?} failed: {output:?}",
        command.as_std()
    );
    Ok(String::from_utf8(output.stdout)?)
}
