//! Configures tiered topics, and watches their offsets.

use anyhow::{Context as _, Result};
use client::Admin;
use client::admin::{AlterOp, Resource, ResourceKind, TieredOffsetSpec};
use testlab::load::LoadSpec;
use testlab::load::scan::end_offset;
use types::TopicPartition;

use crate::scenario::wait::until;

pub(super) async fn configure(admin: &Admin, topic: &str, configs: &[(&str, &str)]) -> Result<()> {
    let resource = Resource {
        kind: ResourceKind::Topic,
        name: topic.to_owned(),
    };
    let set = |&(key, value): &(&str, &str)| (key.to_owned(), AlterOp::Set(value.to_owned()));
    let changes: Vec<_> = configs.iter().map(set).collect();
    Ok(admin.alter_configs(&resource, &changes, false).await?)
}

pub(super) fn partitions(specs: &[LoadSpec]) -> impl Iterator<Item = TopicPartition> {
    specs
        .iter()
        .flat_map(|spec| (0..spec.partition_count).map(|index| spec.partition(index)))
}

async fn offset(admin: &Admin, key: &TopicPartition, spec: TieredOffsetSpec) -> Result<i64> {
    let found = admin
        .list_tiered_offsets(std::slice::from_ref(key), spec)
        .await?;
    let found = found.and_then(|mut found| found.remove(key));
    Ok(found.context("no response")??.offset)
}

/// The exclusive end of the records in the bucket.
pub(super) async fn tiered_end(admin: &Admin, key: &TopicPartition) -> Result<i64> {
    Ok(offset(admin, key, TieredOffsetSpec::LatestTiered).await? + 1)
}

/// Waits until all records that exist now have left the disks of the leaders.
pub(super) async fn until_only_in_bucket(admin: &Admin, specs: &[LoadSpec]) -> Result<()> {
    let mut ends = Vec::new();
    for key in partitions(specs) {
        ends.push((end_offset(admin, &key).await?.max(1), key));
    }
    for (end, key) in ends {
        let has_left =
            async || Ok(offset(admin, &key, TieredOffsetSpec::EarliestLocal).await? >= end);
        until(
            &format!("the local start offset of {key} is {end}"),
            has_left,
        )
        .await?;
    }
    Ok(())
}
