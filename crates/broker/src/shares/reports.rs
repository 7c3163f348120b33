//! The counters and events of a share partition.

use std::time::Duration;

use events::{EventCode, bounded_name};
use security::acl::Acl;
use serde_json::{Value, json};
use tracing::warn;

use super::SharePartitionManager;
use super::led_partition::{LedSharePartition, LoadedShare};
use crate::local_events;

/// A share partition records an event of one kind at most this often.
const EVENT_INTERVAL: Duration = Duration::from_mins(10);
/// The search for a hot key visits the whole window.
const HOT_KEY_CHECK_INTERVAL: Duration = Duration::from_secs(5);
/// A failover of the dead-letter topic's leader fails fewer attempts than this.
const BLOCKED_AFTER_FAILURES: u32 = 3;

/// Keeps a lasting condition from filling the event store.
#[derive(Debug, Default)]
pub(super) struct EventLimiter {
    next_loss_event: Duration,
    /// Lost offsets that no event has counted yet.
    unreported_loss: i64,
    next_hot_key_check: Duration,
    next_denied_copy_warning: Duration,
    /// Consecutive failures to write dead letters.
    pub(super) dead_letter_failures: u32,
    /// Why the latest of them failed.
    dead_letter_error: String,
}

impl LedSharePartition {
    /// Reports what has happened since the previous call.
    pub(super) fn report(&self, state: &SharePartitionManager, loaded: &mut LoadedShare) {
        let (happened, totals) = (loaded.delivery.take_counters(), &state.counters);
        if loaded.delivery.archiving() == 0 {
            // Removing the group's dead-letter topic ends a series of failures without a write.
            loaded.events.dead_letter_failures = 0;
        }
        if happened.expired > 0 {
            totals.expired.add(happened.expired.unsigned_abs());
        }
        self.report_loss(state, loaded, happened.removed_by_retention);
    }

    /// Counts offsets that were deleted before they were finished.
    pub(super) fn report_loss(
        &self,
        state: &SharePartitionManager,
        loaded: &mut LoadedShare,
        count: i64,
    ) {
        if count > 0 {
            state.counters.lost.add(count.unsigned_abs());
            let (limiter, now) = (&mut loaded.events, state.core.clock.monotonic());
            limiter.unreported_loss += count;
            if now >= limiter.next_loss_event {
                limiter.next_loss_event = now + EVENT_INTERVAL;
                let count = std::mem::take(&mut limiter.unreported_loss);
                let message = format!("{count} offsets were deleted before they were finished");
                self.record(
                    state,
                    EventCode::ShareRecordsLost,
                    &message,
                    json!({ "count": count }),
                );
            }
        }
    }

    /// Reports a key that holds most of a full window. The event names an offset, because those who may see events need not
    /// be allowed to read keys.
    pub(super) fn report_hot_key(&self, state: &SharePartitionManager, loaded: &mut LoadedShare) {
        let (delivery, limiter) = (&loaded.delivery, &mut loaded.events);
        let max_locks = delivery.config().max_locks;
        if !delivery.config().order_by_key || delivery.unfinished() < max_locks {
            return;
        }
        let now = state.core.clock.monotonic();
        if now < limiter.next_hot_key_check {
            return;
        }
        limiter.next_hot_key_check = now + HOT_KEY_CHECK_INTERVAL;
        if let Some((offset, count)) = delivery.hot_key()
            && i64::try_from(count).is_ok_and(|count| count * 2 >= max_locks)
        {
            limiter.next_hot_key_check = now + EVENT_INTERVAL;
            let message = format!(
                "{count} records have the key of offset {offset}, and later records wait for them"
            );
            self.record(
                state,
                EventCode::ShareKeyHot,
                &message,
                json!({ "offset": offset, "count": count }),
            );
        }
    }

    /// This is not an event, because those who may see events need not be allowed to describe ACLs.
    pub(super) fn report_denied_copy(&self, state: &SharePartitionManager, topic: &str, acl: &Acl) {
        let now = state.core.clock.monotonic();
        if let Some(loaded) = &mut self.phase.lock().loaded
            && now >= loaded.events.next_denied_copy_warning
        {
            loaded.events.next_denied_copy_warning = now + EVENT_INTERVAL;
            warn!(
                group = bounded_name(&self.key.group),
                topic,
                acl = acl.to_string(),
                "dead letters have no copy of their record until this ACL also covers the dead-letter topic"
            );
        }
    }

    pub(super) fn report_dead_letter_failure(
        &self,
        state: &SharePartitionManager,
        loaded: &mut LoadedShare,
        reason: &str,
    ) {
        state.counters.dead_letter_failures.increment();
        reason.clone_into(&mut loaded.events.dead_letter_error);
        let failures = &mut loaded.events.dead_letter_failures;
        *failures = failures.saturating_add(1);
        if *failures == BLOCKED_AFTER_FAILURES {
            let topic = bounded_name(
                loaded
                    .settings
                    .current
                    .dead_letter_topic
                    .as_deref()
                    .unwrap_or_default(),
            );
            let message = format!("dead letters cannot be written to {topic}: {reason}");
            let details = json!({ "deadLetterTopic": topic, "count": loaded.delivery.archiving() });
            self.record(state, EventCode::DeadLettersBlocked, &message, details);
        }
    }

    /// The dead-letter topic and the latest error, while this broker leads and its writes to that topic keep failing.
    /// Waiting dead letters keep a share partition loaded, so the group needs no members.
    pub(crate) fn dead_letter_blockage(&self) -> Option<(String, String)> {
        let phase = self.phase.lock();
        let loaded = phase.loaded.as_ref()?;
        let topic = loaded.settings.current.dead_letter_topic.as_deref()?;
        let is_blocked = loaded.events.dead_letter_failures >= BLOCKED_AFTER_FAILURES
            && loaded.delivery.archiving() > 0
            && self.partition.elected_epoch().is_some();
        is_blocked.then(|| (bounded_name(topic), loaded.events.dead_letter_error.clone()))
    }

    fn record(
        &self,
        state: &SharePartitionManager,
        code: EventCode,
        message: &str,
        details: Value,
    ) {
        let partition = self.partition.topic_partition();
        (state.core.events).record(local_events::of_share_partition(
            code,
            partition,
            &self.key.group,
            message,
            details,
        ));
    }
}
