//! The consumer instances of this node. Each belongs to the user who has created it, and serves one request at a time.

use std::collections::HashMap;
use std::collections::hash_map::Entry;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::BoxFuture;
use parking_lot::Mutex;
use tokio::sync::mpsc::error::TrySendError;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc, oneshot};
use tokio::time::timeout;
use tracing::debug;

use super::instance::Instance;
use crate::Viewer;
use crate::service::{Refusal, Result};

/// Each has connections to the brokers, and holds a fetch of each.
const COUNT_MAX: usize = 200;
/// Where there are logins, so that one user leaves room for others.
const OF_USER_MAX: usize = COUNT_MAX / 2;
/// Then an instance is closed, as in other proxies.
const UNUSED_MAX: Duration = Duration::from_mins(5);
/// Requests that may wait for one instance.
const WAITING_MAX: usize = 16;

/// The user, the group and the instance's name.
type Key = (Option<String>, String, String);

/// What a request wants done. It returns whether the instance goes on.
type Order = Box<dyn for<'i> FnOnce(&'i mut Instance) -> BoxFuture<'i, bool> + Send>;

/// Shared. The lock is held for a lookup only.
#[derive(Clone, Debug)]
pub(super) struct Instances {
    mailboxes: Arc<Mutex<HashMap<Key, mpsc::Sender<Order>>>>,
    seats: Arc<Semaphore>,
}

impl Default for Instances {
    fn default() -> Self {
        Self {
            mailboxes: Arc::default(),
            seats: Arc::new(Semaphore::new(COUNT_MAX)),
        }
    }
}

/// An instance that a request names.
#[derive(Debug)]
pub(super) struct Named {
    instances: Instances,
    key: Key,
}

impl Instances {
    /// The place of one consumer, which is free again when this is dropped.
    pub(super) fn seat(&self) -> Result<OwnedSemaphorePermit> {
        let full = format_args!(
            "This node has {COUNT_MAX} consumers already: delete some, or use another broker"
        );
        Arc::clone(&self.seats)
            .try_acquire_owned()
            .map_err(|_full| Refusal::new(429, full))
    }

    pub(super) fn named(self, viewer: &Viewer, group: String, name: String) -> Named {
        Named {
            instances: self,
            key: (viewer.user().map(str::to_owned), group, name),
        }
    }
}

impl Named {
    /// Gives the instance a task, which ends when it is deleted or unused, and with the runtime at the latest.
    pub(super) fn start(self, mut instance: Instance, seat: OwnedSemaphorePermit) -> Result<()> {
        let (mailbox, mut orders) = mpsc::channel::<Order>(WAITING_MAX);
        let mut mailboxes = self.instances.mailboxes.lock();
        if mailboxes
            .keys()
            .filter(|it| it.0.is_some() && it.0 == self.key.0)
            .count()
            >= OF_USER_MAX
        {
            return Err(Refusal::new(
                429,
                format_args!("A user has {OF_USER_MAX} consumers on a node at most"),
            ));
        }
        match mailboxes.entry(self.key.clone()) {
            Entry::Vacant(entry) => drop(entry.insert(mailbox)),
            Entry::Occupied(_) => {
                return Err(Refusal::new(
                    40902,
                    "The group has a consumer of this name already",
                ));
            }
        }
        drop(mailboxes);
        tokio::spawn(async move {
            while let Ok(Some(order)) = timeout(UNUSED_MAX, orders.recv()).await
                && order(&mut instance).await
            {}
            self.instances.mailboxes.lock().remove(&self.key);
            drop(orders);
            if let Err(refusal) = instance.leave().await {
                debug!(group = ?self.key.1, refusal.message, "an unused consumer is closed without a commit");
            }
            drop(seat);
        });
        Ok(())
    }

    /// Has the instance do something. If the caller leaves meanwhile, that is given up.
    pub(super) async fn with<T: Send + 'static>(
        &self,
        act: impl for<'i> FnOnce(&'i mut Instance) -> BoxFuture<'i, Result<T>> + Send + 'static,
    ) -> Result<T> {
        let (mut done, result) = oneshot::channel();
        self.send(Box::new(|instance| {
            Box::pin(async move {
                tokio::select! {
                    biased;
                    () = done.closed() => {}
                    outcome = act(instance) => drop(done.send(outcome)),
                }
                true
            })
        }))?;
        result.await.map_err(|_ended| no_instance())?
    }

    /// Commits if commits are automatic, leaves the group, and ends the instance.
    pub(super) async fn delete(&self) -> Result<()> {
        let (done, result) = oneshot::channel();
        self.send(Box::new(|instance| {
            Box::pin(async move {
                drop(done.send(instance.leave().await));
                false
            })
        }))?;
        result.await.map_err(|_ended| no_instance())?
    }

    fn send(&self, order: Order) -> Result<()> {
        let mailbox = self.instances.mailboxes.lock().get(&self.key).cloned();
        match mailbox.ok_or_else(no_instance)?.try_send(order) {
            Ok(()) => Ok(()),
            Err(TrySendError::Closed(_)) => Err(no_instance()),
            Err(TrySendError::Full(_)) => Err(Refusal::new(
                429,
                "Too many requests wait for this consumer",
            )),
        }
    }
}

fn no_instance() -> Refusal {
    Refusal::new(
        40403,
        "Consumer instance not found. It lives on the broker that has created it, until 5 minutes after its last request",
    )
}
