//! Share sessions: their epochs, the share partitions that they keep in memory, and their end with the connection.

use std::collections::HashMap;
use std::collections::hash_map::Entry;
use std::net::IpAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use delivery::{ClosedShareSession, SessionPartition, ShareSessionCache, ShareSessionKey};
use net::server::{ConnectionCloseListener, ConnectionContext};
use parking_lot::Mutex;
use security::Principal;
use types::{ErrorCode, SharePartitionKey};

use super::SharePartitionManager;
use super::fetch_turn::FetchTurn;
use super::led_partition::SessionAttachment;
use super::settings::CachedSettings;
use crate::access;
use crate::partition::Partition;

/// A member that has not fetched for this long may have left its group, and the group's offsets may have been reset since.
const PAUSE: Duration = Duration::from_millis(500);

/// The share sessions of one broker.
pub(crate) struct ShareSessions(Mutex<SessionTable>);

struct SessionTable {
    cache: ShareSessionCache,
    /// The broker's part of each session in `cache`.
    open: HashMap<ShareSessionKey, Arc<ShareSession>>,
}

impl SessionTable {
    /// Member IDs are no secret, so a session can be used and replaced only by the principal that has opened it.
    fn check_owner(&self, key: &ShareSessionKey, principal: &Principal) -> Result<(), ErrorCode> {
        match self.open.get(key) {
            Some(session) if session.principal != *principal => {
                Err(ErrorCode::GroupAuthorizationFailed)
            }
            _ => Ok(()),
        }
    }
}

/// One member's session with this broker.
pub(crate) struct ShareSession {
    pub(crate) key: ShareSessionKey,
    pub(crate) client_id: Box<str>,
    pub(crate) client_host: IpAddr,
    principal: Principal,
    /// Set before the member's records are released, and checked under a share partition's lock before records are
    /// acquired. So a closed session never acquires a record.
    is_closed: AtomicBool,
    inner: Mutex<SessionState>,
}

struct SessionState {
    settings: CachedSettings,
    /// Each with the time since which the share partition must have been verified.
    attached: HashMap<SessionPartition, (SessionAttachment, Duration)>,
    last_fetch_end: Duration,
}

impl ShareSessions {
    /// The epoch of the request that opens a session.
    pub(crate) const INITIAL_EPOCH: i32 = 0;
    /// The epoch of the request that closes a session.
    pub(crate) const FINAL_EPOCH: i32 = -1;

    pub(super) fn new(sessions_max: usize) -> Self {
        Self(Mutex::new(SessionTable {
            cache: ShareSessionCache::new(sessions_max),
            open: HashMap::new(),
        }))
    }

    pub(crate) fn len(&self) -> usize {
        self.0.lock().open.len()
    }

    pub(crate) fn get(&self, key: &ShareSessionKey) -> Option<Arc<ShareSession>> {
        self.0.lock().open.get(key).cloned()
    }

    /// Opens or continues the session of a `ShareFetch` request. Returns it with the partitions to fetch from.
    pub(crate) fn on_fetch(
        &self,
        state: &Arc<SharePartitionManager>,
        (connection, client_id): (&ConnectionContext, &str),
        (key, epoch): (&ShareSessionKey, i32),
        (added, forgotten): (&[SessionPartition], &[SessionPartition]),
        has_acknowledgements: bool,
    ) -> Result<(Arc<ShareSession>, Vec<SessionPartition>), ErrorCode> {
        let opened = (epoch == Self::INITIAL_EPOCH).then(|| ShareSession {
            key: key.clone(),
            client_id: client_id.into(),
            client_host: connection.peer.ip(),
            principal: access::principal(connection).clone(),
            is_closed: AtomicBool::new(false),
            inner: Mutex::new(SessionState {
                settings: CachedSettings::new(state, &key.group),
                attached: HashMap::new(),
                last_fetch_end: state.core.clock.monotonic(),
            }),
        });
        if let (Some(_), Some(entry)) = (&opened, &connection.entry) {
            entry.set_close_listener(Arc::<SharePartitionManager>::downgrade(state));
        }
        let mut table = self.0.lock();
        table.check_owner(key, access::principal(connection))?;
        let context = (table.cache).fetch(
            key,
            epoch,
            connection.id,
            added,
            forgotten,
            has_acknowledgements,
        )?;
        let replaced = opened.and_then(|opened| table.open.insert(key.clone(), Arc::new(opened)));
        let session = table.open.get(key).cloned();
        drop(table);
        // As in Kafka, the member keeps its records, and can acknowledge them in the new session.
        if let Some(replaced) = replaced {
            replaced.end();
        }
        let session = session.ok_or(ErrorCode::ShareSessionNotFound)?;
        for partition in forgotten {
            session.detach(*partition);
        }
        Ok((session, context.partitions))
    }

    /// Continues the session of a `ShareAcknowledge` request.
    pub(crate) fn on_acknowledge(
        &self,
        key: &ShareSessionKey,
        epoch: i32,
        principal: &Principal,
    ) -> Result<Arc<ShareSession>, ErrorCode> {
        let mut table = self.0.lock();
        table.check_owner(key, principal)?;
        table.cache.acknowledge(key, epoch)?;
        table
            .open
            .get(key)
            .cloned()
            .ok_or(ErrorCode::ShareSessionNotFound)
    }

    /// Leaves in `results` the partitions that a response has to name. `describe` returns a result's partition, and
    /// whether it has records and an error.
    pub(crate) fn retain_changed<T>(
        &self,
        key: &ShareSessionKey,
        results: &mut Vec<T>,
        describe: impl Fn(&T) -> (SessionPartition, bool, bool),
    ) {
        let mut table = self.0.lock();
        results.retain(|result| {
            let (partition, has_records, has_error) = describe(result);
            table
                .cache
                .must_respond(key, partition, has_records, has_error)
                || has_records
        });
    }

    /// Closes a session at the member's request, and releases its records.
    pub(crate) fn close(&self, state: &SharePartitionManager, key: &ShareSessionKey) {
        self.close_all(state, true, |cache| cache.close(key).into_iter().collect());
    }

    fn close_all(
        &self,
        state: &SharePartitionManager,
        is_requested: bool,
        remove: impl FnOnce(&mut ShareSessionCache) -> Vec<ClosedShareSession>,
    ) {
        let mut table = self.0.lock();
        let closed: Vec<_> = remove(&mut table.cache)
            .into_iter()
            .filter_map(|closed| Some((table.open.remove(&closed.key)?, closed.partitions)))
            .collect();
        drop(table);
        for (session, partitions) in closed {
            session.end();
            for partition in partitions {
                if let Some(share) = state.get(&session.key_of(partition)) {
                    share.on_session_closed(&session.key.member, is_requested);
                }
            }
        }
    }
}

impl ConnectionCloseListener for SharePartitionManager {
    fn on_closed(&self, connection_id: u64) {
        self.sessions
            .close_all(self, false, |cache| cache.disconnect(connection_id));
    }
}

impl ShareSession {
    pub(crate) fn is_closed(&self) -> bool {
        self.is_closed.load(Ordering::SeqCst)
    }

    pub(crate) fn key_of(&self, (topic_id, partition): SessionPartition) -> SharePartitionKey {
        SharePartitionKey {
            group: Arc::clone(&self.key.group),
            topic_id,
            partition,
        }
    }

    /// The group's `share.record.lock.duration.ms`.
    pub(crate) fn lock_duration(&self, state: &SharePartitionManager) -> Duration {
        let mut inner = self.inner.lock();
        inner.settings.refresh(state, &self.key.group);
        inner.settings.current.lock_duration
    }

    /// If the session has paused, has its share partitions verified, and returns the waits for that.
    pub(crate) fn resume(
        &self,
        state: &Arc<SharePartitionManager>,
    ) -> Vec<impl Future<Output = ()> + use<>> {
        let since = state.core.clock.monotonic().saturating_sub(PAUSE);
        let mut inner = self.inner.lock();
        if inner.last_fetch_end >= since {
            return Vec::new();
        }
        let verifications = inner
            .attached
            .values_mut()
            .map(|(attachment, verified_since)| {
                *verified_since = since.max(*verified_since);
                Arc::clone(attachment.share()).verify_since(state, *verified_since)
            });
        verifications.collect()
    }

    pub(crate) fn on_fetch_ended(&self, now: Duration) {
        self.inner.lock().last_fetch_end = now;
    }

    /// Begins a fetch from the share partition, which stays in memory while it is in the session. `find` returns the local
    /// replica, and is called only if the session is not attached yet.
    pub(crate) fn begin_turn(
        self: &Arc<Self>,
        state: &Arc<SharePartitionManager>,
        partition: SessionPartition,
        find: impl FnOnce() -> Result<Arc<Partition>, ErrorCode>,
    ) -> Result<FetchTurn, ErrorCode> {
        let mut inner = self.inner.lock();
        let (attachment, verified_since) = match inner.attached.entry(partition) {
            Entry::Occupied(entry) => entry.into_mut(),
            Entry::Vacant(_) if self.is_closed() => return Err(ErrorCode::NotLeaderOrFollower),
            Entry::Vacant(entry) => {
                let now = state.core.clock.monotonic();
                entry.insert((
                    SessionAttachment::new(state, self.key_of(partition), find()?)?,
                    now,
                ))
            }
        };
        let share = Arc::clone(attachment.share());
        Ok(FetchTurn::new(
            Arc::clone(state),
            Arc::clone(self),
            share,
            *verified_since,
        ))
    }

    pub(crate) fn detach(&self, partition: SessionPartition) {
        let attachment = self.inner.lock().attached.remove(&partition);
        drop(attachment);
    }

    fn end(&self) {
        self.is_closed.store(true, Ordering::SeqCst);
        let attached = std::mem::take(&mut self.inner.lock().attached);
        drop(attached);
    }
}
