//! Liveness probes: a loop that is still running responds when it is probed.

use std::net::IpAddr;
use std::sync::Arc;

use bytes::Bytes;
use metadata::MetadataImage;
use registry::RegistryRequest;
use security::Principal;
use tokio::sync::Notify;
use types::BrokerEpoch;

use super::heartbeat::BrokerLifecycleState;
use crate::access::ClientIdentity;
use crate::access::dynamic_security;
use crate::schema_registry;
use crate::stage::BrokerStage;
use crate::state::BrokerState;

/// The liveness probe of one loop.
#[derive(Debug, Default)]
pub(crate) struct LoopLivenessProbe {
    asked: Notify,
    given: Notify,
}

impl LoopLivenessProbe {
    /// Probes the loop, and waits for its response.
    async fn ask(&self) {
        let given = self.given.notified();
        tokio::pin!(given);
        // Listen before probing, so that the response is not missed.
        given.as_mut().enable();
        self.asked.notify_one();
        given.await;
    }

    /// Called by the loop: waits for a probe and responds to it.
    ///
    /// # Cancel safety
    /// Cancel-safe: the next call responds to a pending probe.
    pub(crate) async fn give(&self) {
        self.asked.notified().await;
        self.given.notify_waiters();
    }
}

/// A handle to the health and state of a running broker. It is cheap to clone.
#[derive(Clone, Debug)]
pub struct BrokerLiveness {
    pub(crate) state: Arc<BrokerState>,
    pub(crate) lifecycle_state: Arc<BrokerLifecycleState>,
}

impl BrokerLiveness {
    /// Whether the broker serves clients, and if not, why.
    #[must_use]
    pub fn stage(&self) -> BrokerStage {
        match self.state.core.is_in_service() {
            // One that is not fenced then still serves reads.
            _ if self.state.core.log_dirs.are_all_full() => BrokerStage::DiskFull,
            true => BrokerStage::Serving,
            false => BrokerStage::Fenced,
        }
    }

    /// The epoch of this process's registration.
    #[must_use]
    pub fn broker_epoch(&self) -> BrokerEpoch {
        self.state.core.broker_epoch()
    }

    /// The broker's current metadata image.
    #[must_use]
    pub fn image(&self) -> Arc<MetadataImage> {
        Arc::clone(&self.state.core.image())
    }

    /// A number that changes whenever a user or a delegation token may have changed.
    #[must_use]
    pub fn credential_version(&self) -> u64 {
        *self
            .state
            .core
            .metadata_cache
            .credential_versions()
            .borrow()
    }

    /// The node's file, with the security configs that were set for this broker at run time.
    #[must_use]
    pub fn properties(&self) -> config::Properties {
        let config = &self.state.core.config;
        dynamic_security::properties(
            config,
            &dynamic_security::configs(config, &self.state.core.metadata_cache.routing()),
        )
    }

    /// What the schema registry replies to this user, in JSON. The caller has checked who the user is. Call it on the
    /// broker's runtime.
    ///
    /// # Cancel safety
    /// A change may still be made after the future is dropped.
    pub async fn ask_registry(
        &self,
        principal: Principal,
        host: IpAddr,
        call: RegistryRequest,
    ) -> Bytes {
        schema_registry::for_user(&self.state, ClientIdentity::new(principal, host), call).await
    }

    /// Waits until the loop has turned that tells the controllers of this broker. It waits for no disk, and for no
    /// controller longer than some seconds.
    ///
    /// # Cancel safety
    /// Cancel-safe.
    pub async fn heartbeat(&self) {
        self.lifecycle_state.heartbeat_probe.ask().await;
    }

    /// Waits until the loop has turned that acts on what the cluster decides. It may wait for the disks.
    ///
    /// # Cancel safety
    /// Cancel-safe.
    pub async fn observer(&self) {
        self.lifecycle_state.observer_probe.ask().await;
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use tokio::time::timeout;

    use super::*;

    const LONG: Duration = Duration::from_mins(1);

    #[tokio::test(start_paused = true)]
    async fn a_loop_that_turns_answers_and_one_that_is_stuck_does_not() {
        let sign = Arc::new(LoopLivenessProbe::default());
        assert!(timeout(LONG, sign.ask()).await.is_err(), "nothing turns");
        let turning = tokio::spawn({
            let sign = Arc::clone(&sign);
            async move {
                loop {
                    sign.give().await;
                }
            }
        });
        for _ in 0..3 {
            assert!(timeout(LONG, sign.ask()).await.is_ok());
        }
        turning.abort();
        assert!(turning.await.is_err());
        assert!(timeout(LONG, sign.ask()).await.is_err());
    }
}
