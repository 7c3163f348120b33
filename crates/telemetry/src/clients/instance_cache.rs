//! The client instances of a broker, and how users share the limits on instances and series.
//!
//! A user may take all free capacity. When none is left, a user below its fair share takes capacity
//! from users above theirs. Clients choose their own instance ids, so only a limit per user is
//! effective.

use std::collections::BTreeMap;
use std::sync::Arc;

use types::Uuid;

use super::instance::{ClientInstanceMetadata, ClientMetricsInstance};
use super::series::SeriesValues;

/// Clients that one broker knows at a time. Kafka's.
pub(super) const INSTANCES_MAX: usize = 16_384;

#[derive(Debug, Default)]
pub(super) struct ClientInstanceCache {
    /// The instances by principal. Each entry has at least one instance.
    users: BTreeMap<String, User>,
    instance_count: usize,
    series_count: usize,
}

#[derive(Debug, Default)]
struct User {
    instances: BTreeMap<Uuid, ClientMetricsInstance>,
    series_count: usize,
}

impl ClientInstanceCache {
    pub(super) const fn instance_count(&self) -> usize {
        self.instance_count
    }

    pub(super) const fn is_full(&self) -> bool {
        self.instance_count >= INSTANCES_MAX
    }

    pub(super) fn instances(&self) -> impl Iterator<Item = &ClientMetricsInstance> {
        self.users.values().flat_map(|user| user.instances.values())
    }

    pub(super) fn get(&self, user: &str, id: Uuid) -> Option<&ClientMetricsInstance> {
        self.users.get(user)?.instances.get(&id)
    }

    /// Changes a client, and keeps the counts of series right.
    pub(super) fn change<T>(
        &mut self,
        user: &str,
        id: Uuid,
        change: impl FnOnce(&mut ClientMetricsInstance) -> T,
    ) -> Option<T> {
        let user = self.users.get_mut(user)?;
        let instance = user.instances.get_mut(&id)?;
        let before_count = instance.values.len();
        let outcome = change(instance);
        user.series_count = user.series_count - before_count + instance.values.len();
        self.series_count = self.series_count - before_count + instance.values.len();
        Some(outcome)
    }

    /// Adds a client that is not here and has no values, if there is room or another user has to give some up.
    pub(super) fn maybe_add(&mut self, user: &str, new: impl FnOnce() -> ClientMetricsInstance) {
        if self.is_full() {
            self.maybe_evict_for(user);
        }
        if !self.is_full() {
            let (user, instance) = (self.users.entry(user.to_owned()).or_default(), new());
            user.instances.insert(instance.who.id, instance);
            self.instance_count += 1;
        }
    }

    /// Forgets a client of the user that has the most, unless the two users would only change places.
    fn maybe_evict_for(&mut self, user: &str) {
        let own_count = self.users.get(user).map_or(0, |it| it.instances.len());
        let largest = self.users.values_mut().max_by_key(|it| it.instances.len());
        if let Some(largest) = largest.filter(|it| it.instances.len() > own_count + 1)
            && let Some((_, evicted)) = largest.instances.pop_first()
        {
            largest.series_count -= evicted.values.len();
            self.series_count -= evicted.values.len();
            self.instance_count -= 1;
        }
    }

    /// Replaces the values of a client. Returns how many series were dropped, its own and those of other users.
    pub(super) fn store(
        &mut self,
        who: &ClientInstanceMetadata,
        mut values: SeriesValues,
        series_max: usize,
    ) -> usize {
        self.change(&who.user, who.id, |it| it.values = Arc::default());
        let mut dropped_count = 0;
        if self.series_count + values.len() > series_max {
            let own_count = self.users.get(&who.user).map_or(0, |it| it.series_count);
            let holders = self.users.values().filter(|it| it.series_count > 0);
            let share = series_max / (holders.count() + usize::from(own_count == 0));
            let due_count = values.len().min(share.saturating_sub(own_count));
            dropped_count = self.shrink(series_max - due_count, share);
        }
        while self.series_count + values.len() > series_max && values.pop_last().is_some() {
            dropped_count += 1;
        }
        self.change(&who.user, who.id, |it| it.values = Arc::new(values));
        dropped_count
    }

    /// Drops the values of whole clients, of users beyond their share, until `series_max` are left. Returns how many.
    fn shrink(&mut self, series_max: usize, share: usize) -> usize {
        let before_count = self.series_count;
        for user in self.users.values_mut() {
            for instance in user.instances.values_mut() {
                if self.series_count <= series_max || user.series_count <= share {
                    break;
                }
                if !instance.values.is_empty() {
                    let count = std::mem::take(&mut instance.values).len();
                    user.series_count -= count;
                    self.series_count -= count;
                }
            }
        }
        before_count - self.series_count
    }

    pub(super) fn retain(&mut self, mut keeps: impl FnMut(&mut ClientMetricsInstance) -> bool) {
        self.users.retain(|_, user| {
            user.instances.retain(|_, instance| keeps(instance));
            user.series_count = user.instances.values().map(|it| it.values.len()).sum();
            !user.instances.is_empty()
        });
        self.instance_count = self.users.values().map(|it| it.instances.len()).sum();
        self.series_count = self.users.values().map(|it| it.series_count).sum();
    }
}
