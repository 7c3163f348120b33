//! The task of a flow that creates the ACLs of the copies, and deletes those that the source has revoked.
//!
//! The position topic lists the ACLs that the flow has copied, so that those of the target's operator stay.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use security::acl::{Acl, Permission};
use tokio::time::sleep;

use crate::acls::{self, AclPlan};
use crate::flow_state::FlowState;
use crate::journal::{self, StateTopicWriter};
use crate::{ClusterPair, Error, Result, formats, mirror_topic};

/// A failed round is retried this soon, so that it does not stay in the status for a whole interval.
const RETRY_INTERVAL: Duration = Duration::from_secs(5);

/// Syncs the ACLs for as long as it is polled. `has_run_before` tells whether the flow started with stored positions.
pub(crate) async fn watch(
    pair: ClusterPair,
    flow_state: Arc<FlowState>,
    every: Duration,
    has_run_before: bool,
) {
    let mut sync = AclSync {
        pair,
        flow_state,
        copied: None,
        has_run_before,
        has_list: false,
        last_warning: None,
    };
    loop {
        let outcome = Box::pin(sync.round()).await;
        let outcome = sync.flow_state.on_outcome("ACLs", outcome);
        sleep(outcome.map_or(every.min(RETRY_INTERVAL), |()| every)).await;
    }
}

struct AclSync {
    pair: ClusterPair,
    flow_state: Arc<FlowState>,
    /// The keys of the copied ACLs in the position topic; `None` until they are read.
    copied: Option<BTreeSet<Bytes>>,
    has_run_before: bool,
    /// Whether the position topic lists the copied ACLs. MirrorMaker 2 and older mirrors write no such list.
    has_list: bool,
    last_warning: Option<String>,
}

impl AclSync {
    async fn round(&mut self) -> Result<()> {
        let Some(plan) = acls::plan(&self.pair).await? else {
            return Ok(());
        };
        if self.last_warning != plan.warning {
            self.last_warning.clone_from(&plan.warning);
            if let Some(warning) = &plan.warning {
                self.flow_state.warn(warning.clone());
            }
        }
        let copied = match self.copied.take() {
            Some(copied) => copied,
            None => self.read_copied().await?,
        };
        self.copied = Some(self.apply(&plan, copied).await?);
        if !self.has_list {
            self.write(&[formats::acl_list_key(&self.pair.source.alias)], false)
                .await?;
            self.has_list = true;
        }
        plan.obstacle.map(Error::State).map_or(Ok(()), Err)
    }

    /// Returns the keys of the ACLs that are copied afterwards.
    async fn apply(&self, plan: &AclPlan, mut copied: BTreeSet<Bytes>) -> Result<BTreeSet<Bytes>> {
        let target = &self.pair.target;
        if plan.wanted.is_empty() && copied.is_empty() {
            return Ok(copied);
        }
        let existing = acls::existing(target).await?;
        // An existing DENY is never adopted, because it may be the operator's own protection.
        // A reversed flow finds the original ACLs, which have to follow the new source from now on.
        let preserves_offsets = self.pair.rules.preserves_offsets;
        let adopts = preserves_offsets || (self.has_run_before && !self.has_list);
        let adopted = plan.wanted.iter().chain(&plan.withheld);
        let adopted = adopted
            .filter(|acl| adopts && acl.permission == Permission::Allow && existing.contains(acl));
        let own = plan.wanted.difference(&existing).chain(adopted);
        let new = own.map(|acl| self.key(acl));
        let new = Vec::from_iter(new.filter(|key| !copied.contains(key)));
        self.write(&new, true).await?;
        copied.extend(new);
        let created = acls::create_missing(target, &plan.wanted, &existing).await;
        if let Ok(count @ 1..) = created {
            self.flow_state.notify(format!("ACLs created: {count}"));
        }

        let unwanted = existing.difference(&plan.wanted);
        let unwanted = unwanted.filter(|acl| copied.contains(&self.key(acl)));
        let mut revoked = plan.revoked(&self.pair, unwanted.cloned().collect());
        if preserves_offsets {
            // A promoted topic keeps its ACLs when the source cleans up.
            let names = BTreeSet::from_iter(revoked.iter().map(|acl| acl.name.to_string()));
            let links = mirror_topic::links(target, &Vec::from_iter(names)).await?;
            revoked.retain(|acl| !matches!(links.get(&*acl.name), Some(None)));
        }
        // A DENY stays until the one that replaces it exists.
        revoked.retain(|acl| created.is_ok() || acl.permission == Permission::Allow);
        acls::delete(target, &revoked).await?;
        if let count @ 1.. = revoked.len() {
            self.flow_state.notify(format!("ACLs deleted: {count}"));
        }
        let remaining = existing.difference(&revoked).chain(&plan.wanted);
        let remaining: BTreeSet<Bytes> = remaining.map(|acl| self.key(acl)).collect();
        let gone = Vec::from_iter(copied.extract_if(.., |key| !remaining.contains(key)));
        self.write(&gone, false).await?;
        created.map(|_count| copied)
    }

    fn key(&self, acl: &Acl) -> Bytes {
        formats::copied_acl_key(&self.pair.source.alias, acl)
    }

    async fn read_copied(&mut self) -> Result<BTreeSet<Bytes>> {
        let (pair, mut copied) = (&self.pair, BTreeSet::new());
        let on_item = |item| {
            let (key, value) = journal::parts(&item);
            if formats::is_copied_acl_key(key, &pair.source.alias) {
                self.has_list = true;
                if formats::is_flag_set(value) {
                    copied.insert(Bytes::copy_from_slice(key));
                } else {
                    copied.remove(key);
                }
            }
        };
        journal::read(&pair.target, &pair.rules.own_topics.positions, on_item).await?;
        Ok(copied)
    }

    async fn write(&self, keys: &[Bytes], is_copied: bool) -> Result<()> {
        if keys.is_empty() {
            return Ok(());
        }
        let records = keys
            .iter()
            .map(|key| (key.clone(), formats::flag(is_copied)));
        let topic = &self.pair.rules.own_topics.positions;
        let writer = StateTopicWriter::new(&self.pair.target, topic)?;
        writer.write(records.collect()).await
    }
}
