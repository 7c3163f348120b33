//! The share groups whose delivery stops because their dead letters cannot be written.

use std::collections::BTreeSet;

use client::Admin;
use client::admin::AskError;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::timeline::{UnheardBroker, ask_all};

/// A share group whose dead letters cannot be written. The waiting records count towards
/// `share.partition.max.record.locks`, at which delivery stops.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Deserialize, Serialize, ToSchema)]
pub struct BlockedShareGroup {
    /// The group ID.
    pub group: String,
    /// What fails, and why.
    pub cause: String,
}

impl BlockedShareGroup {
    /// The code of the warning in the cluster's health.
    pub const HEALTH_CODE: &str = "shareGroupBlocked";
    /// What an operator can do.
    pub const REMEDY: &str = "create or repair the dead-letter topic, or correct the group's \
        errors.deadletterqueue.topic.name; delivery then resumes";

    /// Queries every broker. Returns one entry for each group and cause, and the brokers whose partitions are missing.
    /// Apache Kafka reports no groups.
    ///
    /// # Errors
    /// No broker responded.
    pub async fn list(admin: &Admin) -> Result<(Vec<Self>, Vec<UnheardBroker>), AskError> {
        let (listings, unheard) = match ask_all::<Vec<Self>>(admin, "share blocked", &()).await {
            Err(AskError::NotRaudal { .. } | AskError::TooOld { .. }) => (Vec::new(), Vec::new()),
            responses => responses?,
        };
        let distinct: BTreeSet<_> = listings.into_iter().flatten().collect();
        Ok((distinct.into_iter().collect(), unheard))
    }
}
