//! Tests of the checks: data that is removed or changed in the brokers' files must be found.

use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context as _, Result};
use bytes::Bytes;
use client::admin::Election;
use lab::cluster::ServerInstallation;
use protocol::records::{Batch, ControlRecord, Outcome, split_batches};
use testlab::cluster::ClusterLayout;
use tokio::time::sleep;
use types::TopicPartition;

use super::transactions;
use crate::load::group::Protocol;
use crate::load::transactions::INPUT;
use crate::run::Run;

/// The position of the largest timestamp in a batch, which these checks ignore, and of the checksum, which covers all
/// bytes after it.
const MAX_TIMESTAMP_AT: usize = 35;
const CRC_AT: usize = 17;
const HOUSEKEEPING_INTERVAL: Duration = Duration::from_secs(1);
/// The files of a partition that recovery makes from its segments.
const DERIVED: [&str; 4] = ["index", "timeindex", "txnindex", "snapshot"];

/// All replicas lose the same records, and the operator accepts that.
pub(super) async fn records_cut_off_every_replica_are_found_missing(
    run: &mut Option<Run>,
    target: &ServerInstallation,
) -> Result<()> {
    let run = run.insert(Run::with_load(target, ClusterLayout::default(), 1).await?);
    // The manifests then know of the records, so the brokers always notice the loss.
    sleep(2 * HOUSEKEEPING_INTERVAL).await;
    kill_without_journals(run).await?;
    for id in run.cluster.brokers() {
        let file = segment(&run.cluster.data_dir(id).join("t-0"))?;
        let batches = read(&file)?;
        let kept: Vec<u8> = batches[..batches.len() / 2]
            .iter()
            .flat_map(|b| b.bytes.to_vec())
            .collect();
        std::fs::write(&file, kept)?;
    }
    restart(run)?;
    let partitions = [TopicPartition::new("t", 0)];
    let accept_loss = async || -> Result<()> {
        let admin = run.admin().await?;
        let mut elected = admin
            .elect_leaders(Election::Unclean, Some(&partitions))
            .await?;
        Ok(elected.pop().context("a result")?.1?)
    };
    // The scenario's time limit ends the attempts.
    while accept_loss().await.is_err() {
        sleep(HOUSEKEEPING_INTERVAL).await;
    }
    Ok(())
}

/// One replica has a different batch with a valid checksum.
pub(super) async fn a_batch_altered_in_one_replica_is_found(
    run: &mut Option<Run>,
    target: &ServerInstallation,
) -> Result<()> {
    let run = run.insert(Run::with_load(target, ClusterLayout::default(), 1).await?);
    kill_without_journals(run).await?;
    let file = segment(&run.cluster.data_dir(1).join("t-0"))?;
    let mut bytes = std::fs::read(&file)?;
    let first = read(&file)?.first().context("a batch")?.bytes.len();
    let batch = bytes.get_mut(..first).context("a batch")?;
    batch[MAX_TIMESTAMP_AT + 7] ^= 1;
    let crc = protocol::records::crc32c(&batch[CRC_AT + 4..]);
    batch[CRC_AT..CRC_AT + 4].copy_from_slice(&crc.to_be_bytes());
    std::fs::write(&file, bytes)?;
    restart(run)
}

/// All replicas of one partition have aborted what the coordinator has committed. They agree, and no record is missing.
pub(super) async fn commits_that_one_partition_takes_for_aborts_are_found(
    run: &mut Option<Run>,
    target: &ServerInstallation,
) -> Result<()> {
    let run = transactions::begin(run, target, Protocol::Consumer).await?;
    for _ in 0..5 {
        transactions::until_committed(run).await?;
    }
    kill_without_journals(run).await?;
    for id in run.cluster.brokers() {
        let dir = run.cluster.data_dir(id).join(format!("{INPUT}-0"));
        let (file, mut bytes) = (segment(&dir)?, Vec::new());
        for batch in read(&file)? {
            bytes.extend(as_abort(&batch)?);
        }
        std::fs::write(&file, bytes)?;
        for entry in std::fs::read_dir(&dir)? {
            let path = entry?.path();
            if DERIVED
                .iter()
                .any(|kind| path.extension() == Some(kind.as_ref()))
            {
                std::fs::remove_file(path)?;
            }
        }
    }
    restart(run)
}

/// The same batch, unless it is a marker.
fn as_abort(batch: &Batch) -> Result<Vec<u8>> {
    let Some(ControlRecord::EndTxn(mut marker)) = batch.control_record()? else {
        return Ok(batch.bytes.to_vec());
    };
    marker.outcome = Outcome::Abort;
    let header = &batch.header;
    let abort = marker.to_batch(
        header.producer_id,
        header.producer_epoch,
        header.max_timestamp,
    )?;
    Ok([&batch.bytes[..CRC_AT], &abort.bytes[CRC_AT..]].concat())
}

/// A replay of the journal would undo the changes to the segments.
async fn kill_without_journals(run: &mut Run) -> Result<()> {
    run.breaks("sabotage");
    run.cluster.kill_all().await?;
    for id in run.cluster.brokers() {
        for entry in std::fs::read_dir(run.cluster.data_dir(id))?.flatten() {
            if entry.file_name().to_string_lossy().starts_with("journal-") {
                std::fs::remove_file(entry.path())?;
            }
        }
    }
    Ok(())
}

fn restart(run: &mut Run) -> Result<()> {
    for id in run.cluster.layout().node_ids() {
        run.cluster.start_node(id)?;
    }
    run.heals("sabotage");
    Ok(())
}

fn segment(dir: &Path) -> Result<PathBuf> {
    let mut entries = std::fs::read_dir(dir)?.flatten();
    let is_segment = |path: &PathBuf| path.extension().is_some_and(|extension| extension == "log");
    entries
        .find_map(|entry| Some(entry.path()).filter(is_segment))
        .context("a segment")
}

fn read(file: &Path) -> Result<Vec<Batch>> {
    let bytes = Bytes::from(std::fs::read(file)?);
    Ok(split_batches(bytes).map_while(Result::ok).collect())
}
