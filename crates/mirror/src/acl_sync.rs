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
use crate::journal::{self, HistoryRetention, StateTopicWriter};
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
    let mut sync = AclSync::new(pair, flow_state, has_run_before);
    loop {
        let outcome = Box::pin(sync.round()).await;
        let outcome = sync.flow_state.on_outcome("ACLs", outcome);
        sleep(outcome.map_or(every.min(RETRY_INTERVAL), |()| every)).await;
    }
}

/// One round of [`watch`], if the flow syncs ACLs.
pub(crate) async fn sync_once(pair: &ClusterPair, flow_state: &Arc<FlowState>) -> Result<()> {
    if pair.rules.sync_acls.is_none() {
        return Ok(());
    }
    Box::pin(AclSync::new(pair.clone(), Arc::clone(flow_state), false).round()).await
}

/// Lists the originals of the ACLs that `former` has copied for these topics as copies of the flow `back`. That flow then
/// also deletes those that were revoked before it began.
///
/// Returns the copied ALLOW ACLs whose originals are gone, and which `back` therefore creates again. They are not deleted,
/// because applications may use them by now, and the former source may only have been cleaned up or rebuilt.
pub(crate) async fn reverse(
    former: &ClusterPair,
    back: &ClusterPair,
    topics: &BTreeSet<String>,
    is_dry_run: bool,
) -> Result<Vec<Acl>> {
    if former.rules.sync_acls.and(back.rules.sync_acls).is_none() {
        return Ok(Vec::new());
    }
    let Some(listing) = acls::list(&former.source).await? else {
        return Ok(Vec::new());
    };
    let originals = BTreeSet::from_iter(listing.acls);
    let copied = read_list(former).await?.unwrap_or_default();
    let is_copied = |acl: &Acl| topics.contains(&*acl.name) && copied.contains(&key(former, acl));
    let literal = originals.iter().filter(|acl| is_copied(acl));
    let implied = acls::implied(&originals, topics);
    let allowing = implied
        .iter()
        .filter(|acl| acl.permission == Permission::Allow && !originals.contains(acl));
    let mut returning = acls::list(&former.target).await?.unwrap_or_default().acls;
    returning.retain(|acl| {
        let has_original = originals.contains(acl) || implied.contains(acl);
        acl.permission == Permission::Allow && is_copied(acl) && !has_original
    });
    if !is_dry_run {
        let all = literal.chain(allowing).chain(&returning);
        write_list(back, &Vec::from_iter(all.map(|acl| key(back, acl))), true).await?;
    }
    Ok(returning)
}

/// The warning about an ACL that the flow's target has had before.
pub(crate) fn return_warning(pair: &ClusterPair, acl: &Acl) -> String {
    let (source, target) = (&pair.source.alias, &pair.target.alias);
    format!(
        "{target} no longer had the ACL `{acl}`, and gets it again from {source}; to revoke it, delete it in {source}"
    )
}

struct AclSync {
    pair: ClusterPair,
    flow_state: Arc<FlowState>,
    /// The keys of the copied ACLs in the position topic; `None` until they are read.
    copied: Option<BTreeSet<Bytes>>,
    /// The copies of the last round.
    copies: BTreeSet<String>,
    has_run_before: bool,
    /// Whether the position topic lists the copied ACLs. MirrorMaker 2 and older mirrors write no such list.
    has_list: bool,
    last_warning: Option<String>,
    /// The revoked ACLs that are reported, because a pattern of the target still has their effect.
    still_implied: BTreeSet<Acl>,
}

impl AclSync {
    const fn new(pair: ClusterPair, flow_state: Arc<FlowState>, has_run_before: bool) -> Self {
        Self {
            pair,
            flow_state,
            copied: None,
            copies: BTreeSet::new(),
            has_run_before,
            has_list: false,
            last_warning: None,
            still_implied: BTreeSet::new(),
        }
    }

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
        // Promotions and reversals write to the list too.
        if self.pair.rules.preserves_offsets && self.copies != plan.copies {
            (self.copied, self.copies) = (None, plan.copies.clone());
        }
        if self.copied.is_none() {
            self.copied = read_list(&self.pair).await?;
            self.has_list = self.copied.is_some();
        }
        let copied = self.copied.take().unwrap_or_default();
        self.copied = Some(self.apply(&plan, copied).await?);
        if !self.has_list {
            let marker = formats::acl_list_key(&self.pair.source.alias);
            write_list(&self.pair, &[marker], false).await?;
            self.has_list = true;
        }
        plan.obstacle.map(Error::State).map_or(Ok(()), Err)
    }

    /// Returns the keys of the ACLs that are copied afterwards.
    async fn apply(
        &mut self,
        plan: &AclPlan,
        mut copied: BTreeSet<Bytes>,
    ) -> Result<BTreeSet<Bytes>> {
        let pair = &self.pair.clone();
        let target = &pair.target;
        if plan.wanted.is_empty() && copied.is_empty() && self.still_implied.is_empty() {
            return Ok(copied);
        }
        let existing = acls::existing(target).await?;
        let preserves_offsets = pair.rules.preserves_offsets;
        // A reversed flow must not copy back the literal ACLs that a pattern has become, which would outlast the pattern.
        let implied = if preserves_offsets {
            acls::implied(&existing, &plan.copies)
        } else {
            BTreeSet::new()
        };
        let is_resolved = |acl: &Acl| !implied.contains(acl) || plan.wanted.contains(acl);
        for acl in self.still_implied.extract_if(.., is_resolved) {
            self.flow_state.end_incident(&subject(&acl));
        }
        let effective = &existing | &implied;
        // An existing DENY is never adopted, because it may be the operator's own protection.
        // A reversed flow finds the original ACLs, which have to follow the new source from now on.
        let adopts = preserves_offsets || (self.has_run_before && !self.has_list);
        let adopted = plan.wanted.iter().chain(&plan.withheld);
        let adopted = adopted
            .filter(|acl| adopts && acl.permission == Permission::Allow && existing.contains(acl));
        let missing = plan.wanted.difference(&effective);
        let returning = Vec::from_iter(missing.clone().filter(|acl| {
            preserves_offsets
                && acl.permission == Permission::Allow
                && copied.contains(&key(pair, acl))
        }));
        let own = missing.chain(adopted);
        let new = own.map(|acl| key(pair, acl));
        let new = Vec::from_iter(new.filter(|key| !copied.contains(key)));
        write_list(pair, &new, true).await?;
        copied.extend(new);
        if preserves_offsets {
            Box::pin(require_still_wanted(pair, &(&plan.wanted - &effective))).await?;
        }
        let created = acls::create_missing(target, &plan.wanted, &effective).await;
        if let Ok(count @ 1..) = created {
            self.flow_state.notify(format!("ACLs created: {count}"));
            for acl in returning {
                self.flow_state.warn(return_warning(pair, acl));
            }
        }

        let unwanted = effective.difference(&plan.wanted);
        let unwanted = unwanted.filter(|acl| copied.contains(&key(pair, acl)));
        let mut revoked = plan.revoked(pair, unwanted.cloned().collect());
        if preserves_offsets {
            // A promoted topic keeps its ACLs when the source cleans up.
            let names = BTreeSet::from_iter(revoked.iter().map(|acl| acl.name.to_string()));
            let links = mirror_topic::links(target, &Vec::from_iter(names)).await?;
            revoked.retain(|acl| !matches!(links.get(&*acl.name), Some(None)));
        }
        // A DENY stays until the one that replaces it exists.
        revoked.retain(|acl| created.is_ok() || acl.permission == Permission::Allow);
        self.revoke(&revoked, &existing).await?;
        // A reversal needs the keys of the ACLs that a promoted topic has lost, and its former source has not.
        let originals = plan.in_source.iter().filter(|_| preserves_offsets);
        let remaining = effective.difference(&revoked).chain(&plan.wanted);
        let remaining = BTreeSet::from_iter(remaining.chain(originals).map(|acl| key(pair, acl)));
        let gone = Vec::from_iter(copied.extract_if(.., |key| !remaining.contains(key)));
        write_list(pair, &gone, false).await?;
        created.map(|_count| copied)
    }

    /// A pattern also applies to other topics, so only the operator can delete it.
    async fn revoke(&mut self, revoked: &BTreeSet<Acl>, existing: &BTreeSet<Acl>) -> Result<()> {
        let (source, target) = (&self.pair.source, &self.pair.target);
        let literal = revoked & existing;
        acls::delete(target, &literal).await?;
        if let count @ 1.. = literal.len() {
            self.flow_state.notify(format!("ACLs deleted: {count}"));
        }
        for acl in revoked.difference(existing) {
            let text = format!(
                "it is deleted in {}, but a prefixed or wildcard ACL still has its effect in {}; delete that too",
                source.alias, target.alias
            );
            self.flow_state.report_incident(subject(acl), &text);
            self.still_implied.insert(acl.clone());
        }
        Ok(())
    }
}

/// A round can wait for seconds. If an ACL is revoked and its topic is promoted meanwhile, no later round would delete it.
async fn require_still_wanted(pair: &ClusterPair, missing: &BTreeSet<Acl>) -> Result<()> {
    if missing.is_empty() || missing.is_subset(&acls::plan(pair).await?.unwrap_or_default().wanted)
    {
        return Ok(());
    }
    let alias = &pair.source.alias;
    Err(Error::State(format!(
        "the ACLs of {alias} have just changed"
    )))
}

fn subject(acl: &Acl) -> String {
    format!("ACL `{acl}`")
}

fn key(pair: &ClusterPair, acl: &Acl) -> Bytes {
    formats::copied_acl_key(&pair.source.alias, acl)
}

/// The keys of the copied ACLs. `None` if the position topic has no list.
async fn read_list(pair: &ClusterPair) -> Result<Option<BTreeSet<Bytes>>> {
    let mut list = None::<BTreeSet<Bytes>>;
    let on_item = |item| {
        let (key, value) = journal::parts(&item);
        if formats::is_copied_acl_key(key, &pair.source.alias) {
            let copied = list.get_or_insert_default();
            if formats::is_flag_set(value) {
                copied.insert(Bytes::copy_from_slice(key));
            } else {
                copied.remove(key);
            }
        }
    };
    journal::read(&pair.target, &pair.rules.own_topics.positions, on_item).await?;
    Ok(list)
}

async fn write_list(pair: &ClusterPair, keys: &[Bytes], is_copied: bool) -> Result<()> {
    if keys.is_empty() {
        return Ok(());
    }
    let (target, own) = (&pair.target, &pair.rules.own_topics);
    let (topic, factor) = (&own.positions, own.positions_factor);
    journal::ensure(target, topic, factor, HistoryRetention::Short).await?;
    let records = keys
        .iter()
        .map(|key| (key.clone(), formats::flag(is_copied)));
    let writer = StateTopicWriter::new(target, topic)?;
    writer.write(records.collect()).await
}
