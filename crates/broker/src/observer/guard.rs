//! Whose metadata they are: an image of another cluster has none of this broker's topics, and one that
//! knows another process under its id gives that one its work.

use metadata::MetadataImage;
use types::ErrorCode;

use crate::error::BrokerError;
use crate::state::BrokerState;

impl BrokerState {
    /// Whether the image is that of the broker's own cluster.
    ///
    /// # Errors
    /// [`BrokerError::Metadata`]: acting on it would delete every log there is.
    pub(crate) fn check_cluster(&self, image: &MetadataImage) -> Result<(), BrokerError> {
        let own = self.core.cluster_id();
        match image.cluster_id() {
            Some(other) if !own.is_empty() && other != own => Err(BrokerError::Metadata(format!(
                "a controller sent the metadata of cluster {other}, and this broker belongs to {own}; \
                 check the addresses of the controllers"
            ))),
            _ => Ok(()),
        }
    }

    /// Whether this process is the one that is registered under the broker's id.
    ///
    /// # Errors
    /// [`BrokerError::Register`], as the controller will answer the next heartbeat.
    pub(crate) fn check_registration(&self, image: &MetadataImage) -> Result<(), BrokerError> {
        let own = self.core.broker_epoch();
        let (code, message) = match image.broker(self.core.node_id()) {
            Some(known) if known.epoch == own => return Ok(()),
            Some(known) if known.is_of_backup() => (
                ErrorCode::StaleBrokerEpoch,
                "the metadata were restored from a backup that is older than this broker's \
                 state; the broker stops, and rejoins the cluster when it is restarted"
                    .to_owned(),
            ),
            Some(known) => (
                ErrorCode::StaleBrokerEpoch,
                format!(
                    "another process is registered under this node.id, with broker epoch {} instead \
                     of {own}",
                    known.epoch
                ),
            ),
            None => (
                ErrorCode::BrokerIdNotRegistered,
                "this broker was unregistered from the cluster".to_owned(),
            ),
        };
        Err(BrokerError::Register(rpc::Error::Rejected {
            code,
            message,
        }))
    }
}
