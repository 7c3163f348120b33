//! Share sessions: the partitions that a member fetches from one broker, and the order of its requests.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use types::{ErrorCode, PartitionIndex, TopicId};

use crate::ShareMemberId;

/// The `ShareSessionEpoch` that opens a session.
const INITIAL_EPOCH: i32 = 0;
/// The `ShareSessionEpoch` that closes a session.
const FINAL_EPOCH: i32 = -1;
/// The most partitions in one session, and in each list of a request.
pub const MAX_SESSION_PARTITIONS: usize = 100_000;
/// The most partitions in all sessions together. They need not exist, so nothing else bounds them.
const MAX_TOTAL_PARTITIONS: usize = 1_000_000;

/// A partition in a share session.
pub type SessionPartition = (TopicId, PartitionIndex);

/// Identifies a share session. A member has at most one on each broker.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ShareSessionKey {
    /// The share group's ID.
    pub group: Arc<str>,
    /// The member's ID.
    pub member: ShareMemberId,
}

/// Distinguishes a session from earlier and later ones with the same key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ShareSessionId(u64);

/// What a `ShareFetch` request fetches.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ShareFetchContext {
    /// The request's session.
    pub id: ShareSessionId,
    /// The partitions. Each request starts with another one, so that none starves. Empty if the session is closing.
    pub partitions: Vec<SessionPartition>,
}

/// A session that has ended. The member's records in these partitions have to be released.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ClosedShareSession {
    /// The group and the member.
    pub key: ShareSessionKey,
    /// The session's partitions.
    pub partitions: Vec<SessionPartition>,
}

#[derive(Debug)]
struct ShareSession {
    id: ShareSessionId,
    /// The connection that opened the session.
    connection: u64,
    /// The epoch of the next request.
    epoch: i32,
    fetches: usize,
    /// Each partition, and whether the next response has to include it even if it has no records and no error.
    partitions: BTreeMap<SessionPartition, bool>,
}

impl ShareSession {
    fn advance(&mut self, epoch: i32) -> Result<(), ErrorCode> {
        if epoch != self.epoch {
            return Err(ErrorCode::InvalidShareSessionEpoch);
        }
        self.epoch = epoch.checked_add(1).unwrap_or(1);
        Ok(())
    }
}

/// The share sessions of one broker. A session ends with a final request or with its connection; none is evicted.
#[derive(Debug)]
pub struct ShareSessionCache {
    max_sessions: usize,
    sessions: BTreeMap<ShareSessionKey, ShareSession>,
    by_connection: BTreeMap<u64, BTreeSet<ShareSessionKey>>,
    opened: u64,
    partition_count: usize,
}

impl ShareSessionCache {
    /// An empty cache. `max_sessions` is `group.share.max.share.sessions`.
    #[must_use]
    pub fn new(max_sessions: usize) -> Self {
        Self {
            max_sessions,
            sessions: BTreeMap::new(),
            by_connection: BTreeMap::new(),
            opened: 0,
            partition_count: 0,
        }
    }

    /// Opens or continues the session of a `ShareFetch` request. A session that is opened again keeps its locks.
    /// After a final request, the host applies the acknowledgements and calls [`Self::close`].
    ///
    /// # Errors
    ///
    /// `SHARE_SESSION_NOT_FOUND`, `INVALID_SHARE_SESSION_EPOCH`, `SHARE_SESSION_LIMIT_REACHED`, or `INVALID_REQUEST`
    /// if an opening request has acknowledgements or the session would have too many partitions.
    pub fn fetch(
        &mut self,
        key: &ShareSessionKey,
        epoch: i32,
        connection: u64,
        added: &[SessionPartition],
        forgotten: &[SessionPartition],
        has_acknowledgements: bool,
    ) -> Result<ShareFetchContext, ErrorCode> {
        if (epoch == INITIAL_EPOCH && has_acknowledgements)
            || added.len().max(forgotten.len()) > MAX_SESSION_PARTITIONS
        {
            return Err(ErrorCode::InvalidRequest);
        }
        if epoch == INITIAL_EPOCH {
            let replaced = self
                .sessions
                .get(key)
                .map_or(0, |session| session.partitions.len());
            check_budget(self.partition_count - replaced + added.len())?;
            self.open(key, connection)?;
        }
        let session = self
            .sessions
            .get_mut(key)
            .ok_or(ErrorCode::ShareSessionNotFound)?;
        let mut partitions = Vec::new();
        if epoch != FINAL_EPOCH {
            let new = added
                .iter()
                .filter(|partition| !session.partitions.contains_key(partition))
                .count();
            if session.partitions.len() + new > MAX_SESSION_PARTITIONS {
                return Err(ErrorCode::InvalidRequest);
            }
            check_budget(self.partition_count + new)?;
            session.advance(epoch)?;
            self.partition_count -= session.partitions.len();
            for partition in added {
                session.partitions.entry(*partition).or_insert(true);
            }
            if epoch != INITIAL_EPOCH {
                for partition in forgotten {
                    session.partitions.remove(partition);
                }
            }
            self.partition_count += session.partitions.len();
            partitions.extend(session.partitions.keys());
            let first = session.fetches.checked_rem(partitions.len()).unwrap_or(0);
            partitions.rotate_left(first);
            session.fetches = session.fetches.wrapping_add(1);
        }
        Ok(ShareFetchContext {
            id: session.id,
            partitions,
        })
    }

    fn open(&mut self, key: &ShareSessionKey, connection: u64) -> Result<(), ErrorCode> {
        if self.close(key).is_none() && self.sessions.len() >= self.max_sessions {
            return Err(ErrorCode::ShareSessionLimitReached);
        }
        self.opened += 1;
        let session = ShareSession {
            id: ShareSessionId(self.opened),
            connection,
            epoch: INITIAL_EPOCH,
            fetches: 0,
            partitions: BTreeMap::new(),
        };
        self.sessions.insert(key.clone(), session);
        self.by_connection
            .entry(connection)
            .or_default()
            .insert(key.clone());
        Ok(())
    }

    /// Continues the session of a `ShareAcknowledge` request. After a final request, the host applies the
    /// acknowledgements and calls [`Self::close`].
    ///
    /// # Errors
    ///
    /// `SHARE_SESSION_NOT_FOUND`, or `INVALID_SHARE_SESSION_EPOCH`, also for an attempt to open a session.
    pub fn acknowledge(&mut self, key: &ShareSessionKey, epoch: i32) -> Result<(), ErrorCode> {
        if epoch == INITIAL_EPOCH {
            return Err(ErrorCode::InvalidShareSessionEpoch);
        }
        let session = self
            .sessions
            .get_mut(key)
            .ok_or(ErrorCode::ShareSessionNotFound)?;
        if epoch == FINAL_EPOCH {
            Ok(())
        } else {
            session.advance(epoch)
        }
    }

    /// Ends a session.
    pub fn close(&mut self, key: &ShareSessionKey) -> Option<ClosedShareSession> {
        let (key, session) = self.sessions.remove_entry(key)?;
        self.partition_count -= session.partitions.len();
        if let Some(keys) = self.by_connection.get_mut(&session.connection) {
            keys.remove(&key);
            if keys.is_empty() {
                self.by_connection.remove(&session.connection);
            }
        }
        Some(ClosedShareSession {
            key,
            partitions: session.partitions.into_keys().collect(),
        })
    }

    /// Ends the sessions that `connection` has opened.
    pub fn disconnect(&mut self, connection: u64) -> Vec<ClosedShareSession> {
        let keys = self.by_connection.remove(&connection).unwrap_or_default();
        keys.iter().filter_map(|key| self.close(key)).collect()
    }

    /// Whether a fetch of this session may still acquire records.
    #[must_use]
    pub fn is_open(&self, key: &ShareSessionKey, id: ShareSessionId) -> bool {
        self.sessions
            .get(key)
            .is_some_and(|session| session.id == id)
    }

    /// Whether a `ShareFetch` response has to include `partition`, apart from the result of acknowledgements. It does
    /// if the partition has records or an error, had an error in the last response, or is new in the session.
    pub fn must_respond(
        &mut self,
        key: &ShareSessionKey,
        partition: SessionPartition,
        has_records: bool,
        has_error: bool,
    ) -> bool {
        let pending = self
            .sessions
            .get_mut(key)
            .and_then(|session| session.partitions.get_mut(&partition));
        pending.is_none_or(|pending| std::mem::replace(pending, has_error))
            || has_records
            || has_error
    }

    /// Whether a member of `group` has a session.
    #[must_use]
    pub fn has_group(&self, group: &str) -> bool {
        let first = ShareSessionKey {
            group: group.into(),
            member: Arc::default(),
        };
        self.sessions
            .range(first..)
            .next()
            .is_some_and(|(key, _)| *key.group == *group)
    }

    /// The number of sessions.
    #[must_use]
    pub fn len(&self) -> usize {
        self.sessions.len()
    }

    /// Whether there is no session.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.sessions.is_empty()
    }

    /// The number of partitions in all sessions.
    #[must_use]
    pub fn partition_count(&self) -> usize {
        self.partition_count
    }
}

fn check_budget(partition_count: usize) -> Result<(), ErrorCode> {
    if partition_count > MAX_TOTAL_PARTITIONS {
        return Err(ErrorCode::ShareSessionLimitReached);
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use types::Uuid;

    use super::*;

    fn key(member: &str) -> ShareSessionKey {
        ShareSessionKey {
            group: "g".into(),
            member: member.into(),
        }
    }

    fn partitions(indexes: &[PartitionIndex]) -> Vec<SessionPartition> {
        indexes
            .iter()
            .map(|index| (TopicId(Uuid::ZERO), *index))
            .collect()
    }

    fn open(
        cache: &mut ShareSessionCache,
        member: &str,
        connection: u64,
    ) -> Result<ShareSessionId, ErrorCode> {
        Ok(cache
            .fetch(
                &key(member),
                0,
                connection,
                &partitions(&[0, 1]),
                &[],
                false,
            )?
            .id)
    }

    #[test]
    fn fetches_and_acknowledgements_share_one_sequence_of_epochs() {
        let (mut cache, a) = (ShareSessionCache::new(1), key("a"));
        assert_eq!(
            cache.fetch(&a, 1, 1, &[], &[], false),
            Err(ErrorCode::ShareSessionNotFound)
        );
        assert_eq!(
            cache.fetch(&a, -1, 1, &[], &[], false),
            Err(ErrorCode::ShareSessionNotFound)
        );
        assert_eq!(
            cache.acknowledge(&a, 1),
            Err(ErrorCode::ShareSessionNotFound)
        );
        assert_eq!(
            cache.acknowledge(&a, 0),
            Err(ErrorCode::InvalidShareSessionEpoch)
        );
        assert_eq!(
            cache.fetch(&a, 0, 1, &[], &[], true),
            Err(ErrorCode::InvalidRequest)
        );
        open(&mut cache, "a", 1).unwrap();
        assert_eq!(cache.acknowledge(&a, 1), Ok(()));
        assert_eq!(
            cache.fetch(&a, 1, 1, &[], &[], false),
            Err(ErrorCode::InvalidShareSessionEpoch)
        );
        let context = cache
            .fetch(&a, 2, 1, &partitions(&[2]), &partitions(&[0]), true)
            .unwrap();
        assert_eq!(context.partitions, partitions(&[2, 1]));
        assert_eq!(
            cache.fetch(&a, -1, 1, &[], &[], true).unwrap().partitions,
            []
        );
        assert_eq!(cache.close(&a).unwrap().partitions, partitions(&[1, 2]));
        assert!(cache.is_empty() && cache.by_connection.is_empty());
    }

    #[test]
    fn a_session_belongs_to_the_connection_that_opened_it_last() {
        let mut cache = ShareSessionCache::new(1);
        let old = open(&mut cache, "a", 1).unwrap();
        assert_eq!(
            open(&mut cache, "b", 3),
            Err(ErrorCode::ShareSessionLimitReached)
        );
        let new = open(&mut cache, "a", 2).unwrap();
        assert_eq!(cache.disconnect(1), []);
        assert!(!cache.is_open(&key("a"), old) && cache.is_open(&key("a"), new));
        assert!(cache.has_group("g") && !cache.has_group("f"));
        assert_eq!(cache.disconnect(2).len(), 1);
        assert!(!cache.is_open(&key("a"), new));
        open(&mut cache, "b", 3).unwrap();
    }

    #[test]
    fn partitions_are_bounded_in_each_request_and_in_all_sessions() {
        let (mut cache, a) = (ShareSessionCache::new(10), key("a"));
        let full = Err(ErrorCode::ShareSessionLimitReached);
        // This stands for the partitions of other sessions.
        cache.partition_count = MAX_TOTAL_PARTITIONS - 3;
        open(&mut cache, "a", 1).unwrap();
        open(&mut cache, "a", 1).unwrap();
        assert_eq!(open(&mut cache, "b", 2).map(drop), full);
        assert_eq!(
            cache
                .fetch(&a, 1, 1, &partitions(&[2, 3]), &[], false)
                .map(drop),
            full
        );
        let many = partitions(&vec![0; MAX_SESSION_PARTITIONS + 1]);
        assert_eq!(
            cache.fetch(&a, 1, 1, &[], &many, false),
            Err(ErrorCode::InvalidRequest)
        );
        cache
            .fetch(&a, 1, 1, &[], &partitions(&[0]), false)
            .unwrap();
        open(&mut cache, "b", 2).unwrap();
        cache.disconnect(1);
        assert_eq!(
            (cache.len(), cache.partition_count()),
            (1, MAX_TOTAL_PARTITIONS - 1)
        );
    }

    #[test]
    fn responses_omit_partitions_without_news() {
        let mut cache = ShareSessionCache::new(1);
        open(&mut cache, "a", 1).unwrap();
        let results = [
            (false, false),
            (false, false),
            (true, false),
            (false, true),
            (false, false),
            (false, false),
        ];
        let included = results.map(|(records, error)| {
            cache.must_respond(&key("a"), partitions(&[0])[0], records, error)
        });
        assert_eq!(included, [true, false, true, true, true, false]);
    }
}
