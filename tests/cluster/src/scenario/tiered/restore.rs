//! Wipes every disk, restores the cluster from its bucket, and compares its records with the checked history.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

use anyhow::{Context as _, Result, ensure};
use testlab::history::{
    HistoryEventKind, HistoryRecorder, ObservedRecord, OperationPhase, TransactionEvent,
};
use testlab::load::scan::{end_offset, scan};
use testlab::load::{LoadSpec, RunningLoad, stable};
use tokio::time::Instant;

use super::topics::{configure, partitions, tiered_end, until_only_in_bucket};
use crate::load::transactions::GROUP;
use crate::run::{RESUMES_WITHIN, Run};
use crate::scenario::restores::restore;
use crate::scenario::wait::until;

/// The records of each partition and replica, without and with `read_committed`.
type ScannedRecords = BTreeMap<(String, i32, bool), Vec<ObservedRecord>>;

/// Stops the uploads under load, so that the bucket may end within transactions and behind the group's offsets, as it
/// would in a disaster. The load then ends in order, which gives the outcome of every transaction to compare with.
pub(super) async fn lose_every_disk(run: &mut Run, url: &str, specs: &[LoadSpec]) -> Result<()> {
    let admin = run.admin().await?;
    for spec in specs {
        let frozen = [
            ("remote.log.copy.disable", "true"),
            ("local.retention.ms", "-2"),
        ];
        configure(&admin, &spec.topic, &frozen).await?;
    }
    let verdict = run.finish().await?;
    ensure!(verdict.findings.is_empty(), "{verdict}");
    let mut uploaded = BTreeMap::new();
    for key in partitions(specs) {
        uploaded.insert(key.to_string(), tiered_end(&admin, &key).await?);
    }

    run.cluster.kill_all().await?;
    let target = run.cluster.target().clone();
    for id in run.cluster.brokers() {
        fs::remove_dir_all(run.cluster.data_dir(id))?;
        restore(run, &target, id, Path::new(url))?;
    }
    for id in run.cluster.brokers() {
        run.cluster.start_node(id)?;
    }
    let topics: Vec<_> = specs.iter().map(|spec| spec.topic.as_str()).collect();
    run.cluster.wait_for(&topics, RESUMES_WITHIN).await?;

    let restored = read_all(run, specs).await?;
    for (view, original) in scans(&run.recorder)? {
        let found = restored
            .get(&view)
            .with_context(|| format!("{view:?} is missing"))?;
        let count = original.partition_point(|record| record.offset < uploaded[&view.0]);
        let difference = original.iter().zip(found).find(|(was, is)| was != is);
        ensure!(
            count > 0 && found.len() >= count && original.starts_with(found),
            "{view:?}: {count} records were uploaded and {} restored; first difference: {difference:?}",
            found.len()
        );
    }
    check_group(run).await?;
    check_new_records(run, specs, &restored).await
}

async fn check_group(run: &Run) -> Result<()> {
    let admin = run.admin().await?;
    let mut groups = admin.committed_offsets(&[(GROUP, None)]).await?;
    let offsets = groups.remove(GROUP).context("no response")??;
    ensure!(!offsets.is_empty(), "the group's offsets were not restored");
    for (key, committed) in offsets {
        let (offset, end) = (committed?.offset, end_offset(&admin, &key).await?);
        ensure!(
            offset <= end,
            "the group is at {offset} of {key}, which ends at {end}"
        );
    }
    Ok(())
}

/// The restored cluster accepts records, uploads them, and serves them after the restored ones.
async fn check_new_records(run: &Run, specs: &[LoadSpec], restored: &ScannedRecords) -> Result<()> {
    let (admin, recorder) = (run.admin().await?, HistoryRecorder::new());
    let mut loads = Vec::new();
    for spec in specs {
        let resumed = [
            ("remote.log.copy.disable", "false"),
            ("local.retention.ms", "1"),
        ];
        configure(&admin, &spec.topic, &resumed).await?;
        let writer = LoadSpec {
            producer_count: 1,
            reader_count: 0,
            ..spec.clone()
        };
        loads.push(RunningLoad::start(
            writer,
            &run.cluster.bootstrap(),
            &recorder,
        ));
    }
    for tp in specs.iter().flat_map(LoadSpec::tps) {
        let has_acked = async || Ok(recorder.last_acked_ns(&tp).is_some());
        until(&format!("{tp} acknowledges a record"), has_acked).await?;
    }
    until_only_in_bucket(&admin, specs).await?;
    for load in loads {
        load.finish().await?;
    }
    let events = recorder.events();
    for (view, records) in read_all(run, specs).await? {
        let new = records.strip_prefix(restored[&view].as_slice());
        let new = new.with_context(|| format!("{view:?}: the restored records have changed"))?;
        let acked = events.iter().filter_map(|event| match &event.what {
            HistoryEventKind::Send {
                phase: OperationPhase::Ok,
                tp,
                value,
                ..
            } if **tp == view.0 => Some(*value),
            _ => None,
        });
        ensure!(
            acked.eq(new.iter().map(|record| record.value)),
            "{view:?}: the new records are not the acknowledged ones"
        );
    }
    Ok(())
}

async fn read_all(run: &Run, specs: &[LoadSpec]) -> Result<ScannedRecords> {
    let (admin, recorder) = (run.admin().await?, HistoryRecorder::new());
    for spec in specs {
        stable::scan(&admin, spec, Instant::now() + RESUMES_WITHIN, &recorder).await?;
        scan(&admin, spec, &recorder).await?;
    }
    scans(&recorder)
}

fn scans(recorder: &HistoryRecorder) -> Result<ScannedRecords> {
    let mut scans = ScannedRecords::new();
    for event in recorder.events() {
        let is_read_committed = matches!(event.what, HistoryEventKind::Txn(_));
        if let HistoryEventKind::Scan {
            tp,
            replica,
            from,
            records,
            ..
        }
        | HistoryEventKind::Txn(TransactionEvent::Scan {
            tp,
            replica,
            from,
            records,
            ..
        }) = event.what
        {
            // The history check would excuse records below the log start offset.
            ensure!(from == 0, "{tp} starts at offset {from}");
            scans.insert((tp.to_string(), replica, is_read_committed), records);
        }
    }
    Ok(scans)
}
